/**
 * The spare checkouts of a run on this machine: directories with the files of a commit, which git does not list. A task
 * takes one by renaming it. That only saves time, because `checkOutHead` then replaces whatever is not right.
 */

import { randomUUID } from 'node:crypto';
import { existsSync, readdirSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import * as z from 'zod';
import { ifCode, ifMissing, ifSwarmError, orElse } from '#base/errors/errors.ts';
import { sha256Of } from '#base/shell/digest.ts';
import { rename, renameSync, rm, writeFile } from '#base/shell/files.ts';
import type { Millis } from '#base/values/ids.ts';
import { holderOf } from '#consensus/storage/folder-lock.ts';
import { lockOneOf } from '../../git/locks.ts';
import { gitFolder, idOf, type RunPlace, refName, type Worktree } from '../../git/place.ts';
import { removeEmptyParents, trashOf } from '../checkout/remove-checkout.ts';
import { removeAll, removeInBackground } from '../files/remove-all.ts';
import { checkoutStateFile } from '../record/checkout-state.ts';
import { readStored, writeStored } from '../record/record.ts';
import { ifStoreFails, TRIALS } from '../setup/store-directory.ts';

type Run = Pick<RunPlace, 'repository' | 'run'>;

/**
 * A spare checkout. Its record has a lock, its location, its git directory and, only while the spare is complete, its
 * checkout state.
 */
export type Spare = Pick<Worktree, 'path' | 'record'>;

const locationSchema = z.object({ parent: z.string() });

/** How long a stop waits for the deletion of spares, which then continues without it. */
export const STOP_WAIT_MS: Millis = 500;

/** The number of spares that are complete or being made. */
export function countSpares(run: Run): number {
  return recordsIn(run).filter(isOccupied).length;
}

/**
 * Lets `create` make a spare beside a worktree, unless the run has `limit` of them.
 *
 * @returns whether there is a new spare.
 */
export async function addSpare(
  { path, place }: Worktree,
  limit: number,
  create: (spare: Spare) => Promise<void>,
): Promise<boolean> {
  const occupied = recordsIn(place).filter(isOccupied);
  const numbered = Array.from({ length: limit }, (_, at) => join(poolOf(place), String(at + 1)));
  // Processes that see the same shortage compete for the same records.
  const vacant = numbered.filter((record) => !occupied.includes(record)).slice(0, Math.max(limit - occupied.length, 0));
  for (const record of vacant) {
    const isAdded = await withLock(record, async () => {
      if (isComplete(record)) return undefined;
      await discard(record, 0);
      await writeStored(locationFile(record), { parent: dirname(path) });
      try {
        await create({ record, path: pathOf(record, dirname(path)) });
      } catch (error) {
        await discard(record, STOP_WAIT_MS);
        throw error;
      }
      return isComplete(record);
    });
    if (isAdded !== undefined) return isAdded;
  }
  return false;
}

/**
 * Gives the files of a spare, if there is one, to a worktree that has only its `.git`. The caller must `populate` it. An
 * agent may have worked in a run's spare, so a checkout for `verify` gets only the one that a trial has left.
 */
export async function takeSpare({ path, place, record: taker }: Worktree): Promise<void> {
  const take = async (record: string): Promise<boolean> => {
    const location = await readStored(locationFile(record), locationSchema);
    if (location === undefined || !isComplete(record)) return false;
    const spare = pathOf(record, location.parent);
    await rename(checkoutStateFile(record), checkoutStateFile(taker));
    await writeFile(join(spare, '.git'), await readFile(join(path, '.git')));
    // After a crash, git accepts a missing directory, but not one without `.git`.
    renameSync(path, trashOf(path));
    try {
      renameSync(spare, path);
    } catch (error) {
      renameSync(trashOf(path), path);
      throw error;
    }
    await rm(trashOf(path), { recursive: true });
    await removeEmptyParents(spare);
    return true;
  };
  const records = [...recordsIn({ ...place, run: TRIALS }), ...(taker.endsWith('+') ? [] : recordsIn(place))];
  for (const record of records.filter(isComplete)) {
    if (await withLock(record, () => take(record)).catch(ifStoreFails)) return;
  }
}

interface RemovalOptions {
  /** The number of complete spares that stay. Default: 0. */
  readonly keep?: number;
  /** How long to wait for the deletion, which then continues in the background. Default: until it has ended. */
  readonly waitMs?: Millis | undefined;
}

/** Removes spares, and what killed processes have left of them. One that is being made or taken stays. */
export async function removeSpares(run: Run, { keep = 0, waitMs }: RemovalOptions = {}): Promise<void> {
  const records = recordsIn(run).filter((record) => existsSync(locationFile(record)));
  const kept = records.filter(isComplete).slice(0, keep);
  const remove = (record: string) => withLock(record, () => discard(record, waitMs)).catch(ifStoreFails);
  await Promise.all(records.filter((record) => !kept.includes(record)).map(remove));
}

/** The runs that may have spares. */
export function runsWithSpares(repository: string): readonly string[] {
  return namesIn(poolsOf(repository)).map(idOf);
}

/**
 * The directory with the records of a run's spares. It is apart from the records of worktrees, which belong
 * to tasks.
 */
export function poolOf({ repository, run }: Run): string {
  return join(poolsOf(repository), refName(run));
}

async function discard(record: string, waitMs: Millis | undefined): Promise<void> {
  await rm(checkoutStateFile(record), { force: true });
  const { parent } = (await readStored(locationFile(record), locationSchema).catch(ifSwarmError)) ?? {};
  if (parent === undefined) return;
  const path = pathOf(record, parent);
  // The deletion may still run when the next spare gets this path.
  await rename(path, `${path}=${randomUUID()}`).catch(ifMissing);
  const remains = namesIn(parent).flatMap((name) => (name.startsWith(basename(path)) ? join(parent, name) : []));
  if (remains.length > 0) {
    await (waitMs === undefined ? removeAll(remains) : removeInBackground(remains, waitMs));
    await removeEmptyParents(path);
  }
  if (!remains.some(existsSync)) await rm(locationFile(record));
}

/** Runs `work` under the lock of a spare's record. Returns undefined at once if another process has the lock. */
async function withLock<T>(record: string, work: () => Promise<T>): Promise<T | undefined> {
  const release = await lockOneOf([record], { timeoutMs: 0 }).catch(ifCode('DATA_LOCKED'));
  return release && work().finally(release);
}

/**
 * The directory of a spare. No worktree has `=` in its name. With the hash, a record that was copied with the
 * repository names no directory.
 */
function pathOf(record: string, parent: string): string {
  return join(parent, `spare=${sha256Of(record).slice(0, 12)}`);
}

function isComplete(record: string): boolean {
  return existsSync(checkoutStateFile(record));
}

function isOccupied(record: string): boolean {
  return holderOf(record) !== undefined || isComplete(record);
}

function locationFile(record: string): string {
  return join(record, 'location.json');
}

function recordsIn(run: Run): readonly string[] {
  const pool = poolOf(run);
  return namesIn(pool).map((name) => join(pool, name));
}

function poolsOf(repository: string): string {
  return join(gitFolder(repository), 'raft-manager', 'spares');
}

function namesIn(directory: string): readonly string[] {
  return (orElse(() => readdirSync(directory), ifStoreFails) ?? []).sort();
}
