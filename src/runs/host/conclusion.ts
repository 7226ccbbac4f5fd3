/** The last steps of a host, in their order: close the run, land it, clean up, and record its end. */

import { hasCode, ifCode } from '#base/errors/errors.ts';
import type { RunFence } from '#consensus/tasks/commands/command.ts';
import type { TaskJson } from '#consensus/tasks/task/task.ts';
import type { TaskClient } from '#swarm/client/run-view.ts';
import type { RunWorktrees } from '#swarm/data-dir/run-folder.ts';
import type { Lander } from '../land/landing.ts';
import { type Ending, isInterrupted, type Landing, landingOf } from '../land/landing-outcome.ts';
import { logStore } from '../read/run-store.ts';
import { PATIENT } from '../record/host-wait.ts';
import { type RunChanges, readPatches } from './report.ts';

type ClosedPhase = 'landing' | 'stopped';

/**
 * Closes the run, or stops it if the log refuses that, and returns the phase that the run enters. Closing is always
 * tried first, because the tasks may have finished during the grace period of an interrupt.
 */
export async function closeOrStop(client: TaskClient, held: RunFence): Promise<ClosedPhase> {
  try {
    return (await client.execute({ kind: 'close-run', ...held }, PATIENT)).phase;
  } catch (error) {
    // A stale fence means that the run has already stopped, or was cancelled.
    if (!hasCode(error, 'WRONG_STATE', 'STALE_FENCE')) throw error;
    await client.execute({ kind: 'stop-run', ...held }, PATIENT).catch(ifCode('STALE_FENCE'));
    return 'stopped';
  }
}

/**
 * The `Ending` of a run that has entered `phase`. A run without open tasks is complete even if the user has halted it
 * meanwhile.
 */
export function endingOf(phase: ClosedPhase, { isHalted }: { readonly isHalted: boolean }): Ending {
  if (phase === 'landing') return 'complete';
  return isHalted ? 'halted' : 'incomplete';
}

interface ClosedRun {
  readonly held: RunFence;
  readonly ending: Ending;
  /** Lands the result. Undefined for a run without worktrees. */
  readonly lander: Lander | undefined;
  /** The tasks as they were when the run closed. */
  readonly stopped: readonly TaskJson[];
  /** Where to read the diff of each merged task. If absent, no diff is read. */
  readonly patchesIn?: RunWorktrees | undefined;
  /** Called just before a complete run leaves its landing phase. */
  beforeEnd?(): Promise<void>;
}

interface Conclusion {
  readonly tasks: readonly TaskJson[];
  readonly landing: Landing | undefined;
  readonly changes: RunChanges | undefined;
}

/** Lands a run after `closeOrStop`. A complete run then finishes, unless its landing was interrupted. */
export async function landAndEnd(client: TaskClient, run: ClosedRun): Promise<Conclusion> {
  const { ending, held, lander, patchesIn, stopped } = run;
  const landed = await lander?.land(ending);
  const tasks = lander === undefined ? stopped : withMerged(stopped, await logStore(client, held.runId).tasks());
  // The patches are read first, because cleaning up may delete the branches.
  const changes = patchesIn && (await readPatches(patchesIn, tasks));
  const outcome = landed && (await lander?.cleanUp(landed, ending));
  if (ending === 'complete') {
    await run.beforeEnd?.();
    await client.execute({ kind: outcome && isInterrupted(outcome) ? 'stop-run' : 'finish-run', ...held }, PATIENT);
  }
  return { tasks, landing: outcome && landingOf(outcome), changes };
}

/**
 * Replaces each task that is merged with its latest version, because landing completes tasks whose merge was decided,
 * and gives restacked tasks new commits.
 */
function withMerged(stopped: readonly TaskJson[], latest: readonly TaskJson[]): readonly TaskJson[] {
  const merged = new Map(latest.filter((task) => task.merged).map((task) => [task.id, task]));
  return stopped.map((task) => merged.get(task.id) ?? task);
}
