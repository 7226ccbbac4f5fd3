/** What happens to the branches of a pull request that is no longer open. */

import { ifSwarmError } from '#base/errors/errors.ts';
import type { RunJson } from '#domain/run/run.ts';
import type { PullRequestState } from '#integrations/forge.ts';
import { commitOf, isAncestor, type RunPlace } from '#work/git/place.ts';
import { fetchObjects, hasObjects, pushRefs } from '#work/git/remote-refs.ts';
import { cleanRuns } from '../act/clean-branches.ts';
import type { NamedRun } from '../project/run.ts';
import { fetchPullBase, fetchPullBranch, firstWithWork } from '../result/pull-branch.ts';
import { remainsLines } from '../result/remains.ts';

interface Ended {
  readonly place: RunPlace;
  readonly pull: PullRequestState;
  readonly remote: string;
  readonly signal: AbortSignal;
}

/** Whether git shows the head in the base. A merge queue of another vendor pushes the work, and then closes the pull request. */
export async function hasLandedOnBase({ place, pull, remote, signal }: Ended): Promise<boolean> {
  const { base, branch, head } = pull;
  const tip = await fetchPullBase(place, base, { remote, signal });
  await fetchPullBranch(place, { branch, remote }, signal);
  // The branch may have been deleted after a push that we have not seen.
  if (!(await hasObjects(place, [head], { signal })))
    await fetchObjects(place, [head], { remote, signal }).catch(ifSwarmError);
  return (
    (await commitOf(place, head)) !== undefined && (await firstWithWork(place, head, [tip, base.commit])) !== undefined
  );
}

/** The outcome of the clean-up after a merge. */
interface Removal {
  /** What stays in this clone or in the remote, and why. */
  readonly kept: readonly string[];
  /** The merged head contains the result of every run. */
  readonly hasLanded: boolean;
}

/** Removes the branches of a pull request whose head has landed, but only those that this head contains. Repeatable. */
export async function removeBranches(runs: readonly NamedRun[], ended: Ended): Promise<Removal> {
  const { place, pull } = ended;
  const kept: string[] = [];
  let hasLanded = true;
  for (const { context, record } of runs) {
    const cleaned = await cleanRuns(context, place.repository, { run: record.id, landed: pull.head });
    hasLanded &&= cleaned.keptRuns.every(({ reason }) => reason === 'has-work');
    kept.push(...(await remainsLines(place.repository, record.id, cleaned)));
    if (cleaned.keptRuns.length === 0) await removeSharedResult(record, ended);
  }
  return { hasLanded, kept: [...kept, ...(await removePullBranch(ended))] };
}

/** Deletes the branch of the pull request in the remote. Returns the reason if it stays. */
async function removePullBranch({ place, pull, remote, signal }: Ended): Promise<readonly string[]> {
  const { branch, hasDependents, head } = pull;
  const fetch = () => fetchPullBranch(place, { branch, remote }, signal);
  const tip = await fetch();
  if (tip === undefined) return [];
  // GitHub may close the pull requests whose base is deleted.
  if (hasDependents) return [`${tip.name} stays, because another pull request builds on it`];
  await pushRefs(place, [{ ref: `refs/heads/${branch}`, from: head, to: undefined }], { remote, signal });
  return (await fetch()) === undefined ? [] : [`${tip.name} stays, because it has later commits`];
}

/** A later run of the pull request has shared a result branch of its own. */
async function removeSharedResult(
  { branch, queue, sharing }: RunJson,
  { place, pull, remote, signal }: Ended,
): Promise<void> {
  if (sharing === undefined || branch === null || branch === pull.branch || queue == null) return;
  if (!(await isAncestor(place, queue.head, pull.head))) return;
  await pushRefs(place, [{ ref: `refs/heads/${branch}`, from: queue.head, to: undefined }], { remote, signal });
}
