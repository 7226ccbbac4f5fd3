/** Starts programs without the bash of `parent-shell.ts`. */
import { invariant } from '../errors/errors.ts';
import { reportSession } from './processes.ts';
import type { Spawn } from './spawn.ts';
import { couldNotStart, type Exit, type NotStarted, type Start, type Started } from './started.ts';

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
