/** The `grant` command: a user allows commands that an agent was denied. */

import { asData } from '#base/values/text.ts';
import type { CommandOf } from '../commands/command.ts';
import type { Refusal, TaskResult } from '../commands/result.ts';
import { accept, type Change, putRun, putTask, refuse, unknownTask } from '../machine/change.ts';
import { tasksOfRun } from '../run/run.ts';
import type { RunRecord } from '../run/run-record.ts';
import { isParkedFor, MAX_GRANTS, whyUngrantable } from './denial.ts';
import { retry } from './lifecycle.ts';
import { addMessage } from './messages.ts';
import { grantNote } from './note.ts';
import type { TaskRecord } from './task.ts';
import { toJson } from './task-json.ts';

type Grant = CommandOf<'grant'>;

/** The commands that are granted to a task, for itself or for its run. */
export function grantsFor(
  { runs }: { readonly runs: ReadonlyMap<string, RunRecord> },
  { granted = [], runId }: TaskRecord,
): readonly string[] {
  return [...new Set([...granted, ...((runId === undefined ? undefined : runs.get(runId)?.granted) ?? [])])];
}

/**
 * Records the grant and resumes the task if it waits. A grant for the run also resumes the run's other tasks that are parked
 * for one of the commands. Such a task may have a grant of its own on the way, so one that is queued or running accepts it.
 */
export function grant(change: Change, command: Grant): TaskResult<'grant'> {
  const { commands, scope, taskId } = command;
  const record = change.state.tasks.get(taskId);
  if (record === undefined) return unknownTask(taskId);
  const refusal = whyNotGranted(record, command) ?? store(change, record, command);
  if (refusal !== undefined) return refusal;
  const others = scope === 'run' && record.runId !== undefined ? tasksOfRun(change.state, record.runId) : [];
  const waiting = [
    ...(record.phase.state === 'parked' || record.phase.state === 'failed' ? [record] : []),
    ...others.filter((other) => other.id !== taskId && isParkedFor(toJson(other), commands)),
  ];
  const text = grantNote(scope, commands);
  const resumed = waiting.filter(({ id }) => {
    const queued = retry(change, { kind: 'retry', taskId: id }).ok ? change.state.tasks.get(id) : undefined;
    if (queued !== undefined) addMessage(change, queued, { by: command.by, text }, 'grant');
    return queued !== undefined;
  });
  return accept({ taskIds: resumed.map(({ id }) => id) });
}

function whyNotGranted(record: TaskRecord, { commands, scope, taskId }: Grant): Refusal | undefined {
  const { last } = record;
  const { state } = record.phase;
  if (state === 'completed' || state === 'cancelled') return refuse('WRONG_STATE', `${taskId} is ${state}`);
  if (scope === 'run' && record.runId === undefined) {
    return refuse('WRONG_STATE', `${taskId} belongs to no run; grant the command for the task`);
  }
  for (const command of commands) {
    const cause = whyUngrantable({ deniedCommands: last?.denied, ungrantable: last?.ungrantable }, command);
    if (cause !== undefined) return refuse('WRONG_STATE', `cannot grant ${asData(command)} to ${taskId}: ${cause}`);
  }
  return undefined;
}

function store(change: Change, record: TaskRecord, { commands, scope }: Grant): Refusal | undefined {
  const run = scope === 'run' ? change.state.runs.get(record.runId ?? '') : undefined;
  const granted = [...new Set([...((run ?? record).granted ?? []), ...commands])];
  if (granted.length > MAX_GRANTS) {
    const remedy = 'allow further commands with "tools" in the agent file';
    return refuse('LIMIT_EXCEEDED', `a ${scope} can have at most ${MAX_GRANTS} granted commands; ${remedy}`);
  }
  if (run === undefined) putTask(change, { ...record, granted });
  else putRun(change, { ...run, granted });
  return undefined;
}
