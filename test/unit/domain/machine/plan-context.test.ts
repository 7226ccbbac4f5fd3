import { expect, test } from 'vitest';
import { LATEST_LEVEL, levelOf } from '#domain/commands/level.ts';
import { LANDING_SOURCE } from '#domain/goal/goal.ts';
import { planContextOf } from '#domain/machine/plan-context.ts';
import { PLAN, RunLog } from '../../../support/domain/run-log.ts';

const criteria = [
  { id: 'of-a', text: 'A', coveredBy: ['a'] },
  { id: 'of-both', text: 'AB', coveredBy: ['a', 'b', 'removed'] },
  { id: 'of-all', text: 'All' },
  { id: 'of-none', text: 'Lost', coveredBy: ['removed'] },
];
const GOAL = { criteria, assumptions: ['English'] };

function startRun(plan: object = { goal: GOAL }): RunLog {
  const log = new RunLog();
  log.ok({ kind: 'raise-level', level: 9 });
  log.start('r', { plan: { ...PLAN, ...plan } });
  log.submit(...['a', 'b', 'c'].map((id) => ({ id: `r/${id}`, title: `Do ${id}`, prompt: 'p' })));
  return log;
}

const ALL = ['A', 'AB', 'All', 'Lost'];

test.each([
  { why: 'a task gets its own, and those without an existing task', id: 'b', expected: ['AB', 'All', 'Lost'] },
  { why: 'a task that covers none gets only the latter', id: 'c', expected: ['All', 'Lost'] },
  { why: 'a repair gets all', id: 'c', marks: { replannedFor: 'defects' }, expected: ALL },
  { why: 'a tester gets all', id: 'c', spec: { role: { name: 'tester' } }, expected: ALL },
  { why: 'a reconciliation with the target gets all', id: 'c', spec: { source: LANDING_SOURCE }, expected: ALL },
])('criteria: $why', ({ expected, id, marks, spec }) => {
  const log = startRun();
  const task = log.task(`r/${id}`);
  const context = planContextOf({ ...task, ...marks, spec: { ...task.spec, ...spec } }, log.machine);
  expect(context).toMatchObject({ criteria: expected, assumptions: ['English'] });
});

test('the other tasks exclude dependencies, dropped tasks and other runs, and are bounded', () => {
  const log = startRun();
  log.start('other');
  log.submit({ id: 'other/x', prompt: 'p' });
  log.submit({ id: 'r/d', prompt: 'p', dependsOn: ['r/a'] });
  log.ok({ kind: 'cancel', taskId: 'r/b' });
  expect(planContextOf(log.task('r/d'), log.machine).otherTasks).toEqual(['Do c']);
  log.submit(...Array.from({ length: 80 }, (_, at) => ({ id: `r/t${at}`, prompt: 'p' })));
  expect(planContextOf(log.task('r/d'), log.machine).otherTasks).toHaveLength(50);
});

test('in a backlog, the tasks of unrelated items share one title', () => {
  const log = new RunLog();
  log.ok({ kind: 'raise-level', level: LATEST_LEVEL });
  const ids = ['own', 'named', 'later', 'x', 'y', 'z'];
  const items = ids.map((id, at) => ({ id: `item-${at}`, text: id, coveredBy: [id], item: {} }));
  log.start('r', { plan: { ...PLAN, goal: { ...GOAL, criteria: items } } });
  const tasks = [...ids, 'groundwork'].map((id) => ({ id: `r/${id}`, title: id, prompt: 'Do it like #1.' }));
  log.submit(...tasks.map((task) => ({ ...task, dependsOn: task.title === 'later' ? ['r/own'] : [] })));

  const { otherTasks } = planContextOf(log.task('r/own'), log.machine);

  expect(otherTasks).toEqual(['named', 'later', 'The work on the other items', 'groundwork']);
});

test('tasks without a common goal hear nothing of each other', () => {
  const log = startRun({});
  expect(planContextOf(log.task('r/a'), log.machine)).toEqual({});
});

test('coveredBy needs level 9', () => {
  const uncovered = { ...GOAL, criteria: GOAL.criteria.map(({ id, text }) => ({ id, text })) };
  expect([uncovered, GOAL].map((goal) => levelOf({ kind: 'start-run', plan: { ...PLAN, goal } }))).toEqual([7, 9]);
});
