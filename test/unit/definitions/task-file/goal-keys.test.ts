import { expect, test } from 'vitest';
import { parseProjectFile } from '#definitions/task-file/project-file.ts';
import { parseTaskFile } from '#definitions/task-file/task-file.ts';
import { faults, planWith, refusal, taskA } from './task-files.ts';

test('the keys become the goal of the run, and generated ids avoid written ones', () => {
  const { runGoal, tasks } = planWith(
    'goal: G, title: T, assumptions: [S], criteria: [A, {id: c1, text: B}, {text: C}]',
  );
  const criteria = [
    { id: 'c1_', text: 'A' },
    { id: 'c1', text: 'B' },
    { id: 'c3', text: 'C' },
  ];
  expect(runGoal).toEqual({ text: 'G', title: 'T', assumptions: ['S'], criteria, tester: {}, planner: {} });
  expect(tasks[0]?.title).toBe('a');
});

test('a criterion keeps its tasks, and one that does not exist gets a warning', () => {
  const { runGoal, warnings } = planWith('criteria: [{text: A, coveredBy: [a, b]}, {text: B, coveredBy: []}]');
  expect(runGoal?.criteria).toEqual([
    { id: 'c1', text: 'A', coveredBy: ['a', 'b'] },
    { id: 'c2', text: 'B' },
  ]);
  expect(warnings).toEqual([
    expect.stringContaining(':2:37: ignoring `b` in `coveredBy`, because it is not a task; did you mean `a`?'),
  ]);
});

test('without criteria there is no tester or planner', () => {
  expect(planWith('goal: G, criteria: [], tester: true')).not.toHaveProperty('runGoal');
  expect(planWith('title: T, tester: true').runGoal).toEqual({ title: 'T', criteria: [], assumptions: [] });
});

test.each([
  { file: '', besides: { project: { tester: false } }, tester: undefined },
  { file: 'tester: true', besides: { project: { tester: { model: 'a' } } }, tester: { model: 'a' } },
  { file: 'tester: {agent: b}', besides: { project: { tester: { model: 'a' } } }, tester: { agent: 'b' } },
  { file: 'tester: {agent: b}', besides: { tester: false }, tester: undefined },
  { file: 'tester: false', besides: { tester: true }, tester: {} },
])('$file with $besides gives $tester', ({ besides, file, tester }) => {
  expect(planWith(`criteria: [A], ${file}`, besides).runGoal?.tester).toEqual(tester);
});

test.each([
  ['2:11: `criteria` must be a list', 'criteria: works'],
  ['2:35: duplicate criterion id `a`', 'criteria: [{id: a, text: A}, {id: a, text: B}]'],
  ['2:17: invalid id', 'criteria: [{id: a b, text: A}]'],
  ['2:17: `id` must be a name', 'criteria: [{id: [], text: A}]'],
  ['2:12: this criterion has no `text`', 'criteria: [{id: a}]'],
  ['`area` must be', 'criteria: [{text: A, area: [a]}]'],
  ['`coveredBy` must list names', 'criteria: [{text: A, coveredBy: [[a]]}]'],
  ['quote a sentence that contains ": "', 'criteria: [It prints: hello]'],
  ['2:1: `criteria` has 51 entries without `item`', `criteria: [${'A,'.repeat(51)}]`],
  ['has 101 items, and the limit is 100; run one part', `criteria: [${'{text: A, item: true},'.repeat(101)}]`],
  ['`item` must be', 'criteria: [{text: A, item: perhaps}]'],
  ['unknown key `title` in `item`', 'criteria: [{text: A, item: {title: B}}]'],
  ['such as "acme/app#12" in `source`, got `12`', 'criteria: [{text: A, item: {source: 12}}]'],
  ['this `outcome` has no `reason`', 'criteria: [{text: A, item: {outcome: {is: open}}}]'],
  ['this `outcome` has no `of`', 'criteria: [{text: A, item: {outcome: {is: duplicate}}}]'],
  ['valid choices: `no-change`, `duplicate`, `open`', 'criteria: [{text: A, item: {outcome: {is: done}}}]'],
  ['names `c1`, which is no other item', 'criteria: [A, {text: B, item: {outcome: {is: duplicate, of: c1}}}]'],
  ['2:15: `assumptions` has 2049 characters', `assumptions: [${'A'.repeat(2049)}]`],
  ['2:10: `when` applies only to `review`', 'tester: {when: findings}'],
  ['`command` cannot run a planner', 'planner: {executor: command}'],
])('rejects with %s', (message, keys) => {
  expect(refusal(() => planWith(keys))).toEqual([expect.stringContaining(message)]);
});

test('only criteria that are checked need worktrees', () => {
  const text = `criteria: [A]\n${taskA('run: x')}`;
  expect(faults(text)).toEqual([expect.stringMatching(/^1:1: .*add `workspace: worktree`, or `tester: false`/)]);
  expect(Object.keys(parseTaskFile('t.yaml', text, { tester: false }).runGoal ?? {})).toEqual([
    'criteria',
    'assumptions',
  ]);
});

test('a criterion that a comment has cut gets a warning', () => {
  expect(planWith('criteria: [{text: Shows the # of rows\n}]').warnings).toEqual([
    expect.stringContaining('`criteria`'),
  ]);
});

test.each(['title: T', 'criteria: [A]', 'assumptions: [A]'])('the project file rejects %s', (text) => {
  expect(() => parseProjectFile('p.yaml', text)).toThrow('describes one run');
});
