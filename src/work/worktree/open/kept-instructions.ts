/** Keeps a task from changing the instructions of its tester when `setup` or the tester runs the task's code. */
import { lstatSync, readFileSync, readlinkSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { ifCode, orElse } from '#base/errors/errors.ts';
import { mkdir, rm, symlink, writeFile } from '#base/shell/files.ts';
import { CLIENTS } from '../../clients/catalog.ts';
import { isBeyondLink } from '../../git/linked-paths.ts';
import type { Worktree } from '../../git/place.ts';
import { readSettings } from '../../sandbox/paths.ts';
import {
  CLIENT_DIRECTORY,
  CLIENT_FILES,
  instructionNames,
  isAtOrBelow,
  realPathIn,
  withImports,
} from '../checkout/instruction-files.ts';
import { grantWorktreeAccess } from '../files/access.ts';
import { parentsOf } from '../files/dependency-folders.ts';
import { FileState, scanFiles } from '../files/path-scan.ts';
import { redirectImports } from './base-instructions.ts';

type Undo = () => Promise<void>;

/** Whether the text of a `.env` file has a variable that replaces a client's system prompt or settings. */
const instructsClient = (text: string): boolean => CLIENTS.some(({ files }) => files.instructingVariables?.test(text));

/**
 * Saves the instructions, client settings and `trusted` files of a checkout. The returned function puts them back, and
 * removes new ones. A new file that they import stays, because the product may need it, but is no longer imported.
 */
export async function saveInstructions(
  checkout: Worktree,
  { base, trusted }: { readonly base: string; readonly trusted: readonly string[] },
): Promise<Undo> {
  const top = checkout.path;
  const { isLoaded } = instructionNames(checkout.place.repository);
  // Many products need the `.env` that their setup writes.
  const isNamed = (path: string): boolean =>
    isLoaded(path) ||
    CLIENT_FILES.test(path.replace(/\.env(?=\/|$)/, 'env')) ||
    (basename(path) === '.env' && instructsClient(textOf(checkout, path)));
  const before = new Set(await listPaths(checkout));
  const targets = [...before].filter(isNamed).map((path) => realPathIn(top, path));
  const isGuarded = (path: string): boolean =>
    isNamed(path) || targets.includes(path) || (path.endsWith('.md') && targets.some((one) => isAtOrBelow(path, one)));
  const loaded = [...before].filter(isLoaded);
  const imported = [...withImports(top, loaded, () => true)];
  const isFile = (path: string): boolean => readSettings(join(top, path)) !== undefined;
  const missing = imported.filter((path) => !isFile(path));
  const kept = new Set([
    ...[...before].filter((path) => isGuarded(path) || trusted.includes(path)),
    // `before` lacks the files of submodules and installed packages.
    ...imported.filter((path) => before.has(path) || (isFile(path) && !path.startsWith('../'))),
  ]);
  const saved = [...kept].flatMap((path) => saveFile(checkout, path) ?? []);
  return async () => {
    const restoreModes = await grantWorktreeAccess(checkout);
    for (const path of await listPaths(checkout)) {
      if (!kept.has(path) && isGuarded(path) && !isBeyondLink(top, path)) await remove(join(top, path));
    }
    for (const restore of saved) await restore();
    await redirectImports(checkout, { base, changed: missing.filter(isFile), loaded });
    restoreModes();
  };
}

/**
 * Reads the instructions of a checkout with their imports. The returned function lists those whose text has changed since.
 * It ignores instructions in new directories, where testers put copies of the project, and builds put their dependencies.
 */
export async function watchInstructions(checkout: Worktree): Promise<() => Promise<readonly string[]>> {
  const { isLoaded } = instructionNames(checkout.place.repository);
  const paths = await listPaths(checkout);
  const directories = new Set(['.', ...paths.flatMap(parentsOf)]);
  const isWatched = (path: string): boolean =>
    isLoaded(path) && directories.has(dirname(parentsOf(path).find((one) => CLIENT_DIRECTORY.test(one)) ?? path));
  const instructionsIn = (all: readonly string[]) => [...withImports(checkout.path, all.filter(isWatched), () => true)];
  const before = new Map(instructionsIn(paths).map((path) => [path, textOf(checkout, path)]));
  return async () => {
    const all = new Set([...before.keys(), ...instructionsIn(await listPaths(checkout))]);
    return [...all].filter((path) => textOf(checkout, path) !== (before.get(path) ?? ''));
  };
}

/** Saves a file or a link; undefined for anything else. */
function saveFile(checkout: Worktree, path: string): Undo | undefined {
  const file = join(checkout.path, path);
  const [stats, { stamp }] = [statsOf(file), new FileState(checkout, path)];
  if (stats === undefined || stats.isDirectory() || isBeyondLink(checkout.path, path)) return undefined;
  const content = stats.isSymbolicLink() ? readlinkSync(file) : readFileSync(file);
  return async () => {
    for (const parent of parentsOf(path).map((one) => join(checkout.path, one))) {
      if (!statsOf(parent)?.isDirectory()) await remove(parent).then(() => mkdir(parent));
    }
    if (new FileState(checkout, path).stamp === stamp) return;
    await remove(file);
    await (typeof content === 'string' ? symlink(content, file) : writeFile(file, content, { mode: stats.mode }));
  };
}

const listPaths = async (checkout: Worktree) => Object.values(await scanFiles(checkout)).flat();
const textOf = (checkout: Worktree, path: string): string => String(readSettings(join(checkout.path, path)) ?? '');
const statsOf = (path: string) => orElse(() => lstatSync(path), ifCode('ENOENT', 'ENOTDIR'));
const remove = (path: string): Promise<void> => rm(path, { recursive: true, force: true });
