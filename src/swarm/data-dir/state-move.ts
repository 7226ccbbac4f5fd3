/**
 * Moves a state directory from beside the git directory, where releases up to 0.11.0 kept it, into the git directory. One
 * rename commits the move, and no stored path changes (see `besideGit`), so an interruption leaves it whole in either place.
 *
 * The directory stays where it is while it or the record of a worktree has a live lock, if `--dir` names it, and until a
 * start has adopted one that is not this user's by its mark. It is ignored if the git directory already has a state.
 */
import { closeSync, existsSync, fsyncSync, lstatSync, readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ifMissing, ifSystemError, isCode, orElse, SwarmError } from '#base/errors/errors.ts';
import { cpSync, mkdirSync, openSync, renameSync, rmSync } from '#base/shell/files.ts';
import { type StatePlaces, swarmFolder } from '#base/state/state-layout.ts';
import type { Millis } from '#base/values/ids.ts';
import { holderOf, lockFolder, releaseAllLocks } from '#consensus/storage/folder-lock.ts';
import { forgetRunning, recordedSupervisor, wasReplaced } from './running-record.ts';
import { readMark, writeMark } from './state-mark.ts';

/** How long a command waits for another one's move, which may be a copy. */
const TIMEOUT_MS: Millis = 60_000;
const POLL_MS: Millis = 10;

/** What the caller wants for the former directory: `move` it if it is unused, `use` it where it is, or `leave` it alone. */
type Intent = () => 'move' | 'use' | 'leave';

/**
 * Moves the state if it is due. A process that has to use the former directory keeps others from moving it until it exits.
 * If the file system refuses, the state stays where it is.
 *
 * @param intent - is called while no other process can move the directory.
 * @throws SwarmError DATA_LOCKED if another process prevents the decision for a minute.
 */
export function moveState(places: StatePlaces, intent: Intent): void {
  const deadline = performance.now() + TIMEOUT_MS;
  while (!existsSync(places.inGit) && (existsSync(places.former) || isSaved(places))) {
    try {
      return moveUnderLock(places, intent);
    } catch (error) {
      if (!isCode(error, 'DATA_LOCKED') || performance.now() > deadline) return ifSystemError(error);
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, POLL_MS);
    }
  }
}

function moveUnderLock(places: StatePlaces, intent: Intent): void {
  const { former, inGit, saved } = places;
  const locks = join(dirname(inGit), 'raft-manager', 'state-move');
  mkdirSync(locks, { recursive: true, mode: 0o700 });
  const unlock = lockFolder(locks);
  try {
    if (existsSync(inGit)) return;
    if (isSaved(places)) return restoreSaved(places);
    const wanted = intent();
    if (wanted === 'leave') return;
    // A planner holds only the record of its checkout.
    const used = [former, join(dirname(locks), 'worktrees'), join(locks, 'users')];
    const isMoved = wanted === 'move' && !used.some(hasLiveLock) && orElse(() => moveFormer(places), ifSystemError);
    if (isMoved) rmSync(saved, { recursive: true, force: true });
    else if (!existsSync(inGit)) holdUntilExit(join(locks, 'users', String(process.pid)));
  } finally {
    unlock();
  }
}

/** Whether a live process holds the lock of `folder` or of a directory below it. Transcripts are many, and have no locks. */
function hasLiveLock(folder: string): boolean {
  const entries = orElse(() => readdirSync(folder, { withFileTypes: true }), ifMissing);
  if (entries === undefined) return false;
  const below = entries.filter((entry) => entry.isDirectory() && entry.name !== 'transcripts');
  return (
    orElse(() => holderOf(folder), ifMissing) !== undefined || below.some(({ name }) => hasLiveLock(join(folder, name)))
  );
}

function holdUntilExit(folder: string): void {
  if (holderOf(folder) !== undefined) return;
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  lockFolder(folder);
  process.once('exit', () => orElse(() => rmSync(folder, { recursive: true, force: true }), ifSystemError));
}

function moveFormer(places: StatePlaces): true {
  const { former, inGit } = places;
  try {
    renameSync(former, inGit);
    markFor(inGit, inGit);
  } catch (error) {
    if (!isCode(error, 'EXDEV')) throw error;
    copyDurably(places);
    rmSync(former, { recursive: true });
  }
  return true;
}

/** Copies a state directory to another file system, where it appears whole or not at all. */
function copyDurably({ former, inGit }: StatePlaces): void {
  const draft = `${inGit}.draft`;
  try {
    rmSync(draft, { recursive: true, force: true });
    mkdirSync(draft, { mode: 0o700 });
    cpSync(former, draft, { preserveTimestamps: true, recursive: true, verbatimSymlinks: true });
    markFor(draft, inGit);
    for (const entry of readdirSync(draft, { recursive: true, withFileTypes: true }))
      if (!entry.isSymbolicLink()) sync(join(entry.parentPath, entry.name));
    sync(draft);
    renameSync(draft, inGit);
    sync(dirname(inGit));
  } finally {
    rmSync(draft, { recursive: true, force: true });
  }
}

function sync(path: string): void {
  const file = openSync(path, 'r');
  try {
    fsyncSync(file);
  } finally {
    closeSync(file);
  }
}

/** Marks `folder` as this user's state directory at `path`. Git tracks nothing there. */
function markFor(folder: string, path: string): void {
  writeMark(folder, { path, indexes: '', wasTracked: false });
}

/**
 * Whether the hard links that releases up to 0.11.0 made of a running swarm's files are its latest state. They were
 * complete if `supervisor/saved` is among them, and the originals were deleted if that file has no other link.
 */
function isSaved({ former, saved }: StatePlaces): boolean {
  const seal = orElse(() => lstatSync(join(saved, 'swarm', 'supervisor', 'saved')), ifSystemError);
  // An archive can bring a git directory, but no valid mark.
  const mark = seal?.nlink === 1 ? readMark(saved) : undefined;
  if (mark?.isSigned !== true || mark.wasTracked) return false;
  return !existsSync(former) || wasReplaced(swarmFolder(join(former, 'swarm')));
}

function restoreSaved({ former, inGit, saved }: StatePlaces): void {
  const swarm = swarmFolder(join(former, 'swarm'));
  const pid = recordedSupervisor(swarm);
  if (pid !== undefined)
    throw new SwarmError('DATA_LOCKED', `process ${pid} has lost ${former} and has not ended; kill it, and try again`);
  releaseAllLocks(saved);
  markFor(saved, inGit);
  renameSync(saved, inGit);
  forgetRunning(swarm);
}
