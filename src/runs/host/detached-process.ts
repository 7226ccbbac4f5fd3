/** Starts the process `run-host`, and carries its reports until its job has started. */

import { once } from 'node:events';
import { closeSync } from 'node:fs';
import { dirname } from 'node:path';
import { asSwarmError, type ErrorCode, type ErrorKind, ifSystemError, SwarmError } from '#base/errors/errors.ts';
import { mkdir, rename } from '#base/shell/files.ts';
import { spawnOwn } from '#base/shell/own-environment.ts';
import { sendToParent } from '#base/shell/parent-channel.ts';
import type { Spawned } from '#base/shell/spawn.ts';
import { hostLogOf, runFolderOf } from '#swarm/data-dir/run-folder.ts';
import { prepareStateFolder } from '#swarm/data-dir/state-folder.ts';
import { describeExit, openLog } from '#swarm/hosting/child.ts';
import { RAFT_MANAGER } from '#swarm/hosting/own-program.ts';
import type { RunContext } from '../record/context.ts';

/** What the caller sends to the detached process. `dir` is the state directory. */
export type HostRequest<Job = object> = { readonly dir: string } & Pick<RunContext, 'cwd' | 'timeLimit'> & Job;

type HostMessage =
  | { readonly type: 'warning'; readonly text: string }
  | { readonly type: 'started' }
  | { readonly type: 'failed'; readonly code: ErrorCode; readonly kind?: ErrorKind; readonly message: string };

type Context = Pick<RunContext, 'cwd' | 'environment' | 'project' | 'timeLimit' | 'warn'>;

/** A `run-host` that has been started. */
export interface HostProcess {
  readonly child: Extract<Spawned, { readonly kind: 'running' }>['child'];
  readonly logFile: string;
  /** Resolves when the process has ended, with the error to report if that is too early. */
  readonly exited: Promise<SwarmError>;
  send(job: object): void;
}

/** Starts a `run-host` whose output goes to `logFile`. @throws SwarmError STOPPED */
export async function spawnHost(logFile: string, context: Context): Promise<HostProcess> {
  const { cwd, environment, project, timeLimit, warn } = context;
  // The module is loaded late because it imports the clients of all coding agents, which a run in the foreground does
  // not need.
  const { withoutSession } = await import('#work/executors/variables.ts');
  prepareStateFolder(project.state);
  const log = openLog(logFile, 'a', (reason) => warn(`the run has no log file: ${reason}`));
  const spawned = spawnOwn([...RAFT_MANAGER, 'run-host'], log, withoutSession(environment));
  if (log !== 'ignore') closeSync(log);
  if (spawned.kind === 'failed')
    throw new SwarmError('STOPPED', `cannot start the run: ${(await spawned.error).message}`);
  const { child } = spawned;
  // The last messages of a process may be read after its exit, but not after the end of its channel.
  const exited = Promise.all([once(child, 'exit'), once(child, 'disconnect')]).then(
    ([[code, signal]]) =>
      new SwarmError('STOPPED', `the host of the run exited with ${describeExit({ code, signal })}; see ${logFile}`),
  );
  // If the process has exited, that is reported above.
  const send = (job: object): void =>
    void child.send({ dir: project.state, cwd, timeLimit, ...job } satisfies HostRequest, () => undefined);
  return { child, exited, logFile, send };
}

/**
 * Sends `job` to a `run-host` for the run `key`: to `started`, or else to a new one. Resolves after `reportStart`.
 *
 * @throws the error of `reportFailure`.
 */
export async function detach(key: string, job: object, context: Context, started?: HostProcess): Promise<void> {
  const logFile = hostLogOf(runFolderOf(context.project, key));
  if (started !== undefined) await moveLog(started.logFile, { to: logFile }).catch(ifSystemError);
  const { child, exited, send } = started ?? (await spawnHost(logFile, context));
  const error = await new Promise<SwarmError | undefined>((resolve) => {
    child.on('message', (message: HostMessage) => {
      if (message.type === 'warning') context.warn(message.text);
      if (message.type === 'started') resolve(undefined);
      if (message.type === 'failed') resolve(new SwarmError(message.code, message.message, {}, message.kind));
    });
    void exited.then(resolve);
    send(job);
  });
  if (child.connected) child.disconnect();
  child.unref();
  if (error !== undefined) throw error;
}

async function moveLog(file: string, { to }: { readonly to: string }): Promise<void> {
  await mkdir(dirname(to), { recursive: true, mode: 0o700 });
  await rename(file, to);
}

function report(message: HostMessage): void {
  sendToParent(message);
}

export function reportWarning(text: string): void {
  report({ type: 'warning', text });
}

export function reportStart(): void {
  report({ type: 'started' });
}

/** Reports `error` to the parent process, and throws it again. */
export function reportFailure(error: unknown): never {
  const { code, kind, message } = asSwarmError(error, 'STOPPED');
  report({ type: 'failed', code, kind, message });
  throw error;
}
