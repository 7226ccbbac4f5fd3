import { hasCode, messageOf, SwarmError } from '#base/errors/errors.ts';
import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { afterAwake } from '#base/shell/awake-timer.ts';
import type { Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { shortened } from '#base/values/text.ts';
import { keptMessage } from '#definitions/agents/long-message.ts';
import type { FailCommand, TaskFence } from '#domain/commands/command.ts';
import type { ResultValues } from '#domain/commands/result.ts';
import type { PlanContext } from '#domain/task/planned.ts';
import { planContextIn } from '#domain/task/planned.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { addUsage, NO_USAGE, type Usage } from '#domain/task/usage.ts';
import { type AssignedWorktree, workOnClaim } from '#runs/act/claim.ts';
import type { ClaimContext } from '#runs/act/claim-worktree.ts';
import { recordOf } from '#swarm/client/task-requests.ts';
import type { AttemptOutcome } from '#work/attempt/outcome.ts';
import type { ExecutionResult } from '#work/executors/port.ts';
import type { ClaimedTask, Ending, Failure, WorkOutcome } from './client-port.ts';

/** One attempt at a task, as passed to a `Work` function. */
export interface Assignment extends PlanContext {
  readonly taskId: string;
  readonly title: string;
  /** Prompt for a model; undefined if the task has only a script. */
  readonly prompt: string | undefined;
  /** Shell script; undefined if the task has only a prompt. */
  readonly run: string | undefined;
  /** Name of the instance or client that works on the task. */
  readonly worker: string;
  /** Fencing token, which increases with each lease. Pass it to external systems so that they can reject stale attempts. */
  readonly fence: number;
  /** Attempt number, starting at 1. */
  readonly attempt: number;
  /** Notes of earlier attempts, oldest first. */
  readonly notes: TaskJson['notes'];
  /**
   * Set if the task runs in a git worktree. Change files only there: they are committed, verified and merged when the
   * function returns. For a prompt that requires no changes, end the output with the line `NO CHANGES: <reason>`.
   */
  readonly worktree?: AssignedWorktree;
  /**
   * What to fix: the output of a failed `verify`, merge conflicts, or comments of users. The function is called again with
   * it in the same attempt, with its earlier changes in the worktree. Contains text by others.
   */
  readonly followUp?: string;
  /**
   * Aborted when the work must stop immediately: the task was cancelled, lost its lease or timed out, or the worker is
   * stopping. The abort reason is a `SwarmError` (`STALE_FENCE`, `TIMEOUT`, `STOPPED`). A result returned after that is
   * discarded.
   */
  readonly signal: AbortSignal;
  /**
   * Adds a note of up to 4 KiB to the task. Users and later attempts can read it.
   *
   * @throws SwarmError STALE_FENCE if the lease was lost.
   */
  note(text: string): Promise<void>;
}

/**
 * The result of a `Work` function. A string is the output of a successful attempt. `failed` gives a one-line failure reason,
 * and `next` selects what happens to the task: `retry` (default) requeues it if attempts remain, `final` fails it
 * permanently, and `park` holds it for review. Output is truncated to 64 KiB. `usage` counts against the task's and the
 * swarm's budgets.
 */
export type WorkResult =
  | string
  | { readonly output: string; readonly usage?: Usage }
  | {
      readonly failed: string;
      readonly next?: FailCommand['next'];
      readonly output?: string;
      readonly usage?: Usage;
    };

/** Executes one attempt at a task. If it throws, the attempt fails and the task is retried if attempts remain. */
export type Work = (assignment: Assignment) => WorkResult | Promise<WorkResult>;

/** A function cannot hand its task back. */
type WorkEnd = Exclude<AttemptOutcome, { readonly kind: 'handed-back' }>;

export interface Bounds {
  /** Aborted with a `SwarmError` as its reason. */
  readonly signal: AbortSignal;
  /** Null for no timeout. */
  readonly timeoutMs: Millis | null;
}

/** Work that ignores its signal is abandoned after this time. */
const ABORT_GRACE_MS = 5_000;

/** Runs `work` until it returns, is aborted or times out. Never throws. */
export async function runWork(
  work: Work,
  assignment: Omit<Assignment, 'signal'>,
  { signal, timeoutMs }: Bounds,
): Promise<WorkEnd> {
  const ended = new AbortController();
  const timeout = new AbortController();
  const stop = AbortSignal.any([signal, timeout.signal]);
  const cancelTimeout =
    timeoutMs === null ? undefined : afterAwake(timeoutMs, () => timeout.abort(timeoutError(timeoutMs)));
  try {
    const end = settle(work, { ...assignment, signal: stop });
    const result = await Promise.race([end, abandonAfterGrace(stop, ended.signal)]);
    if (!stop.aborted) return result;
    return signal.aborted ? { kind: 'lost' } : endOf({ failed: messageOf(stop.reason) });
  } finally {
    cancelTimeout?.();
    ended.abort();
  }
}

async function settle(work: Work, assignment: Assignment): Promise<WorkEnd> {
  try {
    return endOf(await work(assignment));
  } catch (error) {
    return endOf({ failed: messageOf(error) });
  }
}

function endOf(result: WorkResult): WorkEnd {
  if (typeof result === 'string') return endOf({ output: result });
  const { usage } = result;
  const output = keptMessage(result.output ?? '');
  if (!('failed' in result)) return { kind: 'completed', output, ...present({ usage }) };
  const { failed, next = 'retry' } = result;
  return { kind: 'failed', reason: shortened(failed, MAX_LINE_CHARS), next, output, ...present({ usage }) };
}

/** The end of a work function in the terms of an executor. */
export function resultOf(end: WorkEnd): Omit<ExecutionResult, 'durationMs'> {
  const defaults = { exitCode: undefined, reason: undefined, output: '' };
  if (end.kind === 'lost') return { ...defaults, outcome: 'cancelled' };
  const { kind: outcome, ...rest } = end;
  return { ...defaults, outcome, ...rest };
}

/** Resolves `ABORT_GRACE_MS` after `stop`, unless the work ends before. */
async function abandonAfterGrace(stop: AbortSignal, ended: AbortSignal): Promise<WorkEnd> {
  await new Promise<void>((resolve) => {
    const wait = (): void => {
      const timer = setTimeout(resolve, ABORT_GRACE_MS);
      ended.addEventListener('abort', () => clearTimeout(timer));
    };
    if (stop.aborted) wait();
    else stop.addEventListener('abort', wait, { signal: ended });
  });
  return { kind: 'lost' };
}

function timeoutError(timeoutMs: Millis): SwarmError {
  return new SwarmError(
    'TIMEOUT',
    `the task timed out after ${timeoutMs} ms; for more time, give it a higher \`timeout\``,
  );
}

/** Reports the progress and the result of a claimed task. */
interface Worker {
  readonly name: string;
  note(claim: TaskFence, text: string): Promise<void>;
  complete(claim: TaskFence, ending: Ending): Promise<void>;
  fail(claim: TaskFence, reason: string, failure: Failure): Promise<ResultValues['fail']['state']>;
}

interface ClaimedWork {
  readonly claim: ClaimedTask;
  /** Aborted when the claim is lost, with a `SwarmError` STALE_FENCE as its reason. */
  readonly lost: AbortSignal;
  readonly work: Work;
  readonly context: ClaimContext;
}

/** Runs `work` for a claimed task and records the result. */
export async function workOn(worker: Worker, claimed: ClaimedWork): Promise<WorkOutcome> {
  const { claim, context, lost, work } = claimed;
  // A claim that a program has constructed may not say whether the task has a worktree.
  const task = claim.task.worktree === null ? undefined : await recordOf(context.swarm, claim.taskId);
  try {
    if (task?.worktree != null) {
      const inWorktree = { claim: { taskId: task.id, fence: claim.fence }, spec: task.worktree, task };
      const end = await workOnClaim({ ...context, signal: lost }, inWorktree, roundsOf(worker, claimed));
      if (end.kind === 'completed') return { outcome: 'completed', output: end.output ?? '' };
      return { outcome: 'failed', reason: end.reason, state: end.state };
    }
    const end = await runWork(work, assignmentOf(claim, worker), { signal: lost, timeoutMs: claim.task.timeoutMs });
    return await record(worker, claim, end, lost);
  } catch (error) {
    if (!hasCode(error, 'STALE_FENCE')) throw error;
    return { outcome: 'lost', reason: error.message };
  }
}

/** Calls `work` once for each round in a worktree, and adds up its usage. */
function roundsOf(worker: Worker, { claim, work }: ClaimedWork): Parameters<typeof workOnClaim>[2] {
  let usage: Usage | undefined;
  return async (opened, signal) => {
    const assignment = { ...assignmentOf(claim, worker), ...opened };
    const result = resultOf(await runWork(work, assignment, { signal, timeoutMs: claim.task.timeoutMs }));
    signal.throwIfAborted();
    if (result.usage !== undefined) usage = addUsage(usage ?? NO_USAGE, result.usage);
    return { ...result, durationMs: 0, ...present({ usage }) };
  };
}

async function record(worker: Worker, claim: ClaimedTask, end: WorkEnd, lost: AbortSignal): Promise<WorkOutcome> {
  if (end.kind === 'lost') throw lost.reason;
  const ending = { output: end.output ?? '', ...present({ usage: end.usage }) };
  if (end.kind === 'failed') {
    const { next, reason } = end;
    return { outcome: 'failed', reason, state: await worker.fail(claim, reason, { next, ...ending }) };
  }
  await worker.complete(claim, ending);
  return { outcome: 'completed', output: ending.output };
}

function assignmentOf(claim: ClaimedTask, worker: Worker): Omit<Assignment, 'signal'> {
  const { fence, task, taskId } = claim;
  const { attempts: attempt, notes, prompt, run, title } = task;
  const asked = { title, prompt: prompt ?? undefined, run: run ?? undefined, ...planContextIn(task) };
  const note = (text: string): Promise<void> => worker.note(claim, text);
  return { taskId, ...asked, worker: worker.name, fence, attempt, notes, note };
}
