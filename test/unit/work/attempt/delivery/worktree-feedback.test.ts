import { expect, test } from 'vitest';
import { withMarkers } from '#definitions/agents/report-requests.ts';
import {
  conflictText,
  lostTestsText,
  noChanges,
  rejectionText,
  setupText,
} from '#work/attempt/delivery/worktree-feedback.ts';
import { UNDECLARED_CHANGES } from '#work/attempt/endings/worktree-ending.ts';

const HUGE = `${'\0'.repeat(20_000)}\nforeign`;
const conflict = (file: string, theirs = 'abc Add it') => ({ file, theirs, description: '', hasMarkers: true });

test('foreign text stays inside blocks, and a message below 32 KiB', () => {
  const failure = { output: HUGE, reason: 'foreign' };
  const rejection = rejectionText({ ...failure, code: 'VERIFY_FAILED', hasOtherWork: true, ignored: [HUGE] });
  const conflicts = conflictText(Array.from({ length: 500 }, (_, at) => conflict(`${'a/'.repeat(50)}${at}`, HUGE)));
  for (const message of [`${rejection}\n${setupText(failure)}`, lostTestsText(failure), conflicts]) {
    expect(message.length).toBeLessThan(32 * 1024);
    expect(message).toContain('foreign');
    expect(message.replaceAll(/^===== BEGIN ([^\n]+)\n.*?\n===== END \1$/gms, '')).not.toContain('foreign');
  }
});

test('conflicts in lock files come last', () => {
  expect(conflictText([conflict('Cargo.lock'), conflict('@a/b.rs')])).toMatch(/"@a\/b.rs".*Cargo.lock/s);
});

test.each([
  { marker: 'KEEP OURS:', message: conflictText([conflict('a')]) },
  { marker: 'TESTS:', message: lostTestsText({ output: '', reason: 'one is missing' }) },
  { marker: 'NO CHANGES:', message: noChanges([]).message },
  { marker: 'BLOCKED:', message: UNDECLARED_CHANGES.message },
  { marker: 'DONE', message: UNDECLARED_CHANGES.message },
])('only a claimant is told the marker $marker', ({ marker, message }) => {
  expect(message).not.toContain(marker);
  expect(withMarkers(message)).toContain(marker);
});
