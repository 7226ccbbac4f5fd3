/** The fence that a host adds to commands which users and workers send without one. */
import type { RunFence, TaskCommand } from '../commands/command.ts';
import type { Refusal } from '../commands/result.ts';
import { refuse } from '../machine/change.ts';
import type { RunState } from './run.ts';
import type { RunPhase } from './run-record.ts';

/** The commands that take a `hostFence`. */
export const HOST_COMMANDS: ReadonlySet<TaskCommand['kind']> = new Set([
  ...(['submit', 'revise', 'retry', 'pause', 'resume'] as const),
  ...(['take-queue', 'decide-merge', 'decide-landing', 'land-run', 'record-target', 'record-pulls'] as const),
]);

/**
 * The rejection of a command from the host that has `held`; undefined if it may send it. The host of a cancelled run still
 * brings the result branch up to date, but only a user lands that run.
 */
export function whyFenced(
  kind: TaskCommand['kind'],
  held: RunFence,
  run: { readonly fence: number; readonly state: RunPhase | RunState },
): Refusal | undefined {
  if (run.fence === held.fence && !(kind === 'decide-landing' && run.state === 'cancelled')) return undefined;
  return refuse(
    'STALE_FENCE',
    `fence ${held.fence} is not valid: run ${held.runId} is ${run.state} under fence ${run.fence}`,
  );
}
