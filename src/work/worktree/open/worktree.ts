import { existsSync, readdirSync, realpathSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { ifMissing, SwarmError } from '#base/errors/errors.ts';
import { isWithin, mkdir, rename, rm, rmdir, writeFile } from '#base/shell/files.ts';
import { gitFolderOf, gitPathSetting } from '#base/shell/git.ts';
import type { BareId } from '#base/values/ids.ts';
import { clientFiles } from '../../clients/catalog.ts';
import { listCheckouts } from '../../git/checkouts.ts';
import { linkFilterKeys } from '../../git/filter-keys.ts';
import { copyHooks } from '../../git/git-hooks.ts';
import { lockOneOf } from '../../git/locks.ts';
import {
  type AbortOptions,
  commitOf,
  excludeFile,
  gitAt,
  gitFolder,
  gitIn,
  idOf,
  type RunPlace,
  refName,
  resultBranch,
  taskBranch,
  type Worktree,
} from '../../git/place.ts';
import { checkOutHead } from '../checkout/checkout-files.ts';
import { directoryName } from '../checkout/directory-names.ts';
import { copyIncluded } from '../checkout/include.ts';
import { copyLocalInstructions, findLocalInstructions } from '../checkout/local-instructions.ts';
import { recordMiseTrust } from '../checkout/mise-trust.ts';
import { type CurrentRecord, forgetLostWorktree, lockSlots, readCurrentRecord } from '../checkout/moved.ts';
import { recoverSubmodules } from '../checkout/moved-submodules.ts';
import { removeCheckout } from '../checkout/remove-checkout.ts';
import { rebuildIndex, widenCheckout } from '../checkout/sparse-checkout.ts';
import { checkOutsideCheckouts, usableRoot } from '../checkout/worktree-root.ts';
import { grantWorktreeAccess } from '../files/access.ts';
import { DEPENDENCY_PATTERNS } from '../files/dependency-folders.ts';
import { attributeRepositories } from '../files/nested-repositories.ts';
import { asSetup, recoverProvenance, startProvenance } from '../files/provenance.ts';
import { restoreOwnFiles } from '../files/substitutes.ts';
import { refreshUnchanged } from '../files/unchanged-files.ts';
import { discardIsolation } from '../isolation/directory.ts';
import { unshareFiles } from '../isolation/shared-files.ts';
import {
  changeRecord,
  recordedPaths,
  recordFolder,
  takeSlot,
  type WorktreeRecord,
  writeRecord,
} from '../record/record.ts';
import { forgetGitConfig } from '../shared-state/git-wrapper.ts';
import { takeSpare } from '../spares/pool.ts';

/** The worktree of one task, on a dedicated branch. */
export interface TaskWorktree extends Worktree {
  readonly branch: string;
  /** True if its files were checked out just now; false if an earlier attempt worked in it. */
  readonly isNew: boolean;
  /** Patterns of `.worktreeinclude` for which the checkout has no file that git ignores. */
  readonly missing: readonly string[];
}

export interface OpenTaskOptions extends AbortOptions {
  /** Called when the worktree is locked, before it is created or changed. The wait may have been long. */
  readonly onLocked?: (() => Promise<unknown>) | undefined;
}

/** How long to wait for a worktree that is in use. An attempt that has lost its lease takes a few seconds to stop. */
const BUSY_TIMEOUT_MS = 60_000;

/** Internal id and record of the first merge checkout. No id of a task ends with `+`. */
export const MERGE_FOLDER = 'merge+';

/**
 * Opens the worktree of a task: a new one from the head of the result, or the one that an earlier attempt left, with all
 * that is in it. A directory that was deleted, or that git has forgotten, is restored from the branch. A merge of ours that
 * was interrupted is undone.
 *
 * Waits for another attempt that still uses it. The caller must `release` it.
 *
 * @throws SwarmError DATA_LOCKED when another process keeps using it; BAD_INPUT when another directory is in its place, or as
 *   `runGit`; DISK_FULL; STOPPED.
 */
export async function openWorktree(
  place: RunPlace,
  taskId: BareId,
  { onLocked, signal }: OpenTaskOptions = {},
): Promise<TaskWorktree> {
  const branch = taskBranch(place.run, taskId);
  return { ...(await openFolder(place, { name: refName(taskId), branch, onLocked, signal })), branch };
}

interface Target extends Pick<OpenTaskOptions, 'onLocked'> {
  /** The name of the worktree's record. */
  readonly name: string;
  /** The branch to check out; undefined for a detached HEAD. */
  readonly branch: string | undefined;
  readonly signal: AbortSignal | undefined;
  /** How long to wait for another process that holds the worktree. Default: `BUSY_TIMEOUT_MS`. */
  readonly timeoutMs?: number;
}

type Opened = Worktree & Pick<TaskWorktree, 'isNew' | 'missing'>;

/** Opens a worktree as `openWorktree` does, but on any branch or on a detached HEAD. */
export async function openFolder(place: RunPlace, target: Target): Promise<Opened> {
  const record = recordFolder(place, target.name);
  const release = await lockOneOf([record], { signal: target.signal, timeoutMs: target.timeoutMs ?? BUSY_TIMEOUT_MS });
  try {
    await target.onLocked?.();
    const known = await readCurrentRecord(place.repository, record);
    const isOwn = known?.isOwn === true;
    const { path, state } = await locate(place, target, known);
    if (known?.isOwn === false) await forgetLostWorktree(place.repository, known.path);
    await grantWorktreeAccess({ path });
    if (state === 'cut-off') await reconnect(place, target, path);
    const isReadyThere = state !== 'missing' && known?.isReady !== false;
    const found = { path, record, isThere: state !== 'missing', isReady: isReadyThere };
    const { slot, isReady, isMerging } =
      isOwn && state !== 'missing' && path === known.path
        ? known
        : await register(place, target, { ...found, known: isOwn ? known : undefined });
    const worktree = { place, path, slot, record, release };
    if (target.branch !== undefined) await recordMiseTrust(worktree, target.signal);
    if (!isReady) return await checkOutNew(worktree, target, state);
    await removeStaleLocks(place, path, target.branch);
    await linkFilterKeys(place.repository, path);
    await restoreOwnFiles(worktree);
    if (isMerging) await undoMerge(worktree, target);
    // A checkout of the merge queue is cleaned before each use.
    if (target.branch !== undefined) {
      await widenCheckout(worktree);
      await recoverSubmodules(worktree);
      await recoverProvenance(worktree);
    }
    await changeRecord(record, { openedAt: Date.now(), isMerging: false, isUnused: undefined });
    return { ...worktree, isNew: false, missing: [] };
  } catch (error) {
    release();
    throw error;
  }
}

async function checkOutNew(worktree: Worktree, { branch, signal }: Target, state: FolderState): Promise<Opened> {
  if (state === 'missing') await takeSpare(worktree);
  const missing = await populate(worktree, signal, branch);
  // The record has outlived the directory.
  await restoreOwnFiles(worktree);
  return { ...worktree, isNew: true, missing };
}

/**
 * Discards an interrupted merge. Attaches HEAD to `branch` first, because `catchUpWithHead` may have been interrupted
 * on a detached HEAD.
 */
export async function undoMerge(
  worktree: Worktree,
  { branch, signal }: Pick<Target, 'branch' | 'signal'>,
): Promise<void> {
  if (branch !== undefined) await gitIn(worktree, ['symbolic-ref', 'HEAD', `refs/heads/${branch}`], { signal });
  await gitIn(worktree, ['reset', '--quiet', '--hard'], { signal });
}

/**
 * What is at the path of a worktree.
 * - `missing`: nothing, or an empty directory.
 * - `linked`: a worktree of this repository.
 * - `cut-off`: a former worktree that git has forgotten, or whose `.git` is gone.
 * - `foreign`: something else.
 */
type FolderState = 'missing' | 'linked' | 'cut-off' | 'foreign';

interface Location {
  readonly path: string;
  readonly state: FolderState;
}

/**
 * Finds the directory of a worktree, or the place for a new one. A task's directory stays where an earlier release or
 * another root has put it. A checkout without a branch has no work, and is replaced.
 */
async function locate(place: RunPlace, { branch, name }: Target, stored: CurrentRecord | undefined): Promise<Location> {
  const { repository, root, run } = place;
  const inspect = async (path: string): Promise<Location> => {
    await finishMove(path);
    return { path, state: stateOf(path, gitFolder(repository), stored?.isOwn === true && stored.path === path) };
  };
  const usual = join(usableRoot(repository, root), directoryName(run), directoryName(idOf(name)));
  // Before 0.4.0, a directory had the name of its record.
  const earlier = await inspect(stored?.isOwn ? stored.path : join(root, refName(run), name));
  const isOfAnother = async ({ path, state }: Location): Promise<boolean> =>
    state === 'foreign' ||
    (state !== 'missing' && path !== stored?.path && (await recordedPaths(repository)).has(path));
  const isOurs = !(await isOfAnother(earlier));
  if (isOurs && earlier.state !== 'missing' && branch !== undefined) return earlier;
  checkOutsideCheckouts(repository, dirname(usual));
  if (isOurs && earlier.path !== usual && earlier.path === stored?.path) {
    await removeCheckout(repository, { path: earlier.path, record: recordFolder(place, name) });
  }
  const location = await inspect(usual);
  if (!(await isOfAnother(location))) return location;
  throw new SwarmError(
    'BAD_INPUT',
    `${usual} already exists and is not a worktree of ${repository} for this task; it may have uncommitted work, so rename it`,
  );
}

/**
 * Classifies the directory at `path`. `shared` is the repository's common git directory, and `isKnown` says whether
 * this machine has a record of the worktree.
 */
export function stateOf(path: string, shared: string, isKnown: boolean): FolderState {
  if (!existsSync(path) || readdirSync(path).length === 0) return 'missing';
  const own = gitFolderOf(path);
  if (own === join(path, '.git')) return 'foreign';
  const worktrees = join(shared, 'worktrees');
  if (own !== undefined && existsSync(own)) {
    // The git directory of the user's own checkout does not count, because we would change its index.
    return isWithin(worktrees, realpathSync.native(own)) ? 'linked' : 'foreign';
  }
  return isKnown || (own !== undefined && isWithin(worktrees, own)) ? 'cut-off' : 'foreign';
}

interface Registration extends Pick<Worktree, 'path' | 'record'> {
  readonly isReady: boolean;
  readonly isThere: boolean;
  /** The record of a directory that was deleted. */
  readonly known: WorktreeRecord | undefined;
}

/** Registers a new directory, or one whose record is lost, with git and assigns it a slot. */
async function register(
  place: RunPlace,
  { branch, signal }: Target,
  { isReady, isThere, known, path, record }: Registration,
): Promise<WorktreeRecord> {
  const start = isThere ? undefined : await startOfNew(place, branch);
  const origin = start === undefined ? { starts: known?.starts, base: known?.base } : { starts: [start] };
  await writeExcludes(place, record);
  const unlock = await lockSlots(signal);
  try {
    const slot = await takeSlot(record);
    // Without its record, nothing shows that the files of an existing directory are finished work.
    const isRevising = (isThere && isReady) || undefined;
    const registered = { path, slot, openedAt: Date.now(), isReady, isRevising, ...origin };
    await writeRecord(record, registered);
    if (!isThere) await addWorktree(place, { path, branch, signal, start });
    return registered;
  } finally {
    unlock();
  }
}

/** The commit at which a new branch or a detached HEAD starts; undefined if the branch exists. */
async function startOfNew(place: RunPlace, branch: string | undefined): Promise<string | undefined> {
  if (branch !== undefined && (await commitOf(place, `refs/heads/${branch}`)) !== undefined) return undefined;
  if (place.head !== undefined) return place.head;
  return (await gitAt(place, ['rev-parse', '--verify', `refs/heads/${resultBranch(place.run)}`])).stdout.trim();
}

/** Adds a worktree to git without checking out its files, which is slow and needs no lock. */
async function addWorktree(
  place: RunPlace,
  {
    path,
    branch,
    signal,
    start,
  }: { readonly path: string; readonly start: string | undefined } & Pick<Target, 'branch' | 'signal'>,
): Promise<void> {
  // Git keeps the entry of a deleted directory. Not `prune`, which forgets those of disks that are not mounted, too.
  // Only names are compared, because git also recognizes a path through links and in another case.
  const name = basename(path).toLowerCase();
  if (listCheckouts(place).some((checkout) => basename(checkout.path).toLowerCase() === name)) {
    await gitAt(place, ['worktree', 'remove', '--force', path], { exitCodes: [128], signal });
  }
  // `worktree add -b` could not be repeated, because it leaves its branch when it fails.
  if (branch !== undefined && start !== undefined)
    await gitAt(place, ['branch', '--no-track', branch, start], { signal });
  const target = branch === undefined ? ['--detach', path, start ?? 'HEAD'] : [path, branch];
  // Unlike `mkdir`, git fails if another task removes an empty parent meanwhile. It reports any other error better.
  await mkdir(path, { recursive: true }).catch(() => undefined);
  await gitAt(place, ['worktree', 'add', '--no-checkout', ...target], { signal });
}

/**
 * Checks out the files of HEAD, deletes all others, and copies those that `.worktreeinclude` names. With a `branch` to
 * commit on, also copies the user's git hooks and local instructions. Repeatable.
 *
 * @returns the patterns for `TaskWorktree.missing`.
 */
export async function populate(
  worktree: Worktree,
  signal: AbortSignal | undefined,
  branch?: string,
): Promise<readonly string[]> {
  const { place, path, record } = worktree;
  await removeStaleLocks(place, path, undefined);
  await linkFilterKeys(place.repository, path);
  forgetGitConfig(worktree);
  await discardIsolation(worktree);
  await checkOutHead(worktree, signal);
  const isBare = gitFolderOf(place.repository) === undefined;
  const missing = isBare ? [] : await include(worktree, signal);
  if (branch !== undefined)
    await copyLocalInstructions(worktree, await findLocalInstructions(worktree.place.repository, signal));
  if (!isBare && branch !== undefined) await copyHooks(worktree, signal);
  await Promise.all([startProvenance(worktree), refreshUnchanged(worktree, signal)]);
  await changeRecord(record, { isReady: true, isUnused: true });
  return missing;
}

/**
 * Copies the files that `.worktreeinclude` names, and returns the patterns that match none. An included directory may
 * be a repository with the user's own work, which is recorded as not the agent's.
 */
async function include(worktree: Worktree, signal: AbortSignal | undefined): Promise<readonly string[]> {
  const { path, place } = worktree;
  if (!existsSync(join(place.repository, '.worktreeinclude'))) return [];
  const missing = await attributeRepositories(worktree, () => copyIncluded(place.repository, path, signal));
  await unshareFiles(worktree);
  return missing;
}

/** Copies the files of `.worktreeinclude` that a used worktree lacks. They count as output of `setup`, not as the agent's. */
export async function includeAgain(worktree: Worktree, signal: AbortSignal | undefined): Promise<void> {
  if (existsSync(join(worktree.place.repository, '.worktreeinclude')))
    await asSetup(worktree, () => include(worktree, signal));
}

/** Removes the lock files of a killed git process. No other process uses this worktree. */
export async function removeStaleLocks(place: RunPlace, path: string, branch: string | undefined): Promise<void> {
  const own = gitFolderOf(path) ?? path;
  const locks = ['index', 'HEAD', 'config.worktree'].map((name) => join(own, `${name}.lock`));
  if (branch !== undefined) locks.push(join(gitFolder(place.repository), 'refs', 'heads', `${branch}.lock`));
  for (const lock of locks) await rm(lock, { force: true });
}

/**
 * Re-registers a directory that git has pruned, without changing its files. A new worktree is created for the branch,
 * and its `.git` moved to the old directory.
 */
async function reconnect(place: RunPlace, { branch, signal }: Target, path: string): Promise<void> {
  const aside = asideOf(path);
  await rename(path, aside);
  const unlock = await lockSlots(signal);
  try {
    await addWorktree(place, { path, branch, signal, start: await startOfNew(place, branch) });
  } finally {
    unlock();
  }
  await rename(join(path, '.git'), join(aside, '.git'));
  await finishMove(path);
  await linkFilterKeys(place.repository, path);
  await rebuildIndex(place, path, signal);
}

/** The path to which `reconnect` moves a directory temporarily. No worktree has `=` in its name. */
function asideOf(path: string): string {
  return `${path}=aside`;
}

/** Restores a directory that `reconnect` moved aside. */
async function finishMove(path: string): Promise<void> {
  const aside = asideOf(path);
  if (!existsSync(aside)) return;
  // A crash leaves at most an empty worktree here. Anything else stays, and makes `rmdir` fail.
  await rm(join(path, '.git'), { force: true });
  await rmdir(path).catch(ifMissing);
  await rename(aside, path);
}

/** Writes `excludeFile`: the user's global ignore patterns, which it replaces, private instructions and `DEPENDENCY_PATTERNS`. */
export async function writeExcludes(place: RunPlace, record: string): Promise<void> {
  const configuration = process.env.XDG_CONFIG_HOME || join(homedir(), '.config');
  const file = (await gitPathSetting(place.repository, 'core.excludesfile')) ?? join(configuration, 'git', 'ignore');
  const own = await readFile(file, 'utf8').catch(ifMissing);
  await writeFile(
    excludeFile(record),
    [
      own ?? '',
      ...clientFiles('localInstructions'),
      ...DEPENDENCY_PATTERNS.filter((pattern) => !pattern.startsWith('!')),
      '',
    ].join('\n'),
    { mode: 0o600 },
  );
}
