/** How a run passes from its tasks to its landing. */

import { hasCode, ifCode } from '#base/errors/errors.ts';
import type { RunFence } from '#domain/commands/command.ts';
import type { TaskClient } from '#swarm/client/run-view.ts';
import type { RunEnding } from '../land/landing-outcome.ts';
import { LONG_TIMEOUT } from '../record/host-wait.ts';

/**
 * Closes the run, or stops it if the log refuses that. Returns whether it is complete, and so in its landing phase. Closing
 * is always tried first, because the tasks may have finished during the grace period of an interrupt.
 */
export async function closeOrStop(client: TaskClient, held: RunFence): Promise<boolean> {
  try {
    return (await client.execute({ kind: 'close-run', ...held }, LONG_TIMEOUT)).phase === 'landing';
  } catch (error) {
    // A stale fence means that the run has already stopped, or was cancelled.
    if (!hasCode(error, 'WRONG_STATE', 'STALE_FENCE')) throw error;
    await client.execute({ kind: 'stop-run', ...held }, LONG_TIMEOUT).catch(ifCode('STALE_FENCE'));
    return false;
  }
}

/** The `RunEnding` of a closed run. A run without open tasks is complete even if the user has halted it meanwhile. */
export function endingOf({ isComplete, isHalted }: Readonly<Record<'isComplete' | 'isHalted', boolean>>): RunEnding {
  if (isComplete) return 'complete';
  return isHalted ? 'halted' : 'incomplete';
}
