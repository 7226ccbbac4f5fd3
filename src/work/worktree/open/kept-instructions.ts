/** Keeps a task from changing the instructions of its tester when `setup` or the tester runs the task's code. */
import { lstatSync, readFileSync, readlinkSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { ifCode, orElse } from '#base/errors/errors.ts';
import { grantAccess, mkdir, rm, symlink, writeFile } from '#base/shell/files.ts';
import { ifInaccessible } from '#base/shell/restricted-paths.ts';
import { parentsOf } from '#base/values/relative-path.ts';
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
    // Imported files are saved too, even those in submodules and installed packages, which `listPaths` may omit.
    ...imported.filter((path) => before.has(path) || (isFile(path) && !path.startsWith('../'))),
  ]);
  const saved = [...kept].flatMap((path) => saveFile(checkout, path) ?? []);
  return async () => {
    const restoreModes = await grantAccess(top);
    for (const path of await listPaths(checkout)) {
      if (!kept.has(path) && isGuarded(path) && !isBeyondLink(top, path)) await remove(join(top, path));
    }
    for (const restore of saved) await restore();
    await redirectImports(checkout, { base, changed: missing.filter(isFile), loaded });
    restoreModes();
  };
}

/** The texts of the instructions of a checkout and of their imports, by path. */
export async function readInstructions(checkout: Worktree): Promise<ReadonlyMap<string, string>> {
  const { isLoaded } = instructionNames(checkout.place.repository);
  const paths = withImports(checkout.path, (await listPaths(checkout)).filter(isLoaded), () => true);
  return new Map([...paths].map((path) => [path, textOf(checkout, path)]));
}

/**
 * Reads the instructions of a checkout with their imports. The returned function lists those whose text has changed since.
 * A new file with the text of an earlier one does not count, because testers make copies of the project.
 */
export async function watchInstructions(checkout: Worktree): Promise<() => Promise<readonly string[]>> {
  const before = await readInstructions(checkout);
  const known = new Set(['', ...before.values()]);
  return async () =>
    [...new Set([...before.keys(), ...(await readInstructions(checkout)).keys()])].filter((path) => {
      const text = textOf(checkout, path);
      return before.has(path) ? text !== before.get(path) : !known.has(text);
    });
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

/** The files of a checkout. Of submodules and installed packages, it lists only the instructions and skills. */
async function listPaths(checkout: Worktree): Promise<readonly string[]> {
  const { isSetup } = instructionNames(checkout.place.repository);
  const instructions = (await markdownBelow(checkout, '.')).filter(isSetup);
  return [...new Set([...Object.values(await scanFiles(checkout)).flat(), ...instructions])];
}

/** The Markdown files below `directory`, without the packages that a client installs in its own directory when it starts. */
async function markdownBelow(checkout: Worktree, directory: string): Promise<readonly string[]> {
  const skipped = CLIENT_DIRECTORY.test(directory) ? ['.git', 'node_modules'] : ['.git'];
  const entries = await readdir(join(checkout.path, directory), { withFileTypes: true }).catch(ifInaccessible);
  const found = (entries ?? [])
    .filter((entry) => (entry.isDirectory() ? !skipped.includes(entry.name) : entry.name.endsWith('.md')))
    .map((entry) => {
      const path = join(directory, entry.name);
      return entry.isDirectory() ? markdownBelow(checkout, path) : path;
    });
  return (await Promise.all(found)).flat();
}

const textOf = (checkout: Worktree, path: string): string => String(readSettings(join(checkout.path, path)) ?? '');
const statsOf = (path: string) => orElse(() => lstatSync(path), ifCode('ENOENT', 'ENOTDIR'));
const remove = (path: string): Promise<void> => rm(path, { recursive: true, force: true });
