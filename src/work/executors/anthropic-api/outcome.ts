import Anthropic from '@anthropic-ai/sdk';
import type { Message } from '@anthropic-ai/sdk/resources/messages';
import { messageOf } from '#base/errors/errors.ts';
import { requestFailureOf } from '#base/time/service-retry.ts';
import { clip } from '#base/values/text.ts';
import { type BudgetOwner, type ExplainedFailure, unenforcedBudget } from '../results/causes.ts';
import { classify, classifyFinish, type FailureReport } from '../results/failure-table.ts';
import { type Failure as Cause, FAILED, MAX_REASON_CHARS } from '../results/failures.ts';

/** Why an attempt ended without completing its task. */
export interface Failure extends Cause {
  /** Human-readable error message. */
  readonly reason: string;
  /** Unix time in ms before which the API accepts no further request. */
  readonly resetsAt?: number;
}

/** Whether a response had begun when its request failed. */
type Stage = 'request' | 'streaming';

/** Converts the error of a failed request to a task failure. */
export function failureOf(error: unknown, stage: Stage): Failure {
  // The SDK's message for a failed connection does not tell a proxy that demands a login from an unknown certificate.
  const causes = new Set([messageOf(error).trim(), requestFailureOf(error)]);
  const message = clip([...causes].join(' Cause: '), MAX_REASON_CHARS);
  const unclassified = stage === 'streaming' ? FAILED.INTERRUPTED : FAILED.BROKEN_ANSWER;
  return { ...(classify(reportOf(error, stage)) ?? unclassified), reason: `Messages API request failed: ${message}` };
}

/** Extracts what `classify` needs from an error of the SDK. An error in the middle of a stream has a type and no status. */
function reportOf(error: unknown, stage: Stage): FailureReport {
  if (error instanceof Anthropic.APIConnectionTimeoutError) return { types: ['APIConnectionTimeoutError'] };
  // A service that has begun to answer is not unreachable.
  if (error instanceof Anthropic.APIConnectionError)
    return stage === 'request' ? { types: ['APIConnectionError'] } : {};
  if (!(error instanceof Anthropic.APIError)) return {};
  return { status: error.status, types: [error.type, error.errorCode], text: error.message };
}

/** The failure for a response that stopped sending data. */
export function idleTimeoutFailure(idleMs: number): Failure {
  return { ...FAILED.MODEL_TIMEOUT, reason: `Messages API response timed out: no data received for ${idleMs} ms` };
}

/** The failure that a complete response reports; undefined for a tool call or a normal end of turn. */
export function failureIn({ stop_reason, stop_details }: Message): Failure | undefined {
  if (stop_reason === null) return { ...FAILED.INTERRUPTED, reason: 'the response is incomplete' };
  const failure = classifyFinish(stop_reason);
  const why = stop_details?.explanation ?? stop_details?.category;
  return failure === undefined || why == null ? failure : { ...failure, reason: `${failure.reason}: ${why}` };
}

export function outOfTurns(maxTurns: number): Failure {
  const reason = `turn limit of ${maxTurns} reached`;
  return { ...FAILED.MAX_TURNS, reason };
}

export function outOfBudget(exhausted: string): Failure {
  return { ...FAILED.BUDGET, reason: exhausted };
}

/** The failure for a cost budget that cannot be enforced because the model has no known price. */
export function withoutPrice(model: string, owner: BudgetOwner): Failure & ExplainedFailure {
  const words = {
    why: `no price is known for model ${model}`,
    advice: ' and use a token budget, or use another model',
  };
  return { code: 'UNKNOWN_PRICE', next: 'park', ...unenforcedBudget('cost', owner, words) };
}
