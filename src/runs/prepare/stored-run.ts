/** Decides from the log whether a run can get another host, and what that host starts with. */

import { SwarmError } from '#base/errors/errors.ts';
import { otherMachine } from '#base/shell/machine-name.ts';
import { present } from '#base/values/present.ts';
import { awaitsLanding, hasEnded, type RunJson } from '#domain/run/run.ts';
import type { PlannedRun } from './plan.ts';

/** The plan of a run without any edits. `local` is what this clone knows about it. A run that has ended is only delivered. */
export function storedRun(run: RunJson, local: Pick<PlannedRun, 'resumedIn' | 'settings' | 'tasks'>): PlannedRun {
  return {
    key: run.key,
    name: run.id,
    ...local,
    changed: [],
    ...(run.endedAt === null && { staleFence: run.fence }),
    ...(hasEnded(run.state) && { duty: 'deliver' }),
    ...present({ base: run.base ?? undefined, goal: run.plannedGoal, into: run.into ?? undefined }),
  };
}

/** @throws SwarmError ALREADY_RUNNING if the run has the host that a user started; WRONG_STATE if it has ended. */
export function checkResumable(run: RunJson): void {
  const { id, state } = run;
  if (state === 'running' && !lacksOwnHost(run)) throw stillRunning(run);
  if (!hasEnded(state) || isLeftToLand(run)) return;
  throw new SwarmError('WRONG_STATE', `run ${id} is ${state} and cannot be resumed; start a new run`);
}

/** @throws SwarmError WRONG_STATE if neither the log nor this clone has the tasks of the run. */
export function checkSubmitted(planned: PlannedRun, run: RunJson): void {
  if (planned.tasks.length === 0 && Object.values(run.counts).every((count) => count === 0)) {
    throw new SwarmError(
      'WRONG_STATE',
      `run ${run.id} stopped before its tasks were submitted; delete it, and start a new run`,
    );
  }
}

export function stillRunning({ id, sharing }: Pick<RunJson, 'id' | 'sharing'>): SwarmError {
  const host = otherMachine(sharing?.host);
  const hint = host === undefined ? '' : `. If ${host} is lost, try again in half a minute`;
  return new SwarmError(
    'ALREADY_RUNNING',
    `run ${id} is still running; monitor it with "raft-manager runs show ${id}"${hint}`,
  );
}

/** Whether the host that a user has started is lost, with or without a stand-in. */
export function lacksOwnHost({ sharing }: RunJson): boolean {
  return sharing?.isHostLost === true || sharing?.standsInFor !== undefined;
}

/**
 * Whether a stand-in has finished the run without landing it. Resuming such a run lands it, as it would have if the
 * user had come earlier.
 */
export function isLeftToLand(run: RunJson): boolean {
  return run.sharing?.standsInFor !== undefined && awaitsLanding(run);
}
