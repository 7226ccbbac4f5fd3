/** Decides what becomes of the commits that a run builds on and its target lacks. */

import { hasCode, ifSwarmError, SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import { findLastFetched } from '#integrations/pull-request/last-fetched.ts';
import { baseRemoteFor } from '#integrations/pull-request/remotes.ts';
import type { BaseApproval, RunWorktrees } from '#swarm/data-dir/run-folder.ts';
import { tipOf } from '#work/git/branches.ts';
import { isAncestor, type RunPlace } from '#work/git/place.ts';
import { fetchObjects, hasObjects, listRemote } from '#work/git/remote-refs.ts';
import { readLog } from '#work/worktree/record/task-commits.ts';
import { type Division, lackedText } from '#work/worktree/result/base-commits.ts';
import { USER_BRANCHES } from '#work/worktree/result/landed.ts';
import { readCheckout } from '#work/worktree/result/later-base.ts';

type Repository = Pick<RunPlace, 'repository'>;
type PullRequestPlan = NonNullable<RunWorktrees['pullRequest']>;

/** A branch, local or remote, and its tip. */
export interface NamedCommit {
  readonly name: string;
  readonly commit: string;
  /** See `Recipient`. */
  readonly received?: ReadonlySet<string>;
}

interface RunStart extends Repository {
  readonly base: string;
  /** The branch that is checked out. */
  readonly branch: string | undefined;
  readonly into: string | undefined;
  readonly pullRequest: PullRequestPlan | undefined;
  /** The base branch of `pullRequest`, if it is known. */
  readonly pullTarget: NamedCommit | undefined;
  readonly withBase: boolean | undefined;
}

/**
 * Lists the commits of a new run's base that its target lacks. `approval` is present if they are to land.
 *
 * @throws SwarmError BAD_INPUT for `withBase` without a target.
 */
export async function reviewBase(
  start: RunStart,
): Promise<{ readonly warning?: string; readonly approval?: BaseApproval }> {
  const { base, branch, into, pullRequest, withBase } = start;
  if (withBase && into === undefined && pullRequest === undefined) {
    throw new SwarmError(
      'BAD_INPUT',
      '--with-base requires a target; add --into BRANCH, or pass it to "raft-manager land"',
    );
  }
  const target = pullRequest === undefined ? await localBranch(start, into) : start.pullTarget;
  if (target === undefined || target.commit === base) return {};
  const commits = await readLog(start, [base, `^${target.commit}`]);
  if (commits.length === 0) return {};
  const fact = `the run starts from ${branch ?? 'HEAD'}, which has ${lackedText(commits, target.name)}`;
  if (!withBase) return { warning: `${fact}. Only the tasks' commits will land; to land these too, pass --with-base` };
  const approval = { base, target: target.commit, ...present({ branch }) };
  return {
    warning: `${fact}. These commits will ${pullRequest === undefined ? 'land' : 'be published'} too`,
    approval,
  };
}

/** The local branch `name` with its tip. Undefined if there is no such branch. */
export async function localBranch(place: Repository, name: string | undefined): Promise<NamedCommit | undefined> {
  const commit = name === undefined ? undefined : await tipOf(place, name);
  return name === undefined || commit === undefined ? undefined : { name, commit };
}

/**
 * The base branch of a pull request as its repository has it now, or else as of the last fetch. Moves no ref.
 *
 * @throws SwarmError UNAVAILABLE during an outage if it was never fetched, since it may well exist.
 */
export async function fetchBase(
  place: RunPlace,
  plan: PullRequestPlan,
  signal: AbortSignal,
): Promise<NamedCommit | undefined> {
  const remote = await baseRemoteFor(place, plan);
  const ref = `refs/heads/${plan.base}`;
  const [listed] = await Promise.allSettled([listRemote(place, ref, { remote: remote.source, signal })]);
  const commit = listed.status === 'fulfilled' ? listed.value.get(ref) : ifSwarmError(listed.reason);
  if (commit !== undefined) return fetchBaseCommit(place, plan, { commit, signal });
  const last = await findLastFetched(place, remote, plan.base);
  if (last === undefined && listed.status === 'rejected' && hasCode(listed.reason, 'UNAVAILABLE')) throw listed.reason;
  return last;
}

/** Fetches `commit`, the tip of the base branch of a pull request, unless this repository has it. Moves no ref. */
export async function fetchBaseCommit(
  place: Repository,
  plan: PullRequestPlan,
  { commit, signal }: { readonly commit: string; readonly signal: AbortSignal | undefined },
): Promise<NamedCommit> {
  const { name, source } = await baseRemoteFor(place, plan);
  const options = { remote: source, signal };
  const ref = `refs/heads/${plan.base}`;
  if (!(await hasObjects(place, [commit], options))) {
    // GitHub serves the commits of a parent that has no remote through its fork.
    await (source === name
      ? fetchObjects(place, [ref], options)
      : fetchObjects(place, [commit], { remote: plan.remote, signal }));
  }
  return { name: `${name}/${plan.base}`, commit };
}

/** Whether the base has a commit that the user has amended, dropped or force-pushed away, so that only runs still have it. */
export async function hasDiscarded(place: Repository, { baseTips }: Division): Promise<boolean> {
  if (baseTips.length === 0) return false;
  const checkout = await readCheckout(place).catch(ifSwarmError);
  const detached = checkout !== undefined && checkout.branch === undefined ? [checkout.commit] : [];
  return (await readLog(place, ['--max-count=1', ...baseTips, '--not', ...detached, ...USER_BRANCHES])).length > 0;
}

/**
 * Whether the base lands. `undecided`: the user approved it when the run started, but it has since gained other commits
 * that the target lacks, or its branch was rewritten.
 */
export async function fateOfBase(
  place: RunPlace,
  { base }: Division,
  withBase: RunWorktrees['withBase'],
): Promise<'included' | 'omitted' | 'undecided'> {
  if (typeof withBase !== 'object') return withBase ? 'included' : 'omitted';
  const listed = await readLog(place, ['--ignore-missing', withBase.base, `^${withBase.target}`]);
  const approved = new Set(listed.map(({ id }) => id));
  if (!base.some(({ id }) => approved.has(id))) return 'omitted';
  const branch = await localBranch(place, withBase.branch);
  const isRewritten = branch !== undefined && !(await isAncestor(place, withBase.base, branch.commit));
  return isRewritten || base.some(({ id }) => !approved.has(id)) ? 'undecided' : 'included';
}
