/** Plans a goal. The service is loaded on first use, because clients of a swarm do not need it. */
import { reworded, SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import type { PlanningEvent } from '#runs/planning/goal-plan.ts';
import type { PlanGoalOptions, PlannedGoal } from './goal-port.ts';

/**
 * Lets a read-only planner explore the repository and split `goal` into tasks, as `raft-manager plan` does. Starts no task:
 * pass the result to `runPlan`. With `options.revise`, `goal` says how to change that plan.
 *
 * @throws SwarmError BAD_INPUT for an empty goal, invalid options, an `out` that exists or cannot be written, a directory
 *   outside a repository, or if no client is installed. PLANNING_FAILED if the planner has no login, times out, objects, or returns an
 *   invalid plan three times; `details.usage` is what it has used. The abort reason of `signal`. No file is written in any of
 *   these cases; if only saving failed, `details.plan` has the plan.
 */
export async function planGoal(goal: string, options: PlanGoalOptions = {}): Promise<PlannedGoal> {
  const [{ goalRequestOf }, { openHosting }, { draftPlan }, { checkPlanPath, savePlan }] = await Promise.all([
    import('./goal-options.ts'),
    import('./run-hosting.ts'),
    import('#runs/planning/draft.ts'),
    import('#runs/planning/save.ts'),
  ]);
  const request = goalRequestOf(goal, options);
  const { cwd, dir, onProgress, onWarning, out, overwrite, signal } = options;
  signal?.throwIfAborted();
  const { context } = await openHosting(present({ cwd, dir, onWarning }));
  const target = out === undefined ? undefined : { path: out, ...present({ overwrite }) };
  if (target !== undefined) checkPlanPath(target, context.cwd);
  const onEvent = (event: PlanningEvent): void =>
    event.type === 'warning' ? context.warn(event.text) : onProgress?.(event);
  const plan = await draftPlan({ ...request, onEvent }, context).finally(() => signal?.throwIfAborted());
  if (target === undefined) return { ...plan, file: null };
  try {
    return { ...plan, ...savePlan(plan.text, target, context) };
  } catch (error) {
    if (!(error instanceof SwarmError)) throw error;
    throw reworded(error, error.message, { ...error.details, plan });
  }
}
