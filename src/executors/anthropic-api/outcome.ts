import Anthropic from '@anthropic-ai/sdk';
import type { Message } from '@anthropic-ai/sdk/resources/messages';
import { messageOf } from '../../protocol/errors.ts';
import { clip } from '../../tasks/text.ts';
import { type Failure as Cause, FAILED, MAX_REASON_CHARS, SPEND_LIMIT, TOO_LONG } from '../failures.ts';

/** Why an attempt ended without completing its task. */
export interface Failure extends Cause {
  /** For people. */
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

/** Error types, for errors during an answer, which have no HTTP status. */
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

const OUT_OF_MONEY = /ramp_limit|billing|credit balance/i;

/** The consequences of a failed request for the task. */
export function failureOf(error: unknown): Failure {
  const words = clip(messageOf(error), MAX_REASON_CHARS);
  return { ...verdictOn(error), reason: `Messages API request failed: ${words}` };
}

function verdictOn(error: unknown): Cause {
  if (error instanceof Anthropic.APIConnectionTimeoutError) return FAILED.MODEL_TIMEOUT;
  if (error instanceof Anthropic.APIConnectionError) return FAILED.UNREACHABLE;
  if (!(error instanceof Anthropic.APIError)) return FAILED.BROKEN_ANSWER;
  const { status, type, message } = error;
  if (isOutOfMoney(error)) return FAILED.BILLING;
  if (status === 400 && TOO_LONG.test(message)) return FAILED.CONTEXT_FULL;
  const byStatus =
    BY_STATUS.get(status ?? 0) ?? (status !== undefined && status >= 500 ? FAILED.OVERLOADED : undefined);
  return byStatus ?? BY_TYPE.get(type ?? '') ?? FAILED.BROKEN_ANSWER;
}

function isOutOfMoney({ status, errorCode, message }: InstanceType<typeof Anthropic.APIError>): boolean {
  if (status !== 400 && status !== 402 && status !== 403 && status !== 429) return false;
  return OUT_OF_MONEY.test(errorCode ?? message) || SPEND_LIMIT.test(`${errorCode} ${message}`);
}

/** For an answer that stopped sending data. */
export function silenceAfter(idleMs: number): Failure {
  return { ...FAILED.MODEL_TIMEOUT, reason: `Messages API response timed out: no data received for ${idleMs} ms` };
}

/** The failure that a complete answer reports; undefined for a tool call or the end of the work. */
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

/** For a budget in money and a model without a known price. */
export function withoutPrice(model: string, whose: 'task' | 'swarm'): Failure {
  const reason = `cannot enforce the ${whose}'s cost budget: no price is known for model ${model}; use a token budget or another model`;
  return { code: 'UNKNOWN_PRICE', next: 'park', reason };
}
