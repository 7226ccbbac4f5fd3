/** The outcome of an attempt as JSON and views show it. */
import type { AttemptJson } from './task.ts';

/** The codes with which an attempt leaves a decision to the user. */
const PARKING_CODES: ReadonlySet<string | null> = new Set([
  'BLOCKED',
  'GOAL_UNMET',
  'NEEDS_APPROVAL',
  'PERMISSION_DENIED',
  'QUESTION',
]);

/** Tells a parked attempt from a failed one, both of which the log records as `failed`. */
export function markParked(attempt: AttemptJson): AttemptJson {
  return attempt.outcome === 'failed' && PARKING_CODES.has(attempt.code) ? { ...attempt, outcome: 'parked' } : attempt;
}
