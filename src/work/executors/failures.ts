import type { ExecutionResult } from './port.ts';

export type Failure = Required<Pick<ExecutionResult, 'code' | 'next'>> & Pick<ExecutionResult, 'isInterrupted'>;

/** Error codes of model attempts, and what happens to the task after each. */
export const FAILED = {
  API_KEY: { code: 'API_KEY', next: 'park' },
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

/** Maximum length of a service's or client's error message in the task's record. */
export const MAX_REASON_CHARS = 500;
