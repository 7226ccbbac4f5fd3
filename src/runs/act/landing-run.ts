/** The run in which an agent reconciles the result of an ended run with new commits on its target. */

import { hasCode } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import { budgetedUsage, hasEnded, limitsOfRun, type RunJson } from '#domain/run/run.ts';
import { limitsLeft } from '#domain/task/usage.ts';
import type { Mismatch } from '#views/landing-outcome.ts';
import { findBranchEdit } from '#work/worktree/result/result-edit.ts';
import { UNATTENDED } from '../host/detach.ts';
import { executeRun } from '../host/lifecycle.ts';
import type { RunReport } from '../host/report.ts';
import { planLandingTask } from '../land/landing-task.ts';
import { planLaterRun } from '../prepare/continuation.ts';
import type { PlannedRun } from '../prepare/plan.ts';
import { Catalog } from '../read/catalog.ts';
import type { RunStore } from '../read/run-store.ts';
import type { RunContext } from '../record/context.ts';
import type { RunListener } from '../record/events.ts';
import { settingsOf } from '../record/settings.ts';
import { continuedRuns } from '../result/result-work.ts';
import { runName } from '../submit/worktree-plan.ts';

/**
 * Plans a run that starts at the result of `run` and lands on the same target. It has one task, the workers of `run`, and
 * what is left of its budget.
 *
 * @returns a string if no agent can be started: the reason.
 */
export async function planLandingRun(
  mismatch: Mismatch,
  { context, run, store }: { readonly context: RunContext; readonly run: RunJson; readonly store: RunStore },
): Promise<PlannedRun | string> {
  const { revertsIn, worktrees } = settingsOf(context.project, run);
  const head = (await store.queue())?.head;
  if (worktrees === undefined || head === undefined) return 'the run has no result';
  const { pullRequest: _pullRequest, ...place } = worktrees;
  const edit = await findBranchEdit({ ...place, run: run.id }, { base: head, head, remote: place.remote });
  const base = edit?.tip ?? head;
  const others = await new Catalog(context).runs();
  const open = others.find(({ run: one }) => one.base === base && one.into === mismatch.into && !hasEnded(one.state));
  if (open !== undefined)
    return `run ${open.run.id} continues this result and is ${open.run.state}; finish or cancel it`;
  const task = await planLandingTask(mismatch, { context, run, store });
  if (typeof task === 'string') return task;
  const budget = limitsLeft(limitsOfRun(run), budgetedUsage(run));
  const later = await planLaterRun(context, run, [task], budget).catch((error: unknown) => {
    if (!hasCode(error, 'BAD_INPUT', 'SANDBOX_UNAVAILABLE')) throw error;
    return error.message;
  });
  if (typeof later === 'string') return later;
  const continues = [...(await continuedRuns(context, run)), run.id];
  // A mismatch is found only in a result whose base may land.
  const inherited = { continues, withBase: { base, target: mismatch.target } };
  const settings = { ...later.settings, ...present({ revertsIn }), worktrees: { ...place, ...inherited } };
  return { ...later, name: runName('land', new Date()), settings, tasks: [task], base, into: mismatch.into };
}

/** A listener for a run that serves another piece of work. It passes on only its start, its warnings and the progress of landing. */
export function progressOnly(onEvent: RunListener | undefined, title?: string): RunListener {
  return (event) => {
    if (event.type === 'warning' || event.type === 'verify-output') onEvent?.(event);
    if (event.type !== 'started') return;
    onEvent?.({ type: 'verify-output', text: `started run ${event.runId}${title ? `: ${title}` : ''}\n` });
  };
}

/** Hosts the run in this process until it stops. Only warnings and the progress of landing reach `onEvent`. */
export function hostLandingRun(
  run: PlannedRun,
  context: RunContext,
  caller: {
    readonly signal?: AbortSignal | undefined;
    readonly onEvent?: RunListener | undefined;
  },
): Promise<RunReport> {
  const { signal: never } = new AbortController();
  const onEvent = progressOnly(caller.onEvent, run.tasks[0]?.title);
  return executeRun(run, UNATTENDED, { signal: caller.signal ?? never, haltSignal: never, onEvent }, context);
}
