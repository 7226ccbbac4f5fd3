/** Adds to the record of an ended run what later runs have reverted. Each may be in a log of its own. */

import * as z from 'zod/mini';
import { ifSwarmError, orElse } from '#base/errors/errors.ts';
import { parseJson } from '#base/protocol/stored-format.ts';
import { present } from '#base/values/present.ts';
import { withRevertedItems } from '#domain/item/collect.ts';
import { awaitsLanding, type RunJson } from '#domain/run/run.ts';
import { markReverted, revertedAmong } from '#domain/task/reverts.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { splitTaskId } from '#domain/task/task-id.ts';
import { findCarrier, findPendingDelivery, type RevertFamily, withOwnPendingReverts } from './pending-reverts.ts';
import type { LogReader } from './run-log.ts';

export interface LoggedRun {
  readonly log: Pick<LogReader, 'tasks'>;
  readonly run: RunJson;
}

const originsSchema = z.partial(
  z.object({
    ...{ itemsOf: z.string(), planId: z.string(), revertsIn: z.string() },
    worktrees: z.partial(z.object({ comment: z.boolean(), continues: z.array(z.string()) })),
  }),
);

/** The earlier runs that a run was started for or continues, the id of its plan, and its `--no-comment`. Damaged settings name none. */
export function readOrigins({ id, settings }: RunJson): z.output<typeof originsSchema> {
  const stored = orElse(() => parseJson(settings, `the settings of run ${id}`), ifSwarmError);
  return originsSchema.safeParse(stored).data ?? {};
}

/** The key of the first run with the result in which `run` reverts a task. Undefined if it was not started for a revert. */
export function revertsInOf(run: RunJson): string | undefined {
  return readOrigins(run).revertsIn;
}

/**
 * Returns a function that adds the reverts of later runs to one of `all`, which are newest first. It reads tasks only for a run with
 * reverts. Once work has been delivered, its revert is pending until it has arrived at the same place.
 */
export function laterRevertsAmong(all: readonly LoggedRun[]): (logged: LoggedRun) => Promise<RunJson> {
  const linked = all.map((one) => {
    const { revertsIn, worktrees } = readOrigins(one.run);
    return { ...one, revertsIn, continues: worktrees?.continues };
  });
  return async (logged) => {
    const { run } = logged;
    const first = linked.find((one) => one.run.key === run.key)?.revertsIn ?? run.key;
    const later = linked.filter((one) => one.revertsIn === first && one.run.createdAt > run.createdAt);
    if (later.length === 0 && run.revertedTasks === undefined) return run;
    const tasks: TaskJson[] = [];
    // A run may be deleted meanwhile.
    for (const one of [logged, ...later]) tasks.push(...((await one.log.tasks(one.run.id).catch(ifSwarmError)) ?? []));
    const family = { run, later, all: linked, tasks: tasks.filter(({ runId }) => runId === run.id) };
    return withOwnPendingReverts(withLaterReverts(family, tasks), family.tasks);
  };
}

/** The run of `family` with what the later runs have reverted in it. `tasks` are those of all these runs. */
function withLaterReverts(family: RevertFamily, tasks: readonly TaskJson[]): RunJson {
  const { later, run } = family;
  const steps = new Map(tasks.map((task) => [task.id as string, findPendingDelivery(task, family)]));
  const revertedAfter = (some: readonly TaskJson[]) =>
    revertedAmong(markReverted(some).filter(({ runId }) => runId === run.id)) ?? [];
  const revertedTasks = revertedAfter(tasks.filter(({ id }) => steps.get(id) === undefined));
  const pendingReverts = revertedAfter(tasks).flatMap((one) => {
    const step = revertedTasks.some(({ id }) => id === one.id) ? undefined : steps.get(one.by);
    return step === undefined ? [] : { ...one, ...step };
  });
  const current = { ...run, ...(pendingReverts.length > 0 && { pendingReverts }) };
  const reverted = revertedTasks.filter(({ by }) => splitTaskId(by).run !== run.id);
  const latest = later.find(
    (one) => findCarrier(one.run, family) || reverted.some(({ by }) => splitTaskId(by).run === one.run.id),
  )?.run;
  const carrier = latest && findCarrier(latest, family);
  const isCarried = revertsInOf(run) !== undefined && carrier !== undefined && awaitsLanding(run);
  if (latest === undefined || (reverted.length === 0 && !isCarried)) return current;
  return withReverts(current, {
    ...(revertedTasks.length > 0 && { revertedTasks }),
    reverted: { tasks: reverted, run: latest.id, isDelivered: carrier !== undefined },
    result: findCarrier(run, family)?.result ?? null,
  });
}

/**
 * Adds the reverts of later runs to the record of a run, and marks its goal as outdated: the check of a goal says nothing about the
 * result after a revert. A run that has landed together with its reverts gets their `result`.
 */
export function withReverts(
  run: RunJson,
  { result, reverted, revertedTasks }: Pick<RunJson, 'result' | 'reverted' | 'revertedTasks'>,
): RunJson {
  if (reverted === undefined) return run;
  const items = run.goal?.items && withRevertedItems(run.goal.items, reverted.tasks);
  return {
    ...run,
    reverted,
    ...(run.result?.into == null && result?.into != null && { result }),
    ...present({ revertedTasks }),
    ...(run.goal && { goal: { ...run.goal, ...present({ items }), isOutdated: true } }),
  };
}
