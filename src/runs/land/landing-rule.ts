/** The rules for what may land. They use no git, so that the simulator can run them. */

import { isGoalOpen } from '#consensus/tasks/goal/goal.ts';
import type { RunJson } from '#consensus/tasks/run/run.ts';

/** Whether a machine that returns to a run, which another host has finished, is to deliver the result from its clone. */
export function isLandingDue(
  { goal, into, result, state }: RunJson,
  { wantsPullRequest }: { readonly wantsPullRequest: boolean },
): boolean {
  if (state !== 'finished' || result?.pullRequest != null) return false;
  if (wantsPullRequest) return result?.into == null;
  return into !== null && (result?.into ?? into) === into && !isGoalOpen(goal);
}
