import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { ifCode, SwarmError } from '#base/errors/errors.ts';
import { rm } from '#base/shell/files.ts';
import { gitFailureKind, gitReason, lockError } from '#base/shell/git-errors.ts';
import { type AbortOptions, gitAt, gitFolder, type RunPlace, refName } from './place.ts';

/**
 * The age at which the lock file of a ref is stale. Git holds the lock for milliseconds, so an older one belongs to a
 * process that was killed.
 */
const STALE_LOCK_MS = 60_000;
/** How long git waits for another process that updates the same ref. */
const LOCK_TIMEOUT_MS = 1000;

export interface Ref {
  readonly commit: string;
  /** The directory in which the branch is checked out. */
  readonly checkout: string | undefined;
}

export interface RefUpdate {
  readonly ref: string;
  /** The new value. Undefined deletes the ref. */
  readonly to: string | undefined;
  /** The value that the ref must have: null if it must not exist, undefined for any. */
  readonly from?: string | null | undefined;
}

/** Prefix of a run's branches, both locally and in the remote. */
export function branchPrefix(run: string): string {
  return `refs/heads/raft/${refName(run)}/`;
}

/** The local refs with these full names or prefixes, by full name. */
export async function readRefs(
  place: Pick<RunPlace, 'repository'>,
  patterns: readonly string[],
  { signal }: AbortOptions = {},
): Promise<ReadonlyMap<string, Ref>> {
  const format = '--format=%(refname)%00%(objectname)%00%(worktreepath)%00';
  const { stdout } = await gitAt(place, ['for-each-ref', format, ...patterns], { signal });
  const refs = new Map<string, Ref>();
  for (const line of stdout.split('\0\n')) {
    const [name = '', commit, checkout] = line.split('\0');
    if (commit !== undefined) refs.set(name, { commit, checkout: checkout || undefined });
  }
  return refs;
}

/**
 * Updates refs of a run in one transaction, and removes their stale lock files. Never pass a ref of the user.
 *
 * @returns false, with nothing changed, if a ref does not have the expected value.
 * @throws SwarmError BAD_INPUT, which is transient if a ref is locked.
 */
export async function updateRefs(
  place: Pick<RunPlace, 'repository'>,
  updates: readonly RefUpdate[],
  { signal }: AbortOptions = {},
): Promise<boolean> {
  if (updates.length === 0) return true;
  const { exitCode, output } = await gitAt(place, ['update-ref', '-m', 'raft-manager', '--no-deref', '--stdin'], {
    input: updates.map(asCommand).join(''),
    settings: [`core.filesRefLockTimeout=${LOCK_TIMEOUT_MS}`],
    exitCodes: [1, 128],
    signal,
  });
  if (exitCode === 0) return true;
  if (/but expected|reference already exists|unable to resolve reference '[^']*'$/m.test(output)) return false;
  const action = `update ${/ref '([^']+)'/.exec(output)?.[1] ?? updates[0]?.ref}`;
  const locked = lockError(action, output);
  if (locked !== undefined && (await removeStaleLocks(place, updates))) return updateRefs(place, updates, { signal });
  const kind = gitFailureKind(output);
  const code = kind === 'disk-full' ? 'DISK_FULL' : 'BAD_INPUT';
  throw locked ?? new SwarmError(code, `cannot ${action}: ${gitReason(output)}`, {}, kind);
}

function asCommand({ from, ref, to }: RefUpdate): string {
  if (from === null) return `create ${ref} ${to}\n`;
  const command = to === undefined ? `delete ${ref}` : `update ${ref} ${to}`;
  return from === undefined ? `${command}\n` : `${command} ${from}\n`;
}

/** Removes the stale lock files of the refs in `updates`. Returns true if there was one. */
async function removeStaleLocks(place: Pick<RunPlace, 'repository'>, updates: readonly RefUpdate[]): Promise<boolean> {
  const folder = gitFolder(place.repository);
  let isRemoved = false;
  for (const { ref } of updates) {
    const lock = join(folder, `${ref}.lock`);
    const stats = await stat(lock).catch(ifCode('ENOENT', 'ENOTDIR'));
    if (stats === undefined || Date.now() - stats.mtimeMs < STALE_LOCK_MS) continue;
    await rm(lock, { force: true });
    isRemoved = true;
  }
  return isRemoved;
}
