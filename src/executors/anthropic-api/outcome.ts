import Anthropic from '@anthropic-ai/sdk';
import type { Message } from '@anthropic-ai/sdk/resources/messages';
import { messageOf } from '../../protocol/errors.ts';
import { clip } from '../../tasks/text.ts';
import { type Failure as Cause, FAILED, MAX_REASON_CHARS, SPEND_LIMIT, TOO_LONG } from '../failures.ts';

/** Why an attempt ended without completing its task. */
export interface Failure extends Cause {
  /** Human-readable error message. */
  readonly reason: string;
}

const BY_STATUS = new Map<number, Cause>([
  [400, FAILED.BAD_REQUEST],
  [401, FAILED.API_KEY],
  [402, FAILED.BILLING],
  [403, FAILED.API_KEY],
  [404, FAILED.UNKNOWN_MODEL],
  [408, FAILED.MODEL_TIMEOUT],
  [413, FAILED.CONTEXT_FULL],
  [422, FAILED.BAD_REQUEST],
  [429, FAILED.RATE_LIMITED],
  [504, FAILED.MODEL_TIMEOUT],
]);

/** Failures by error type, for errors in the middle of a stream, which have no HTTP status. */
const BY_TYPE = new Map<string, Cause>([
  ['authentication_error', FAILED.API_KEY],
  ['permission_error', FAILED.API_KEY],
  ['billing_error', FAILED.BILLING],
  ['rate_limit_error', FAILED.RATE_LIMITED],
  ['overloaded_error', FAILED.OVERLOADED],
  ['api_error', FAILED.OVERLOADED],
  ['timeout_error', FAILED.MODEL_TIMEOUT],
  ['not_found_error', FAILED.UNKNOWN_MODEL],
  ['invalid_request_error', FAILED.BAD_REQUEST],
]);

const BILLING_ERROR = /ramp_limit|billing|credit balance/i;

/** Converts the error of a failed request to a task failure. */
export function failureOf(error: unknown): Failure {
  const message = clip(messageOf(error), MAX_REASON_CHARS);
  return { ...classify(error), reason: `Messages API request failed: ${message}` };
}

function classify(error: unknown): Cause {
  if (error instanceof Anthropic.APIConnectionTimeoutError) return FAILED.MODEL_TIMEOUT;
  if (error instanceof Anthropic.APIConnectionError) return FAILED.UNREACHABLE;
  if (!(error instanceof Anthropic.APIError)) return FAILED.BROKEN_ANSWER;
  const { status, type, message } = error;
  if (isBillingError(error)) return FAILED.BILLING;
  if (status === 400 && TOO_LONG.test(message)) return FAILED.CONTEXT_FULL;
  const byStatus =
    BY_STATUS.get(status ?? 0) ?? (status !== undefined && status >= 500 ? FAILED.OVERLOADED : undefined);
  return byStatus ?? BY_TYPE.get(type ?? '') ?? FAILED.BROKEN_ANSWER;
}

function isBillingError({ status, errorCode, message }: InstanceType<typeof Anthropic.APIError>): boolean {
  if (status !== 400 && status !== 402 && status !== 403 && status !== 429) return false;
  return BILLING_ERROR.test(errorCode ?? message) || SPEND_LIMIT.test(`${errorCode} ${message}`);
}

/** The failure for a response that stopped sending data. */
export function idleTimeoutFailure(idleMs: number): Failure {
  return { ...FAILED.MODEL_TIMEOUT, reason: `Messages API response timed out: no data received for ${idleMs} ms` };
}

/** The failure that a complete response reports; undefined for a tool call or a normal end of turn. */
export function failureIn({ stop_reason, stop_details }: Message): Failure | undefined {
  const why = stop_details?.explanation ?? stop_details?.category;
  switch (stop_reason) {
    case 'refusal':
      return { ...FAILED.REFUSED, reason: `the model refused the request${why == null ? '' : `: ${why}`}` };
    case 'max_tokens':
      return { ...FAILED.MAX_TOKENS, reason: 'the response reached the output token limit' };
    case 'model_context_window_exceeded':
      return { ...FAILED.CONTEXT_FULL, reason: 'the conversation exceeds the context window of the model' };
    default:
      return stop_reason === null ? { ...FAILED.BROKEN_ANSWER, reason: 'the response is incomplete' } : undefined;
  }
}

export function outOfTurns(maxTurns: number): Failure {
  const reason = `turn limit of ${maxTurns} reached; run "task retry" to resume`;
  return { ...FAILED.MAX_TURNS, reason };
}

export function outOfBudget(exhausted: string): Failure {
  return { ...FAILED.BUDGET, reason: exhausted };
}

/** The failure for a cost budget that cannot be enforced because the model has no known price. */
export function withoutPrice(model: string, scope: 'task' | 'swarm'): Failure {
  const reason = `cannot enforce the ${scope}'s cost budget: no price is known for model ${model}; use a token budget or another model`;
  return { code: 'UNKNOWN_PRICE', next: 'park', reason };
}
