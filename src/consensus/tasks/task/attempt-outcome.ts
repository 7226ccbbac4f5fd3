/** The outcome of an attempt as views show it. */
import type { AttemptJson } from './task.ts';

export type ShownOutcome = NonNullable<AttemptJson['outcome']> | 'parked';

/** The codes with which an attempt leaves a decision to the user. */
const PARKING_CODES: ReadonlySet<string | null> = new Set([
  'BLOCKED',
  'GOAL_UNMET',
  'NEEDS_APPROVAL',
  'PERMISSION_DENIED',
  'QUESTION',
]);

/** Null while the attempt lasts. The log and the JSON record a parked attempt as `failed`. */
export function shownOutcome({ code, outcome }: Pick<AttemptJson, 'code' | 'outcome'>): ShownOutcome | null {
  return outcome === 'failed' && PARKING_CODES.has(code) ? 'parked' : outcome;
}
