/** Resolves bare task ids to the tasks of runs. */
import type { TaskCommand, TaskFence } from '../commands/command.ts';
import type { Refusal } from '../commands/result.ts';
import { refuse } from '../machine/change.ts';
import type { MachineState } from '../machine/state.ts';
import { hasEnded } from '../run/run.ts';
import { whySealed } from '../run/run-lifecycle.ts';
import { leaseOf } from './task.ts';

const MAX_LISTED = 10;

/**
 * The ids of the tasks that `name` may mean. A task without a run takes precedence, then tasks of unfinished runs, then those
 * of ended runs.
 */
export function tasksNamed({ index, runs, tasks }: MachineState, name: string): readonly string[] {
  if (tasks.has(name)) return [name];
  const all = [...index.named(name)];
  const unfinished = all.filter((id) => !hasEnded(runs.get(tasks.get(id)?.runId ?? '')?.phase ?? 'finished'));
  return unfinished.length > 0 ? unfinished : all;
}

/** A bare id can become ambiguous while its task is claimed, when another run starts. The fence still identifies it. */
function tasksMeant(state: MachineState, { fence, taskId }: TaskFence): readonly string[] {
  const named = tasksNamed(state, taskId);
  const fenced = named.filter((id) => {
    const record = state.tasks.get(id);
    return record !== undefined && (leaseOf(record) ?? record.last)?.fence === fence;
  });
  return fenced.length === 1 ? fenced : named;
}

export function ambiguousTask(name: string, candidates: readonly string[]): Refusal {
  const more = candidates.length > MAX_LISTED ? `, and ${candidates.length - MAX_LISTED} older ones` : '';
  const listed = candidates.slice(-MAX_LISTED).reverse().join(', ');
  return refuse('UNKNOWN_TASK', `task ${name} is ambiguous; specify one of ${listed}${more}`);
}

/** Commands that make a task run again. */
const REQUEUEING: ReadonlySet<TaskCommand['kind']> = new Set(['retry', 'approve', 'grant']);

/** The command with full task ids, or why it cannot be applied to that task. Unknown ids are left to the command. */
export function resolveTasks(state: MachineState, command: TaskCommand): TaskCommand | Refusal {
  if (state.runs.size === 0) return command;
  const resolve = (held: TaskFence): TaskFence => {
    const [taskId, ...others] = tasksMeant(state, held);
    return taskId === undefined || others.length > 0 ? held : { ...held, taskId };
  };
  if (command.kind === 'renew') return { ...command, tasks: command.tasks.map(resolve) };
  if (command.kind === 'reserve' && command.task !== undefined) return { ...command, task: resolve(command.task) };
  if (command.kind === 'revise') return whyNotRequeued(state, command.task.id) ?? command;
  if (!('taskId' in command) || command.taskId === undefined) return command;
  const candidates = 'fence' in command ? tasksMeant(state, command) : tasksNamed(state, command.taskId);
  if (candidates.length > 1) return ambiguousTask(command.taskId, candidates);
  const [taskId = command.taskId] = candidates;
  const refusal = REQUEUEING.has(command.kind) ? whyNotRequeued(state, taskId) : undefined;
  return refusal ?? (taskId === command.taskId ? command : { ...command, taskId });
}

function whyNotRequeued(state: MachineState, taskId: string): Refusal | undefined {
  const runId = state.tasks.get(taskId)?.runId;
  return runId === undefined ? undefined : whySealed(state, runId);
}
