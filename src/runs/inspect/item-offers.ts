/** What a user can do with each item of a backlog now, and how far their latest action on it has come. */

import { ifSwarmError } from '#base/errors/errors.ts';
import { goalStanding } from '#domain/goal/standing.ts';
import { isActionOn } from '#domain/item/action-tasks.ts';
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
      if (task.source !== null && task.revertedBy === undefined) tasks.push({ run: one.record, task });
  }
  const records = related.map(({ record }) => record);
  // The ids of the runs whose result a later one has delivered with its own.
  const carried = new Set(records.filter(isDelivered).flatMap((one) => readOrigins(one).worktrees?.continues ?? []));
  return items.map((item): ItemOffer => {
    const { id, run: ownerId = backlog.id } = item;
    const owner = records.find((one) => one.id === ownerId);
    // A later night has taken the issue over, and offers its own actions.
    if (owner === undefined) return { id, actions: [] };
    // A pending revert cannot be repeated. It may never arrive, as when its pull request is closed, so the other actions remain.
    const pending = findPendingRevert(owner, item);
    const actions = listItemActions(item).filter((action) => action !== 'revert' || pending === undefined);
    const name = qualifiedId(ownerId, id);
    const latest = tasks.findLast((one) => isActionOn(one.task, { id, name }));
    if (latest === undefined) return { id, actions };
    const { run, task } = latest;
    // Once the backlog itself has completed the task, the outcome of the item tells the rest.
    if (run.id === backlog.id && task.state === 'completed' && pending === undefined) return { id, actions };
    const progress = findTaskProgress(latest) ?? findDelivery(latest, pending, carried);
    return {
      id,
      actions: hasEnded(run.state) || task.state === 'cancelled' ? actions : [],
      latest: { kind: isRevert(task) ? 'revert' : 'follow-up', runId: run.id, taskId: task.id, ...progress },
    };
  });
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

/** Whether the work of a task has arrived. Its run has ended. */
function findDelivery(
  { run, task }: RunTask,
  pending: PendingRevert | undefined,
  carried: ReadonlySet<string>,
): Progress {
  const isCarried = carried.has(run.id);
  if (run.result?.error != null && !isCarried) return { state: 'failed', reason: run.result.error };
  if (pending !== undefined) return { state: 'undelivered', reason: `It ${describeArrival(pending)}` };
  if (isRevert(task) && !task.merged) return { state: 'failed', reason: 'It has changed nothing.' };
  if (isCarried || isDelivered(run)) return { state: 'done' };
  if (run.state === 'cancelled') return { state: 'failed', reason: 'Its run was cancelled.' };
  if (!goalStanding(run.goal).mayLand) return { state: 'failed', reason: 'Its run did not pass the check.' };
  return { state: awaitsLanding(run) ? 'undelivered' : 'done' };
}
