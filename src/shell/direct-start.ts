/** Starts programs without the bash of `parent-shell.ts`. */
import { invariant } from '../protocol/errors.ts';
import { findProgram } from './parent-shell.ts';
import { reportSession } from './processes.ts';
import { type Spawn, spawnPlain } from './spawn.ts';
import { couldNotStart, type Exit, killedBy, type NotStarted, type Start, type Started } from './started.ts';

/** Starts a program as a child of this process. On Linux a real-time signal then looks like exit code 0. */
export async function startDirectly(start: Start, spawn: Spawn): Promise<Started | NotStarted> {
  const { args, cwd, environment, input, program } = start;
  const stdio = [input === undefined ? 'ignore' : 'pipe', 'pipe', 'pipe'] as const;
  const spawned = spawn([program, ...args], { cwd, environment, stdio });
  if (spawned.kind === 'failed') return couldNotStart(start, await spawned.error);
  const { child, closed, pid } = spawned;
  const { stdin, stdout, stderr } = child;
  invariant(stdout !== null && stderr !== null, 'the program must have stdout and stderr pipes');
  reportSession(pid, 'begun', start.graceMs);
  const exited = new Promise<Exit>((done) => {
    child.once('exit', (code, signal) => {
      if (code !== null) done({ kind: 'exited', exitCode: code });
      else done({ kind: 'signalled', signal: signal ?? 'unknown' });
    });
  });
  return { kind: 'started', pid, reported: [pid], stdin: stdin ?? undefined, stdout, stderr, exited, closed };
}

/**
 * Node reports exit code 0 after a real-time signal. This script adds one to the status of its program, so that 0 can only
 * mean that the shell itself was killed.
 */
const REPORT_STATUS = '"$@"; exit $(($? < 255 ? $? + 1 : 255))';

/** A shell reports signal n as 128 + n. SIGHUP is left out, because git exits with 129 for a usage error. */
const SIGNAL_STATUSES = { first: 130, last: 192 };

/**
 * Starts a program at a third of the cost of execa and the parent bash. A killed program is still never taken for a
 * successful one. But on Linux it cannot open `/dev/stdout` or `/dev/stderr`, as scripts do, and an exit code from 130 to
 * 192 is taken for a signal.
 */
export async function startCheaply(start: Start): Promise<Started | NotStarted> {
  if (start.signal.aborted) return { kind: 'cancelled' };
  const found = findProgram(start);
  if ('code' in found) return couldNotStart(start, found);
  const started = await startDirectly(start, (_command, options) =>
    spawnPlain(['/bin/sh', '-c', REPORT_STATUS, start.program, found.path, ...start.args], options),
  );
  return started.kind === 'started' ? { ...started, exited: started.exited.then(programExit) } : started;
}

function programExit(shellExit: Exit): Exit {
  if (shellExit.kind === 'signalled') return shellExit;
  if (shellExit.exitCode === 0) return { kind: 'signalled', signal: 'a signal' };
  const status = shellExit.exitCode === 255 ? 255 : shellExit.exitCode - 1;
  const isKilled = status >= SIGNAL_STATUSES.first && status <= SIGNAL_STATUSES.last;
  return isKilled ? killedBy(status - 128) : { kind: 'exited', exitCode: status };
}
