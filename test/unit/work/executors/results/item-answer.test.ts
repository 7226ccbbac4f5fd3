import { expect, test } from 'vitest';
import { joinRemarks } from '#work/attempt/endings/worktree-ending.ts';
import { endingOf } from '#work/executors/results/agent-result.ts';
import { claimsIn } from '#work/executors/results/item-answer.ts';

const CLAIM = { id: 'item-1', is: 'open', reason: 'Which one?' };
const LINE = `ITEM: ${JSON.stringify(CLAIM)}`;

test.each([
  { why: 'before the marker', text: `Did it.\n${LINE}\nDONE` },
  { why: 'after the commit message', text: `Did it.\nDONE\nCOMMIT: Do it\n${LINE}` },
  { why: 'in Markdown', text: `Did it.\n- **ITEM:** \`${JSON.stringify(CLAIM)}\`\nDONE` },
  { why: 'beside invalid ones', text: `Did it.\nITEM: {"id": "a b", "is": "open"}\nITEM: {oh\n${LINE}\nDONE` },
  {
    why: 'as a field with empty keys',
    text: '',
    structured: { status: 'done', summary: 'Did it.', items: [{ ...CLAIM, of: '' }, 7] },
  },
])('a claim is read $why', (answer) => {
  const ending = endingOf(answer, {});
  expect(ending.result).toMatchObject({ status: 'done', summary: 'Did it.' });
  expect(claimsIn(ending)).toEqual([CLAIM]);
});

test('a line that only starts with the word stays text, and a claim in a code block does not count', () => {
  const ending = endingOf({ text: `ITEM: milk\n\`\`\`\n${LINE}\n\`\`\`\nDONE` }, {});
  expect([ending.result.summary.slice(0, 10), claimsIn(ending)]).toEqual(['ITEM: milk', undefined]);
});

test('a claim outlasts later rounds until one takes it back', () => {
  const first = joinRemarks({}, { output: LINE });
  expect(joinRemarks(first, { output: 'DONE' }).items).toEqual([CLAIM]);
  expect(joinRemarks(first, { output: 'ITEM: {"id": "item-1", "is": "done"}' }).items).toEqual([
    { id: 'item-1', is: 'done' },
  ]);
});
