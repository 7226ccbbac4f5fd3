/** Hosts a run in a process that outlives its caller. */

import { closeSync } from 'node:fs';
import { asSwarmError, type ErrorCode, type ErrorKind, SwarmError } from '#base/errors/errors.ts';
import { spawnOwn } from '#base/shell/own-environment.ts';
import { sendToParent } from '#base/shell/parent-channel.ts';
import { loadSpawn } from '#base/shell/spawn.ts';
import { present } from '#base/values/present.ts';
import type { RunJson } from '#consensus/tasks/run/run.ts';
import type { Decision } from '#consensus/tasks/task/decision.ts';
import { hostLogOf, runFolderOf } from '#swarm/data-dir/run-folder.ts';
import { prepareStateFolder } from '#swarm/data-dir/state-folder.ts';
import { describeExit, openLog } from '#swarm/hosting/child.ts';
import { RAFT_MANAGER } from '#swarm/hosting/own-program.ts';
import { withoutSession } from '#work/executors/variables.ts';
import type { RunContext } from '../context.ts';
import { Catalog } from '../read/catalog.ts';
import type { RunEvent } from './events.ts';
import { executeRun } from './lifecycle.ts';
import type { PlannedRun } from './plan.ts';
import type { RunReport } from './report.ts';
import type { RunHost, RunOptions } from './run-options.ts';

/** What the caller sends to the detached process. `dir` is the state directory. */
export type HostRequest<Job = object> = { readonly dir: string; readonly cwd: string } & Job;

export interface RunJob {
  readonly run: PlannedRun;
  readonly options: Omit<RunOptions, 'review'>;
  readonly review?: { readonly by: string; readonly decisions: readonly (readonly [string, Decision])[] };
}

type HostMessage =
  | { readonly type: 'warning'; readonly text: string }
  | { readonly type: 'started' }
  | { readonly type: 'failed'; readonly code: ErrorCode; readonly kind?: ErrorKind; readonly message: string };

export interface StartContext extends RunContext {
  /** Hosts a run that a change resumes or continues, and returns its id once it has started. Default: in a detached process. */
  resume?(run: PlannedRun, options: RunOptions): Promise<string>;
}

/** The options of a run that no user follows in a terminal. */
export const UNATTENDED = { budget: {}, keep: false, withPatches: false, isAttended: false } as const;

/** Hosts a run where the context says. Returns its id once its tasks are in the log. */
export async function startUnattended(
  run: PlannedRun,
  overrides: Partial<RunOptions>,
  context: StartContext,
): Promise<string> {
  const options = { ...UNATTENDED, ...overrides };
  return context.resume?.(run, options) ?? (await detachRun(run, options, context)).id;
}

/** Returns the run once its tasks are in the log. @throws SwarmError the error with which the host failed until then. */
export function detachRun(run: PlannedRun, { review, ...options }: RunOptions, context: RunContext): Promise<RunJson> {
  const sent = review && { by: review.by, decisions: [...review.decisions] };
  return detach(run.key, { run, options, ...present({ review: sent }) } satisfies RunJob, context);
}

/** Sends `job` to a new `run-host` for the run `key`. Returns that run after `reportStart`. @throws the error of `reportFailure`. */
export async function detach(key: string, job: object, context: RunContext): Promise<RunJson> {
  const { cwd, environment, project, warn } = context;
  prepareStateFolder(project.state);
  const logFile = hostLogOf(runFolderOf(project, key));
  const log = openLog(logFile, 'a', (reason) => warn(`the run has no log file: ${reason}`));
  const spawned = spawnOwn(await loadSpawn(), [...RAFT_MANAGER, 'run-host'], log, withoutSession(environment));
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
  return (await new Catalog(context).run(key)).run;
}

/** The detached side of `detachRun`. It reports to its parent until the run has started. */
export function hostDetached({ options, review, run }: RunJob, host: RunHost, context: RunContext): Promise<RunReport> {
  const onEvent = (event: RunEvent): void => {
    if (event.type === 'warning') report(event);
    if (event.type === 'started') reportStart();
    host.onEvent(event);
  };
  const reviewed = review && { by: review.by, decisions: new Map(review.decisions) };
  const detached = { ...options, isAttended: false, withPatches: false, ...present({ review: reviewed }) };
  return executeRun(run, detached, { ...host, onEvent }, context).catch(reportFailure);
}

function report(message: HostMessage): void {
  sendToParent(message);
}

export function reportStart(): void {
  report({ type: 'started' });
}

/** Throws `error` again. */
export function reportFailure(error: unknown): never {
  const { code, kind, message } = asSwarmError(error, 'STOPPED');
  report({ type: 'failed', code, kind, message });
  throw error;
}
