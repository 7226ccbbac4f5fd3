import { externalError } from '#base/errors/errors.ts';
import { gitError } from '#base/shell/git-errors.ts';
import { uploadLfsObjects } from '../../git/lfs.ts';
import {
  type AbortOptions,
  commitOf,
  gitAt,
  gitIn,
  isMergedInto,
  type RunPlace,
  resultBranch,
} from '../../git/place.ts';
import { pushSettings } from '../../git/push-options.ts';
import { branchPrefix, readRefs, updateRefs } from '../../git/refs.ts';
import { fetchObjects, hasObjects, listRemote, pushRefs } from '../../git/remote-refs.ts';
import type { TaskWorktree } from '../open/worktree.ts';

// Machines share the branches of a run through a remote repository.

/** Timeout of one fetch or push. */
const EXCHANGE_TIMEOUT_MS = 5 * 60_000;

/** Attempts to copy branches that other processes fetch or push concurrently. */
const MAX_ATTEMPTS = 5;

/**
 * Fetches the result and task branches of a run into their remote-tracking branches, and creates the local branches that
 * are missing. Never moves a local branch. A task that ran on another machine resumes here from its last commit.
 * `only`: the one branch to fetch.
 *
 * @throws SwarmError BAD_INPUT, which is transient if the remote is unreachable or a ref is locked.
 */
export async function fetchRun(
  place: RunPlace,
  remote: string,
  { only, signal }: AbortOptions & { readonly only?: string | undefined } = {},
): Promise<void> {
  const here = branchPrefix(place.run);
  const isWanted = (ref: string): boolean =>
    only === undefined ? ref === `${here}result` || ref.startsWith(`${here}task/`) : ref === `refs/heads/${only}`;
  const copyOf = (ref: string): string => `refs/remotes/${remote}/${ref.slice('refs/heads/'.length)}`;
  for (let attempt = 1; ; attempt += 1) {
    const listed = await listRemote(place, `${here}*`, { remote, signal });
    const branches = [...listed].filter(([ref]) => isWanted(ref));
    const local = await readRefs(place, [here, copyOf(here)], { signal });
    const changed = branches.filter(([ref, to]) => local.get(copyOf(ref))?.commit !== to);
    const refs = changed.map(([ref]) => ref);
    await fetchObjects(place, refs, { remote, signal });
    const updates = [
      ...branches.filter(([ref]) => !local.has(ref)).map(([ref, to]) => ({ ref, from: null, to })),
      ...changed.map(([ref, to]) => ({ ref: copyOf(ref), to })),
    ];
    // A branch that was replaced after the listing names a commit that the fetch did not bring.
    const isFetched =
      changed.length === 0 ||
      (await hasObjects(
        place,
        changed.map(([, to]) => to),
        { signal },
      ));
    if (isFetched && (await updateRefs(place, updates, { signal }))) return;
    if (attempt === MAX_ATTEMPTS)
      throw externalError('contention', `cannot fetch from remote ${remote}: its branches keep changing`);
  }
}

/** The commit of a task's branch in the remote when this clone last fetched or pushed it; undefined if there was none. */
export function pushedCommit({ branch, place }: TaskWorktree, remote: string): Promise<string | undefined> {
  return commitOf(place, `refs/remotes/${remote}/${branch}`);
}

/** Fast-forwards a task's worktree to the last commit that another machine has pushed, unless work here would be lost. */
export async function catchUp(worktree: TaskWorktree, remote: string, { signal }: AbortOptions = {}): Promise<void> {
  const { branch, place } = worktree;
  const pushed = await pushedCommit(worktree, remote);
  if (pushed === undefined || (await isMergedInto(place, pushed, `refs/heads/${branch}`))) return;
  // Exit code 1 or 128: there are other commits or changes here, with which the work continues.
  const run = { signal, exitCodes: [1, 128] };
  if ((await gitIn(worktree, ['merge', '--quiet', '--ff-only', pushed], run)).exitCode === 0) return;
  // A branch without commits of the task may have started from a later head than the pushed one.
  if (place.head !== undefined && (await isMergedInto(place, `refs/heads/${branch}`, place.head))) {
    await gitIn(worktree, ['checkout', '--quiet', '--no-overwrite-ignore', '-B', branch, pushed, '--'], run);
  }
}

/**
 * Saves the last commit of a task in the remote, for attempts on other machines.
 *
 * @throws SwarmError BAD_INPUT, which is transient if the remote is unreachable or the branch is locked there.
 */
export async function pushTask(
  { branch, place }: Pick<TaskWorktree, 'branch' | 'place'>,
  remote: string,
  { commit, signal }: AbortOptions & { readonly commit: string },
): Promise<void> {
  await pushRefs(place, [{ ref: `refs/heads/${branch}`, to: commit }], { remote, signal });
  // Git does not update the remote-tracking branch in a clone of a single branch.
  await updateRefs(place, [{ ref: `refs/remotes/${remote}/${branch}`, to: commit }], { signal });
}

/** Moves `result` in the remote. False if another machine has merged meanwhile: then it must be fetched and merged again. */
export async function pushResult(
  place: RunPlace,
  remote: string,
  { commit, signal }: AbortOptions & { readonly commit: string },
): Promise<boolean> {
  const ref = `refs/heads/${resultBranch(place.run)}`;
  await uploadLfsObjects(place, [{ ref, to: commit }], { remote, signal });
  return push(place, remote, { refspec: `${commit}:${ref}`, signal });
}

async function push(
  place: RunPlace,
  remote: string,
  { refspec, signal }: AbortOptions & { readonly refspec: string },
): Promise<boolean> {
  const run = { signal, exitCodes: [1], settings: await pushSettings(place), timeoutMs: EXCHANGE_TIMEOUT_MS };
  const { exitCode, output } = await gitAt(place, ['push', '--quiet', '--no-verify', remote, refspec], run);
  if (exitCode === 0) return true;
  if (/non-fast-forward|fetch first|stale info|cannot lock ref/.test(output)) return false;
  throw gitError(`git push to ${remote} failed`, { exitCode, output });
}
