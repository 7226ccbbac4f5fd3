/** Starts the process `run-host`, and carries its reports until its job has started. */

import { closeSync } from 'node:fs';
import { asSwarmError, type ErrorCode, type ErrorKind, SwarmError } from '#base/errors/errors.ts';
import { spawnOwn } from '#base/shell/own-environment.ts';
import { sendToParent } from '#base/shell/parent-channel.ts';
import { hostLogOf, runFolderOf } from '#swarm/data-dir/run-folder.ts';
import { prepareStateFolder } from '#swarm/data-dir/state-folder.ts';
import { describeExit, openLog } from '#swarm/hosting/child.ts';
import { RAFT_MANAGER } from '#swarm/hosting/own-program.ts';
import type { RunContext } from '../record/context.ts';

/** What the caller sends to the detached process. `dir` is the state directory. */
export type HostRequest<Job = object> = { readonly dir: string; readonly cwd: string } & Job;

type HostMessage =
  | { readonly type: 'warning'; readonly text: string }
  | { readonly type: 'started' }
  | { readonly type: 'failed'; readonly code: ErrorCode; readonly kind?: ErrorKind; readonly message: string };

/** Sends `job` to a new `run-host` for the run `key`. Resolves after `reportStart`. @throws the error of `reportFailure`. */
export async function detach(
  key: string,
  job: object,
  context: Pick<RunContext, 'cwd' | 'environment' | 'project' | 'warn'>,
): Promise<void> {
  const { cwd, environment, project, warn } = context;
  // The module is loaded late because it imports the clients of all coding agents, which a run in the foreground does
  // not need.
  const { withoutSession } = await import('#work/executors/variables.ts');
  prepareStateFolder(project.state);
  const logFile = hostLogOf(runFolderOf(project, key));
  const log = openLog(logFile, 'a', (reason) => warn(`the run has no log file: ${reason}`));
  const spawned = spawnOwn([...RAFT_MANAGER, 'run-host'], log, withoutSession(environment));
  if (log !== 'ignore') closeSync(log);
  if (spawned.kind === 'failed')
    throw new SwarmError('STOPPED', `cannot start the run: ${(await spawned.error).message}`);
  const { child } = spawned;
  const request: HostRequest = { dir: project.state, cwd, ...job };
  const outcome = await new Promise<Exclude<HostMessage, { type: 'warning' }>>((resolve) => {
    child.on('message', (received) => {
      const message = received as HostMessage;
      if (message.type === 'warning') warn(message.text);
      else resolve(message);
    });
    child.once('close', (code, signal) => {
      const message = `the host of the run exited with ${describeExit({ code, signal })}; see ${logFile}`;
      resolve({ type: 'failed', code: 'STOPPED', message });
    });
    // If the process has exited, that is reported above.
    child.send(request, () => undefined);
  });
  if (child.connected) child.disconnect();
  child.unref();
  if (outcome.type === 'failed') throw new SwarmError(outcome.code, outcome.message, {}, outcome.kind);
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
