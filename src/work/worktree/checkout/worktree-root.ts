/**
 * Keeps worktrees outside all checkouts of their repository. Tools search parent directories for packages and settings, so
 * `verify` would otherwise test the user's files.
 */
import { existsSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { SwarmError } from '#base/errors/errors.ts';
import { isWithin } from '#base/shell/files.ts';
import { git, gitFolderOf } from '#base/shell/git.ts';
import { gitFolder } from '../../git/place.ts';
import { canonical } from '../../sandbox/paths.ts';
import { rootName } from './directory-names.ts';

/** The default directory of all worktrees: beside the outermost checkout or superproject around `repository`. */
export function defaultRoot(repository: string): string {
  const outermost = enclosingCheckout(repository, repository) ?? repository;
  const isSuperproject = gitFolder(outermost) !== gitFolder(repository);
  // A superproject has runs of its own, whose names may be the same.
  const name = isSuperproject ? relative(dirname(outermost), repository) : basename(outermost);
  return join(dirname(outermost), rootName(name));
}

/** The root that a run has stored, or the default if it has none or a checkout contains it. */
export function usableRoot(repository: string, stored: string | undefined): string {
  const isUsable = stored !== undefined && enclosingCheckout(repository, stored) === undefined;
  return isUsable ? stored : canonical(defaultRoot(repository));
}

/**
 * Checks that worktrees in `directory`, which need not exist, would not be below a checkout.
 *
 * @throws SwarmError BAD_INPUT if they would.
 */
export function checkOutsideCheckouts(repository: string, directory: string): void {
  const checkout = enclosingCheckout(repository, directory);
  if (checkout === undefined) return;
  throw new SwarmError(
    'BAD_INPUT',
    `${directory} is inside the repository ${checkout}, so the worktrees would interfere with its tests and packages. Specify another directory with --worktrees`,
  );
}

/**
 * The outermost directory around `path` that is a checkout of the repository or of a superproject, or its git directory.
 * Unrelated repositories, such as one for the home directory, do not count.
 */
function enclosingCheckout(repository: string, path: string): string | undefined {
  const shared = gitFolder(repository);
  const isRelated = (checkout: string): boolean =>
    // The git directory of a submodule is usually in that of its superproject.
    isWithin(gitFolder(checkout), shared) || hasSubmoduleAround(checkout, shared);
  return ancestorsOf(canonical(path)).find(
    (directory) => directory === repository || directory === shared || (isCheckout(directory) && isRelated(directory)),
  );
}

/** All directories from the root of the file system down to `path`, which is last. */
function ancestorsOf(path: string): readonly string[] {
  return dirname(path) === path ? [path] : [...ancestorsOf(dirname(path)), path];
}

/** Whether `directory` is the top of a checkout. False if its `.git` leads to a bare repository, which has no index. */
function isCheckout(directory: string): boolean {
  const gitDir = existsSync(join(directory, '.git')) ? gitFolderOf(directory) : undefined;
  return gitDir !== undefined && existsSync(join(gitDir, 'index'));
}

function hasSubmoduleAround(checkout: string, path: string): boolean {
  const file = join(checkout, '.gitmodules');
  if (!existsSync(file)) return false;
  const args = ['config', '--null', '--file', file, '--get-regexp', String.raw`^submodule\..*\.path$`];
  const entries = git(args, { cwd: '/', exitCodes: [1, 128] }).matchAll(/\n([^\0]+)\0/g);
  return [...entries].some(([, submodule = '']) => isWithin(join(checkout, submodule), path));
}
