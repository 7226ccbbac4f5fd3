/** Asks git what has become of the work that a run, or one that it continues, has proposed in a pull request. */

import { ifSwarmError } from '#base/errors/errors.ts';
import { asLines } from '#base/values/text.ts';
import { pullRequestOf, type RunJson } from '#domain/run/run.ts';
import { pullNumberIn } from '#integrations/import/proposal.ts';
import { baseRemoteFor } from '#integrations/pull-request/remotes.ts';
import type { RunWorktrees } from '#swarm/data-dir/run-folder.ts';
import { commitOf, isInAny, type RunPlace, resultBranch, toRemoteBranch } from '#work/git/place.ts';
import { fetchObjects, listRemote } from '#work/git/remote-refs.ts';
import { readLog } from '#work/worktree/record/task-commits.ts';
import { hasLandedIn } from '#work/worktree/result/later-base.ts';
import { fetchBase, type NamedCommit } from './landing-base.ts';
import { fetchPullBranch } from './pull-branch.ts';

type PullRequestPlan = NonNullable<RunWorktrees['pullRequest']>;

/** The tip of a branch, and the commits of the run that it has received. It may have squashed, amended or dropped them since. */
export interface Recipient extends NamedCommit {
  readonly received: ReadonlySet<string>;
}

export interface ProposedWork {
  /** The base of the pull request. */
  readonly base?: Recipient | undefined;
  /** The branch of the pull request, unless that is merged. */
  readonly open?: Recipient;
  /** The branch of the pull request if that is merged, so that the next part may overwrite it. */
  readonly merged?: NamedCommit;
}

interface Request {
  readonly plan: PullRequestPlan;
  /** The runs of the result, newest first. */
  readonly runs: readonly RunJson[];
  /** The head of the result and the commits of the tasks, latest first. */
  readonly commits: readonly string[];
  readonly signal: AbortSignal;
}

/** The plan, if the run has one pull request of its own. A branch on GitLab is never overwritten, so its parts stay in the result. */
export function ownPullRequest({
  prPerItem,
  pullRequest: plan,
}: Pick<RunWorktrees, 'prPerItem' | 'pullRequest'>): PullRequestPlan | undefined {
  return plan?.branch === undefined && plan?.forge !== 'gitlab' && !prPerItem ? plan : undefined;
}

/** Fetches the branch and the base of the pull request, and finds out which work they have. @throws SwarmError as `listRemote` */
export async function readProposedWork(place: RunPlace, request: Request): Promise<ProposedWork> {
  const { plan, runs, signal } = request;
  // Git may have deleted the commits of a part that was merged long ago.
  const known = await readLog(place, ['--no-walk=unsorted', '--ignore-missing', '--stdin'], asLines(request.commits));
  const commits = known.map(({ id }) => id);
  const latest = runs.find(pullRequestOf);
  const url = latest && pullRequestOf(latest);
  let tip: NamedCommit | undefined;
  // A later run pushes to the branch of the run that has opened the pull request.
  for (const { id } of runs.filter((run) => run.id === place.run || pullRequestOf(run) === url))
    tip ??= await fetchResultBranch(place, id, request);
  const base = await fetchBase(place, plan, signal);
  const head = tip?.commit ?? (await fetchPullHead(place, url, request));
  const pushed = latest?.proposal && (await commitOf(place, latest.proposal.commit));
  // A reviewer may have changed the work before the merge, so that only the head of the pull request is found in the base.
  const isMerged = head !== undefined && base !== undefined && (await hasLandedIn(place, head, base.commit));
  const receive = (branch: NamedCommit, proposed: string | undefined): Promise<Recipient> =>
    findReceived(place, branch, { commits, ...(proposed !== undefined && { proposed, pushed }) });
  const found = { base: base && (await receive(base, isMerged ? head : undefined)) };
  if (tip === undefined) return found;
  if (!isMerged) return { ...found, open: await receive(tip, head) };
  return { ...found, merged: tip };
}

/** The branch that the run `id` has pushed for its pull request, under whatever `branchPrefix` it had then. */
async function fetchResultBranch(
  place: RunPlace,
  id: string,
  { plan, signal }: Request,
): Promise<NamedCommit | undefined> {
  const usual = resultBranch(id);
  const pattern = `refs/heads/${toRemoteBranch(usual, { branchPrefix: '*' })}`;
  const listed = await listRemote(place, pattern, { remote: plan.remote, signal });
  // A shared run also has the usual branch, for its machines.
  const names = [...listed.keys()].map((ref) => ref.slice('refs/heads/'.length));
  return fetchPullBranch(place, { ...plan, branch: names.find((name) => name !== usual) ?? usual }, signal);
}

/** Finds the `commits` that `branch` has. If it has taken the head `proposed` of the pull request, it has received all that was `pushed`. */
async function findReceived(
  place: RunPlace,
  branch: NamedCommit,
  {
    commits,
    proposed = branch.commit,
    pushed,
  }: Pick<Request, 'commits'> & Partial<Record<'proposed' | 'pushed', string | undefined>>,
): Promise<Recipient> {
  const tips = pushed === undefined ? [] : [pushed];
  for (const commit of commits) {
    if (await isInAny(place, commit, tips)) continue;
    for (const holder of new Set([branch.commit, proposed]))
      if (await hasLandedIn(place, commit, holder)) tips.push(commit);
  }
  // The order in which tasks finish need not be that of their commits.
  const received = new Set(tips);
  for (const commit of commits) if (await isInAny(place, commit, tips)) received.add(commit);
  return { ...branch, received };
}

/** The last commit of the pull request at `url`. GitHub keeps it after the branch is deleted. */
async function fetchPullHead(
  place: RunPlace,
  url: string | undefined,
  { plan, signal }: Request,
): Promise<string | undefined> {
  const number = pullNumberIn(url ?? '');
  if (number === undefined) return undefined;
  const [ref, options] = [`refs/pull/${number}/head`, { remote: (await baseRemoteFor(place, plan)).source, signal }];
  const commit = (await listRemote(place, ref, options).catch(ifSwarmError))?.get(ref);
  if (commit !== undefined && (await commitOf(place, commit)) === undefined) await fetchObjects(place, [ref], options);
  return commit && commitOf(place, commit);
}
