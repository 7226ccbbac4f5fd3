import { expect, test } from 'vitest';
import { levelOf } from '#domain/commands/level.ts';
import { toJson } from '#domain/task/task-json.ts';
import { NO_USAGE } from '#domain/task/usage.ts';
import { isWorkDone } from '#views/run-result.ts';
import { GoalLog } from '../../../support/domain/goal-log.ts';

/** A run whose planner is asked about a defect, and the commit that has met the criteria. */
function withDefect(goal = {}) {
  const log = new GoalLog(goal);
  log.work('a');
  log.findDefect();
  return { log, checked: log.view.head };
}

function repaired(log: GoalLog): GoalLog {
  log.propose('fix');
  log.work('fix');
  return log;
}

function exhaust(log: GoalLog, name: string): void {
  log.ok({ kind: 'save-turn', ...log.held(name), turn: 1, usage: { ...NO_USAGE, inputTokens: 100 } });
  log.ok({ kind: 'configure', runId: 'r', maxTokens: 50 });
}

const tasksOf = (log: GoalLog) => [...log.machine.tasks.values()].map(toJson);

test('a defect is repaired before the run lands, and the goal is checked again', () => {
  const { log } = withDefect();
  expect(log.close()).toBe('WRONG_STATE');
  repaired(log);
  expect([log.land(), log.due]).toEqual(['WRONG_STATE', { kind: 'add' }]);
  log.check(0);
  expect(log.goal).toMatchObject({ status: 'met', rounds: 0, check: { task: 'check-2', commit: log.view.head } });
  expect(log.machine.queues.get('r')).not.toHaveProperty('fallback');
  expect([log.close(), log.land()]).toEqual(['landing', 'ok']);
});

test('a defect that remains gets no second round', () => {
  const log = repaired(withDefect().log);
  log.findDefect();
  expect(log.goal).toMatchObject({ status: 'met', check: { task: 'check-2', defects: [{}] } });
  expect([log.close(), log.land()]).toEqual(['landing', 'ok']);
});

const ENDINGS: readonly { why: string; end(log: GoalLog): void }[] = [
  { why: 'the planner proposes nothing', end: (log) => log.propose() },
  { why: 'the planner fails', end: (log) => log.stop('replan', { next: 'final' }) },
  { why: 'the planner is dropped', end: (log) => log.ok({ kind: 'cancel', taskId: 'r/replan' }) },
  { why: 'the run resumes without a planner', end: (log) => log.resume({ planner: undefined }) },
  {
    why: 'the planner uses up the budget',
    end(log) {
      exhaust(log, 'replan');
      log.propose('fix');
    },
  },
  ...['park', 'final'].map((next) => ({
    why: `one task is merged, and another ends with ${next}`,
    end(log: GoalLog) {
      log.propose('fix', 'more', { id: 'last', dependsOn: ['more'] });
      log.work('fix');
      log.stop('more', { next });
    },
  })),
  {
    why: 'one task is dropped, and another is merged after a resume',
    end(log) {
      log.propose('fix', 'more');
      log.ok({ kind: 'cancel', taskId: 'r/more' });
      log.resume();
      log.work('fix');
    },
  },
  {
    why: 'no budget is left for the second check',
    end(log) {
      log.propose('fix');
      exhaust(log, 'fix');
      log.work('fix');
    },
  },
  { why: 'the repair breaks a criterion', end: (log) => repaired(log).check(1) },
  { why: 'the second check is blocked', end: (log) => repaired(log).check(1, log.addCheck(), 'blocked') },
  { why: 'the second check fails', end: (log) => repaired(log).stop(log.addCheck(), { next: 'final' }) },
];

test.each(ENDINGS)('the commit that met the criteria lands if $why', ({ end }) => {
  const { checked, log } = withDefect();
  end(log);
  log.record();
  expect(log.machine.queues.get('r')).toMatchObject({ head: checked, verified: true });
  expect(log.goal).toMatchObject({ status: 'met', check: { task: 'check', commit: checked, defects: [{}] } });
  const work = tasksOf(log).filter(({ role }) => role === undefined);
  expect(work.filter(({ merged, state }) => merged || state === 'completed').map(({ id }) => id)).toEqual(['r/a']);
  expect(isWorkDone(log.run('r'), tasksOf(log))).toBe(true);
  expect([log.close(), log.land()]).toEqual(['landing', 'ok']);
});

test('an abandoned task keeps its branch and commit, and the result branch must follow', () => {
  const { checked, log } = withDefect();
  const { head } = repaired(log).view;
  log.check(1);
  expect(toJson(log.task('r/fix'))).toMatchObject({
    state: 'cancelled',
    abandoned: true,
    branch: 'fix',
    commit: head,
    reason: expect.stringContaining('check-2 did not pass'),
  });
  expect(log.view).toMatchObject({ replaced: head, decision: { from: head, to: checked } });
});

test('the work of a user is never removed with a repair', () => {
  const log = repaired(withDefect().log);
  log.work('mine');
  const { head } = log.view;
  log.check(1);
  expect([log.view.head, log.states['replan-2']]).toEqual([head, 'queued']);
});

test('a repair waits for the decision on a task of the user that depends on it', () => {
  const { log } = withDefect();
  log.propose('fix');
  log.add('mine', {}, { dependsOn: ['r/fix'] });
  log.stop('fix', { next: 'final' });
  expect([log.states.fix, log.close()]).toEqual(['failed', 'stopped']);
});

test('dropping the second check finishes the run without landing', () => {
  const log = repaired(withDefect().log);
  log.ok({ kind: 'cancel', taskId: `r/${log.addCheck()}` });
  expect([log.close(), log.land()]).toEqual(['landing', 'WRONG_STATE']);
});

test('without a planner, a defect is only reported', () => {
  const { log } = withDefect({ planner: undefined });
  expect([log.goal?.check?.defects?.length, log.close()]).toEqual([1, 'landing']);
});

test('a defect needs level 8', () => {
  const { result } = withDefect().log.task('r/check').last ?? expect.unreachable();
  const complete = { kind: 'complete', taskId: 'r/check', fence: 1, output: '', hooks: [], result } as never;
  expect(levelOf(complete)).toBe(8);
});
