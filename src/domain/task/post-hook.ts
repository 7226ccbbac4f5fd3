/** Decides who runs the `post` hook of a task whose work is merged after its worker was lost. */
import { MAX_LOSSES } from '#base/limits/tasks.ts';
import { exhaustionOf } from '../machine/controls.ts';
import { holdOn } from '../machine/sites.ts';
import type { MachineState } from '../machine/state.ts';
import { takersOf } from '../machine/takers.ts';
import type { TaskRecord } from './task.ts';

export const POST_HOOK_MISSED = 'The post hook did not run, because the worker was lost while the work was merged.';

/**
 * What becomes of the `post` hook of a merged task whose attempt has ended without completing it.
 *
 * - `settled`: it has run, or there is none.
 * - `handed-over`: one more attempt runs it. That attempt calls no agent.
 * - `missed`: no other machine can run it now, and the task's dependents must not wait for one.
 */
export function postHookFate(
  state: MachineState,
  record: TaskRecord,
  at: number,
): 'settled' | 'handed-over' | 'missed' {
  const { last, losses, merge, runId } = record;
  if (merge?.hasPostHook !== true || last === undefined) return 'settled';
  if (last.outcome !== 'lost') {
    const wasHandedOver = last.fence > merge.index;
    return wasHandedOver && !last.hooks.some(({ hook }) => hook === 'post') ? 'missed' : 'settled';
  }
  if (losses + 1 >= MAX_LOSSES || exhaustionOf(state, runId) !== undefined) return 'missed';
  // The other workers of the lost machine may still be registered.
  const others = takersOf(state, record).filter(({ machine }) => machine !== last.machine);
  return others.some((one) => holdOn(state, one, record, at) === undefined) ? 'handed-over' : 'missed';
}
