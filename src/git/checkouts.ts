/** The working trees of a repository. */
import { readdirSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { ifMissing, orElse } from '../protocol/errors.ts';
import { readIfPresent } from './git-hooks.ts';
import { gitAt, gitFolder, type RunPlace } from './place.ts';

type Repository = Pick<RunPlace, 'repository'>;

interface Checkout {
  /** It may have been deleted. For a bare repository and the main checkout of a submodule, this is the git directory. */
  readonly path: string;
  /** The directory of its HEAD and index. */
  readonly gitDir: string;
}

/** Those that `git worktree list` would print, the main checkout first. See gitrepository-layout(5). */
export function listCheckouts({ repository }: Repository): readonly Checkout[] {
  const shared = gitFolder(repository);
  const topOf = (gitPath: string): string => (basename(gitPath) === '.git' ? dirname(gitPath) : gitPath);
  const linked = (orElse(() => readdirSync(join(shared, 'worktrees')), ifMissing) ?? []).flatMap((id) => {
    const gitDir = join(shared, 'worktrees', id);
    const gitFile = readIfPresent(join(gitDir, 'gitdir')).trimEnd();
    return gitFile === '' ? [] : [{ path: topOf(resolve(gitDir, gitFile)), gitDir }];
  });
  return [{ path: topOf(shared), gitDir: shared }, ...linked];
}

/** The paths of the checkouts that are on this branch. Asks git, because HEAD need not be a file. */
export async function checkoutsOn(place: Repository, branch: string): Promise<readonly string[]> {
  const { stdout } = await gitAt(place, ['worktree', 'list', '--porcelain']);
  const entries = stdout.split('\n\n').filter((entry) => entry.split('\n').includes(`branch refs/heads/${branch}`));
  return entries.flatMap((entry) => /^worktree (.+)$/m.exec(entry)?.[1] ?? []);
}
