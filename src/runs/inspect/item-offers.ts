/** What a user can do with each item of a backlog now, and how far their latest action on it has come. */

import { ifSwarmError } from '#base/errors/errors.ts';
import { goalStanding } from '#domain/goal/standing.ts';
import { isActionOn } from '#domain/item/action-tasks.ts';
import type { ItemJson } from '#domain/item/item.ts';
import { listItemActions } from '#domain/item/item-state.ts';
import { awaitsLanding, findPendingRevert, hasEnded, type PendingRevert, type RunJson } from '#domain/run/run.ts';
import { isRevert } from '#domain/task/reverts.ts';
import { isSettled, type TaskJson } from '#domain/task/task.ts';
import { qualifiedId } from '#domain/task/task-id.ts';
import type { ActionProgress, ItemOffer } from '#views/item-offer.ts';
import { describeArrival } from '#views/pending-reverts.ts';
import { isDelivered } from '#views/run-result.ts';
import { findBacklogKey } from '../read/later-items.ts';
import { readOrigins } from '../read/later-reverts.ts';

interface ListedRun {
  readonly record: RunJson;
  tasks(): Promise<readonly TaskJson[]>;
}

/** A task, and the run that has it. */
interface RunTask {
  readonly run: RunJson;
  readonly task: TaskJson;
}

/** One offer for each item of `backlog`. `runs` are all of the project, newest first. */
export async function readItemOffers(backlog: RunJson, runs: readonly ListedRun[]): Promise<readonly ItemOffer[]> {
  const items = backlog.goal?.items;
  if (items === undefined) return [];
  const related = listRelatedRuns(backlog, runs);
  const tasks: RunTask[] = [];
  for (const one of related.toReversed()) {
    // A run may be deleted meanwhile.
    for (const task of (await one.tasks().catch(ifSwarmError)) ?? [])
      if (task.source !== null) tasks.push({ run: one.record, task });
  }
  const records = related.map(({ record }) => record);
  return items.map((item) => {
    const { id, run = backlog.id } = item;
    const owner = records.find((one) => one.id === run);
    // A later night has taken the issue over, and offers its own actions.
    if (owner === undefined) return { id, actions: [] };
    const latest = tasks.findLast(({ task }) => isActionOn(task, { id, name: qualifiedId(run, id) }));
    const pending = findPendingRevert(owner, item);
    // Once the backlog itself has completed the task, the outcome of the item tells the rest.
    const isShown = pending !== undefined || latest?.run.id !== backlog.id || latest.task.state !== 'completed';
    return latest && isShown
      ? offerAfter(latest, item, { pending, runs: records })
      : { id, actions: listItemActions(item) };
  });
}

/** The undelivered revert of an item, and the runs that may have delivered the work on it. */
interface DeliveryFacts {
  readonly pending: PendingRevert | undefined;
  readonly runs: readonly RunJson[];
}

/** The offer for an item on which `latest` acts. Nothing more can be done with it until that is over. */
function offerAfter(latest: RunTask, item: ItemJson, facts: DeliveryFacts): ItemOffer {
  const { run, task } = latest;
  const progress = findTaskProgress(latest) ?? findDelivery(latest, facts);
  const isOver = (hasEnded(run.state) || task.state === 'cancelled') && facts.pending === undefined;
  return {
    id: item.id,
    actions: isOver ? listItemActions(item) : [],
    latest: { kind: isRevert(task) ? 'revert' : 'follow-up', runId: run.id, taskId: task.id, ...progress },
  };
}

/** The runs that may act on the items of `backlog`: itself, and the later follow-ups and reverts of the same night. */
function listRelatedRuns(backlog: RunJson, runs: readonly ListedRun[]): readonly ListedRun[] {
  const night = findBacklogKey(backlog);
  const keys = new Set(runs.flatMap(({ record }) => (findBacklogKey(record) === night ? record.key : [])));
  return runs.filter(
    ({ record }) =>
      record.createdAt >= backlog.createdAt && (keys.has(record.key) || keys.has(readOrigins(record).revertsIn ?? '')),
  );
}

type Progress = Pick<ActionProgress, 'reason' | 'state'>;

/** Undefined if the task is completed and its run has ended. */
function findTaskProgress({ run: { reason, state }, task }: RunTask): Progress | undefined {
  if (task.state !== 'completed' && isSettled(task.state)) {
    const cause = `Task ${task.id} is ${task.state}${task.reason && `: ${task.reason}`}`;
    return { state: hasEnded(state) || task.state === 'cancelled' ? 'failed' : 'stopped', reason: cause };
  }
  if (state === 'running') return { state: 'running' };
  if (hasEnded(state)) return undefined;
  return { state: 'stopped', reason: reason ?? `Its run ${STOPS[state]}.` };
}

const STOPS = { interrupted: 'was interrupted', 'needs-review': 'needs review' };

/** Whether the work of a task has arrived. Its run has ended, but one of `runs` may have delivered that result. */
function findDelivery({ run, task }: RunTask, { pending, runs }: DeliveryFacts): Progress {
  const isCarried = runs.some((one) => isDelivered(one) && readOrigins(one).worktrees?.continues?.includes(run.id));
  if (run.result?.error != null && !isCarried) return { state: 'failed', reason: run.result.error };
  if (pending !== undefined) return { state: 'undelivered', reason: `It ${describeArrival(pending)}` };
  if (isRevert(task) && !task.merged) return { state: 'failed', reason: 'It has changed nothing.' };
  if (isCarried || isDelivered(run)) return { state: 'done' };
  if (run.state === 'cancelled') return { state: 'failed', reason: 'Its run was cancelled.' };
  if (!goalStanding(run.goal).mayLand) return { state: 'failed', reason: 'Its run did not pass the check.' };
  return { state: awaitsLanding(run) ? 'undelivered' : 'done' };
}
