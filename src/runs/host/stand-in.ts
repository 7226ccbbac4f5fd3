/** What a stand-in may deliver: a pull request under the login of the run's user, and nothing else. */

import { ifSwarmError, isTransient, messageOf } from '#base/errors/errors.ts';
import { machineName } from '#base/shell/machine-name.ts';
import { type OutageWaitOptions, waitOutOutage } from '#base/time/outage-wait.ts';
import { present } from '#base/values/present.ts';
import { forgeLoginIn } from '#integrations/forges.ts';
import { requestName } from '#views/request-name.ts';
import type { PlannedRun } from '../prepare/plan.ts';
import type { RunSettings } from '../record/settings.ts';
import { isShared } from '../submit/sharing.ts';

/** Adds the login that a stand-in needs for the pull request of a run that a user starts or resumes. Warns if it is unknown. */
export async function withForgeLogin(run: PlannedRun, warn: (text: string) => void): Promise<PlannedRun> {
  if (run.duty !== undefined || !isShared(run.settings)) return run;
  const { forgeLogin: earlier, ...settings } = run.settings;
  const forgeLogin = await loginIn(settings).catch((error: unknown) => {
    ifSwarmError(error);
    if (earlier !== undefined && isTransient(error)) return earlier;
    if (!addsToPullRequest(settings))
      warn(
        `${noPullRequestText(settings)}, because ${forgeName(settings)} does not tell your login (${messageOf(error)})`,
      );
    return undefined;
  });
  return { ...run, settings: { ...settings, ...present({ forgeLogin }) } };
}

/** Whether the run adds to an open pull request, as a repair does. Its user was warned when the first run started. */
export function addsToPullRequest({ worktrees }: RunSettings): boolean {
  return worktrees?.pullRequest?.branch !== undefined;
}

/** The start of a warning that no stand-in may deliver the result. */
export function noPullRequestText({ follow, worktrees }: RunSettings): string {
  return `if this machine is lost, no other one will ${follow ? 'open or follow' : 'open'} the ${requestName(worktrees?.pullRequest)}`;
}

function forgeName({ worktrees }: RunSettings): string {
  return worktrees?.pullRequest?.forge === 'gitlab' ? 'GitLab' : 'GitHub';
}

/** The current login on the forge. Undefined for a run without a pull request. @throws SwarmError as `runGh` */
async function loginIn({ worktrees }: RunSettings): Promise<string | undefined> {
  if (worktrees?.pullRequest === undefined) return undefined;
  return forgeLoginIn(worktrees);
}

/**
 * Describes how the login of `gh` on this machine differs from that of the run's user. Undefined if it is the same.
 * Without `wait`, an outage counts as a difference too.
 */
export async function whyOtherLogin(settings: RunSettings, wait?: OutageWaitOptions): Promise<string | undefined> {
  const { forgeLogin } = settings;
  if (forgeLogin === undefined) return `the ${forgeName(settings)} login of the starting machine is unknown`;
  const problem = `gh on ${machineName()} is not logged in as ${forgeLogin}`;
  try {
    const login = await (wait === undefined ? loginIn(settings) : waitOutOutage(() => loginIn(settings), wait));
    return login === forgeLogin ? undefined : `${problem}, but as ${login}`;
  } catch (error) {
    ifSwarmError(error);
    return `${problem}: ${messageOf(error)}`;
  }
}
