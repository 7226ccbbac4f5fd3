import { expect, test } from 'vitest';
import { writeRoundNote } from '#runs/follow/round-note.ts';
import { CONFLICT_KEY, checkKey, NO_TRIES } from '#runs/record/follow-journal.ts';

test.each([
  { key: CONFLICT_KEY, head: 'new', counts: {}, says: 'The conflict is resolved.' },
  { key: CONFLICT_KEY, head: 'new', counts: { [CONFLICT_KEY]: 1 }, says: 'The conflict is not resolved yet.' },
  { key: CONFLICT_KEY, head: 'old', counts: { [CONFLICT_KEY]: 1 }, says: 'no change was pushed' },
  { key: checkKey('ci'), head: 'new', counts: {}, says: 'will show whether the fix works' },
])('the note of a round says how it has ended: $says', ({ counts, head, key, says }) => {
  const after = { answers: { [key]: { revision: 'old', outcome: 'needs-decision' } }, tries: { counts, head: '' } };
  expect(writeRoundNote(head, { after, before: { answers: {}, tries: NO_TRIES } } as never)?.text).toContain(says);
});
