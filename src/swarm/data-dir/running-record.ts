/**
 * The record of a project's running swarm. It is in the user's directory, so that commands can tell when the state
 * directory was deleted or replaced under the swarm. The supervisor holds its lock, and removes it at a normal stop.
 */

import { join } from 'node:path';
import { ifSystemError, orElse, SwarmError } from '#base/errors/errors.ts';
import { sha256Of } from '#base/shell/digest.ts';
import { fileIdentity } from '#base/shell/file-identity.ts';
import { mkdirSync, realPathOf, rmSync, writeFileSync } from '#base/shell/files.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import { trustFolder } from '#base/state/user-folder.ts';
import { holderOf, lockFolder } from '#consensus/storage/folder-lock.ts';
import { readIfThere } from './files.ts';

// Claude Code's hooks load this file at every tool call: no schema library here.

/** The file with the identity of the supervisor's directory, or with `REPLACED` once the supervisor has lost that. */
const IDENTITY = 'identity';
const REPLACED = 'replaced';

function recordOf({ root }: SwarmFolder): string {
  return join(trustFolder(process.env), 'running', sha256Of(realPathOf(root)));
}

/** Runs `work` on the record. A swarm also runs for a user whose directory is unusable, and then has no record. */
function withRecord<T>(folder: SwarmFolder, work: (record: string) => T): T | undefined {
  const ifUnusable = (error: unknown): undefined => (error instanceof SwarmError ? undefined : ifSystemError(error));
  return orElse(() => work(recordOf(folder)), ifUnusable);
}

/** Records that this process supervises the swarm. Returns the function that records how that has ended. */
export function recordRunning(folder: SwarmFolder): (end: 'stopped' | 'replaced') => void {
  forgetRunning(folder);
  const unlock = withRecord(folder, (record) => {
    mkdirSync(record, { recursive: true, mode: 0o700 });
    writeFileSync(join(record, IDENTITY), fileIdentity(folder.supervisor) ?? '', { mode: 0o600 });
    return lockFolder(record);
  });
  return (end) => {
    if (end === 'stopped') return forgetRunning(folder);
    withRecord(folder, (record) => writeFileSync(join(record, IDENTITY), REPLACED));
    unlock?.();
  };
}

export function forgetRunning(folder: SwarmFolder): void {
  withRecord(folder, (record) => rmSync(record, { recursive: true, force: true }));
}

/** The pid of the recorded supervisor, until its instances have ended. */
export function recordedSupervisor(folder: SwarmFolder): number | undefined {
  return withRecord(folder, holderOf);
}

/** Whether the swarm has lost its directory while it was running, and has not been started since. */
export function wasReplaced(folder: SwarmFolder): boolean {
  const isReplaced = withRecord(folder, (record) => {
    const isRunning = holderOf(record) !== undefined;
    const current = fileIdentity(folder.supervisor);
    // Read last, so that a supervisor that stops meanwhile has removed it.
    const recorded = readIfThere(join(record, IDENTITY));
    return recorded === REPLACED || (isRunning && recorded !== undefined && recorded !== current);
  });
  return isReplaced === true;
}

/** Says why a swarm that `wasReplaced` has stopped. */
export function replacedText({ root }: SwarmFolder): string {
  return `the swarm has stopped, because ${root} was deleted, moved or replaced while it was running`;
}

/** The error of every command but a start, for a swarm that `wasReplaced`. */
export function replacedError(folder: SwarmFolder): SwarmError {
  const start = 'run "raft-manager runs resume" to continue a run, or "raft-manager up"';
  const remedy = `If you can put the directory or a copy back, do that, and ${start}. Otherwise its tasks are lost, but not their files or branches: start again with "raft-manager run FILE" or "raft-manager up"`;
  return new SwarmError('NOT_RUNNING', `${replacedText(folder)}. ${remedy}`);
}
