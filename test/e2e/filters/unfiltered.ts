import { gitIn, type Worktree } from '#work/git/place.ts';
import { findUnfiltered } from '#work/git/unfiltered.ts';

/** By path, why files that were committed since `start` have bypassed their filter. */
export async function unfilteredIn(worktree: Worktree, start: string): Promise<Record<string, string>> {
  const { stdout } = await gitIn(worktree, ['diff-tree', '-r', '--diff-filter=AM', start, 'HEAD']);
  const versions = [...stdout.matchAll(/ (\w+) \w\t(.+)$/gm)].map(([, blob = '', path = '']) => ({ blob, path }));
  const found = await findUnfiltered(worktree, versions, start);
  return Object.fromEntries(found.map(({ path, reason }) => [path, reason]));
}
