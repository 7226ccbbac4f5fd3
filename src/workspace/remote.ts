import { SwarmError } from '../protocol/errors.ts';
import { commitOf, gitAt, gitIn, isMergedInto, type RunPlace, refName, resultBranch } from './place.ts';
import type { OpenOptions, TaskWorktree } from './worktree.ts';

// Machines share the branches of a run through a remote repository.

/** Timeout of one fetch or push. */
const EXCHANGE_TIMEOUT_MS = 5 * 60_000;

/**
 * Fetches the branches of a run. The remote's `result` is authoritative and replaces the local one. A task that ran on
 * another machine resumes here from its last commit.
 *
 * @throws SwarmError BAD_INPUT when the remote does not exist or cannot be reached.
 */
export async function fetchRun(place: RunPlace, remote: string, { signal }: OpenOptions = {}): Promise<void> {
  const [here, there] = [heads(place.run), copies(remote, place.run)];
  const fetch = ['fetch', '--quiet', '--no-tags', '--no-write-fetch-head', remote, `+${here}*:${there}*`];
  await gitAt(place, fetch, { signal, timeoutMs: EXCHANGE_TIMEOUT_MS });
  const { stdout } = await gitAt(place, ['for-each-ref', '--format=%(refname)', there], { signal });
  for (const copy of stdout.split('\n').filter((name) => name !== '')) {
    const local = `${here}${copy.slice(there.length)}`;
    const isResult = local === `refs/heads/${resultBranch(place.run)}`;
    if (isResult || (await commitOf(place, local)) === undefined)
      await gitAt(place, ['update-ref', local, copy], { signal });
  }
}

/** Ref prefix of a run's branches, both locally and in the remote. */
function heads(run: string): string {
  return `refs/heads/raft/${refName(run)}/`;
}

/** Ref prefix of their remote-tracking branches. */
function copies(remote: string, run: string): string {
  return `refs/remotes/${remote}/raft/${refName(run)}/`;
}

/** Fast-forwards a task's worktree to the last commit that another machine has pushed, unless work here would be lost. */
export async function catchUp(worktree: TaskWorktree, remote: string, { signal }: OpenOptions = {}): Promise<void> {
  const { branch, place } = worktree;
  const copy = `refs/remotes/${remote}/${branch}`;
  const pushed = await commitOf(place, copy, { signal });
  if (pushed === undefined || (await isMergedInto(place, pushed, `refs/heads/${branch}`))) return;
  // Exit code 1 or 128: there are other commits or changes here, with which the work continues.
  await gitIn(worktree, ['merge', '--quiet', '--ff-only', pushed], { signal, exitCodes: [1, 128] });
}

/** Saves the last commit of a task in the remote, for attempts on other machines. */
export async function pushTask(
  { branch, place }: Pick<TaskWorktree, 'branch' | 'place'>,
  remote: string,
  { commit, signal }: OpenOptions & { readonly commit: string },
): Promise<void> {
  await push(place, remote, { refspec: `+${commit}:refs/heads/${branch}`, signal });
}

/** Moves `result` in the remote. False if another machine has merged meanwhile: then it must be fetched and merged again. */
export async function pushResult(
  place: RunPlace,
  remote: string,
  { commit, signal }: OpenOptions & { readonly commit: string },
): Promise<boolean> {
  return push(place, remote, { refspec: `${commit}:refs/heads/${resultBranch(place.run)}`, signal });
}

async function push(
  place: RunPlace,
  remote: string,
  { refspec, signal }: OpenOptions & { readonly refspec: string },
): Promise<boolean> {
  const run = { signal, exitCodes: [1], timeoutMs: EXCHANGE_TIMEOUT_MS };
  const { exitCode, output } = await gitAt(place, ['push', '--quiet', '--no-verify', remote, refspec], run);
  if (exitCode === 0) return true;
  if (/non-fast-forward|fetch first|stale info|cannot lock ref/.test(output)) return false;
  throw new SwarmError('BAD_INPUT', `git push to ${remote} failed: ${output.trim()}`);
}
