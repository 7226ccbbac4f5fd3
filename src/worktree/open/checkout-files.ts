/** Gives a checkout the files of its HEAD: deletes all that is not provably right, and lets git write what is missing. */
import { isUtf8 } from 'node:buffer';
import { randomUUID } from 'node:crypto';
import { lstatSync, readdirSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { Pauses } from '../../git/changes.ts';
import { readIfPresent } from '../../git/git-hooks.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import type { Git } from '../../git/temporary-index.ts';
import { settleStamps, stampOf } from '../../shell/file-stamps.ts';
import { chmodSync, mkdir, rename, rm, writeFile } from '../../shell/files.ts';
import { gitFolderOf, gitSettings } from '../../shell/git.ts';
import { isUndeletable, removeAll } from '../cleanup/remove-all.ts';
import { moveToTrash } from '../cleanup/remove-checkout.ts';
import { writeStored } from '../record.ts';
import { type CheckoutState, checkoutStateFile, readCheckoutState, settingsDigest } from './checkout-state.ts';
import { widenCheckout } from './sparse-checkout.ts';

/** Stamps by relative path, each after its directory. */
type Stamps = ReadonlyMap<string, string>;

/** Enough to check out a very large repository on a slow disk. */
const CHECKOUT_TIMEOUT_MS = 30 * 60_000;
/** Within the limit of a command line. */
const PATHS_PER_REMOVAL = 200;
/** What commands leave in a worktree's git directory, such as `MERGE_HEAD` and `BISECT_LOG`. */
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
  let kept: Stamps = new Map();
  if (earlier?.settings === settings) {
    await writeFile(indexFile, earlier.index, 'base64');
    kept = await filesToKeep(path, earlier, git);
  }
  await removeOthers(path, kept);
  await git(['reset', '--quiet', '--hard']);
  const stamps = await stampFiles(path, kept, git);
  if (!(await settleStamps(path))) return;
  await writeStored(checkoutStateFile(record), {
    settings,
    index: await readFile(indexFile, 'base64'),
    config: readIfPresent(configFile),
    mode,
    paths: [...stamps.keys()],
    stamps: [...stamps.values()],
  } satisfies CheckoutState);
}

/** The files that are as git wrote them and the same in HEAD, and their directories. */
async function filesToKeep(top: string, { paths, stamps }: CheckoutState, git: Git): Promise<Stamps> {
  const diff = ['diff-index', '--cached', '-z', '--name-only', '--ignore-submodules=none', 'HEAD', '--'];
  // Names that differ in case may be one file.
  const changes = (await git(diff)).stdout.toLowerCase();
  const intact = new Map<string, string>();
  if (changes.includes('.gitattributes\0')) return intact;
  const changed = new Set(changes.split('\0'));
  const pauses = new Pauses();
  for (const [at, path] of paths.entries()) {
    const parent = dirname(path);
    if (changed.has(path.toLowerCase()) || (parent !== '.' && !intact.has(parent))) continue;
    const stamp = stampOf(`${top}/${path}`);
    if (stamp !== undefined && stamp === stamps[at]) intact.set(path, stamp);
    await pauses.take();
  }
  const directories = new Set(paths.map(dirname));
  const needed = withDirectories([...intact.keys()].filter((path) => !directories.has(path)));
  for (const directory of directories) if (!needed.has(directory)) intact.delete(directory);
  return intact;
}

/** The outermost paths that are not in `kept`. */
async function findOthers(top: string, kept: Stamps): Promise<string[]> {
  const others: string[] = [];
  const pauses = new Pauses();
  for (const directory of new Set(['.', ...[...kept.keys()].map(dirname)])) {
    for (const name of readdirSync(join(top, directory), 'buffer')) {
      const path = directory === '.' ? String(name) : `${directory}/${name}`;
      if (!isUtf8(name)) others.push(await giveValidName(join(top, directory), name));
      else if (path !== '.git' && !kept.has(path)) others.push(join(top, path));
    }
    await pauses.take();
  }
  return others;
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

/** Node passes only UTF-8 to another program. Returns the new path. */
async function giveValidName(directory: string, name: Buffer): Promise<string> {
  const path = join(directory, randomUUID());
  await rename(Buffer.concat([Buffer.from(`${directory}/`), name]), path);
  return path;
}

async function stampFiles(top: string, kept: Stamps, git: Git): Promise<Stamps> {
  const stamps = new Map<string, string>();
  const pauses = new Pauses();
  for (const path of withDirectories(await listReusable(top, git))) {
    // A missing file stays listed, so that its directory is known to be one.
    stamps.set(path, kept.get(path) ?? stampOf(`${top}/${path}`) ?? '');
    await pauses.take();
  }
  return stamps;
}

/** The checked-out files and links, except those with a filter, whose output may depend on anything. */
async function listReusable(top: string, git: Git): Promise<readonly string[]> {
  const entries = (await git(['ls-files', '-t', '--stage', '-z'])).stdout.split('\0');
  const files = entries.filter((entry) => /^H 1[02]/.test(entry)).map((entry) => entry.slice(entry.indexOf('\t') + 1));
  if (!(await gitSettings(top)).some(({ name }) => name.startsWith('filter.'))) return files;
  const fields = (await git(['check-attr', '-z', '--stdin', 'filter'], { input: files.join('\0') })).stdout.split('\0');
  return files.filter((_, at) => fields[3 * at + 2] === 'unspecified');
}

/** The files and all their directories, parents first. */
function withDirectories(files: readonly string[]): ReadonlySet<string> {
  const paths = new Set<string>();
  const add = (path: string): void => {
    if (path === '.' || paths.has(path)) return;
    add(dirname(path));
    paths.add(path);
  };
  for (const file of files) add(file);
  return paths;
}
