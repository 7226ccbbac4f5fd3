/** Lands a run that has ended, from outside its host. */

import { SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import { hasEnded, type RunJson } from '#consensus/tasks/run/run.ts';
import { removeIfOnlyLock, runFolderOf } from '#swarm/data-dir/run-folder.ts';
import { setupLines } from '#views/run-result.ts';
import { takeRunLock } from '../host/lock.ts';
import { landOnce, type TryOptions } from '../land/land-once.ts';
import { type Landing, withOutcomeFirst } from '../land/landing-outcome.ts';
import type { PlannedRun } from '../prepare/plan.ts';
import type { NamedRun } from '../project/run.ts';
import { followCommandOf } from '../read/following.ts';
import { checkOutsideRun } from '../record/own-work.ts';
import { watchStopRequest } from '../record/stop-request.ts';
import { withStore } from './ended-store.ts';
import { hostLandingRun, planLandingRun } from './landing-run.ts';

export interface LandOptions extends TryOptions {
  /** Called before a run is started to resolve a conflict. May restrict that run, or throw to prevent it. */
  beforeAgent?(run: PlannedRun): Promise<PlannedRun>;
}

/** The outcome of one try to land. `agent` is the run that can make the landing succeed, or the reason why there is none. */
interface Attempt {
  readonly landing: Landing;
  readonly agent?: PlannedRun | string;
}

/**
 * Lands the result of a run that has ended. Landing it again has no effect. If the result does not work with new commits on
 * the target, this hosts a further run in which an agent fixes that.
 *
 * @throws SwarmError BAD_INPUT for an invalid target; WRONG_STATE if the run is unfinished, has nothing to land,
 *   or its result was not accepted; SANDBOX_UNAVAILABLE.
 */
export async function landEndedRun(run: NamedRun, options: LandOptions): Promise<Landing> {
  const { context, record } = run;
  const { id, key } = record;
  checkOutsideRun('land', id, context.environment);
  checkLandable(record);
  const unlock = await takeRunLock(context, key);
  const folder = runFolderOf(context.project, key);
  const stop = watchStopRequest(folder, options.signal);
  try {
    const landing = await landWithAgent(run, { ...options, signal: stop.signal });
    const follow = landing.pullRequest === undefined ? undefined : followCommandOf(record);
    if (follow !== undefined) return { ...landing, lines: [...landing.lines, `to follow it: ${follow}`] };
    if (landing.into !== null || landing.pullRequest !== undefined) return landing;
    const lines = withOutcomeFirst(landing);
    // The error code follows the last line, which must therefore not be a command to copy.
    if (landing.record !== undefined) lines.push(`the work stays on ${landing.result}`);
    throw new SwarmError('WRONG_STATE', `run ${id} did not land: ${lines.join('\n')}`);
  } finally {
    stop.close();
    unlock();
    removeIfOnlyLock(folder);
  }
}

function checkLandable({ branch, id, state }: RunJson): void {
  if (branch === null) throw new SwarmError('WRONG_STATE', `run ${id} has nothing to land: its tasks use no worktrees`);
  if (hasEnded(state)) return;
  const next = {
    running: 'wait for it to finish',
    'needs-review': 'retry or drop those that are failed or parked with "raft-manager review"',
    interrupted: `resume it with "raft-manager runs resume ${id}"`,
  }[state];
  const cancel = `to land only the work that is already merged, cancel it first: raft-manager runs cancel ${id}`;
  throw new SwarmError('WRONG_STATE', `run ${id} has unfinished tasks; ${next}; ${cancel}`);
}

async function landWithAgent(ended: NamedRun, options: LandOptions): Promise<Landing> {
  const { context } = ended;
  const attempt = (given: LandOptions) =>
    withStore(ended, async (store): Promise<Attempt> => {
      const { landing, mismatch } = await landOnce(context, store, given);
      if (mismatch === undefined) return { landing };
      return { landing, agent: await planLandingRun(mismatch, { context, run: await store.run(), store }) };
    });
  const { agent, landing } = await attempt(options);
  if (agent === undefined) return landing;
  const failed = (reason: string): Landing => ({ ...landing, lines: [...landing.lines, reason] });
  if (typeof agent === 'string') return failed(`no agent can fix this: ${agent}`);
  const { run } = await hostLandingRun((await options.beforeAgent?.(agent)) ?? agent, context, options);
  if (run.result?.into == null) {
    return failed(`run ${run.id} was started to fix this, and did not land; see "raft-manager runs show ${run.id}"`);
  }
  // The target now contains the result, which remains to be recorded.
  const { landing: landed } = await attempt({ ...options, into: run.result.into });
  const lines = [`run ${run.id} reconciled the result with ${run.result.into}`, ...landed.lines];
  if (ended.record.goal?.status === 'met') lines.unshift('warning: the goal was not checked in the reconciled result');
  if (landed.setup !== undefined) return { ...landed, lines };
  return { ...landed, ...present({ setup: run.result.setup }), lines: [...lines, ...setupLines(run.result)] };
}
