/** Removes the branches through which machines have shared a run. */

import { asLines } from '#base/values/text.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { bareId } from '#domain/task/task-id.ts';
import { gitAt, type RunPlace, taskBranch } from '../../git/place.ts';
import { branchPrefix, readRefs, updateRefs } from '../../git/refs.ts';
import { listRemote, pushRefs } from '../../git/remote-refs.ts';
import { fetchCommits } from '../result/result-branch.ts';

interface Landed {
  readonly remote: string;
  /** The commit of the result, which has landed on a target. */
  readonly head: string;
}

/**
 * Deletes the run's staging and base branches in the remote, and the task branches that `head` contains. The result branch
 * stays, because the target may exist in only one clone. Repeatable, also concurrently.
 *
 * @throws SwarmError as `pushRefs`
 */
export async function removeRemoteBranches(place: RunPlace, { head, remote }: Landed): Promise<void> {
  await fetchCommits(place, [head], { remote });
  const prefix = branchPrefix(place.run);
  const listed = await listRemote(place, `${prefix}*`, { remote });
  const merged = await commitsIn(place, head, [...listed.values()]);
  const isObsolete = ([ref, commit]: readonly [string, string]): boolean =>
    /^(?:staging\/|base$|base-)/.test(ref.slice(prefix.length)) ||
    (ref.startsWith(`${prefix}task/`) && merged.has(commit));
  const obsolete = [...listed].filter(isObsolete);
  await pushRefs(
    place,
    obsolete.map(([ref, from]) => ({ ref, from, to: undefined })),
    { remote },
  );
  // Git removes the remote-tracking branches only in the clone that pushes.
  const copies = `refs/remotes/${remote}/${prefix.slice('refs/heads/'.length)}`;
  const remaining = new Set(
    [...listed].filter((entry) => !isObsolete(entry)).map(([ref]) => ref.replace(prefix, copies)),
  );
  const stale = [...(await readRefs(place, [copies])).keys()].filter((ref) => !remaining.has(ref));
  await updateRefs(
    place,
    stale.map((ref) => ({ ref, to: undefined })),
  );
}

/** The subset of `commits` that `head` contains. This clone may lack the others. */
async function commitsIn(place: RunPlace, head: string, commits: readonly string[]): Promise<ReadonlySet<string>> {
  if (commits.length === 0) return new Set();
  const list = async (args: readonly string[], input: readonly string[]): Promise<ReadonlySet<string>> =>
    new Set(
      (
        await gitAt(place, ['rev-list', '--ignore-missing', ...args, '--stdin'], { input: asLines(input) })
      ).stdout.split('\n'),
    );
  const [known, outside] = [await list(['--no-walk'], commits), await list([], [...commits, `^${head}`])];
  return new Set(commits.filter((commit) => known.has(commit) && !outside.has(commit)));
}

/** The branches of the completed `tasks`, for `CleanOptions.superseded`. Pass only tasks of shared runs. */
export function supersededBranches(tasks: readonly Pick<TaskJson, 'id' | 'runId' | 'state'>[]): ReadonlySet<string> {
  const completed = tasks.filter(({ state }) => state === 'completed');
  return new Set(completed.flatMap(({ id, runId }) => (runId == null ? [] : taskBranch(runId, bareId(id)))));
}
