import { closeSync } from 'node:fs';
import { join } from 'node:path';
import { type ErrorCode, SwarmError } from '../../protocol/errors.ts';
import { spawnOwn } from '../../shell/own-environment.ts';
import { loadSpawn } from '../../shell/spawn.ts';
import type { SwarmFolder } from '../data-dir/layout.ts';
import { describeExit, openLog } from './child.ts';
import type { ClusterStatus } from './status.ts';

/** What a detached supervisor tells the command that started it. */
export type Word =
  /** `clusterStatus`: who was elected; none from one that only stands by. */
  | { readonly type: 'up'; readonly clusterStatus?: ClusterStatus }
  /** There is no coordinator yet. */
  | { readonly type: 'waiting'; readonly message: string }
  | { readonly type: 'failed'; readonly code: ErrorCode; readonly message: string };

export interface DetachOptions {
  /** Program and arguments of the supervisor. */
  readonly command: readonly string[];
  /** File name of its log, in the supervisor directory. */
  readonly logName: string;
  readonly onWarning: (message: string) => void;
}

/** Starts `up --foreground` in a detached process and waits until the swarm has a coordinator. */
export async function detachSupervisor(
  folder: SwarmFolder,
  { command, logName, onWarning }: DetachOptions,
): Promise<ClusterStatus | undefined> {
  const logFile = join(folder.supervisor, logName);
  const log = openLog(logFile, 'w', (reason) => {
    onWarning(`the supervisor is running without a log file: ${reason}`);
  });
  const spawned = spawnOwn(await loadSpawn(), command, log);
  if (log !== 'ignore') closeSync(log);
  if (spawned.kind === 'failed') {
    throw new SwarmError('STOPPED', `cannot start the supervisor: ${(await spawned.error).message}`);
  }
  const { child } = spawned;
  const word = await new Promise<Exclude<Word, { type: 'waiting' }>>((resolve) => {
    child.on('message', (message) => {
      const said = message as Word;
      if (said.type === 'waiting') onWarning(said.message);
      else resolve(said);
    });
    child.once('exit', (code, signal) => {
      const message = `the supervisor exited with ${describeExit({ code, signal })}; see ${logFile}`;
      resolve({ type: 'failed', code: 'STOPPED', message });
    });
  });
  if (word.type === 'failed') throw new SwarmError(word.code, word.message);
  child.disconnect();
  child.unref();
  return word.clusterStatus;
}
