/** The effect of Claude Code's tool `TaskUpdate` on a task list (pure). */
import { cyclesIn } from '#domain/task/cycles.ts';
import { ENTRY_STATUSES, type TaskList, type TaskListEntry } from '#swarm/data-dir/claude-task-list.ts';
import { type Fields, textOf } from './hook-format.ts';

/** Who gets an entry if a call starts it or names an owner. */
type Taker = Pick<TaskListEntry, 'holder' | 'session'>;

/** The entries that a call with this input changes. As in Claude Code, dependencies on unknown entries are ignored. */
export function updatedEntries(list: TaskList, input: Fields, taker: Taker = {}): TaskList {
  const number = String(input.taskId);
  const before = list.get(number);
  if (before === undefined) return new Map();
  const known = (numbers: unknown): string[] =>
    [numbers]
      .flat()
      .map(String)
      .filter((one) => list.has(one));
  const after = withBlockers(withFields(before, input, taker), known(input.addBlockedBy));
  const changed: TaskList = new Map([[number, after]]);
  const blocked = new Set(known(input.addBlocks));
  const affectsDependents = after.taskId !== before.taskId || after.status === 'deleted';
  for (const [other, entry] of list) {
    if (blocked.has(other) || (affectsDependents && entry.blockedBy.includes(number)))
      changed.set(other, withBlockers(entry, [number]));
  }
  return changed;
}

function withFields(before: TaskListEntry, input: Fields, taker: Taker): TaskListEntry {
  const status = ENTRY_STATUSES.find((one) => one === input.status) ?? before.status;
  const hasOwner = typeof input.owner === 'string' ? input.owner !== '' : before.hasOwner;
  const isReopened = before.status === 'completed' && (status === 'pending' || status === 'in_progress');
  const isTaken = status === 'in_progress' || (status === 'pending' && hasOwner);
  const changesHands = isReopened || input.status === 'in_progress' || textOf(input, 'owner') !== undefined;
  return {
    ...before,
    taskId: isReopened ? nextTaskId(before.taskId) : before.taskId,
    subject: textOf(input, 'subject') ?? before.subject,
    description: typeof input.description === 'string' ? input.description : before.description,
    status,
    hasOwner,
    ...(isTaken ? changesHands && taker : { holder: undefined, session: undefined }),
  };
}

function withBlockers(entry: TaskListEntry, numbers: readonly string[]): TaskListEntry {
  const blockedBy = entry.status === 'deleted' ? [] : [...new Set([...entry.blockedBy, ...numbers])];
  return { ...entry, blockedBy, isMirrored: false };
}

/** The id for doing a finished entry again: `ID.2`, then `ID.3`. */
export function nextTaskId(taskId: string): string {
  return taskId.replace(/(?:\.(\d+))?$/, (_, count = '1') => `.${Number(count) + 1}`);
}

/** Describes the entries that would wait for each other after `changed`, which Claude Code allows and the log does not. */
export function describeCycle(list: TaskList, changed: TaskList): string | undefined {
  const [cycle] = cyclesIn(new Map([...list, ...changed].map(([number, { blockedBy }]) => [number, blockedBy])));
  return cycle && `entries #${cycle.join(', #')} would wait for each other; repeat the call without that dependency`;
}
