/** Records what the maintainer has made of the work that a run has delivered. Only git knows that, so a host reports it. */

import { present } from '#base/values/present.ts';
import type { CommandOf } from '../commands/command.ts';
import type { TaskResult } from '../commands/result.ts';
import { collectItems } from '../item/collect.ts';
import { accept, type Change, putRun, putTask, unknownRun } from '../machine/change.ts';
import { cancel } from '../task/lifecycle.ts';
import { bareId } from '../task/task-id.ts';
import { toJson } from '../task/task-json.ts';
import { tasksOfRun } from './run.ts';

export function recordTarget(
  change: Change,
  { reading, runId }: CommandOf<'record-target'>,
): TaskResult<'record-target'> {
  const { state } = change;
  const run = state.runs.get(runId);
  if (run === undefined) return unknownRun(runId);
  const { goal } = run.plan;
  const readItems = () => (goal === undefined ? [] : collectItems(goal, tasksOfRun(state, runId).map(toJson)));
  const gone = readItems().filter(({ id }) => reading.goneItems.includes(id));
  for (const record of tasksOfRun(state, runId)) {
    if (record.phase.state !== 'completed') continue;
    const { goneItems: before = [], ...task } = record;
    const own = gone.filter(({ commits }) => commits?.some((one) => one.task === bareId(task.id))).map(({ id }) => id);
    const merge = !task.isLanded && record.phase.finishedIndex <= (reading.merged?.upTo ?? 0) && reading.merged;
    const marked = {
      ...task,
      ...present({ goneItems: own.length === 0 ? undefined : own }),
      ...(merge && ({ isLanded: true, mergedIn: merge.commit } as const)),
    };
    if (!merge && own.join() === before.join()) continue;
    putTask(change, marked);
    change.events.push({ type: 'phase', taskId: task.id, phase: null });
  }
  // A removal that waits would delete the merged work when it is retried.
  const tasks = tasksOfRun(state, runId);
  const merged = tasks.flatMap(({ id, mergedIn }) => (mergedIn === undefined ? [] : (bareId(id) as string)));
  const kept = readItems().filter(({ commits }) => commits?.every(({ task }) => merged.includes(task)));
  for (const { id: taskId, spec } of tasks) {
    if (kept.some(({ id }) => spec.worktree?.takesOut?.includes(id)))
      cancel(change, { kind: 'cancel', taskId, reason: 'the pull request with that work was merged' }, 'merge');
  }
  putRun(change, run, 'reported');
  return accept({ runId });
}
