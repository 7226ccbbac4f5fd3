import type { ExecutionResult } from '../port.ts';

export type Failure = Required<Pick<ExecutionResult, 'code' | 'next'>> &
  Pick<ExecutionResult, 'accountRemedy' | 'isInterrupted'>;

/** Error codes of model attempts, and what happens to the task after each if no pause or remedy helps. */
export const FAILED = {
  API_KEY: { code: 'API_KEY', next: 'park' },
  OUTDATED_CLIENT: { code: 'API_KEY', next: 'park', accountRemedy: 'update Claude Code' },
  /** The service refuses every request of the account, although it knows the key. */
  ACCOUNT: {
    code: 'API_KEY',
    next: 'park',
    accountRemedy: "ask the account's administrator to fix this, or switch to another account",
  },
  /** The service does not support the encoding of the client's requests. */
  ENCODING: {
    code: 'API_KEY',
    next: 'park',
    accountRemedy: 'update the client, or correct the proxy that changes its requests',
  },
  BILLING: { code: 'BILLING', next: 'park' },
  BUDGET: { code: 'BUDGET', next: 'park' },
  MAX_TURNS: { code: 'MAX_TURNS', next: 'park' },
  /** A subscription or daily limit, which resets automatically. */
  USAGE_LIMIT: { code: 'USAGE_LIMIT', next: 'retry' },
  RATE_LIMITED: { code: 'RATE_LIMITED', next: 'retry' },
  OVERLOADED: { code: 'OVERLOADED', next: 'retry' },
  MODEL_TIMEOUT: { code: 'MODEL_TIMEOUT', next: 'retry' },
  UNREACHABLE: { code: 'UNREACHABLE', next: 'retry' },
  INTERRUPTED: { code: 'BROKEN_ANSWER', next: 'retry', isInterrupted: true },
  /** The response was invalid. */
  BROKEN_ANSWER: { code: 'BROKEN_ANSWER', next: 'retry' },
  /** The response was cut off at the output token limit. */
  MAX_TOKENS: { code: 'MAX_TOKENS', next: 'retry' },
  STALLED: { code: 'STALLED', next: 'retry' },
  // Repeating these requests would give the same error.
  REFUSED: { code: 'REFUSED', next: 'final' },
  UNKNOWN_MODEL: { code: 'UNKNOWN_MODEL', next: 'final' },
  CONTEXT_FULL: { code: 'CONTEXT_FULL', next: 'final' },
  BAD_REQUEST: { code: 'BAD_REQUEST', next: 'final' },
} as const satisfies Readonly<Record<string, Failure>>;

/** A measure that is tried before a failure parks or ends its task. It does not count as an attempt. */
type Remedy = 'new-conversation' | 'another-client';

/**
 * The remedies for failures whose cause may be the conversation, the client or its account. A denial, a refusal and a limit of
 * the task have none, because a remedy would get around a decision. Usage limits and logins are in `account-pauses.ts`.
 */
const REMEDIES: ReadonlyMap<string | undefined, readonly Remedy[]> = new Map<string, readonly Remedy[]>([
  [FAILED.BILLING.code, ['another-client']],
  // Only an executor without login instructions reports a rejected key as a failure. The others pause their account.
  [FAILED.API_KEY.code, ['another-client']],
  [FAILED.UNKNOWN_MODEL.code, ['another-client']],
  [FAILED.BROKEN_ANSWER.code, ['another-client']],
  [FAILED.CONTEXT_FULL.code, ['new-conversation', 'another-client']],
  // A service rejects every request with a corrupt conversation, such as one with an invalid image.
  [FAILED.BAD_REQUEST.code, ['new-conversation', 'another-client']],
]);

/** Whether `remedy` may help after a failure. A failure that is retried needs none. */
export function mayHelp(remedy: Remedy, { code, next }: Pick<ExecutionResult, 'code' | 'next'>): boolean {
  return next !== 'retry' && REMEDIES.get(code)?.includes(remedy) === true;
}

/** Maximum length of a service's or client's error message in the task's record. */
export const MAX_REASON_CHARS = 500;

const OUTAGE_CODES: readonly unknown[] = [FAILED.OVERLOADED.code, FAILED.MODEL_TIMEOUT.code, FAILED.UNREACHABLE.code];
const LIMIT_CODES: readonly unknown[] = [FAILED.BILLING.code, FAILED.BUDGET.code, FAILED.MAX_TURNS.code];

/** Whether a call has failed because the model API was unavailable. */
export function isModelOutage({ code, isInterrupted, outcome }: ExecutionResult): boolean {
  return outcome === 'failed' && (isInterrupted === true || OUTAGE_CODES.includes(code));
}

/** Whether a stop, a limit or an outage has ended a call, instead of an answer or a fault of its conversation. */
export function isInterruption(result: ExecutionResult): boolean {
  if (result.outcome !== 'failed') return result.outcome !== 'completed';
  return result.hold !== undefined || isModelOutage(result) || LIMIT_CODES.includes(result.code);
}
