import { hasCode, messageOf, SwarmError } from '../protocol/errors.ts';
import type { Millis } from '../protocol/ids.ts';
import { MAX_LINE_CHARS, MAX_OUTPUT_CHARS } from '../protocol/limits.ts';
import { present } from '../protocol/present.ts';
import { afterAwake } from '../shell/awake-timer.ts';
import type { FailCommand, ResultValues, TaskFence } from '../tasks/command.ts';
import type { TaskJson } from '../tasks/task.ts';
import { clip } from '../tasks/text.ts';
import type { Usage } from '../tasks/usage.ts';
import type { ClaimedTask, Ending, Failure, WorkOutcome } from './client-port.ts';

/** One attempt at a task, as the function sees it that does the work. */
export interface Assignment {
  readonly taskId: string;
  readonly title: string;
  /** Work for a model; undefined when the task has a script only. */
  readonly prompt: string | undefined;
  /** Work for a shell; undefined when the task has a prompt only. */
  readonly run: string | undefined;
  /** Name of the instance or client that works on the task. */
  readonly worker: string;
  /** Rises with each lease. Pass it to the systems that you change, so that they can refuse a late attempt. */
  readonly fence: number;
  /** 1 for the first. */
  readonly attempt: number;
  /** Notes of earlier attempts, oldest first. */
  readonly notes: TaskJson['notes'];
  /**
   * Aborted when the work must end at once: the task was cancelled, its lease is lost, its time is up, or the worker is
   * about to stop. Its reason is a `SwarmError` (`STALE_FENCE`, `TIMEOUT`, `STOPPED`). What is returned afterwards is
   * not recorded.
   */
  readonly signal: AbortSignal;
  /**
   * Leaves a note with the task, for people who look and for the next attempt; up to 4 KiB.
   *
   * @throws SwarmError STALE_FENCE when the lease is lost.
   */
  note(text: string): Promise<void>;
}

/**
 * How the work went. A text is the output of work that is done. `failed` says why it is not, in one line, and `next`
 * what is to become of the task: `retry` (default) as long as attempts are left, `final` when another attempt cannot
 * help, `park` when a person must look first. Output is kept up to 64 KiB; `usage` counts against the budgets of task and
 * swarm.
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

/** Does the work of one task. An error that it throws fails the attempt, and the task is tried again. */
export type Work = (assignment: Assignment) => WorkResult | Promise<WorkResult>;

/** How the work of an attempt ended. `abandoned`: there is nothing to record. */
export type WorkEnd =
  | { readonly kind: 'completed'; readonly output: string; readonly usage: Usage | undefined }
  | {
      readonly kind: 'failed';
      readonly reason: string;
      readonly next: FailCommand['next'];
      readonly output: string;
      readonly usage: Usage | undefined;
    }
  | { readonly kind: 'abandoned' };

export interface Bounds {
  /** Aborted with a `SwarmError` as its reason. */
  readonly signal: AbortSignal;
  /** null: none. */
  readonly timeoutMs: Millis | null;
}

/** Work that ignores its signal is abandoned after this time. */
const HEED_SIGNAL_MS = 5_000;

/** Does the work within its bounds. Never throws. */
export async function carryOut(
  work: Work,
  about: Omit<Assignment, 'signal'>,
  { signal, timeoutMs }: Bounds,
): Promise<WorkEnd> {
  const ended = new AbortController();
  const late = new AbortController();
  const stop = AbortSignal.any([signal, late.signal]);
  const cancelTimeout = timeoutMs === null ? undefined : afterAwake(timeoutMs, () => late.abort(tooLong(timeoutMs)));
  try {
    const end = settle(work, { ...about, signal: stop });
    const given = await Promise.race([end, unheeded(stop, ended.signal)]);
    if (!stop.aborted) return given;
    return signal.aborted ? { kind: 'abandoned' } : endOf({ failed: messageOf(stop.reason) });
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
  const output = clip(result.output ?? '', MAX_OUTPUT_CHARS);
  if (!('failed' in result)) return { kind: 'completed', output, usage };
  const { failed, next = 'retry' } = result;
  return { kind: 'failed', reason: clip(failed, MAX_LINE_CHARS), next, output, usage };
}

/** Resolves `HEED_SIGNAL_MS` after `stop`, unless the work ends before. */
async function unheeded(stop: AbortSignal, ended: AbortSignal): Promise<WorkEnd> {
  await new Promise<void>((resolve) => {
    const wait = (): void => {
      const late = setTimeout(resolve, HEED_SIGNAL_MS);
      ended.addEventListener('abort', () => clearTimeout(late));
    };
    if (stop.aborted) wait();
    else stop.addEventListener('abort', wait, { signal: ended });
  });
  return { kind: 'abandoned' };
}

function tooLong(timeoutMs: Millis): SwarmError {
  return new SwarmError('TIMEOUT', `it took longer than the ${timeoutMs} ms that the task allows`);
}

/** Reports progress and end of the work under a claim. */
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
}

/** Does the work of a claimed task and records how it ended. */
export async function workOn(worker: Worker, { claim, lost, work }: ClaimedWork): Promise<WorkOutcome> {
  const about = assignmentOf(claim, worker);
  const end = await carryOut(work, about, { signal: lost, timeoutMs: claim.task.timeoutMs });
  try {
    return await record(worker, claim, end, lost);
  } catch (error) {
    if (!hasCode(error, 'STALE_FENCE')) throw error;
    return { outcome: 'lost', reason: error.message };
  }
}

async function record(worker: Worker, claim: ClaimedTask, end: WorkEnd, lost: AbortSignal): Promise<WorkOutcome> {
  switch (end.kind) {
    case 'completed':
      await worker.complete(claim, { output: end.output, ...present({ usage: end.usage }) });
      return { outcome: 'completed', output: end.output };
    case 'failed': {
      const { next, output, reason, usage } = end;
      const state = await worker.fail(claim, reason, { next, output, ...present({ usage }) });
      return { outcome: 'failed', reason, state };
    }
    case 'abandoned':
      throw lost.reason;
  }
}

function assignmentOf(claim: ClaimedTask, worker: Worker): Omit<Assignment, 'signal'> {
  const { fence, task, taskId } = claim;
  const { attempts: attempt, notes, prompt, run, title } = task;
  const asked = { title, prompt: prompt ?? undefined, run: run ?? undefined };
  const note = (text: string): Promise<void> => worker.note(claim, text);
  return { taskId, ...asked, worker: worker.name, fence, attempt, notes, note };
}
