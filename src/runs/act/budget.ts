/** Changes a budget, and continues the tasks that were parked for a limit which the user has since removed. */
import { ifCode } from '#base/errors/errors.ts';
import { limitsOfRun } from '#domain/run/run.ts';
import { hardByDefault, isBound, type UsageLimits } from '#domain/task/usage.ts';
import type { Run } from '../project/run.ts';

/** Changes the budget of a run, or that of the tasks outside runs, and returns the new one. */
export async function changeBudget(run: Run, limits: UsageLimits): Promise<UsageLimits> {
  const before = limitsOfRun(run.record ?? (await run.query({ kind: 'overview' })));
  return run.execute({ kind: 'configure', ...hardByDefault(limits, before) });
}

/**
 * Retries the tasks whose executor could not enforce a limit that `budget` no longer has, and returns their ids. A stopped
 * run is not resumed, because the user may want to set another limit first.
 */
export async function retryWithoutLimit(run: Run, budget: UsageLimits): Promise<readonly string[]> {
  const limits = { cost: budget.maxCostMicros, token: budget.maxTokens };
  // The budget of the swarm may also limit the tasks of runs.
  const tasks = await (run.id === null ? run.log.tasks() : run.tasks());
  const ids = tasks
    .filter(({ cause }) => {
      const limit = cause?.limit;
      return limit !== undefined && limit.runId === run.record?.id && !isBound(limits[limit.kind]);
    })
    .map(({ id }) => id);
  if (ids.length === 0) return ids;
  await run.connect(async (client) => {
    for (const taskId of ids) await client.execute({ kind: 'retry', taskId }).catch(ifCode('WRONG_STATE'));
  });
  return ids;
}
