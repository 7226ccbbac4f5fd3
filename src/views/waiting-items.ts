/** Why an item of a backlog cannot progress without the user, and the command that continues it. */

import type { ItemJson } from '#domain/item/item.ts';
import { itemState } from '#domain/item/item-state.ts';
import { hasEnded, type RunJson } from '#domain/run/run.ts';
import { choicesOf, isHeldBack, waitsForPerson } from '#domain/task/decision.ts';
import { bareId } from '#domain/task/task-id.ts';
import { resumeArguments } from './interruption.ts';
import type { ReportedTask } from './report-row.ts';

/** The fields of a run that say whether its items wait, and whether some have landed. */
export type ReportedRun = Pick<RunJson, 'budget' | 'id' | 'pulls' | 'result' | 'state'>;

/** What holds an item up. Items with the same `command` wait for the same thing. */
export interface ItemWait {
  /** The task that waits for a decision. Absent if the budget is exhausted. */
  readonly task?: ReportedTask;
  readonly cause: string;
  /** The `cause`, after the id and the state of the task. */
  readonly reason: string;
  /** What the command is for, such as `to approve it`. */
  readonly purpose: string;
  readonly command: string;
}

/** What `item` of the run `runId` waits for. Undefined if it can progress, or has an outcome. */
export function findItemWait(
  item: ItemJson,
  {
    run,
    runId,
    tasks,
  }: { readonly run: ReportedRun | undefined; readonly runId: string; readonly tasks: readonly ReportedTask[] },
): ItemWait | undefined {
  const isOwn = run?.id === runId;
  const { delivery, is } = itemState(item);
  if ((is !== 'pending' && delivery !== 'to-take-out') || (isOwn && hasEnded(run.state))) return undefined;
  const left = tasks.filter((task) => task.runId === runId && task.state !== 'completed');
  const needed = new Set(
    left.filter(({ id, takesOut }) =>
      is === 'pending' ? item.tasks.includes(bareId(id)) : takesOut?.includes(item.id),
    ),
  );
  // The set grows during the loop.
  for (const task of needed) {
    if (waitsForPerson(task, 'run')) return describeTaskWait(task, runId);
    for (const other of left) if (task.dependsOn.includes(other.id)) needed.add(other);
  }
  if (!isOwn || run.state === 'running' || run.budget.exhausted === null) return undefined;
  const command = `raft-manager ${resumeArguments(run)}`;
  const cause = `the budget is exhausted: ${run.budget.exhausted}`;
  return { cause, reason: cause, purpose: 'to continue', command };
}

/** The waits of the tasks of `run` that do work, also of those without an item. */
export function listTaskWaits(tasks: readonly ReportedTask[], run: ReportedRun | undefined): readonly ItemWait[] {
  if (run === undefined || hasEnded(run.state)) return [];
  const waiting = tasks.filter((task) => task.runId === run.id && !task.role && waitsForPerson(task, 'run'));
  return waiting.map((task) => describeTaskWait(task, run.id));
}

function describeTaskWait(task: ReportedTask, runId: string): ItemWait {
  // The reason of such a task may quote its agent, and a report may become public.
  const cause = isHeldBack(task) ? 'its changes are held back, and may contain a secret' : task.reason;
  const [purpose, verb, text = ''] = suggestDecision(task);
  const command = `raft-manager task ${verb} ${runId}/${bareId(task.id)}${text}`;
  return { task, cause, reason: `${bareId(task.id)} (${task.state}): ${cause}`, purpose: `to ${purpose}`, command };
}

/** The decision that deals with the cause. It is never the approval of content that is held back. */
function suggestDecision(task: ReportedTask): readonly [purpose: string, verb: string, text?: string] {
  const { attempts, code } = task;
  const choices = choicesOf(task);
  const needsWords = isHeldBack(task) || code === 'QUESTION' || code === 'BLOCKED' || code === 'VERIFY_FAILED';
  if (choices.includes('grant')) return ['allow the denied commands', 'grant'];
  // A retry would not see a change that the user has made instead.
  if (code === 'PERMISSION_DENIED' && choices.includes('answer')) return ['continue after that', 'answer', ' "TEXT"'];
  if (needsWords && choices.includes('answer')) return ['tell its agent what to do', 'answer', ' "TEXT"'];
  if (!needsWords && choices.includes('approve') && (code === 'NEEDS_APPROVAL' || attempts === 0))
    return ['approve it', 'approve'];
  return ['try again, once the cause is fixed', 'retry'];
}
