import { closeSync } from 'node:fs';
import { join } from 'node:path';
import { type ErrorCode, SwarmError } from '#base/errors/errors.ts';
import { spawnOwn } from '#base/shell/own-environment.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { ClusterStatus } from '../client/status.ts';
import { describeExit, openLog } from './child.ts';
import { RAFT_MANAGER } from './own-program.ts';

/** What a detached supervisor reports to its parent process. */
export type StartupMessage =
  /** A standby sends no `clusterStatus`. */
  | { readonly type: 'up'; readonly clusterStatus?: ClusterStatus }
  /** There is no coordinator yet. */
  | { readonly type: 'waiting'; readonly message: string }
  | { readonly type: 'warning'; readonly message: string }
  /** `isRunning`: the supervisor continues nevertheless. */
  | { readonly type: 'failed'; readonly code: ErrorCode; readonly message: string; readonly isRunning?: true };

interface DetachOptions {
  /** Program and arguments of the supervisor. */
  readonly command: readonly string[];
  /** File name of its log, in the supervisor directory. */
  readonly logName: string;
  readonly onWarning: (message: string) => void;
}

interface KeeperStart {
  /** The value of `--dir`. */
  readonly dir: string | undefined;
  readonly flags?: readonly string[];
  warn(text: string): void;
}

/** Runs `up --foreground` with `flags` in a detached process. */
export function detachKeeper(
  folder: SwarmFolder,
  { dir, flags = [], warn }: KeeperStart,
): Promise<ClusterStatus | undefined> {
  const isStandby = flags.includes('--standby');
  const location = dir === undefined ? [] : ['--dir', dir];
  const command = [...RAFT_MANAGER, 'up', '--foreground', ...(isStandby ? [] : ['--founded']), ...flags, ...location];
  return detachSupervisor(folder, { command, logName: isStandby ? 'standby.log' : 'supervisor.log', onWarning: warn });
}

/** Starts a supervisor in a detached process, and waits until it reports a coordinator or is standing by. */
async function detachSupervisor(
  folder: SwarmFolder,
  { command, logName, onWarning }: DetachOptions,
): Promise<ClusterStatus | undefined> {
  const logFile = join(folder.supervisor, logName);
  const log = openLog(logFile, 'w', (reason) => {
    onWarning(`the supervisor is running without a log file: ${reason}`);
  });
  const spawned = spawnOwn(command, log);
  if (log !== 'ignore') closeSync(log);
  if (spawned.kind === 'failed') {
    throw new SwarmError('STOPPED', `cannot start the supervisor: ${(await spawned.error).message}`);
  }
  const { child } = spawned;
  const report = await new Promise<Exclude<StartupMessage, { type: 'waiting' | 'warning' }>>((resolve) => {
    child.on('message', (message) => {
      const received = message as StartupMessage;
      if (received.type === 'waiting' || received.type === 'warning') onWarning(received.message);
      else resolve(received);
    });
    child.once('exit', (code, signal) => {
      const message = `the supervisor exited with ${describeExit({ code, signal })}; see ${logFile}`;
      resolve({ type: 'failed', code: 'STOPPED', message });
    });
  });
  if (report.type === 'failed' && report.isRunning !== true) throw new SwarmError(report.code, report.message);
  child.disconnect();
  child.unref();
  if (report.type === 'failed') throw new SwarmError(report.code, report.message);
  return report.clusterStatus;
}
