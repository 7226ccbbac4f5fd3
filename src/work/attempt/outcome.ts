/** How an attempt ends, and the command that records it. */

import type { ErrorCode } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import { keptMessage } from '#definitions/agents/long-message.ts';
import type { AccountHold, AttemptResult, CompleteCommand, FailCommand, TaskFence } from '#domain/commands/command.ts';
import type { WorktreeResult } from '#domain/task/worktree.ts';
import type { ExecutionResult } from '../executors/port.ts';

/** The attempt's work is done, and merged if it has a worktree. */
export interface CompletedAttempt extends Partial<AttemptResult>, Pick<CompleteCommand, 'commentsUpTo'> {
  readonly kind: 'completed';
}

/** The attempt has failed. `next` says what happens to the task, and `reason` is for the user. */
export interface FailedAttempt
  extends Partial<AttemptResult>,
    Pick<FailCommand, 'cause' | 'isDeclined' | 'next' | 'reason'> {
  readonly kind: 'failed';
  readonly code?: string;
}

/** The task returns to the queue, and no failure is counted. */
interface HandedBack extends Partial<AttemptResult> {
  readonly kind: 'handed-back';
  readonly reason: string;
  /** Set if the account of the executor cannot work for now. */
  readonly hold?: AccountHold;
}

/** The lease is over, so nothing can be recorded. */
interface Lost extends Partial<AttemptResult> {
  readonly kind: 'lost';
}

/**
 * How an attempt of a worker or a claimant ends. The step that ends it decides the kind, and each caller adds what it
 * knows of the result: the commit, the agent's output, the hooks.
 */
export type AttemptOutcome = CompletedAttempt | FailedAttempt | HandedBack | Lost;

/** Why work cannot be merged as it is. */
export interface CheckFailure extends Pick<FailCommand, 'cause'> {
  readonly code: ErrorCode;
  /** The explanation for the user. */
  readonly reason: string;
  readonly work?: WorktreeResult;
}

/** The outcome of a failed attempt, which is retried unless `details` has another `next`. */
export function failed(reason: string, details: Partial<FailedAttempt> = {}): FailedAttempt {
  return { kind: 'failed', reason, next: 'retry', ...details };
}

/** The outcome that leaves the decision to a user. */
export function parked({ cause, code, reason, work }: CheckFailure): FailedAttempt & CheckFailure {
  return { kind: 'failed', next: 'park', code, reason, ...present({ cause, work }) };
}

/** What the log keeps of a round of an executor. */
export function reportOfRound({
  denied,
  exitCode,
  output,
  result,
  usage,
}: Partial<ExecutionResult> & Pick<ExecutionResult, 'output'>): Omit<AttemptResult, 'hooks'> {
  return { output: keptMessage(output), ...present({ exitCode, usage, result, denied }) };
}

/** The outcome of an attempt that ends with this round. */
export function outcomeOfRound(round: ExecutionResult): AttemptOutcome {
  const { cause, code, hold, next = 'retry', outcome, reason = outcome } = round;
  const report = reportOfRound(round);
  if (outcome === 'completed') return { kind: 'completed', ...report };
  if (round.isSuspended) return { kind: 'handed-back', ...report, reason };
  if (hold !== undefined) return { kind: 'handed-back', ...report, reason: hold.reason, hold };
  return { kind: 'failed', ...report, reason, next, ...present({ code, cause }) };
}

/** The log command that records a completed attempt. */
export function completeCommand(claim: TaskFence, { kind: _kind, ...report }: CompletedAttempt): CompleteCommand {
  return { kind: 'complete', ...claim, output: '', hooks: [], ...report };
}

/** The log command that records a failed attempt. */
export function failCommand(claim: TaskFence, { kind: _kind, ...report }: FailedAttempt): FailCommand {
  return { kind: 'fail', ...claim, output: '', hooks: [], ...report };
}
