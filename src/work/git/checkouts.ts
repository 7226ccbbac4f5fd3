/** The working trees of a repository. */
import { existsSync, readdirSync, realpathSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { ifMissing, orElse, SwarmError } from '#base/errors/errors.ts';
import { gitFolderOf } from '#base/shell/git.ts';
import { foldersAround } from '#base/state/state-layout.ts';
import { shellWord } from '#base/values/shell-word.ts';
import { readIfPresent } from './git-hooks.ts';
import { gitAt, gitFolder, type RunPlace } from './place.ts';

type Repository = Pick<RunPlace, 'repository'>;

interface Checkout {
  /**
   * The top directory, which may have been deleted. For a bare repository and the main checkout of a submodule, this is
   * the git directory.
   */
  readonly path: string;
  /** The directory of the checkout's HEAD and index. */
  readonly gitDir: string;
}

/** The checkouts that `git worktree list` would print, the main checkout first. See gitrepository-layout(5). */
export function listCheckouts({ repository }: Repository): readonly Checkout[] {
  const shared = gitFolder(repository);
  const linked = (orElse(() => readdirSync(join(shared, 'worktrees')), ifMissing) ?? []).flatMap((id) => {
    const gitDir = join(shared, 'worktrees', id);
    const path = checkoutPathOf(gitDir);
    return path === undefined ? [] : [{ path, gitDir }];
  });
  return [{ path: topOf(shared), gitDir: shared }, ...linked];
}

function topOf(gitPath: string): string {
  return basename(gitPath) === '.git' ? dirname(gitPath) : gitPath;
}

/** Where git expects the linked worktree that has this git directory. */
export function checkoutPathOf(gitDir: string): string | undefined {
  const gitFile = readIfPresent(join(gitDir, 'gitdir')).trimEnd();
  return gitFile === '' ? undefined : topOf(resolve(gitDir, gitFile));
}

/**
 * Whether a checkout and its git directory point to each other. False for a linked worktree that is gone, whose
 * repository has moved, or that belongs to the original of a copied repository.
 */
export function isConnected({ gitDir, path }: Checkout): boolean {
  if (checkoutPathOf(gitDir) === undefined) return true;
  const named = gitFolderOf(path);
  return named !== undefined && orElse(() => realpathSync.native(named), ifMissing) === gitDir;
}

/**
 * The directories where the worktree that was at `former` may be after the repository has moved: it stayed, or moved
 * along. The likeliest comes first.
 */
export function pathsAfterMove({ repository }: Repository, former: string): readonly string[] {
  const endings = foldersAround(dirname(former)).map((parent) => relative(parent, former));
  const moved = foldersAround(gitFolder(repository)).flatMap((parent) => endings.map((one) => join(parent, one)));
  return [...new Set([former, ...moved])].filter((path) => existsSync(join(path, '.git')));
}

/**
 * The paths of the checkouts that are on this branch. Asks git, because HEAD need not be a file. A linked worktree that was
 * deleted or belongs to another copy of the repository does not count, unless it is locked.
 *
 * @throws SwarmError BAD_INPUT if git has lost one in a move, so that its files could not follow the branch.
 */
export async function checkoutsOn(place: Repository, branch: string): Promise<readonly string[]> {
  const { stdout } = await gitAt(place, ['worktree', 'list', '--porcelain']);
  const entries = stdout.split('\n\n').filter((entry) => entry.split('\n').includes(`branch refs/heads/${branch}`));
  const paths = entries.flatMap((entry) => /^worktree (.+)$/m.exec(entry)?.[1] ?? []);
  const lost = listCheckouts(place).filter((checkout) => paths.includes(checkout.path) && !isConnected(checkout));
  const [moved] = lost.flatMap((checkout) => findOrphan(place, checkout) ?? []);
  if (moved !== undefined) {
    const remedy = `git -C ${shellWord(place.repository)} worktree repair ${shellWord(moved)}`;
    throw new SwarmError(
      'BAD_INPUT',
      `${branch} is checked out in ${moved}, which git has lost in a move; run: ${remedy}`,
    );
  }
  // A worktree is locked while its disk is not mounted.
  const gone = lost.filter(({ gitDir, path }) => existsSync(path) || !existsSync(join(gitDir, 'locked')));
  return paths.filter((path) => !gone.some((checkout) => checkout.path === path));
}

/** The directory of a linked worktree whose `.git` names the former location of the repository. */
function findOrphan(place: Repository, { gitDir, path }: Checkout): string | undefined {
  return pathsAfterMove(place, path).find((candidate) => {
    const named = gitFolderOf(candidate);
    return named !== undefined && basename(named) === basename(gitDir) && (named === gitDir || !existsSync(named));
  });
}
