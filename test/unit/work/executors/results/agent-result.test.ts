import { expect, test } from 'vitest';
import { answerSchemaOf, endingOf } from '#work/executors/results/agent-result.ts';

test.each([
  {
    why: 'a structured result',
    answer: {
      text: '',
      structured: { status: 'done', summary: 'Fixed.', commitMessage: 'fix', testChanges: 'new API' },
    },
    ending: {
      output: 'Fixed.',
      commitMessage: 'fix',
      result: { status: 'done', summary: 'Fixed.', testChanges: 'new API' },
    },
  },
  {
    why: 'a marker after JSON that looks like a result',
    answer: { text: '{"status": "done"}\nBLOCKED: no key', hasSchema: true },
    ending: { output: '{"status": "done"}\nBLOCKED: no key', result: { status: 'blocked', summary: 'no key' } },
  },
  {
    why: 'a question',
    answer: { text: '', structured: { status: 'question', summary: 'Two ways.', reason: 'Which?' } },
    ending: { output: 'Two ways.\n\nQUESTION: Which?', result: { status: 'question', summary: 'Which?' } },
  },
  {
    why: 'a marker in the summary, which does not decide',
    answer: { text: '', structured: { status: 'done', summary: 'BLOCKED: is printed' } },
    ending: { output: 'BLOCKED: is printed', result: { status: 'done', summary: 'BLOCKED: is printed' } },
  },
  {
    why: 'an answer in prose that is only summarized',
    answer: { text: 'The whole list of roses.', structured: { status: 'done', summary: 'Listed.' } },
    ending: { output: 'Listed.\n\nThe whole list of roses.', result: { status: 'done', summary: 'Listed.' } },
  },
  {
    why: 'a KEEP line in prose',
    answer: { text: 'KEEP OURS: a', structured: { status: 'done', summary: 'Resolved the conflict.' } },
    ending: {
      output: 'Resolved the conflict.\n\nKEEP OURS: a',
      result: { status: 'done', summary: 'Resolved the conflict.' },
    },
  },
  {
    why: 'prose with a marker',
    answer: { text: 'BLOCKED: no key' },
    ending: { output: 'BLOCKED: no key', result: { status: 'blocked', summary: 'no key' } },
  },
  { why: 'JSON that is no result', answer: { text: '', structured: { roses: 3 } }, ending: { output: '{"roses":3}' } },
])('the ending for $why', ({ answer, ending }) => {
  expect(endingOf(answer, {})).toEqual(ending);
});

test("a caller's schema replaces the task result", () => {
  const answerSchema = { type: 'object' };
  expect(answerSchemaOf({ answerSchema })).toBe(answerSchema);
  expect(endingOf({ text: 'BLOCKED: a', structured: { a: 1 } }, { answerSchema })).toEqual({
    output: 'BLOCKED: a',
    structured: { a: 1 },
  });
});
