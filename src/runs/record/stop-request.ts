/**
 * How another process interrupts the host of a run: with a file in the run's directory. A command in the log would need a
 * quorum, and a signal would also end the program, board or MCP server in which the host runs.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { ifCode, orElse, SwarmError } from '#base/errors/errors.ts';
import { rmSync, writeFileSync } from '#base/shell/files.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { Millis } from '#base/values/ids.ts';
import { deadHostOf, hostOf } from '#swarm/data-dir/run-folder.ts';

const POLL_MS: Millis = 200;
const TIMEOUT_MS: Millis = 60_000;

export interface StopWatch {
  /** Aborted by a stop request, or together with the caller's signal. */
  readonly signal: AbortSignal;
  close(): void;
}

/** Polls for a request to stop this process, which holds the lock of the run. */
export function watchStopRequest(folder: SwarmFolder, signal: AbortSignal | undefined): StopWatch {
  const path = requestPath(folder, process.pid);
  const request = new AbortController();
  const poll = setInterval(() => existsSync(path) && request.abort(), POLL_MS).unref();
  return {
    signal: signal === undefined ? request.signal : AbortSignal.any([signal, request.signal]),
    close() {
      clearInterval(poll);
      if (existsSync(path)) rmSync(path, { force: true });
    },
  };
}

/** Interrupts the host of a run, if it has one, and waits for it. @throws SwarmError TIMEOUT after a minute. */
export async function stopHost(folder: SwarmFolder): Promise<void> {
  const pid = hostOf(folder);
  if (pid === undefined) return;
  const path = requestPath(folder, pid);
  // A host that has just finished has removed the directory.
  orElse(() => writeFileSync(path, '', { mode: 0o600 }), ifCode('ENOENT'));
  for (const deadline = performance.now() + TIMEOUT_MS; hostOf(folder) === pid; await delay(POLL_MS)) {
    if (performance.now() > deadline) {
      const problem = `process ${pid}, which hosts the run in ${folder.root}, did not stop within ${TIMEOUT_MS / 1_000} s`;
      throw new SwarmError('TIMEOUT', `${problem}; stop it with "kill ${pid}"`);
    }
  }
  rmSync(path, { force: true });
}

/**
 * Writes a request for this process when `signal` aborts, so that `hasDiedUnasked` knows of a Ctrl-C even if a second one kills
 * the process. `StopWatch.close` removes the request. Returns the function that stops listening.
 */
export function noteInterrupt(folder: SwarmFolder, signal: AbortSignal): () => void {
  const write = () => writeFileSync(requestPath(folder, process.pid), '', { mode: 0o600 });
  const note = () => orElse(write, ifCode('ENOENT', 'ENOSPC'));
  signal.addEventListener('abort', note);
  return () => signal.removeEventListener('abort', note);
}

/** Whether the last holder of the run's lock has died without a request to stop, as in a reboot. */
export function hasDiedUnasked(folder: SwarmFolder): boolean {
  const pid = deadHostOf(folder);
  return pid !== undefined && !existsSync(requestPath(folder, pid));
}

/**
 * The path of the file that asks the host `pid` to stop. Its name has the pid, so that a request that is left behind
 * does not stop the next host.
 */
function requestPath({ root }: SwarmFolder, pid: number): string {
  return join(root, `stop-${pid}`);
}
