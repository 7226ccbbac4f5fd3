/** The open pull request of ours to which the work on a named issue is added, instead of opening a second one. */

import { SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import type { OpenProposal } from '#integrations/issues/open-proposals.ts';
import type { PullRequestPlan } from '#integrations/pull-request/port.ts';
import { type IssueSection, isItem, isSection, labelsIn, splitGoal } from '#prompts/issue-text.ts';
import { chooseStart } from './fetched-base.ts';
import type { NamedCommit } from './landing-base.ts';
import { fetchPullBranch } from './pull-branch.ts';

export interface ExtendedPull extends OpenProposal {
  /** The tip of its branch, from which the planner and the run start. */
  readonly tip: NamedCommit;
  /** The line that tells the user so. */
  readonly note: string;
}

interface Place {
  readonly repository: string;
  readonly pullRequest: PullRequestPlan;
}

/**
 * Fetches the pull request of the first of the issues with these `numbers` that has one.
 *
 * @throws SwarmError if GitHub or git fails; BAD_INPUT if the branch is gone, or has hooks that the user has not seen.
 */
export async function fetchExtendedPull(
  place: Place,
  numbers: readonly number[],
  signal?: AbortSignal,
): Promise<ExtendedPull | undefined> {
  if (numbers.length === 0) return undefined;
  const { readOpenProposals } = await import('#integrations/issues/open-proposals.ts');
  const open = await readOpenProposals(place, present({ signal }));
  const [pull] = numbers.flatMap((number) => open.find(({ issues }) => issues.includes(number)) ?? []);
  if (pull === undefined) return undefined;
  const { remote } = place.pullRequest;
  const tip = await fetchPullBranch(place, { branch: pull.branch, remote }, signal);
  if (tip === undefined)
    throw new SwarmError('BAD_INPUT', `${remote} lacks the branch of ${pull.url}; close that pull request first`);
  const { base = tip.commit } = await chooseStart(place, { ...tip, pullFrom: [remote, pull.branch] });
  if (base !== tip.commit) {
    const cause = 'changes settings or hooks, which would apply before you have seen them';
    throw new SwarmError('BAD_INPUT', `${pull.url} ${cause}; read it, then run: git switch --detach ${tip.commit}`);
  }
  const note = `starting from ${tip.name} at ${tip.commit.slice(0, 12)}, to add to the open pull request ${pull.url}`;
  return { ...pull, tip, note };
}

/**
 * The pull request that a run with this `goal` adds to: that of an issue which the user has named.
 *
 * @throws SwarmError BAD_INPUT if the goal has other issues too, as a plan can that was made without `pr`; as `fetchExtendedPull`.
 */
export async function fetchPullOfGoal(place: Place, goal = ''): Promise<ExtendedPull | undefined> {
  const sections = splitGoal(goal).filter(isSection).filter(isItem);
  const numberOf = ({ id }: IssueSection): number => Number(id.slice('item-'.length));
  const named = sections.filter((section) => labelsIn(section).length === 0).map(numberOf);
  const pull = await fetchExtendedPull(place, named);
  if (pull === undefined || sections.every((section) => pull.issues.includes(numberOf(section)))) return pull;
  const number = named.find((one) => pull.issues.includes(one));
  const remedy = `make one plan with only --issue ${number}, and another for the rest`;
  throw new SwarmError('BAD_INPUT', `#${number} adds to ${pull.url}, where the other issues do not belong; ${remedy}`);
}
