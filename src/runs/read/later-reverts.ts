/** Adds to the record of an ended run what later runs have reverted. Each may be in a log of its own. */
import * as z from 'zod/mini';
import { ifSwarmError, orElse } from '#base/errors/errors.ts';
import { parseJson } from '#base/protocol/stored-format.ts';
import { present } from '#base/values/present.ts';
import { withRevertedItems } from '#consensus/tasks/goal/collect-items.ts';
import type { RunJson } from '#consensus/tasks/run/run.ts';
import { awaitsLanding } from '#consensus/tasks/run/run.ts';
import { markReverted, revertedAmong } from '#consensus/tasks/task/reverts.ts';
import type { TaskJson } from '#consensus/tasks/task/task.ts';
import { splitTaskId } from '#consensus/tasks/task/task-id.ts';
import { isDelivered } from '#views/run-result.ts';
import type { LogReader } from './run-log.ts';

interface LoggedRun {
  readonly log: Pick<LogReader, 'tasks'>;
  readonly run: RunJson;
}

const originsSchema = z.partial(z.object({ itemsOf: z.string(), planId: z.string(), revertsIn: z.string() }));

/** The keys of the earlier runs that a run was started for, and the id of its plan. Damaged settings name none. */
export function readOrigins({ id, settings }: RunJson): z.output<typeof originsSchema> {
  const stored = orElse(() => parseJson(settings, `the settings of run ${id}`), ifSwarmError);
  return originsSchema.safeParse(stored).data ?? {};
}

/** The key of the first run with the result in which `run` reverts a task. Undefined if it was not started for a revert. */
export function revertsInOf(run: RunJson): string | undefined {
  return readOrigins(run).revertsIn;
}

/** Returns a function that sets `reverted` in one of `all`, which are newest first. It reads tasks only for a run with reverts. */
export function laterRevertsAmong(all: readonly LoggedRun[]): (logged: LoggedRun) => Promise<RunJson> {
  const reverting = all.map((one) => ({ ...one, origin: revertsInOf(one.run) })).filter(({ origin }) => origin);
  return async (logged) => {
    const { run } = logged;
    const first = reverting.find((one) => one.run.key === run.key)?.origin ?? run.key;
    const later = reverting.filter((one) => one.origin === first && one.run.createdAt > run.createdAt);
    if (later.length === 0) return run;
    const tasks: TaskJson[] = [];
    // A run may be deleted meanwhile.
    for (const one of [logged, ...later]) tasks.push(...((await one.log.tasks(one.run.id).catch(ifSwarmError)) ?? []));
    const revertedAfter = (runs: readonly LoggedRun[]) => {
      const known = tasks.filter(({ runId }) => [logged, ...runs].some((one) => one.run.id === runId));
      return revertedAmong(markReverted(known).filter(({ runId }) => runId === run.id)) ?? [];
    };
    // A revert counts once it is merged, but a task is restored only once that is delivered, with the runs before it.
    const delivered = later.filter((_, at) => later.slice(0, at + 1).some((one) => isDelivered(one.run)));
    const stillReverted = revertedAfter(delivered).filter(({ by }) => splitTaskId(by).run !== run.id);
    const revertedTasks = [
      ...new Map([...stillReverted, ...revertedAfter(later)].map((one) => [one.id, one])).values(),
    ];
    const reverted = revertedTasks.filter(({ by }) => splitTaskId(by).run !== run.id);
    const latest = later.find(
      (one) => isDelivered(one.run) || reverted.some(({ by }) => splitTaskId(by).run === one.run.id),
    );
    if (latest === undefined) return run;
    // Each revert builds on the one before, so a later one delivers it too.
    const isCarried = first !== run.key && isDelivered(latest.run) && awaitsLanding(run);
    if (reverted.length === 0 && !isCarried) return run;
    return withReverts(run, {
      ...(revertedTasks.length > 0 && { revertedTasks }),
      reverted: { tasks: reverted, run: latest.run.id, isDelivered: isDelivered(latest.run) },
    });
  };
}

/**
 * Adds the reverts of later runs to the record of a run, and marks its goal as outdated: the check of a goal says nothing about the
 * result after a revert.
 */
export function withReverts(
  run: RunJson,
  { reverted, revertedTasks }: Pick<RunJson, 'reverted' | 'revertedTasks'>,
): RunJson {
  if (reverted === undefined) return run;
  const items = run.goal?.items && withRevertedItems(run.goal.items, reverted.tasks);
  return {
    ...run,
    reverted,
    ...present({ revertedTasks }),
    ...(run.goal && { goal: { ...run.goal, ...present({ items }), isOutdated: true } }),
  };
}
