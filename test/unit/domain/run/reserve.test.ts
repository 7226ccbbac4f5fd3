import { describe, expect, test } from 'vitest';
import { LANDING_SOURCE } from '#domain/goal/goal.ts';
import { listIssueTries } from '#domain/item/issue-try.ts';
import { toJson } from '#domain/task/task-json.ts';
import { NO_USAGE } from '#domain/task/usage.ts';
import { resumeArguments } from '#views/interruption.ts';
import { GoalLog } from '../../../support/domain/goal-log.ts';
import { BASE } from '../../../support/domain/merge-log.ts';
import { GOAL, HARD, ReserveLog } from '../../../support/domain/reserve-log.ts';
import { PLAN } from '../../../support/domain/run-log.ts';

test('a hard budget counts the planning once, however often the run is resumed', () => {
  const planning = { ...NO_USAGE, inputTokens: 400 };
  const log = new ReserveLog({ ...HARD, plan: { ...PLAN, base: BASE, goal: GOAL, planning } });
  log.work('a');
  log.spend('b', 600);
  expect(log.budget).toMatchObject({ planning, exhausted: expect.stringContaining('keep 200 of 1200 tokens') });
  log.resumeWith({ maxTokens: 1000 });
  expect(log.budget.exhausted).toBe('1000 of 1000 tokens are used up');
  expect([log.machine.hardBudgetLeft('r').isExhausted, log.run('r').usage.inputTokens]).toEqual([true, 600]);
  log.resumeWith({ hardBudget: false });
  expect(log.budget).toEqual({ maxTokens: 1000, maxCostUsd: null, exhausted: null });
});

describe('coders stop', () => {
  test.each([
    { why: 'not while more than a third of their usage is left', spent: 899, kept: undefined },
    { why: 'when a third of their usage is left', spent: 900, kept: '300 of 1200 tokens' },
    { why: 'earlier by one turn of a running agent', spent: 720, turns: 3, kept: '480 of 1200 tokens' },
    { why: 'not one token before that', spent: 719, turns: 3, kept: undefined },
    { why: 'before a limit of the cost', limits: { maxCostMicros: 1200 }, spent: 900, kept: '$0.0003 of $0.0012' },
    { why: 'not without a limit', limits: {}, spent: 900, kept: undefined },
    { why: 'not if the run waits for every item', goal: { unfinished: undefined }, spent: 1199, kept: undefined },
    { why: 'not without a tester', goal: { tester: undefined }, spent: 1199, kept: undefined },
  ])('$why', ({ goal, kept, limits, spent, turns }) => {
    const log = new ReserveLog(limits, goal);
    log.work('a');
    log.spend('b', spent, turns);
    expect(log.budget.exhausted).toBe(kept ? `coders stopped early to keep ${kept} for the goal check` : null);
  });

  test('only once there is work to judge, which then still merges', () => {
    const log = new ReserveLog();
    log.held('a');
    expect(log.spend('b', 1000)).toEqual([]);
    log.enqueue('a');
    log.loseLease('a');
    log.ok({ kind: 'release', ...log.held('b'), reason: 'stopped' });
    expect([log.budget.reserve?.isSpent, log.close()]).toEqual([false, 'WRONG_STATE']);
    log.merge('a');
    expect(log.due).toEqual({ kind: 'add' });
  });

  test.each([
    { why: 'for two checks like an earlier one', check: 250, stopsAt: 450 },
    { why: 'for at most half of the limit', check: 400, stopsAt: 200 },
  ])('$why', ({ check, stopsAt }) => {
    const log = new ReserveLog();
    log.work('a');
    log.work('b');
    log.spend(log.addCheck(), check);
    log.judge('check', 'unmet');
    log.propose('fix');
    expect(log.spend('fix', stopsAt - 2)).toEqual([]);
    expect(log.spend('fix', stopsAt)).toHaveLength(1);
  });

  test("before the swarm's limit if the run shares it, until that changes", () => {
    const log = new ReserveLog({ plan: { ...PLAN, base: BASE, goal: GOAL, sharesBudget: true } });
    log.ok({ kind: 'configure', ...HARD });
    expect(log.reachReserve().budget.exhausted).toContain('300 of 1200 tokens in the swarm');
    expect([log.machine.hardBudgetLeft('r').isReserved, log.machine.exhausted]).toEqual([true, undefined]);
    log.ok({ kind: 'configure', maxTokens: 2000 });
    expect(log.schedule()).toEqual(['r/b']);
  });
});

