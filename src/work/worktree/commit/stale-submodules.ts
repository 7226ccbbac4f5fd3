/** Corrects the gitlinks that `git add --all` gets wrong. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ifMissing } from '#base/errors/errors.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import { staleSubmodules } from '../files/nested-repositories.ts';
import { repositoryAt } from '../files/repository-scan.ts';

type Folder = Pick<Worktree, 'path' | 'record'>;

/**
 * Returns the submodules that are where `setup` or the last commit left them, and so must not be staged. Their gitlinks are
 * restored if the agent has staged the one from before a merge, or a commit that it has left since.
 *
 * @param starts - as in the worktree's record.
 */
export async function restoreSubmodules(worktree: Folder, starts: readonly string[]): Promise<readonly string[]> {
  const stale = await staleSubmodules(worktree);
  const [start, before = start] = starts;
  if (stale.length === 0 || start === undefined || before === undefined) return stale;
  const diff = ['diff-index', '--cached', '--raw', '--ignore-submodules=none', '-z', before, '--', ...stale];
  const { stdout } = await gitIn(worktree, ['--literal-pathspecs', ...diff]);
  const restored = new Set(before === start ? [] : stale);
  for (const [, commit = '', path = ''] of stdout.matchAll(/(\w+) [A-Z]\0([^\0]+)\0/g)) {
    if (await hasLeft(worktree, path, commit)) restored.add(path);
    else restored.delete(path);
  }
  if (restored.size > 0) await gitIn(worktree, ['--literal-pathspecs', 'reset', '--quiet', start, '--', ...restored]);
  return stale;
}

/** True if the submodule's HEAD was at `commit`, and is elsewhere now. */
async function hasLeft(worktree: Folder, path: string, commit: string): Promise<boolean> {
  const gitDir = repositoryAt(worktree.path, path)?.gitDir;
  const reflog = gitDir && (await readFile(join(gitDir, 'logs', 'HEAD'), 'utf8').catch(ifMissing));
  const visited = [...(reflog ?? '').matchAll(/^\w+ (\w+) /gm)].map(([, id]) => id);
  return visited.includes(commit) && visited.at(-1) !== commit;
}
