/** Translates paths in the other checkouts of a repository to a worktree. */
import { homedir } from 'node:os';
import { join, relative } from 'node:path';
import { isWithin } from '#base/shell/files.ts';
import { gitFolderOf } from '#base/shell/git.ts';
import { listCheckouts } from '../../git/checkouts.ts';
import type { Worktree } from '../../git/place.ts';
import { canonical, unique } from '../../sandbox/paths.ts';

/** A worktree, and the checkouts whose paths are translated to it. All paths are canonical. */
export interface Redirection {
  /** The top of the worktree. */
  readonly top: string;
  /** The result of `checkoutsOf`, which includes `top`. */
  readonly checkouts: readonly string[];
}

/**
 * The user's checkouts and the worktrees of runs, each before those that contain it. A home directory under version
 * control is left out, because the user's tools are installed in it.
 */
export function checkoutsOf(repository: string): readonly string[] {
  const listed = listCheckouts({ repository }).map(({ path }) => path);
  const home = canonical(homedir());
  return unique([repository, ...listed].map(canonical))
    .filter((path) => gitFolderOf(path) !== undefined && !isWithin(path, home))
    .sort((one, other) => other.length - one.length);
}

const redirections = new WeakMap<Worktree, Redirection>();

/** The redirection into a worktree. It is cached, so the checkouts are listed once each time the worktree is opened. */
export function redirectionTo(worktree: Worktree): Redirection {
  return redirections.getOrInsertComputed(worktree, () => ({
    top: canonical(worktree.path),
    checkouts: checkoutsOf(worktree.place.repository),
  }));
}

/** The path in the worktree that corresponds to `path`. Undefined unless that leads into another checkout. */
export function counterpartOf({ checkouts, top }: Redirection, path: string): string | undefined {
  if (!path.startsWith('/')) return undefined;
  const real = canonical(path);
  const checkout = checkouts.find((one) => real === one || real.startsWith(`${one}/`));
  return checkout === undefined || checkout === top ? undefined : join(top, relative(checkout, real));
}

/** Matches the paths of `checkouts` in a script or a list of paths. */
export function checkoutPattern(checkouts: readonly string[]): RegExp {
  const literals = checkouts.map(RegExp.escape);
  return new RegExp(`(?<![\\w.-])(?:${literals.join('|')})(?=[/'"]|$)`, 'gm');
}