test.each([
  { why: 'a tester', more: { role: { name: 'tester' } }, starts: true },
  { why: 'the removal of an item', worktree: { takesOut: ['i1'] }, starts: true },
  { why: 'the landing task', more: { source: LANDING_SOURCE }, starts: true },
  { why: "a user's revert", more: { source: 'revert:r/a' }, starts: true },
  { why: 'a coder', starts: false },
])('the reserve for $why: $starts', ({ more, starts, worktree }) => {
  const log = new ReserveLog().reachReserve();
  log.add('t', worktree, more);
  expect(log.machine.hasWork).toBe(starts);
  expect(log.machine.hardBudgetLeft('r', log.task('r/t')).isReserved).toBe(starts ? undefined : true);
  expect(log.apply({ kind: 'close-run', ...log.hosted }).result).toMatchObject({
    message: expect.stringContaining(starts ? 'can progress' : 'must be checked'),
  });
  expect(log.schedule()).toEqual(starts ? ['r/t'] : []);
});

test('a budget that is not hard stops no running agent at the reserve', () => {
  const log = new ReserveLog({ maxTokens: 1200 }).reachReserve();
  expect([log.schedule(), log.machine.hardBudgetLeft('r').isReserved]).toEqual([[], undefined]);
});

test('watchers hear of the reserve and of the limit, at which the tester stops and the run closes unchecked', () => {
  const log = new ReserveLog();
  log.work('a');
  expect(log.spend('b', 900)).toMatchObject([{ hasReserve: true, runId: 'r' }]);
  log.ok({ kind: 'release', ...log.held('b'), reason: 'stopped' });
  expect(log.spend(log.addCheck(), 300)).toEqual([
    { type: 'budget', exhausted: '1200 of 1200 tokens are used up', runId: 'r' },
  ]);
  expect(log.machine.hardBudgetLeft('r', log.task('r/check')).isExhausted).toBe(true);
  log.ok({ kind: 'release', ...log.held('check'), reason: 'stopped' });
  expect([log.schedule(), log.close(), log.goal?.status]).toEqual([[], 'stopped', 'unchecked']);
});

test.each([
  { why: 'no limit', limits: {}, started: [] },
  { why: 'the same limit', limits: HARD, started: [] },
  { why: 'any higher value of the limit that the advice names', limits: { maxTokens: 1201 }, started: ['r/b'] },
])('after the check, a resume with $why starts $started', ({ limits, started }) => {
  const log = new ReserveLog({ ...HARD, maxCostMicros: 9000 }).reachReserve();
  log.spend(log.addCheck(), 200);
  log.judge('check', 'met');
  expect([log.close(), resumeArguments(log.run('r'))]).toEqual(['stopped', 'runs resume r --budget-tokens N']);
  log.resumeWith(limits);
  expect(log.schedule()).toEqual(started);
});

describe('an unmet item', () => {
  test('is taken out at the reserve, without a planner', () => {
    const log = new ReserveLog().reachReserve();
    log.judge(log.addCheck(), 'unmet');
    expect(log.goal?.items?.[0]?.delivery).toBe('to-take-out');
    expect(log.states).not.toHaveProperty('replan');
  });

  test('stays at the limit, and goes to the planner once that is raised', () => {
    const log = new ReserveLog();
    log.work('a');
    log.stop('b', { code: 'QUESTION' });
    log.spend(log.addCheck(), 1200);
    log.judge('check', 'unmet');
    expect([log.goal?.items?.[0]?.delivery, log.close()]).toEqual([undefined, 'stopped']);
    log.resumeWith({ maxTokens: 9000 });
    expect(log.schedule()).toEqual(['r/replan']);
  });
});

test.each([
  { why: 'is checked if it is merged', isMerged: true, fix: 'completed' },
  { why: 'is abandoned if its coder has to stop', isMerged: false, fix: 'cancelled' },
])('at the reserve, a repair of defects $why', ({ fix, isMerged }) => {
  const log = new ReserveLog(HARD, { criteria: new GoalLog().run('r').plannedGoal?.criteria });
  log.work('a');
  log.work('b');
  log.findDefect();
  log.propose('first', 'fix');
  log.held('fix');
  log.work('first');
  log.spend('fix', 900);
  expect(log.budget.reserve?.isSpent).toBe(false);
  if (isMerged) log.work('fix');
  else log.ok({ kind: 'release', ...log.held('fix'), reason: 'stopped' });
  expect([log.states.fix, log.due]).toEqual([fix, isMerged ? { kind: 'add' } : undefined]);
});

