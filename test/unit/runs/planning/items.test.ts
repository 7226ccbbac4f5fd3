import { expect, test } from 'vitest';
import { readGoalAnswer } from '#runs/planning/answer.ts';
import { withIssues } from '#runs/planning/issues.ts';

const TASKS = [{ id: 'a', prompt: 'Do it.' }];
const item = (id: string, more: object = {}) => ({ id, text: 'A wish', item: true, coveredBy: ['a'], ...more });
const left = (id: string, outcome: object) => item(id, { coveredBy: [], outcome });
const read = (structured: object) => readGoalAnswer({ output: '', structured }, { commandIds: [], mayAsk: false });

test('only an item with an outcome needs no task, and the keys that strict output adds mean nothing', () => {
  const strict = { outcome: { is: 'done', of: '', reason: '' } };
  const criteria = [
    item('i1', strict),
    item('c', { ...strict, item: false }),
    left('i2', { is: 'duplicate', of: 'i1' }),
  ];
  expect(read({ criteria, tasks: TASKS }).plan.criteria.map((one) => one.item)).toEqual([
    {},
    undefined,
    { outcome: { is: 'duplicate', of: 'i1' } },
  ]);
  expect(read({ criteria: [left('i1', { is: 'done' })], tasks: TASKS }).errors).toEqual([
    expect.stringContaining('coveredBy is empty'),
  ]);
});

test('without a task, planning ends with each reason and the way to continue', () => {
  const criteria = [
    left('i1', { is: 'no-change', reason: 'It works.' }),
    left('i2', { is: 'open', reason: 'Red\nor blue?' }),
  ];
  expect(read({ criteria, tasks: [], noPlanReason: 'None.' }).refusal).toMatch(
    /i1: A wish \(no change: It works.\)\n.*i2: A wish \(open: Red.*or blue\?\)\nto continue, .*"i2: ANSWER"/,
  );
});

test('more than 100 items are refused, and not sent back to be shortened', () => {
  const numbers = Array.from({ length: 101 }, (_, at) => at + 1);
  expect(read({ criteria: numbers.map((at) => item(`i${at}`)), tasks: TASKS }).refusal).toContain(
    'plan one part at a time',
  );
});

test('every issue is an item with its own title and source, also after a revision', () => {
  const items = [7, 8].map((at) => ({ id: `item-${at}`, text: `Issue ${at}`, item: { source: `acme/app#${at}` } }));
  const criteria = items.map(({ id }) => ({ id, text: 'Other words' }));
  expect(withIssues({ criteria: criteria.slice(1) }, { backlog: { items, remarks: [] } }).errors).toEqual([
    expect.stringContaining('item-7'),
  ]);
  expect(withIssues({ criteria }, { backlog: { items, remarks: [] } }).criteria).toEqual(items);
  expect(withIssues({ criteria: criteria.slice(1) }, { earlier: items }).criteria).toEqual(items.slice(1));
});
