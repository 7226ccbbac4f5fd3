/** The gate that keeps the tasks of a large submission from starting until all their texts are in the log. */
import type { TaskRecord } from './task.ts';

export function gateOfSubmission(key: string): string {
  return `submission ${key} is not complete`;
}

/** Such a gate, or the reason of a task that waits at it. */
const SUBMISSION_GATE = /^(?:waits for approval: )?submission (.+) is not complete$/s;

/** True for the reason of a task that waits for the rest of its submission, and not for a person. */
export function waitsForSubmission(reason: string): boolean {
  return SUBMISSION_GATE.test(reason);
}

/** The key of the submission at whose gate a task waits. */
export function submissionOfGate({ phase, spec }: TaskRecord): string | undefined {
  if (phase.state !== 'parked' || phase.cause !== 'gate') return undefined;
  return SUBMISSION_GATE.exec(spec.gate ?? '')?.[1];
}
