/** Gives a checkout the files of its HEAD: deletes all that is not provably right, and lets git write what is missing. */
import { isUtf8 } from 'node:buffer';
import { randomUUID } from 'node:crypto';
import { lstatSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { settleStamps, stampOf } from '#base/shell/file-stamps.ts';
import { chmodSync, mkdir, rename, rm, writeFile } from '#base/shell/files.ts';
import { gitFolderOf, gitSettings } from '#base/shell/git.ts';
import { filtersOf } from '../../git/attributes.ts';
import { Pauses } from '../../git/changes.ts';
import { readIfPresent } from '../../git/git-hooks.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import type { Git } from '../../git/temporary-index.ts';
import { isUndeletable, removeAll } from '../files/remove-all.ts';
import { type CheckoutState, checkoutStateFile, readCheckoutState, settingsDigest } from '../record/checkout-state.ts';
import { writeStored } from '../record/record.ts';
import { moveToTrash } from './remove-checkout.ts';
import { widenCheckout } from './sparse-checkout.ts';

/** The stamps of the entries in each directory that has a file to keep, keyed by its relative path and then by name. */
type Stamps = Map<string, Map<string, string>>;

/** The mode and object id of each path. */
type Entries = ReadonlyMap<string, string>;

interface Move {
  readonly kept: Stamps;
  /** The files and links that git has to write. */
  readonly missing: readonly string[];
}

/** The time limit for a git command, which is enough to check out a very large repository on a slow disk. */
const CHECKOUT_TIMEOUT_MS = 30 * 60_000;
/** The most paths for one `rm`, which keeps it within the limit of a command line. */
const PATHS_PER_REMOVAL = 200;
/** Matches the state that commands leave in a worktree's git directory, such as `MERGE_HEAD` and `BISECT_LOG`. */
const COMMAND_STATE = /^(?:index|config\.worktree|rebase-\w+|sequencer|[A-Z]+_[A-Z_]+)$/;

/**
 * Leaves exactly what a new checkout of HEAD would have, whatever was done in the worktree. Repeatable after a crash.
 *
 * `git clean` is not enough: it trusts the index, skips submodules, and fails on read-only directories.
 */
export async function checkOutHead(worktree: Worktree, signal: AbortSignal | undefined): Promise<void> {
  const { path, record } = worktree;
  const gitDir = gitFolderOf(path) ?? path;
  const [indexFile, configFile] = [join(gitDir, 'index'), join(gitDir, 'config.worktree')];
  // The copy of the index must be complete.
  const run = { settings: ['core.splitIndex=false'], signal, timeoutMs: CHECKOUT_TIMEOUT_MS };
  const git: Git = (args, more) => gitIn(worktree, args, { ...run, ...more });
  const earlier = await readCheckoutState(record);
  const { config, mode } = earlier ?? { config: readIfPresent(configFile), mode: lstatSync(path).mode };
  for (const name of await readdir(gitDir)) {
    if (COMMAND_STATE.test(name)) await rm(join(gitDir, name), { recursive: true, force: true });
  }
  if (config !== '') await writeFile(configFile, config);
  chmodSync(path, mode);
  await widenCheckout(worktree);
  const settings = await settingsDigest(worktree, gitDir);
  const move = earlier?.settings === settings ? await planMove({ path, indexFile }, earlier, git) : undefined;
  if (move === undefined) await rm(indexFile, { force: true });
  const { kept, missing }: Move = move ?? { kept: new Map(), missing: (await listChanges(git)).written };
  await removeOthers(path, kept);
  await git(['reset', '--quiet', '--hard']);
  await stampWritten(path, { kept, missing }, git);
  if (!(await settleStamps(path))) return;
  await writeStored(checkoutStateFile(record), {
    settings,
    index: await readFile(indexFile, 'base64'),
    config: readIfPresent(configFile),
    mode,
    directories: [...kept].map(([name, entries]) => [
      name,
      [...entries.keys()].join('/'),
      [...entries.values()].join('/'),
    ]),
  } satisfies CheckoutState);
}

/**
 * The paths that differ between the entries of an index and HEAD, and those of them that are files or links in HEAD. It
 * avoids `git diff-index`, for which git 2.25 downloads the omitted files of a partial clone.
 */
async function listChanges(git: Git, index: Entries = new Map()): Promise<Record<'changed' | 'written', string[]>> {
  const head = await listEntries(git, ['ls-tree', '-r', '-z', 'HEAD']);
  const different = [...head.keys()].filter((path) => head.get(path) !== index.get(path));
  return {
    changed: [...different, ...[...index.keys()].filter((path) => !head.has(path))],
    written: different.filter((path) => /^1[02]/.test(head.get(path) ?? '')),
  };
}

/** Reads the output of `ls-tree` or `ls-files --stage`. */
async function listEntries(git: Git, args: readonly string[]): Promise<Entries> {
  const lines = (await git(args)).stdout.matchAll(/(\d+) (?:blob |commit )?(\w+)(?: \d)?\t([^\0]+)\0/g);
  return new Map(Array.from(lines, ([, mode, object, path = '']) => [path, `${mode} ${object}`]));
}

/** Restores the index, and finds the files that are as git wrote them and the same in HEAD. Undefined if none can stay. */
async function planMove(
  { indexFile, path: top }: Record<'indexFile' | 'path', string>,
  { directories, index }: CheckoutState,
  git: Git,
): Promise<Move | undefined> {
  await writeFile(indexFile, index, 'base64');
  const { changed, written: missing } = await listChanges(git, await listEntries(git, ['ls-files', '--stage', '-z']));
  if (changed.some((path) => /\.gitattributes$/i.test(path))) return undefined;
  // Names that differ in case may be one file.
  const [exact, folded] = [new Set(changed), new Set(changed.map((path) => path.toLowerCase()))];
  const listings = new Map(directories.map(([path, ...listing]) => [path, listing]));
  const kept: Stamps = new Map();
  const pauses = new Pauses();
  const keepFile = (path: string, isIntact: boolean): boolean => {
    if (isIntact && !folded.has(path.toLowerCase())) return true;
    if (!exact.has(path)) missing.push(path);
    return false;
  };
  const keepDirectory = async (directory: string, isIntact: boolean): Promise<boolean> => {
    const [names = [], stamps = []] = listings.get(directory)?.map((list) => list.split('/')) ?? [];
    const entries = new Map<string, string>();
    for (const [at, name] of names.entries()) {
      const [path, stamp = ''] = [childOf(directory, name), stamps[at]];
      const isSame = isIntact && stampOf(`${top}/${path}`) === stamp;
      if (listings.has(path) ? await keepDirectory(path, isSame) : keepFile(path, isSame)) entries.set(name, stamp);
      await pauses.take();
    }
    if (entries.size > 0) kept.set(directory, entries);
    return entries.size > 0;
  };
  await keepDirectory('.', true);
  return { kept, missing };
}

/** The outermost paths that are not in `kept`. Follows no link, whatever the stored state says. */
async function findOthers(top: string, kept: Stamps): Promise<string[]> {
  const others: string[] = [];
  const directories = ['.'];
  for (const directory of directories) {
    const entries = kept.get(directory);
    for (const name of await listValidNames(join(top, directory))) {
      const path = childOf(directory, name);
      if (!entries?.has(name)) others.push(path);
      else if (kept.has(path) && lstatSync(join(top, path)).isDirectory()) directories.push(path);
    }
  }
  return others.filter((path) => path !== '.git').map((path) => join(top, path));
}

/** The relative path of an entry of `directory`. This is several times faster than `join`. */
function childOf(directory: string, name: string): string {
  return directory === '.' ? name : `${directory}/${name}`;
}

async function removeOthers(top: string, kept: Stamps): Promise<void> {
  const others = await findOthers(top, kept);
  try {
    while (others.length > 0) await removeAll(others.splice(-PATHS_PER_REMOVAL));
  } catch (error) {
    if (!isUndeletable(error)) throw error;
    // A directory of another user, such as a container's volume, can only be moved together with its parent.
    const moved = await moveToTrash(top);
    await mkdir(top);
    await rename(join(moved, '.git'), join(top, '.git'));
  }
}

/**
 * Lists a directory. An entry whose name is not UTF-8 first gets a random name, because Node cannot pass such a name to
 * another program.
 */
async function listValidNames(directory: string): Promise<readonly string[]> {
  const names = await readdir(directory);
  if (!names.some((name) => name.includes('\uFFFD'))) return names;
  for (const name of (await readdir(directory, 'buffer')).filter((bytes) => !isUtf8(bytes))) {
    await rename(Buffer.concat([Buffer.from(`${directory}/`), name]), join(directory, randomUUID()));
  }
  return readdir(directory);
}

/** Adds the files that git has written to `kept`, except those with a filter, whose output may depend on anything. */
async function stampWritten(top: string, { kept, missing }: Move, git: Git): Promise<void> {
  const written = new Map<string, string>();
  const pauses = new Pauses();
  // Checkouts can share Cargo's target directory, where the build of another one counts unless a source is newer.
  for (const path of missing.filter((file) => !file.endsWith('.rs'))) {
    const stamp = stampOf(`${top}/${path}`);
    if (stamp !== undefined) written.set(path, stamp);
    await pauses.take();
  }
  const hasFilters = (await gitSettings(top)).some(({ name }) => name.startsWith('filter.'));
  const filters = await filtersOf(git, hasFilters ? written.keys() : []);
  const add = (path: string, stamp: string): void => {
    const directory = dirname(path);
    if (directory !== '.' && !kept.has(directory)) add(directory, stampOf(join(top, directory)) ?? '');
    kept.getOrInsert(directory, new Map()).set(basename(path), stamp);
  };
  for (const [path, stamp] of written) if (!filters.has(path)) add(path, stamp);
}
