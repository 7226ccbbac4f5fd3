import { expect, test } from 'vitest';
import { RULE_LEVELS } from '#domain/commands/level-rules.ts';
import { budgetOver } from '#domain/run/run.ts';
import { NO_USAGE } from '#domain/task/usage.ts';
import { Log } from '../../../support/domain/log.ts';

/** A swarm with a budget of 100 tokens, and two tasks in each of three runs and outside them. */
function openLog(): Log {
  const log = new Log();
  log.ok({ kind: 'raise-level', level: RULE_LEVELS.tasksInRuns });
  log.ok({ kind: 'configure', maxTokens: 100 });
  for (const name of ['one', 'two', 'separate']) {
    const plan = { settings: '{}', sharesBudget: name !== 'separate' };
    log.ok({ kind: 'start-run', key: name, name, taken: [], plan });
    log.submit(`${name}/a`, `${name}/b`);
  }
  log.submit('a', 'b');
  return log;
}

/** Returns the runs whose budget this used up. */
function spend(log: Log, taskId: string, inputTokens: number): readonly unknown[] {
  const usage = { ...NO_USAGE, inputTokens };
  const { events } = log.apply({ kind: 'complete', taskId, fence: log.claim(taskId), usage });
  return events.flatMap((event) => (event.type === 'budget' ? [event.runId ?? 'swarm'] : []));
}

function claimCode(log: Log, taskId: string): string {
  return log.code({ kind: 'claim', requestId: `r-${log.index}`, claimant: { id: 'c', capabilities: [] }, taskId });
}

test("runs that share the swarm's budget and tasks without a run use it up together", () => {
  const log = openLog();
  expect(spend(log, 'separate/a', 500)).toEqual([]);
  expect(spend(log, 'a', 40)).toEqual([]);
  expect(spend(log, 'one/a', 40)).toEqual([]);
  expect(spend(log, 'two/a', 20)).toEqual(['swarm', 'one', 'two']);
  expect(['b', 'one/b', 'two/b'].map((id) => claimCode(log, id))).toEqual(Array(3).fill('BUDGET_EXHAUSTED'));
  expect(claimCode(log, 'separate/b')).toBe('ok');
  expect(log.machine.describeRuns('one')).toMatchObject([
    { usage: { inputTokens: 40 }, budget: { exhausted: '100 of 100 tokens are used up in the swarm' } },
  ]);
  const close = { kind: 'close-run', runId: 'two', fence: log.machine.runs.get('two')?.fence } as const;
  expect(log.ok(close).phase).toBe('stopped');

  log.ok({ kind: 'configure', maxTokens: 200 });
  expect(claimCode(log, 'one/b')).toBe('ok');
});

test("executors are told of the swarm's limits only for runs that share them", () => {
  const { runs, settings } = openLog().machine;
  expect(budgetOver(runs.get('one'), settings)).toEqual({ maxTokens: 100 });
  expect(budgetOver(runs.get('separate'), settings)).toEqual({});
});
