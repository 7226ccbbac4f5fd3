/** Finds the uncommitted changes that a fast-forward of a checkout would overwrite. */

import { runGit } from '#base/shell/git.ts';
import { parentsOf, withParents } from '#base/values/relative-path.ts';

/** How the uncommitted changes of a checkout relate to an update. Paths are relative to the root of the checkout. */
interface LocalChanges {
  /** Changed paths that the update writes or deletes, those above or below one, and all with unresolved conflicts. */
  readonly inTheWay: readonly string[];
  /**
   * Paths that the index already has as in the new commit, and that git leaves alone. Git updates the files before the
   * branch, so a fast-forward that was killed or met a lock leaves such paths.
   */
  readonly updated: ReadonlySet<string>;
}

/**
 * Compares the staged and unstaged changes in `checkout` with an update between two commits. Git's own check does not
 * suffice: it discards a staged new file where a file and a directory collide, and restores a deleted one.
 *
 * @throws SwarmError BAD_INPUT if git fails.
 */
export async function localChanges(
  checkout: string,
  { from, to }: Record<'from' | 'to', string>,
): Promise<LocalChanges> {
  const list = async (command: string, ...args: readonly string[]): Promise<readonly string[]> => {
    const options = ['-z', '--no-renames', '--ignore-submodules=dirty'];
    return (await runGit([command, ...options, ...args], { cwd: checkout })).stdout.split('\0').slice(0, -1);
  };
  const changes = (await list('status', '--porcelain=v2', '--untracked-files=no')).flatMap((entry) => {
    // Ordinary entries have 8 fields before the path, and unmerged ones have 10.
    const path = /^(?:1 (?:\S+ ){7}|u (?:\S+ ){9})(.+)$/s.exec(entry)?.[1];
    // A fast-forward does not change which commit a submodule has checked out.
    return path === undefined || entry.startsWith('1 .M S') ? [] : { path, isUnmerged: entry.startsWith('u') };
  });
  if (changes.length === 0) return { inTheWay: [], updated: new Set() };
  const touched = await list('diff-tree', '-r', '--name-only', from, to, '--');
  const differing = new Set(await list('diff-index', '--cached', '--name-only', to, '--'));
  const pending = new Set(touched.filter((path) => differing.has(path)));
  const directories = new Set([...pending].flatMap(parentsOf));
  const collides = (path: string): boolean =>
    directories.has(path) || withParents(path).some((one) => pending.has(one));
  return {
    inTheWay: changes.filter(({ isUnmerged, path }) => isUnmerged || collides(path)).map(({ path }) => path),
    updated: new Set(touched.filter((path) => !pending.has(path))),
  };
}
