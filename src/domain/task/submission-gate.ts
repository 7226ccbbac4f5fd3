/**
 * The texts that mark the tasks of a submission that is larger than one command (`swarm/client/large-submission.ts`).
 * Released logs have no field for that state, so they are written and read here alone.
 */
import type { TaskRecord } from './task.ts';

/** Title of a task whose text is not in the log yet. */
export const OUTLINE_TITLE = 'the text of this task follows';
/** Reason of tasks that were cancelled because the rest of their submission never came. */
export const ABANDONED = 'its submission was not completed; submit it again';

/** The gate that keeps the tasks of a submission from starting until all their texts are in the log. */
export function gateOfSubmission(key: string): string {
  return `submission ${key} is not complete`;
}

/** The reason of a task that is parked at `gate`. */
export function gateReason(gate: string): string {
  return `waits for approval: ${gate}`;
}

const SUBMISSION_GATE = new RegExp(`^(?:${gateReason('')})?${gateOfSubmission('(.+)')}$`, 's');

/** Whether a task waits for the rest of its submission, or was cancelled without it. Undefined for any other task. */
export function submissionStatus({ reason = '' }: { readonly reason?: string }): 'waiting' | 'abandoned' | undefined {
  if (reason === ABANDONED) return 'abandoned';
  return SUBMISSION_GATE.test(reason) ? 'waiting' : undefined;
}

/** The key of the submission at whose gate a task waits. */
export function submissionOfGate({ phase, spec }: TaskRecord): string | undefined {
  if (phase.state !== 'parked' || phase.cause !== 'gate') return undefined;
  return SUBMISSION_GATE.exec(spec.gate ?? '')?.[1];
}
