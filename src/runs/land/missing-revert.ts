/**
 * Keeps reverted work from being delivered. The revert of work in an ended run is made in a further run, so the result of the
 * first run, and of any follow-up that started before the revert, still has that work.
 */

import { hasEnded, type RunJson } from '#domain/run/run.ts';
import { isRevert, markReverted, revertedAmong } from '#domain/task/reverts.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { qualifiedId, splitTaskId } from '#domain/task/task-id.ts';
import type { Refusal } from '#views/landing-outcome.ts';
import { isDelivered } from '#views/run-result.ts';
import type { RunPlace } from '#work/git/place.ts';
import { readLog } from '#work/worktree/record/task-commits.ts';
import { Catalog } from '../read/catalog.ts';
import { readOrigins } from '../read/later-reverts.ts';
import type { ReadContext } from '../record/context.ts';
import type { NamedCommit } from '../result/landing-base.ts';
import { continuedRuns } from '../result/result-work.ts';

/** A commit that is about to be delivered, and the branches whose commits the delivery does not add. */
export interface Shipment {
  readonly commit: string;
  readonly beyond: readonly (NamedCommit | undefined)[];
}

/** The refusal to deliver a commit of `run` that would add work without the revert that the user has asked for, if it would. */
export async function findMissingRevert(
  { context, place, run }: { readonly context: ReadContext; readonly place: RunPlace; readonly run: RunJson },
  { beyond, commit }: Shipment,
): Promise<Refusal | undefined> {
  const ids = [...(await continuedRuns(context, run)), run.id];
  // The revert of work in an unfinished run joins that run.
  if (ids.length === 1 && !hasEnded(run.state)) return undefined;
  const all = await new Catalog(context, 'reachable').runs();
  const own = all.filter((one) => ids.includes(one.run.id));
  const origins = own.map((one) => readOrigins(one.run).revertsIn ?? one.run.key);
  const others = all.filter((one) => !own.includes(one) && origins.includes(readOrigins(one.run).revertsIn ?? ''));
  if (others.length === 0) return undefined;
  const tasks: TaskJson[] = [];
  for (const { log, run: one } of [...own, ...others]) {
    const isUnderWay = (task: TaskJson): boolean =>
      isRevert(task) && !hasEnded(one.state) && task.state !== 'cancelled';
    tasks.push(...(await log.tasks(one.id)).map((task) => (isUnderWay(task) ? { ...task, merged: true } : task)));
  }
  const known = beyond.flatMap((branch) => (branch ? [branch.commit, ...(branch.received ?? [])] : []));
  const added = await readLog(place, ['--ignore-missing', commit, '--not', ...known]);
  const isAdded = (task: string): boolean => added.some((entry) => entry.tasks.includes(task));
  const missing = markReverted(tasks)
    .filter(({ id }) => isAdded(id))
    .flatMap(
      (task) => revertedAmong([task])?.map(({ by, id }) => ({ by, id: qualifiedId(task.runId ?? '', id) })) ?? [],
    )
    .filter(({ by }) => !isAdded(by));
  // Each revert builds on the one before, so the latest has them all.
  const latest = others.find((one) => missing.some(({ by }) => splitTaskId(by).run === one.run.id))?.run;
  if (latest === undefined) return undefined;
  return {
    kind: 'revert-missing',
    work: missing.map(({ id }) => id),
    revert: { run: latest.id, hasEnded: hasEnded(latest.state), isDelivered: isDelivered(latest) },
    ownBase: readOrigins(latest).worktrees?.continues?.includes(run.id) ? undefined : (run.base ?? undefined),
  };
}
