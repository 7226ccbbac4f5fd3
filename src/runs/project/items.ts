/** Finds an item of a backlog among the runs of a project. */

import { hasCode, reworded, SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import type { RunGoal } from '#domain/goal/goal.ts';
import type { ItemJson } from '#domain/item/item.ts';
import type { RunJson } from '#domain/run/run.ts';
import { hasEnded } from '#domain/run/run.ts';
import { qualifiedId, splitTaskId } from '#domain/task/task-id.ts';
import { namesText } from '#views/evidence-text.ts';
import { findNamedItems, formatItemArgument } from '#views/item-names.ts';
import { isResultEmpty } from '#views/run-result.ts';
import { findBacklogKey, listFollowUps } from '../read/later-items.ts';
import { readerOf } from '../read/run-store.ts';
import type { FoundTask, Project } from './project.ts';
import type { NamedRun } from './run.ts';

/** An item, and the latest run that has it. */
export interface FoundItem {
  readonly run: NamedRun;
  readonly item: ItemJson;
  /** The first run of the backlog, whose items have their latest outcomes. */
  readonly first: NamedRun;
  /** The unfinished follow-up that has the item too, if there is one. Another try joins it. */
  readonly ongoing: NamedRun | undefined;
  /** The latest run of the backlog that has changed something, or else its first. Further work builds on its result. */
  readonly base: RunJson;
}

/**
 * Finds an item by `RUN/ITEM`, or by a bare `ITEM` in the newest run that has it. `ITEM` is its name, its number or its id.
 * Undefined if there is none.
 *
 * @throws SwarmError UNKNOWN_TASK if several items of the run have that number.
 */
export async function findItem(project: Project, name: string): Promise<FoundItem | undefined> {
  const { run: runName, task: bareName } = splitTaskId(name);
  const matchesIn = ({ record }: NamedRun) =>
    findNamedItems(record.id === runName ? bareName : name, record.goal?.items ?? []).map((one) => one.id);
  const runs = await project.runs();
  const named = runs.find((one) => matchesIn(one).length > 0);
  if (named === undefined) return undefined;
  const [id, ...others] = matchesIn(named);
  if (others.length > 0) {
    const names = matchesIn(named).map((one) => formatItemArgument(named.record.id, one, named.record.goal?.items));
    throw new SwarmError('UNKNOWN_TASK', `${name} is the number of several items; use one of: ${names.join(' ')}`);
  }
  const itemIn = ({ record }: NamedRun) => record.goal?.items?.find((one) => one.id === id);
  // The run of the backlog knows which follow-up has the item now.
  const first = runs.find(({ record }) => record.key === findBacklogKey(named.record)) ?? named;
  const run = runs.find((one) => one.id === itemIn(first)?.run) ?? first;
  const item = itemIn(run);
  const followUps = listFollowUps(
    first.record,
    runs.map(({ record }) => record),
  );
  const ongoing = runs.find((one) => followUps.includes(one.record) && !hasEnded(one.record.state) && itemIn(one));
  const base = followUps.findLast((one) => hasEnded(one.state) && !isResultEmpty(one)) ?? first.record;
  return item && { run, item, first, ongoing, base };
}

/** The goal with which a run was started. The record of an ended run lacks its specification, which its tasks have. */
export async function readPlannedGoal(run: NamedRun): Promise<RunGoal | undefined> {
  const { plannedGoal } = run.record;
  const specification = await readerOf(run.log, run.record.id).specification();
  return plannedGoal && { ...plannedGoal, ...present({ specification }) };
}

/**
 * Finds the task `name`, or else the item. `runName` limits the search to one run.
 *
 * @throws SwarmError as `Project.task` does.
 */
export async function findTaskOrItem(project: Project, name: string, runName?: string): Promise<FoundItem | FoundTask> {
  try {
    return await project.task(name, { run: runName });
  } catch (error) {
    if (!hasCode(error, 'UNKNOWN_TASK')) throw error;
    const runId = runName === undefined ? undefined : (await project.run(runName)).record.id;
    const found = await findItem(project, runId === undefined ? name : qualifiedId(runId, name));
    if (found !== undefined) return found;
    const names = (await project.runs()).flatMap(({ record: { goal, id: run } }) =>
      (goal?.items ?? []).flatMap(({ commits, id }) => (commits ? formatItemArgument(run, id, goal?.items) : [])),
    );
    throw names.length === 0 ? error : reworded(error, `${error.message}; items with commits: ${namesText(names)}`);
  }
}
