import { join } from 'node:path';
import { rm } from '#base/shell/files.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import { statIn } from '../../git/versions.ts';

/**
 * Removes the ignored files, including those of `setup`, at the paths that `commit` adds. Archive the agent's first.
 * A merge overwrites such files in current releases of git, but fails in older ones.
 */
export async function removeReplacedFiles(worktree: Worktree, commit: string): Promise<void> {
  const diff = ['diff-tree', '-r', '-z', '--name-only', '--no-renames', '--diff-filter=A', 'HEAD', commit];
  const added = (await gitIn(worktree, diff)).stdout.split('\0').slice(0, -1);
  const present = added.filter((path) => statIn(worktree, path)?.isFile());
  if (present.length === 0) return;
  // Exit code 128: a path leads through a symbolic link.
  const asked = { input: present.map((path) => `./${path}`).join('\0'), exitCodes: [1, 128] };
  const ignored = (await gitIn(worktree, ['check-ignore', '-z', '--stdin'], asked)).stdout.split('\0').slice(0, -1);
  for (const path of ignored) await rm(join(worktree.path, path));
}
