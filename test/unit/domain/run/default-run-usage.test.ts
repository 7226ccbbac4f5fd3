import { expect, test } from 'vitest';
import { RULE_LEVELS } from '#domain/commands/level-rules.ts';
import { NO_USAGE } from '#domain/task/usage.ts';
import { iterated, Log, restored } from '../../../support/domain/log.ts';

test.each([true, false])('a deleted run is no usage of the default run (shared budget: %s)', (sharesBudget) => {
  const log = new Log();
  log.ok({ kind: 'raise-level', level: RULE_LEVELS.tasksInRuns });
  log.ok({ kind: 'start-run', key: 'one', name: 'one', taken: [], plan: { settings: '{}', sharesBudget } });
  for (const [taskId, inputTokens] of Object.entries({ 'one/a': 100, b: 7 })) {
    log.submit(taskId);
    log.ok({ kind: 'complete', taskId, fence: log.claim(taskId), usage: { ...NO_USAGE, inputTokens } });
  }
  log.ok({ kind: 'cancel-run', runId: 'one', reason: '' });
  log.ok({ kind: 'delete-run', runId: 'one' });
  for (const machine of [log.machine, restored([...iterated(log.machine.capture())])]) {
    expect([machine.usage.inputTokens, machine.defaultRunUsage.inputTokens]).toEqual([107, 7]);
  }
});
