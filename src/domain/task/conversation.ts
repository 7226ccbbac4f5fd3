/** Decides whether a task's saved conversation outlives the end of the task, or a change of its spec. */

import { MAX_KEPT_STATE_BYTES, MAX_NAMED_BLOB_BYTES } from '#base/limits/tasks.ts';
import type { TaskSpec } from '../commands/command.ts';
import { applies } from '../commands/level-rules.ts';
import { type Change, putTask } from '../machine/change.ts';
import type { MachineState } from '../machine/state.ts';
import { isFinished, type TaskRecord } from './task.ts';

export function withoutConversation({ saved: _dropped, ...record }: TaskRecord): TaskRecord {
  return record;
}

/** Whether a retry of a finished task continues its conversation. One that the model has refused would be refused again. */
export function resumesAfterEnd(state: MachineState, { last, phase }: TaskRecord): boolean {
  return applies('lastingConversations', state) && phase.state !== 'completed' && last?.code !== 'REFUSED';
}

/** Whether a task continues its conversation with the `revised` spec: it has the same work, and no second pass is removed. */
export function resumesAfterRevision(
  state: MachineState,
  { authorWork, spec }: TaskRecord,
  revised: TaskSpec,
): boolean {
  const isSameAgent = authorWork === undefined || revised.worktree?.secondPass === true;
  return (
    applies('lastingConversations', state) &&
    isSameAgent &&
    spec.prompt === revised.prompt &&
    spec.goal === revised.goal
  );
}

/** Drops conversations of finished tasks, oldest first, while more than half of the room for them is used. Open tasks need it. */
export function evictConversations(change: Change): void {
  const { index, tasks } = change.state;
  const isCrowded = () =>
    index.keptStateBytes > MAX_KEPT_STATE_BYTES / 2 || index.namedBlobBytes > MAX_NAMED_BLOB_BYTES / 2;
  if (!isCrowded()) return;
  const finished = [...tasks.values()].filter(({ phase, saved }) => saved !== undefined && isFinished(phase.state));
  for (const record of finished.sort((one, other) => one.order - other.order)) {
    if (isCrowded()) putTask(change, withoutConversation(record));
  }
}
