/** The working trees of a repository. */
import { existsSync, realpathSync } from 'node:fs';
import { gitFolderOf } from '../shell/git.ts';
import { gitAt, type RunPlace } from './place.ts';
import { recordedPaths } from './record.ts';

type Repository = Pick<RunPlace, 'repository'>;

interface ListedCheckout {
  /** It may have been deleted. For a bare repository and the main checkout of a submodule, this is the git directory. */
  readonly path: string;
  /** Undefined for a detached HEAD. */
  readonly branch: string | undefined;
}

/** What `git worktree list` prints, the main checkout first. */
export async function listCheckouts(place: Repository): Promise<readonly ListedCheckout[]> {
  const { stdout } = await gitAt(place, ['worktree', 'list', '--porcelain']);
  return stdout.split('\n\n').flatMap((entry) => {
    const path = /^worktree (.+)$/m.exec(entry)?.[1];
    return path === undefined ? [] : [{ path, branch: /^branch refs\/heads\/(.+)$/m.exec(entry)?.[1] }];
  });
}

/** The real paths of the existing checkouts of a repository, without the worktrees of runs. `repository` comes first. */
export async function userCheckouts({ repository }: Repository): Promise<readonly string[]> {
  const listed = await listCheckouts({ repository });
  const runWorktrees = await recordedPaths(repository);
  const paths = [repository, ...listed.map(({ path }) => path).filter((path) => !runWorktrees.has(path))];
  const existing = paths.filter((path) => existsSync(path) && gitFolderOf(path) !== undefined);
  return [...new Set(existing.map((path) => realpathSync.native(path)))];
}
