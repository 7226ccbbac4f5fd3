/** Hosts a run in a process that outlives its caller. */

import { present } from '#base/values/present.ts';
import type { RunJson } from '#domain/run/run.ts';
import type { Decision } from '#domain/task/decision.ts';
import type { PlannedRun } from '../prepare/plan.ts';
import { Catalog } from '../read/catalog.ts';
import type { RunContext } from '../record/context.ts';
import type { RunEvent } from '../record/events.ts';
import { detach, type HostProcess, reportStart, reportWarning } from './detached-process.ts';
import { executeRun } from './lifecycle.ts';
import type { RunReport } from './report.ts';
import type { RunHost, RunOptions } from './run-options.ts';

export interface RunJob {
  readonly run: PlannedRun;
  readonly options: Omit<RunOptions, 'review'>;
  readonly review?: { readonly by: string; readonly decisions: readonly (readonly [string, Decision])[] };
}

export interface StartContext extends RunContext {
  /** Hosts a run that a change resumes or continues, and returns its id once it has started. Default: in a detached process. */
  resume?(run: PlannedRun, options: RunOptions): Promise<string>;
}

/** The options of a run that no user follows in a terminal. */
export const UNATTENDED = { budget: {}, keep: false, isAttended: false } as const;

/** Hosts a run with `context.resume`, or else in a detached process. Returns the run's id once its tasks are in the log. */
export async function startUnattended(
  run: PlannedRun,
  overrides: Partial<RunOptions>,
  context: StartContext,
): Promise<string> {
  const options = { ...UNATTENDED, ...overrides };
  return context.resume?.(run, options) ?? (await detachRun(run, options, context)).id;
}

/**
 * Hosts the run in a detached process, which is new unless it is `started`, and returns the run once its tasks are in the log.
 *
 * @throws SwarmError the error of the host, if it fails before that.
 */
export async function detachRun(
  run: PlannedRun,
  { review, ...options }: RunOptions,
  context: RunContext,
  started?: HostProcess,
): Promise<RunJson> {
  const sent = review && { by: review.by, decisions: [...review.decisions] };
  await detach(run.key, { run, options, ...present({ review: sent }) } satisfies RunJob, context, started);
  return (await new Catalog(context).run(run.key)).run;
}

/** Hosts the run in the process that `detachRun` has started, and reports to the parent until the run has started. */
export function hostDetached({ options, review, run }: RunJob, host: RunHost, context: RunContext): Promise<RunReport> {
  const onEvent = (event: RunEvent): void => {
    if (event.type === 'warning') reportWarning(event.text);
    if (event.type === 'started') reportStart();
    host.onEvent(event);
  };
  const reviewed = review && { by: review.by, decisions: new Map(review.decisions) };
  const detached = { ...options, isAttended: false, ...present({ review: reviewed }) };
  return executeRun(run, detached, { ...host, onEvent }, context);
}
