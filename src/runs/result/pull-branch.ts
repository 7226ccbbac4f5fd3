/** The branch of an open pull request, to which a later run adds its commits. */

import { commitOf, type RunPlace } from '#work/git/place.ts';
import { updateRefs } from '#work/git/refs.ts';
import { fetchObjects, hasObjects, listRemote } from '#work/git/remote-refs.ts';
import { hasLandedIn } from '#work/worktree/result/later-base.ts';
import { fetchBase, type NamedCommit } from './landing-base.ts';

/**
 * Fetches the branch, and updates its remote-tracking ref, which keeps its commits from being restacked or pruned. Undefined
 * if the remote no longer has it.
 *
 * @throws SwarmError as `listRemote`.
 */
export async function fetchPullBranch(
  place: Pick<RunPlace, 'repository'>,
  { branch, remote }: { readonly branch: string; readonly remote: string },
  signal?: AbortSignal,
): Promise<NamedCommit | undefined> {
  const [name, ref, options] = [`${remote}/${branch}`, `refs/heads/${branch}`, { remote, signal }];
  const commit = (await listRemote(place, ref, options)).get(ref);
  if (commit !== undefined && !(await hasObjects(place, [commit], options))) {
    await fetchObjects(place, [ref], options);
    // The branch was rewritten between the two requests.
    if (!(await hasObjects(place, [commit], options))) return fetchPullBranch(place, { branch, remote }, signal);
  }
  const tracking = `refs/remotes/${name}`;
  if ((await commitOf(place, tracking)) !== commit) await updateRefs(place, [{ ref: tracking, to: commit }]);
  return commit === undefined ? undefined : { name, commit };
}

/**
 * Fetches the base branch, and `commit`, its tip according to the pull request. The remote of a fork may lack that, but GitHub
 * serves the commits of the parent through it. Returns the tip in the remote.
 */
export async function fetchPullBase(
  place: RunPlace,
  { commit, name }: { readonly commit: string | undefined; readonly name: string },
  options: { readonly remote: string; readonly signal: AbortSignal },
): Promise<string | undefined> {
  const tip = await fetchBase(place, { base: name, remote: options.remote }, options.signal);
  if (commit !== undefined && !(await hasObjects(place, [commit], options)))
    await fetchObjects(place, [commit], options);
  return tip?.commit;
}

/** The first of `bases` in which git shows the work of `head`, also after a squash or rebase. */
export async function firstWithWork(
  place: RunPlace,
  head: string,
  bases: readonly (string | undefined)[],
): Promise<string | undefined> {
  for (const base of new Set(bases)) if (base !== undefined && (await hasLandedIn(place, head, base))) return base;
  return undefined;
}
