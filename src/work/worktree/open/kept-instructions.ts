/** Keeps a task from changing the instructions of its tester through `setup`, which runs the task's code. */
import { lstatSync, readFileSync, readlinkSync } from 'node:fs';
import { join } from 'node:path';
import { ifCode, orElse } from '#base/errors/errors.ts';
import { mkdir, rm, symlink, writeFile } from '#base/shell/files.ts';
import { isBeyondLink } from '../../git/linked-paths.ts';
import type { Worktree } from '../../git/place.ts';
import { readSettings } from '../../sandbox/paths.ts';
import { instructionNames, isAtOrBelow, realPathIn, withImports } from '../checkout/instruction-files.ts';
import { grantWorktreeAccess } from '../files/access.ts';
import { parentsOf } from '../files/dependency-folders.ts';
import { FileState, scanFiles } from '../files/path-scan.ts';
import { redirectImports } from './base-instructions.ts';
import { CLIENT_FILES } from './review-checkout.ts';

type Undo = () => Promise<void>;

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
  const list = async () => new Set(Object.values(await scanFiles(checkout)).flat());
  // Many products need the `.env` that their setup writes.
  const isNamed = (path: string): boolean => isLoaded(path) || CLIENT_FILES.test(path.replace(/\.env(?=\/|$)/, 'env'));
  const before = await list();
  const targets = [...before].filter(isNamed).map((path) => realPathIn(top, path));
  const isGuarded = (path: string): boolean =>
    isNamed(path) || targets.includes(path) || (path.endsWith('.md') && targets.some((one) => isAtOrBelow(path, one)));
  const loaded = [...before].filter(isLoaded);
  const imported = [...withImports(top, loaded, () => true)];
  const isFile = (path: string): boolean => readSettings(join(top, path)) !== undefined;
  const missing = imported.filter((path) => !isFile(path));
  const saved = [...before]
    .filter((path) => isGuarded(path) || imported.includes(path) || trusted.includes(path))
    .flatMap((path) => saveFile(checkout, path) ?? []);
  return async () => {
    const restoreModes = await grantWorktreeAccess(checkout);
    for (const path of await list()) {
      if (!before.has(path) && isGuarded(path) && !isBeyondLink(top, path)) await remove(join(top, path));
    }
    for (const restore of saved) await restore();
    await redirectImports(checkout, { base, changed: missing.filter(isFile), loaded });
    restoreModes();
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

const statsOf = (path: string) => orElse(() => lstatSync(path), ifCode('ENOENT', 'ENOTDIR'));
const remove = (path: string): Promise<void> => rm(path, { recursive: true, force: true });
