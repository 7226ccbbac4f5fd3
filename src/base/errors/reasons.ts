/** The reasons that several modules write or recognize. The log stores them as text, so their wording is fixed. */
import { MAX_LINE_CHARS } from '../limits/tasks.ts';
import { clip, oneLine } from '../values/text.ts';

export function exitReason(exitCode: number): string {
  return `exit code ${exitCode}`;
}

/** Makes reasons equal that differ only in the number of their `exitReason`. */
export function withoutExitCode(reason: string): string {
  return reason.replace(/exit code \d+/, 'exit code');
}

export function conflictReason(files: readonly string[]): string {
  return `merge conflict in ${files.join(', ')}`;
}

export function isConflictReason(reason: string): boolean {
  return reason.startsWith(conflictReason([]));
}

/** The reason of a task that is parked because it adds a secret or other content that must not land. */
export function heldBackReason(findings: string): string {
  return `held back: ${findings}`;
}

export function isHeldBackReason(reason: string): boolean {
  return reason.startsWith(heldBackReason(''));
}

const OUTAGE_START = 'waiting out an outage (';

/** One line for an `Outage`. */
export function outageReason({ cause, detail }: Record<'cause' | 'detail', string>): string {
  return clip(`${OUTAGE_START}${cause}): ${oneLine(detail)}`, MAX_LINE_CHARS);
}

/** `network: DETAIL` for an `outageReason`. */
export function outageCause(reason: string): string {
  return reason.slice(OUTAGE_START.length).replace('): ', ': ');
}

/** The detail of an outage with the cause `machine`. */
export function awaitedMachineReason({ awaited, failure, machine }: Record<'awaited' | 'failure' | 'machine', string>) {
  return `the base fails on ${machine}, and waits for ${awaited} or a fix on ${machine}: ${failure}`;
}

export function isOutageReason(reason: string | null | undefined): boolean {
  return reason?.startsWith(OUTAGE_START) === true;
}

/** The detail of an `outageReason` with the cause `sandbox`; undefined for other reasons. */
export function sandboxObstacleIn(reason: string | undefined): string | undefined {
  const start = `${OUTAGE_START}sandbox): `;
  return reason?.startsWith(start) ? reason.slice(start.length) : undefined;
}

/** The reason shown for a task that has released its agent for checks, and needs one again. */
export const WAITING_FOR_AGENT = 'waiting for a free agent';

/** The reason shown for a task or a batch whose `verify` cannot start before another one on its machine has ended. */
export const WAITING_FOR_TURN = 'waiting for its turn to run verify';

/** The remedy for a budget that an executor cannot enforce: that of the run `runId`, or else that of the swarm. */
export function budgetRemedy(runId: string | undefined): string {
  return `remove the budget with "raft-manager swarm budget --none${runId === undefined ? '' : ` --run ${runId}`}"`;
}

/** The start of the reason of a task whose executor does not report the usage that a budget limits. */
export function unenforcedBudgetReason(kind: 'cost' | 'token'): string {
  return `cannot enforce the ${kind} budget`;
}
