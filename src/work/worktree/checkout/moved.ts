/** Finds the worktrees of a repository that has moved. Git and our records have their absolute paths. */
import { existsSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { rm } from '#base/shell/files.ts';
import { gitFolderOf } from '#base/shell/git.ts';
import { checkoutPathOf, isConnected, listCheckouts, pathsAfterMove } from '../../git/checkouts.ts';
import { lockOneOf, machineFolder } from '../../git/locks.ts';
import { gitFolder } from '../../git/place.ts';
import { canonical } from '../../sandbox/paths.ts';
import { discardIsolation } from '../isolation/directory.ts';
import { isRegistered, readRecord, recordFile, takeSlot, type WorktreeRecord, writeRecord } from '../record/record.ts';
import { replaceFile } from '../shared-state/store.ts';
import { linkSubmodules } from './moved-submodules.ts';
import { defaultRoot } from './worktree-root.ts';

/** The longest pause between tries to lock the slots: about as long as a task holds that lock. Tasks often start together. */
const SLOTS_PAUSE_MS = 30;

/**
 * Takes this machine's lock for assigning slots and adding worktrees, and returns the function that releases it. Slots
 * are machine-wide, and concurrent calls of `git worktree add` would fail on git's config lock.
 */
export function lockSlots(signal?: AbortSignal): Promise<() => void> {
  return lockOneOf([machineFolder('slots')], { signal, hasHeartbeat: true, maxPauseMs: SLOTS_PAUSE_MS });
}

/** A worktree's record, and whether it belongs to this machine (see `isRegistered`). */
export type CurrentRecord = WorktreeRecord & { readonly isOwn: boolean };

/**
 * Reads the record of a worktree. If the repository has moved, with or without the worktree, the two are connected again
 * first, which changes none of the task's files. A copy of a repository never gets a worktree of the original.
 *
 * @throws SwarmError as `readRecord`.
 */
export async function readCurrentRecord(repository: string, record: string): Promise<CurrentRecord | undefined> {
  const known = await readRecord(record);
  if (known === undefined) return undefined;
  if (await isRegistered(record, known)) return { ...known, isOwn: true };
  const path = findMoved(repository, { record, former: known.path });
  if (path === undefined) return { ...known, isOwn: false };
  const unlock = await lockSlots();
  try {
    // Another process may have been faster.
    const latest = (await readRecord(record)) ?? known;
    if (await isRegistered(record, latest)) return { ...latest, isOwn: true };
    if (connect(repository, { former: known.path, path })) await linkSubmodules({ path, record });
    // What `setup` has installed may contain the former path or slot.
    const moved = { ...latest, path, prepared: undefined };
    // The path is written first, because the record counts as registered as soon as it has its former slot again.
    await writeRecord(record, moved);
    const slot = await takeSlot(record);
    await discardIsolation({ slot });
    await writeRecord(record, { ...moved, slot });
    return { ...moved, slot, isOwn: true };
  } finally {
    unlock();
  }
}

/** Makes git forget a worktree at `path` that this repository has lost, so that its branch can be checked out again. */
export async function forgetLostWorktree(repository: string, path: string): Promise<void> {
  const lost = listCheckouts({ repository }).find((checkout) => checkout.path === path && !isConnected(checkout));
  // `git worktree remove` would refuse, because the directory may be a worktree of the original repository.
  if (lost !== undefined) await rm(lost.gitDir, { recursive: true, force: true });
}

/** Finds where the worktree that was at `former` is now; undefined if it is gone or belongs to another repository. */
function findMoved(
  repository: string,
  { former, record }: { readonly former: string; readonly record: string },
): string | undefined {
  const shared = gitFolder(repository);
  const runAndTask = (path: string): string => join(basename(dirname(path)), basename(path));
  const isOurs = (path: string): boolean => {
    const gitDir = gitFolderOf(path);
    if (gitDir === undefined || basename(dirname(gitDir)) !== 'worktrees') return false;
    const formerShared = canonical(dirname(dirname(gitDir)));
    if (formerShared === shared) return true;
    if (checkoutPathOf(gitDir) === path) return false;
    // Among several copies of the repository, the worktree belongs to the one that has kept its relative position.
    const companion = resolve(path, relative(former, formerShared));
    return companion === shared || !existsSync(recordFile(join(companion, relative(shared, record))));
  };
  return [...pathsAfterMove({ repository }, former), join(defaultRoot(repository), runAndTask(former))]
    .filter((path) => runAndTask(path) === runAndTask(former))
    .map((path) => canonical(path))
    .find(isOurs);
}

/**
 * Links a moved worktree and its entry in the git directory to each other. Returns false if git has pruned the entry.
 * `git worktree repair` does the same, but in a copy of a repository it would also take all worktrees of the original.
 */
function connect(repository: string, { former, path }: { readonly former: string; readonly path: string }): boolean {
  const entry = listCheckouts({ repository }).find((checkout) => [former, path].includes(checkout.path));
  if (entry !== undefined) replaceFile(join(entry.gitDir, 'gitdir'), `${join(path, '.git')}\n`, { mode: 0o644 });
  // If git has pruned the entry, a link that leads nowhere lets `openWorktree` create another.
  const gitDir = entry?.gitDir ?? join(gitFolder(repository), 'worktrees', '=pruned');
  replaceFile(join(path, '.git'), `gitdir: ${gitDir}\n`, { mode: 0o644 });
  return entry !== undefined;
}
