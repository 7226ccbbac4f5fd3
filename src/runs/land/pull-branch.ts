/** The branch of an open pull request, to which a later run adds its commits. */
import { commitOf, type RunPlace } from '../../git/place.ts';
import { updateRefs } from '../../git/refs.ts';
import { fetchObjects, hasObjects, listRemote } from '../../git/remote-refs.ts';
import type { NamedCommit } from './landing-base.ts';

/**
 * Fetches the branch, and updates its remote-tracking ref, which keeps its commits from being restacked or pruned. Undefined
 * if the remote no longer has it.
 *
 * @throws SwarmError as `listRemote`.
 */
export async function fetchPullBranch(
  place: RunPlace,
  { branch, remote }: { readonly branch: string; readonly remote: string },
  signal?: AbortSignal,
): Promise<NamedCommit | undefined> {
  const [name, ref, options] = [`${remote}/${branch}`, `refs/heads/${branch}`, { remote, signal }];
  const commit = (await listRemote(place, ref, options)).get(ref);
  if (commit !== undefined && !(await hasObjects(place, [commit], options))) {
    await fetchObjects(place, [ref], options);
    // It was rewritten between the two requests.
    if (!(await hasObjects(place, [commit], options))) return fetchPullBranch(place, { branch, remote }, signal);
  }
  const tracking = `refs/remotes/${name}`;
  if ((await commitOf(place, tracking)) !== commit) await updateRefs(place, [{ ref: tracking, to: commit }]);
  return commit === undefined ? undefined : { name, commit };
}
