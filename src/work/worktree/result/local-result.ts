/** The local result branch of a clone, while other clones merge into the remote's. */

import { externalError } from '#base/errors/errors.ts';
import { shellWord } from '#base/values/shell-word.ts';
import { operationOn } from '../../git/operation.ts';
import { gitAt, isInAny, isMergedInto, type RunPlace, resultBranch } from '../../git/place.ts';
import { readRefs, updateRefs } from '../../git/refs.ts';
import type { RemoteOptions } from '../../git/remote-refs.ts';
import { hasLanded } from './landed.ts';
import { readOrigin } from './later-base.ts';
import { fetchCommits, fetchResult, refsOf } from './result-branch.ts';

/** The command that merges a result into the user's branch. With a remote it bypasses the local branch, which can lag. */
export function resultMergeCommand({
  remote,
  run,
}: {
  readonly run: string;
  readonly remote?: string | undefined;
}): string {
  const branch = resultBranch(run);
  if (remote === undefined) return `git merge ${branch} --no-overwrite-ignore`;
  return `git fetch ${shellWord(remote)} ${branch} && git merge FETCH_HEAD --no-overwrite-ignore`;
}

/**
 * Moves the local result branch to the remote's. Creates it only in a clone that added tasks and has not cleaned up since.
 * Does not contact the remote if the branch has all `mergedCommits`.
 *
 * @returns a warning if the branch must stay behind: the user is working on it, or it has work that would be lost.
 * @throws SwarmError BAD_INPUT, which is transient if the remote is unreachable, or a ref is locked or has moved.
 */
export async function updateLocalResult(
  place: RunPlace,
  options: RemoteOptions & { readonly mergedCommits?: readonly string[] },
): Promise<string | undefined> {
  const { mergedCommits, remote, signal } = options;
  const { behind, pin, result } = refsOf(place);
  // Read before the fetch, so that the swap cannot undo a later merge in this clone.
  const from = (await readRefs(place, [result], options)).get(result)?.commit;
  if (from === undefined && (await readOrigin(place)) === undefined) return undefined;
  if (from !== undefined && mergedCommits !== undefined && (await containsAll(place, from, mergedCommits)))
    return undefined;
  const to = await fetchResult(place, options);
  if (to === undefined || (from !== undefined && (await isMergedInto(place, to, from)))) return undefined;
  const obstacle = await obstacleTo(place, to);
  if (obstacle !== undefined) {
    return `${resultBranch(place.run)} lacks work that is in remote ${remote}, because ${obstacle}; to merge the whole result: ${resultMergeCommand({ ...place, remote })}`;
  }
  const updates = [
    { ref: result, from: from ?? null, to },
    { ref: pin, to },
    { ref: behind, to: undefined },
  ];
  if (await updateRefs(place, updates, { signal })) return undefined;
  // The other instances of this clone do the same.
  if (await containsAll(place, result, [to])) return undefined;
  throw externalError('contention', `cannot update ${result}: another process has moved it`);
}

/**
 * Points the local result branch at `head`, the result according to the log. It stays if it has followed `head` before, if the
 * user works on it, or if it has other commits. It is not created if a branch of the user has `head`.
 *
 * @throws SwarmError BAD_INPUT if the remote lacks the commit; transient if it is unreachable.
 */
export async function adoptResult(
  place: RunPlace,
  { base, head, ...options }: RemoteOptions & { readonly base: string; readonly head: string },
): Promise<void> {
  const { behind, pin, result } = refsOf(place);
  await fetchCommits(place, [head], options);
  const refs = await readRefs(place, [result, pin], options);
  const [from, pinned] = [refs.get(result)?.commit, refs.get(pin)?.commit];
  if (pinned === head || ((from ?? pinned) === undefined && (await hasLanded(place, head)))) return;
  const isUnused = refs.get(result)?.checkout === undefined && (await operationOn(place, result)) === undefined;
  // Landing may have replaced the result with a copy, which contains neither the base nor an earlier head.
  const known = [base, head, ...(pinned === undefined ? [] : [pinned])];
  const mayMove = isUnused && (from === undefined || (await isInAny(place, from, known)));
  const branch = mayMove ? { ref: result, from: from ?? null, to: head } : { ref: behind, to: head };
  await updateRefs(place, [branch, { ref: pin, from: pinned ?? null, to: head }], options);
}

async function containsAll(place: RunPlace, tip: string, commits: readonly string[]): Promise<boolean> {
  const run = { input: `${commits.join('\n')}\n`, exitCodes: [128] };
  const { exitCode, stdout } = await gitAt(place, ['rev-list', '--max-count=1', '--stdin', `^${tip}`], run);
  return exitCode === 0 && stdout === '';
}

/** Why the local result branch must not move to `commit`. */
async function obstacleTo(place: RunPlace, commit: string): Promise<string | undefined> {
  const { pin, result } = refsOf(place);
  const refs = await readRefs(place, [result, pin]);
  const branch = refs.get(result);
  if (branch === undefined) return undefined;
  if (branch.checkout !== undefined) return `it is checked out in ${branch.checkout}`;
  const operation = await operationOn(place, result);
  if (operation !== undefined || (await isMergedInto(place, branch.commit, commit))) return operation;
  // Another clone restarts the result once its work has landed there, also by a squash or a rebase.
  const isRestarted = branch.commit === refs.get(pin)?.commit && (await hasLanded(place, branch.commit, [commit]));
  return isRestarted ? undefined : 'it has other commits';
}
