import { expect, test } from 'vitest';
import type { TaskFence } from '#domain/commands/command.ts';
import { listEarlyAreas } from '#domain/goal/early-start.ts';
import type { RunGoal } from '#domain/goal/goal.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { GoalLog } from '../../../support/domain/goal-log.ts';

/** A log whose task `a` is in the merge queue, while the early tester `check` works. */
class EarlyLog extends GoalLog {
  readonly early: TaskFence;

  constructor() {
    super();
    this.upgrade(15);
    this.add('a');
    this.enqueue('a');
    this.add('check', {}, { role: { name: 'tester', isEarly: true } });
    this.early = this.held('check');
  }

  finishWork(): void {
    this.merge('a');
    this.ok({ kind: 'complete', ...this.held('a') });
  }

  joinRound(): void {
    this.add('check', {}, { role: { name: 'tester' } });
  }
}

const ENDINGS = [
  { why: 'passes', end: (log: EarlyLog) => log.check(0, 'check'), hasReport: true },
  { why: 'finds criteria unmet', end: (log: EarlyLog) => log.check(2, 'check'), hasReport: true },
  { why: 'fails', end: (log: EarlyLog) => log.stop('check', { next: 'final' }), hasReport: false },
  { why: 'is lost', end: (log: EarlyLog) => log.loseLease('check'), hasReport: false },
];

test.each(ENDINGS)('an early tester that $why decides nothing, and its round asks it again', ({ end, hasReport }) => {
  const log = new EarlyLog();
  log.finishWork();
  end(log);
  expect(log.states).toEqual({ a: 'completed', check: 'completed' });
  expect(log.task('r/check').earlyCheck?.fence).toBe(hasReport ? log.early.fence : undefined);
  expect([log.goal?.status, log.close(), log.due]).toEqual(['unchecked', 'WRONG_STATE', { kind: 'add' }]);
  log.joinRound();
  expect([log.states.check, log.goal?.status]).toEqual(['queued', 'unchecked']);
  log.check(0, 'check');
  expect([log.goal?.status, log.close()]).toEqual(['met', 'landing']);
});

test.each(ENDINGS)('an early attempt that $why after its round has begun decides nothing either', ({ end }) => {
  const log = new EarlyLog();
  log.finishWork();
  expect(log.due).toEqual({ kind: 'add' });
  log.joinRound();
  end(log);
  expect(log.states).toEqual({ a: 'completed', check: 'queued' });
  expect([log.goal?.status, log.task('r/check').failures]).toEqual(['unchecked', 0]);
});

test('a run that needs its user does not wait for an early tester', () => {
  const log = new EarlyLog();
  log.reject('a');
  log.stop('a', { code: 'QUESTION' });
  expect(log.close()).toBe('stopped');
  expect(log.states).toEqual({ a: 'parked', check: 'completed' });
});

test.each([
  { why: 'an early tester only ends its attempt', hasJoined: false, state: 'completed', due: { kind: 'add' } },
  { why: 'one that has joined its round drops the check', hasJoined: true, state: 'cancelled', due: undefined },
])('to cancel $why', ({ due, hasJoined, state }) => {
  const log = new EarlyLog();
  log.finishWork();
  if (hasJoined) log.joinRound();
  log.ok({ kind: 'cancel', taskId: 'r/check', reason: '' });
  expect([log.states.check, log.due]).toEqual([state, due]);
});

test('a round has the order of its submission, and stops an early tester that it lacks', () => {
  const log = new EarlyLog();
  const role = (area: string) => ({ name: 'tester', area, round: 1 });
  log.add('check-y', {}, { role: { ...role('y'), isEarly: true } });
  log.finishWork();
  for (const area of ['x', 'y']) log.add(`check-${area}`, {}, { role: role(area) });
  expect(Object.entries(log.states).slice(1)).toEqual([
    ['check', 'completed'],
    ['check-x', 'queued'],
    ['check-y', 'queued'],
  ]);
});

const PASS = { state: 'done', authorCommit: 'a', commit: 'b' } as const;
const TASKS = {
  coding: { state: 'running', phase: 'working' },
  passing: { state: 'running', phase: 'working', secondPass: { ...PASS, state: 'due' } },
  passed: { state: 'running', phase: 'working', secondPass: PASS },
  revising: { state: 'running', phase: 'working', secondPass: PASS, commit: 'b' },
  queued: { state: 'running', phase: 'queued-for-merge' },
  parked: { state: 'parked', secondPass: PASS },
  merged: { state: 'completed' },
} as const;

test.each([
  { why: 'a pass is under way', x: 'passing', y: 'coding', other: 'merged', areas: [] },
  { why: 'the work of one area has had its pass', x: 'coding', y: 'passed', other: 'merged', areas: ['y'] },
  { why: 'all work is on its way', x: 'queued', y: 'merged', other: 'passed', areas: ['x', 'y'] },
  {
    why: 'the first area also has the work without a criterion',
    x: 'queued',
    y: 'queued',
    other: 'coding',
    areas: ['y'],
  },
  { why: 'work is revised or held', x: 'revising', y: 'parked', other: 'merged', areas: [] },
  { why: 'the round is due', x: 'merged', y: 'merged', other: 'merged', areas: [] },
] as const)('which testers start early if $why', ({ areas, why: _why, ...states }) => {
  const criteria = ['x', 'y'].map((area) => ({ id: area, text: area, area, coveredBy: [area] }));
  const goal: RunGoal = { criteria, assumptions: [], tester: {} };
  const tasks = Object.entries(states).map(([id, name]) => ({ id, commit: null, ...TASKS[name] }) as TaskJson);
  expect(listEarlyAreas({ budget: { exhausted: null } }, goal, tasks)).toEqual(areas);
  expect(listEarlyAreas({ budget: { exhausted: 'spent' } }, goal, tasks)).toEqual([]);
});
