/**
 * Finds what the stored paths of a run name today. A run belongs to a repository, which may have moved or been copied,
 * and the linked worktree in which the run started may be gone.
 */
import { existsSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { isWithin } from '#base/shell/files.ts';
import { git, gitFolderOf, isGitFolder, sharedFolder } from '#base/shell/git.ts';
import { workingTreesAround } from '#base/state/state-layout.ts';
import { gitFolder } from '#work/git/place.ts';

/** The directory that has the project's state directory: when the run stored its paths, and now. */
export interface ProjectMove {
  readonly from: string;
  readonly to: string;
}

interface Search {
  /** The checkout, or the bare repository, that the run has stored. */
  readonly stored: string;
  readonly home: ProjectMove;
  /** Where the command runs. */
  readonly cwd: string | undefined;
  /** A commit by which the run's repository is recognized. */
  readonly commit: string | undefined;
}

/**
 * The checkout in which a run works: the stored one while it is part of the project's repository, else the main checkout or
 * the bare repository. Undefined if the repository cannot be found.
 */
export function findCheckout({ commit, cwd, home, stored }: Search): string | undefined {
  const hasRun = (path: string): boolean =>
    commit !== undefined &&
    git([`--git-dir=${gitFolder(path)}`, 'rev-parse', '--verify', '--quiet', `${commit}^{commit}`], {
      cwd: path,
      exitCodes: [1, 128],
    }) !== '';
  const same = [followMove(home, stored) ?? movedPath(home, stored), stored].find(
    (path) => sharedOf(path) !== undefined && !isOfOriginal(home, path),
  );
  // Git is asked only if another repository may have taken the place of a linked worktree, or the state is kept elsewhere.
  if (same !== undefined && (sharedOf(home.to) ?? sharedOf(same)) === sharedOf(same)) return same;
  const here = cwd === undefined ? undefined : workingTreesAround(cwd)[0]?.top;
  return [same, mainCheckout(home.to, here), mainCheckout(here, here)].find((path) => path && hasRun(path)) ?? same;
}

/** Whether another repository is still at the former location. */
export function isCopy({ from, to }: ProjectMove): boolean {
  return from !== to && ![undefined, sharedOf(to)].includes(sharedOf(from));
}

/** Whether `checkout` belongs to the repository from which the project was copied. */
export function isOfOriginal(home: ProjectMove, checkout: string): boolean {
  return isCopy(home) && sharedOf(checkout) === sharedOf(home.from);
}

/** Where `path` is after `move`; undefined if it is outside the directory that moved. */
export function followMove({ from, to }: ProjectMove, path: string): string | undefined {
  return isWithin(from, path) ? join(to, relative(from, path)) : undefined;
}

/** Where a path that no longer exists is, if it moved with `move` or with a directory around that. Otherwise `path`. */
export function movedPath(move: ProjectMove, path: string): string {
  if (existsSync(path)) return path;
  const moved = followMove(move, path);
  if (moved !== undefined) return existsSync(moved) || !existsSync(move.from) ? moved : path;
  const hasParentMoved = move.from !== move.to && basename(move.from) === basename(move.to);
  return hasParentMoved ? movedPath({ from: dirname(move.from), to: dirname(move.to) }, path) : path;
}

/** `path`, or where the first of `moves` has put it, whichever exists. Otherwise `path`. */
export function existingPath(path: string, moves: readonly ProjectMove[]): string {
  return moves.map((move) => movedPath(move, path)).find((moved) => existsSync(moved)) ?? path;
}

/** The git directory that the checkout or bare repository at `path` shares with all others. */
function sharedOf(path: string): string | undefined {
  const gitDir = gitFolderOf(path) ?? (isGitFolder(path) ? path : undefined);
  return gitDir === undefined ? undefined : sharedFolder(gitDir);
}

/**
 * The main checkout of the repository at `path`, or else its git directory. The git directory of a submodule does not
 * lead to its checkout, which may be `here`.
 */
function mainCheckout(path: string | undefined, here: string | undefined): string | undefined {
  const shared = path === undefined ? undefined : sharedOf(path);
  if (shared === undefined) return undefined;
  if (basename(shared) === '.git') return dirname(shared);
  return here !== undefined && gitFolderOf(here) === shared ? here : shared;
}
