/** The parts of a backlog whose pull request the user has merged while other tasks were left. Only git knows them. */

import type { RunJson } from '#consensus/tasks/run/run.ts';
import type { RunWorktrees } from '#swarm/data-dir/run-folder.ts';
import { resultBranch } from '#work/git/place.ts';
import { hasLandedIn } from '#work/worktree/result/later-base.ts';
import { mergedTasks, type RunStore } from '../read/run-store.ts';
import { fetchBase } from '../result/landing-base.ts';
import { fetchPullBranch } from '../result/pull-branch.ts';
import type { ResultWork } from '../result/result-work.ts';

interface Proposal {
  /** The run as it was before this landing. */
  readonly run: RunJson;
  readonly signal: AbortSignal;
  readonly store: RunStore;
  readonly worktrees: RunWorktrees;
}

/** Whether an earlier part may be a pull request. A branch on GitLab is never overwritten, so its parts stay in the result. */
export function mayHaveMergedPart({ run, worktrees: { pullRequest } }: Proposal): boolean {
  const isOwn = pullRequest !== undefined && pullRequest.branch === undefined && pullRequest.forge !== 'gitlab';
  return isOwn && run.goal?.unfinished !== undefined && run.result !== null;
}

/** `work` in which the tasks that the base of the pull request has, also squashed or rebased, count as landed. */
export async function withMergedParts(work: ResultWork, proposal: Proposal): Promise<ResultWork> {
  const { signal, store, worktrees } = proposal;
  const plan = mayHaveMergedPart(proposal) ? worktrees.pullRequest : undefined;
  const base = plan && (await fetchBase(worktrees, plan, signal));
  if (base === undefined) return work;
  const landed = new Set(work.landed);
  for (const { commit } of await mergedTasks(store))
    if (commit !== null && (await hasLandedIn(worktrees, commit, base.commit))) landed.add(commit);
  return { ...work, landed };
}

/** The tip of the run's branch in the remote, if `base` has all of its work, so that the next part may replace it. */
export async function findMergedBranch(proposal: Proposal, base: string | undefined): Promise<string | undefined> {
  const { signal, worktrees } = proposal;
  const remote = worktrees.pullRequest?.remote;
  if (!mayHaveMergedPart(proposal) || remote === undefined || base === undefined) return undefined;
  const tip = await fetchPullBranch(worktrees, { branch: resultBranch(worktrees.run), remote }, signal);
  return tip !== undefined && (await hasLandedIn(worktrees, tip.commit, base)) ? tip.commit : undefined;
}
