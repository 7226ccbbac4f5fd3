/** Gives a worktree its own copy of the files that it shares with a package cache or another checkout. */
import { isUtf8 } from 'node:buffer';
import { constants, type Dirent, existsSync, lstatSync, readlinkSync, statSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { ifCode, orElse } from '#base/errors/errors.ts';
import { cp, isWithin, rename, rm, symlink } from '#base/shell/files.ts';
import { shellWord } from '#base/values/shell-word.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import { canonical, entriesIn, readSettings } from '../../sandbox/paths.ts';
import { isDependencyPath } from '../files/dependency-folders.ts';
import { draftOf, replaceFile } from '../shared-state/store.ts';
import { checkoutPattern, counterpartOf, type Redirection, redirectionTo } from './other-checkouts.ts';
import { editableFiles } from './python.ts';

/**
 * Ignores a file that cannot be reached. A server of `setup` may delete files meanwhile, and a directory may be
 * read-only or a container's.
 */
const ifUnavailable = ifCode('ENOENT', 'ENOTDIR', 'EACCES', 'EPERM', 'ELOOP');

/** How to copy files into a worktree. Where the file system can clone them, the copies take no space. */
export const COPY_OPTIONS = {
  recursive: true,
  verbatimSymlinks: true,
  preserveTimestamps: true,
  mode: constants.COPYFILE_FICLONE,
} as const;

/**
 * Replaces hard links to files outside the worktree and untracked symbolic links into other checkouts, and corrects the
 * paths in copied virtual environments.
 *
 * @param since - in milliseconds of the epoch. Older symbolic links may be an agent's work, and stay.
 */
export async function unshareFiles(worktree: Worktree, since = 0): Promise<void> {
  const redirection = redirectionTo(worktree);
  const inodes = new Map<bigint, { readonly links: bigint; readonly paths: string[] }>();
  const visit = async (path: string, entry: Dirent): Promise<void> => {
    if (entry.isSymbolicLink()) await unshareLink(worktree, path, since).catch(ifUnavailable);
    if (entry.name === 'pyvenv.cfg') relocateEnvironment(redirection, dirname(path));
    const stats = orElse(() => lstatSync(path, { bigint: true }), ifUnavailable);
    if (stats?.isDirectory()) return visitDirectory(path);
    if (!stats?.isFile() || stats.nlink === 1n) return;
    inodes.getOrInsert(stats.ino, { links: stats.nlink, paths: [] }).paths.push(path);
  };
  const visitDirectory = async (directory: string): Promise<void> => {
    // The Raft node in this process must keep answering.
    await nextTurn();
    for (const entry of entriesIn(directory))
      if (entry.name !== '.git') await visit(join(directory, entry.name), entry);
  };
  await visitDirectory(redirection.top);
  const shared = [...inodes.values()].filter(({ links, paths }) => paths.length < links);
  for (const path of shared.flatMap(({ paths }) => paths)) await replaceWithCopy(path).catch(ifUnavailable);
}

async function replaceWithCopy(path: string): Promise<void> {
  const draft = draftOf(path);
  await rm(draft, { force: true, recursive: true });
  await cp(canonical(path), draft, COPY_OPTIONS);
  // A directory cannot be renamed over a link.
  if (lstatSync(draft).isDirectory()) await rm(path);
  await rename(draft, path);
}

async function unshareLink(worktree: Worktree, link: string, since: number): Promise<void> {
  const redirection = redirectionTo(worktree);
  const { top } = redirection;
  const counterpart = counterpartOf(redirection, link);
  // Wherever it is, the user's environment may import their checkout, and would receive what `setup` installs.
  const isIncludedEnvironment = since === 0 && existsSync(join(link, 'pyvenv.cfg')) && !isWithin(top, canonical(link));
  if ((counterpart === undefined && !isIncludedEnvironment) || lstatSync(link).ctimeMs < since) return;
  const tracked = await gitIn(worktree, ['--literal-pathspecs', 'ls-files', '--', relative(top, link)]);
  if (tracked.stdout !== '') return;
  if (counterpart === undefined) {
    const checkouts = [canonical(link), resolve(dirname(link), readlinkSync(link))];
    await replaceWithCopy(link);
    return relocateEnvironment({ checkouts, top: link }, link);
  }
  if (existsSync(counterpart) && isWithin(top, canonical(counterpart))) {
    await rm(link);
    return symlink(relative(dirname(link), canonical(counterpart)) || '.', link);
  }
  // Other directories may hold data of any size, and a program may need the files beside it.
  const target = statSync(link);
  const isPackages = target.isDirectory() && isDependencyPath(relative(top, link));
  const isPlainFile = target.isFile() && (target.mode & constants.S_IXUSR) === 0;
  if (isPackages || isPlainFile) await replaceWithCopy(link);
}

/**
 * Rewrites the paths in a copied virtual environment. Otherwise its scripts would run the original, and its editable
 * installs would import the original's checkout.
 */
function relocateEnvironment({ checkouts, top }: Redirection, prefix: string): void {
  const scripts = entriesIn(join(prefix, 'bin')).map(({ name }) => join(prefix, 'bin', name));
  for (const file of [...scripts, ...editableFiles(prefix)].filter((path) => canonical(path) === path)) {
    const bytes = readSettings(file);
    const text = bytes !== undefined && isUtf8(bytes) ? bytes.toString() : '';
    const relocated = text.replace(checkoutPattern(checkouts), () => top);
    if (relocated !== text) replaceFile(file, withQuotedInterpreter(relocated), { mode: statSync(file).mode });
  }
}

/**
 * Replaces a `#!` line whose Python path has a space, which such a line cannot express. The replacement is a command
 * for sh, and a string for Python.
 */
function withQuotedInterpreter(script: string): string {
  return script.replace(
    /^#!(.* .*\/bin\/python[\d.]*)\n/,
    (_, python) => `#!/bin/sh\n'''exec' ${shellWord(python)} "$0" "$@" #'''\n`,
  );
}
