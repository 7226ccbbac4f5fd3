/** What a stand-in may deliver: a pull request under the login of the run's user, and nothing else. */

import { ifSwarmError, messageOf } from '#base/errors/errors.ts';
import { machineName } from '#base/shell/machine-name.ts';
import { type OutageWaitOptions, waitOutOutage } from '#base/time/outage-wait.ts';
import { present } from '#base/values/present.ts';
import type { RunJson } from '#consensus/tasks/run/run.ts';
import { toolNamed } from '#integrations/import/tool.ts';
import type { Refusal } from '../land/landing-blocker.ts';
import type { PlannedRun } from './plan.ts';
import type { RunSettings } from './settings.ts';
import { isShared } from './sharing.ts';

/** Adds the login that a stand-in needs for the pull request of a run that a user starts or resumes. */
export async function withForgeLogin(run: PlannedRun): Promise<PlannedRun> {
  if (run.duty !== undefined || !isShared(run.settings)) return run;
  const { forgeLogin: _ofEarlierHost, ...settings } = run.settings;
  return { ...run, settings: { ...settings, ...present({ forgeLogin: await loginIn(settings).catch(ifSwarmError) }) } };
}

/** Undefined for a run without a pull request. @throws SwarmError as `runGh` */
async function loginIn({ worktrees }: RunSettings): Promise<string | undefined> {
  if (worktrees?.pullRequest === undefined) return undefined;
  const { currentLogin } = await import('#integrations/github/pull-request.ts');
  return currentLogin(toolNamed('gh', worktrees.repository));
}

/** Undefined if `gh` has the login of the run's user. Without `wait`, an outage is a difference too. */
export async function whyOtherLogin(settings: RunSettings, wait?: OutageWaitOptions): Promise<string | undefined> {
  const { forgeLogin } = settings;
  if (forgeLogin === undefined) return 'the login of gh on the starting machine is unknown';
  const problem = `gh on ${machineName()} is not logged in as ${forgeLogin}`;
  try {
    const login = await (wait === undefined ? loginIn(settings) : waitOutOutage(() => loginIn(settings), wait));
    return login === forgeLogin ? undefined : `${problem}, but as ${login}`;
  } catch (error) {
    ifSwarmError(error);
    return `${problem}: ${messageOf(error)}`;
  }
}

/** Why a stand-in must not deliver the result. Undefined if it may open or update the pull request. */
export async function standInRefusal(
  { id, sharing }: RunJson,
  settings: RunSettings,
  wait: OutageWaitOptions,
): Promise<Refusal | undefined> {
  const refusal = (reason: string, purpose: string): Refusal => ({
    kind: 'obstacle',
    reason,
    advice: `to ${purpose} from any clone: raft-manager land ${id}`,
  });
  const starter = sharing?.standsInFor;
  if (settings.worktrees?.pullRequest === undefined)
    return refusal(`${starter} lands it when it returns`, 'land it now');
  const difference = await whyOtherLogin(settings, wait);
  return difference === undefined ? undefined : refusal(difference, 'do it');
}
