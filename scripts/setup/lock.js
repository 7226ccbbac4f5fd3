// Lets one process at a time run the setup. Two that take over a stale lock together only duplicate work, because each
// installs and builds in its own directory and publishes the result by renaming.
import { lstatSync, lutimesSync, readlinkSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { SETUP_DIRECTORY } from './state.js';

/** A symbolic link whose target is the holder's process id: it is created with its content in one step. */
const LOCK = join(SETUP_DIRECTORY, 'lock');
const POLL_MS = 200;
const HEARTBEAT_MS = 2_000;
/** Without a heartbeat for this long, the process id is assumed to belong to another program. */
const STALE_MS = 60_000;

/** Waits for the lock, and runs `work` while holding it. */
export async function withLock(work) {
  while (!tryLock()) await delay(POLL_MS);
  const isOwn = () => readLock()?.pid === process.pid;
  const heartbeat = setInterval(() => isOwn() && lutimesSync(LOCK, new Date(), new Date()), HEARTBEAT_MS);
  try {
    return await work();
  } finally {
    clearInterval(heartbeat);
    if (isOwn()) rmSync(LOCK, { force: true });
  }
}

export function isLocked() {
  const lock = readLock();
  return lock !== undefined && isHeld(lock);
}

export function isRunning(pid) {
  try {
    return pid > 0 && process.kill(pid, 0);
  } catch (error) {
    return error.code === 'EPERM';
  }
}

function isHeld({ pid, touchedAt }) {
  return isRunning(pid) && Date.now() - touchedAt < STALE_MS;
}

function tryLock() {
  const lock = readLock();
  if (lock !== undefined && isHeld(lock)) return false;
  if (lock !== undefined) rmSync(LOCK, { force: true });
  try {
    symlinkSync(String(process.pid), LOCK);
    return true;
  } catch (error) {
    if (error.code === 'EEXIST') return false;
    throw error;
  }
}

function readLock() {
  try {
    const stats = lstatSync(LOCK);
    return { pid: stats.isSymbolicLink() ? Number(readlinkSync(LOCK)) : 0, touchedAt: stats.mtimeMs };
  } catch (error) {
    if (error.code === 'ENOENT') return undefined;
    throw error;
  }
}
