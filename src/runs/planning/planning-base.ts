/** Finds the commit that the planner of a pull request reads. */

import { ifBadInput } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import { type ProjectKeys, wantsPullRequest } from '#definitions/task-file/project-keys.ts';
import { findForge, planPullRequest } from '#integrations/forges.ts';
import { commitOf } from '#work/git/place.ts';
import { findRepository } from '#work/worktree/checkout/check.ts';
import type { RunContext } from '../record/context.ts';
import { type ExtendedPull, fetchExtendedPull } from '../result/extended-pull.ts';
import { chooseStart, fetchTarget } from '../result/fetched-base.ts';
import type { GoalRequest } from './goal-plan.ts';

/** Fetches our open pull request for one of the named issues, if the plan is for a pull request, and says that it adds to that. */
export async function findExtendedPull(
  { into, issue = [], pr, signal }: GoalRequest,
  keys: ProjectKeys,
  { cwd, warn }: Pick<RunContext, 'cwd' | 'warn'>,
): Promise<ExtendedPull | undefined> {
  if (issue.length === 0 || !(pr ?? wantsPullRequest(keys))) return undefined;
  const repository = await findRepository(cwd);
  // The run reports why it can open no pull request.
  const pullRequest = await planPullRequest({ forge: keys.forge, into: into ?? keys.into, repository }).catch(
    ifBadInput,
  );
  const extended = pullRequest && (await fetchExtendedPull({ pullRequest, repository }, issue, signal));
  if (extended !== undefined) warn(extended.note);
  return extended;
}

/**
 * Fetches the target if the plan is for a pull request, and says what follows from it. Returns the fetched commit from which the planner
 * and the run start, or undefined if they start from the checkout. A revision keeps its plan's base.
 */
export async function findPlanningBase(
  { into, pr, revise, signal, withBase }: GoalRequest,
  keys: ProjectKeys,
  { cwd, warn }: Pick<RunContext, 'cwd' | 'warn'>,
): Promise<string | undefined> {
  if (revise?.plan.base !== undefined) return commitOf({ repository: await findRepository(cwd) }, revise.plan.base);
  if (revise !== undefined || !(pr ?? wantsPullRequest(keys))) return undefined;
  const place = { repository: await findRepository(cwd) };
  // The run reports that the repository has no remote.
  const forge = await findForge({ ...place, forge: keys.forge }).catch(ifBadInput);
  if (forge === undefined) return undefined;
  const target = await fetchTarget(place, { ...forge, base: into ?? keys.into }, present({ signal, warn }));
  const { base, notes } = await chooseStart(place, target, { withBase });
  for (const text of notes) warn(text);
  return base;
}
