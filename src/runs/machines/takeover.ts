/** Prepares a shared run for a host that replaces a lost one without being asked. No process is started. */

import { SwarmError } from '#base/errors/errors.ts';
import { sleep } from '#base/time/abortable-wait.ts';
import type { Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import type { Succession } from '#domain/run/succession.ts';
import { readRunOrder, runFolderOf } from '#swarm/data-dir/run-folder.ts';
import { whyStepsUnconfined } from '#work/sandbox/unconfined-steps.ts';
import { loadAllowedKeys } from '../config/project-file.ts';
import type { FollowJob } from '../follow/detach.ts';
import { whyOtherLogin } from '../host/stand-in.ts';
import { notifyTargetIn } from '../prepare/file-options.ts';
import type { PlannedRun } from '../prepare/plan.ts';
import { storedRun } from '../prepare/stored-run.ts';
import { Catalog } from '../read/catalog.ts';
import type { RunContext } from '../record/context.ts';
import { settingsOf } from '../record/settings.ts';
import { fetchRunResult } from '../result/shared-result.ts';

/** What an instance sends to the host that it starts. */
export interface TakeoverJob {
  /** The key of the run. */
  readonly key: string;
  readonly takeover: Omit<Succession, 'delayMs'>;
}

/** The time for which a machine that could not open the pull request leaves the run to the others. */
const OTHER_LOGIN_DELAY_MS: Millis = 20_000;

/**
 * Plans the takeover of a run as the log has it: edits of the task file and failed tasks wait for a user.
 *
 * @throws SwarmError HOOK_DENIED if a stand-in has not allowed its project file; SANDBOX_UNAVAILABLE; as `fetchRunResult`.
 */
export async function planTakeover({ key, takeover }: TakeoverJob, context: RunContext): Promise<PlannedRun> {
  const { log, run } = await new Catalog(context).run(key);
  const settings = settingsOf(context.project, run);
  const tasks = readRunOrder(runFolderOf(context.project, key))?.tasks ?? [];
  const stored = storedRun(run, { resumedIn: log.folder.root, settings, tasks });
  const planned = { ...stored, staleFence: takeover.fence, duty: takeover.duty };
  if (takeover.duty !== 'stand-in') return planned;
  const keys = await loadAllowedKeys(context);
  const { defaults } = settings;
  const unconfined = await whyStepsUnconfined([{ ...defaults, worktree: defaults }], context.environment);
  if (unconfined !== undefined) throw new SwarmError('SANDBOX_UNAVAILABLE', unconfined);
  await fetchRunResult(context, run);
  if (settings.forgeLogin !== undefined && (await whyOtherLogin(settings)) !== undefined)
    await sleep(OTHER_LOGIN_DELAY_MS);
  // The target that the user has given to the run is a secret, which the log does not have.
  return { ...planned, ...present({ notify: keys && notifyTargetIn(keys, context) }) };
}

/**
 * Checks that this member may replace a lost follower, and returns the job of the new one.
 *
 * @throws SwarmError HOOK_DENIED unless it has allowed its project file; BAD_INPUT if its `gh` has another login.
 */
export async function planFollowing({ key, takeover }: TakeoverJob, context: RunContext): Promise<FollowJob> {
  const { run } = await new Catalog(context).run(key);
  await loadAllowedKeys(context);
  const difference = await whyOtherLogin(settingsOf(context.project, run));
  if (difference !== undefined) throw new SwarmError('BAD_INPUT', difference);
  return { key, follow: { isUnattended: true, replaces: takeover.fence } };
}