describe('at the reserve of a time limit', () => {
  const TICKETS = new Map([
    ['i1', 'first'],
    ['i2', 'second'],
  ]);
  const runOutOfTime = (log: ReserveLog) =>
    log.apply({ kind: 'report-run', ...log.hosted, reason: '', timeReserve: { limit: 3_600_000, kept: 900_000 } });
  const triesOf = (log: ReserveLog) =>
    listIssueTries(log.run('r'), [...log.machine.tasks.values()].map(toJson), TICKETS);
  /** Whether the next night leaves each item alone, because it is held or has had its attempt. */
  const areLeftAlone = (log: ReserveLog) =>
    triesOf(log).map(({ isCutShort, isHeld, outcome }) => isHeld || (outcome !== 'unfinished' && !isCutShort));

  test.each([
    { why: 'runs', prepare: (log: ReserveLog) => log.held('b') },
    { why: 'has not started', prepare: () => undefined },
  ])('a task that $why is cancelled, and the finished item is checked and lands', ({ prepare }) => {
    const log = new ReserveLog({});
    log.work('a');
    prepare(log);
    expect(runOutOfTime(log).events).toContainEqual(expect.objectContaining({ type: 'budget', hasReserve: true }));
    expect([log.states.b, log.close()]).toEqual(['cancelled', 'WRONG_STATE']);
    log.judge(log.addCheck(), 'met');
    expect(log.close()).toBe('landing');
    expect(log.goal?.items).toMatchObject([
      { state: 'done' },
      { delivery: 'skipped', reason: 'the time limit was reached before it was finished' },
    ]);
    expect(areLeftAlone(log)).toEqual([true, false]);
  });

  test('work in the merge queue still merges, and a later task does not start', () => {
    const log = new ReserveLog({});
    log.held('a');
    log.enqueue('a');
    runOutOfTime(log);
    log.merge('a');
    log.add('c');
    expect(log.states).toMatchObject({ b: 'cancelled', c: 'cancelled' });
    expect(log.task('r/a').phase.state).not.toBe('cancelled');
  });

  test('a task that waits for the user keeps its item', () => {
    const log = new ReserveLog({});
    log.work('a');
    log.stop('b', { code: 'QUESTION' });
    runOutOfTime(log);
    log.judge(log.addCheck(), 'met');
    expect([log.close(), log.run('r').state, areLeftAlone(log)]).toEqual(['stopped', 'needs-review', [true, true]]);
  });

  test('a running planner is dismissed, and the item that it was to repair has had no attempt', () => {
    const log = new ReserveLog({});
    log.work('a');
    log.ok({ kind: 'cancel', taskId: 'r/b', reason: 'dropped' });
    log.judge(log.addCheck(), 'unmet');
    log.held('replan');
    runOutOfTime(log);
    expect([log.states.replan, log.goal?.items?.[0]?.delivery]).toEqual(['completed', 'to-take-out']);
    expect(triesOf(log)[0]?.isCutShort).toBe(true);
  });

  test('a repair of defects is abandoned, and the budget is not blamed', () => {
    const log = new ReserveLog({}, { criteria: new GoalLog().run('r').plannedGoal?.criteria });
    log.work('a');
    log.work('b');
    log.findDefect();
    log.propose('first', 'fix');
    log.held('fix');
    log.work('first');
    runOutOfTime(log);
    expect(log.task('r/first').reason).toBe('the repair of the defects was abandoned: the time limit was reached');
  });

  test('a run that stops before its verdict holds no item, until a resume lifts the reserve', () => {
    const log = new ReserveLog({});
    log.work('a');
    runOutOfTime(log);
    log.addCheck();
    log.ok({ kind: 'stop-run', ...log.hosted });
    expect([resumeArguments(log.run('r')), areLeftAlone(log)]).toEqual(['runs resume r', [false, false]]);
    log.resumeWith({});
    expect([log.budget.reserve, log.schedule(), areLeftAlone(log)]).toEqual([undefined, ['r/check'], [true, false]]);
  });

  test('a run that waits for every item has no reserve', () => {
    const log = new ReserveLog({}, { unfinished: undefined });
    runOutOfTime(log);
    expect([log.budget.reserve, log.states.a]).toEqual([undefined, 'queued']);
  });
});
