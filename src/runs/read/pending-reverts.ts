/** Finds the reverts that are merged, but have not reached the branch or the pull request which has the work. */

import { present } from '#base/values/present.ts';
import { isInHistory } from '#domain/item/division.ts';
import { deriveState, hasState, withState } from '#domain/item/item-state.ts';
import { findPendingRevert, hasEnded, listPullRequests, type PendingRevert, type RunJson } from '#domain/run/run.ts';
import { revertSourceOf } from '#domain/task/reverts.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { bareId, splitTaskId } from '#domain/task/task-id.ts';
import { landCommand } from '#views/landing-text.ts';
import type { ReportedTask } from '#views/report-row.ts';
import { isDelivered } from '#views/run-result.ts';

/** A run, and the ids of those on whose result it has started. Early releases did not store them. */
interface LinkedRun {
  readonly run: RunJson;
  readonly continues: readonly string[] | undefined;
}

/** A run with its tasks, the later runs that revert work in its result, and all runs. The runs are newest first. */
export interface RevertFamily {
  readonly run: RunJson;
  readonly tasks: readonly TaskJson[];
  readonly later: readonly LinkedRun[];
  readonly all: readonly LinkedRun[];
}

/** The run that has delivered all of the result of `run`: itself, one that continues it, or a later revert, which builds on it. */
export function findCarrier(run: RunJson, { all, later }: RevertFamily): RunJson | undefined {
  const at = later.findIndex((one) => one.run === run);
  const carriers = [...all.filter(({ continues }) => continues?.includes(run.id)), ...later.slice(0, Math.max(at, 0))];
  return [run, ...carriers.map((one) => one.run)].find((one) => isDelivered(one) && one.result?.error == null);
}

/**
 * What remains to be done until a task of a later run reaches the place to which the run of `family` was delivered. Undefined if it
 * has arrived, or if the work has not been delivered either.
 */
export function findPendingDelivery(
  task: TaskJson,
  family: RevertFamily,
): Pick<PendingRevert, 'command' | 'pullRequest'> | undefined {
  const { later, run, tasks } = family;
  const at = later.findIndex((one) => one.run.id === task.runId);
  const source = later[at]?.run;
  const holder = isDelivered(run) || listPullRequests(run).length > 0 ? run : findCarrier(run, family);
  // A revert continues no result if the target has the work, which the user may have merged by hand.
  const isOnTarget =
    later.slice(at).some(({ continues }) => continues?.length === 0) ||
    tasks.some((one) => one.isLanded && task.source?.startsWith(revertSourceOf(one)));
  if (source === undefined || (holder === undefined && !isOnTarget)) return undefined;
  const into = holder?.result?.into ?? run.landedPart?.into;
  const carrier = findCarrier(source, family);
  const landedOn = carrier?.result?.into;
  const command = formatDeliveryCommand(source, into);
  if (carrier === undefined || (into && landedOn && landedOn !== into)) return { command };
  const pullRequest = findUnmergedPull(carrier, task);
  const isWithWork = holder !== undefined && !isOnTarget && listPullRequests(holder).includes(pullRequest ?? '');
  return pullRequest === undefined || isWithWork ? undefined : { command, pullRequest };
}

/** The URL of the pull request in which a run has delivered `task`, unless it is known to be merged. */
function findUnmergedPull({ follow, pulls, result }: RunJson, task: TaskJson): string | undefined {
  if (result?.into != null || follow?.state === 'merged') return undefined;
  if (pulls === undefined) return result?.pullRequest ?? undefined;
  return pulls.find(({ commits }) => commits.some(({ from }) => from === task.commit))?.url;
}

/** The command that delivers the reverts of a run. `into` is the branch that has the work. */
function formatDeliveryCommand(run: RunJson, into?: string): string {
  if (hasEnded(run.state)) return landCommand(run.id, { into: into === run.into ? undefined : into });
  return `raft-manager runs ${run.state === 'running' ? 'watch' : 'resume'} ${run.id}`;
}

/**
 * The record of a run that has delivered a part, and has then reverted some of that itself. The log calls such work reverted once
 * the revert is merged, but it stays done until the run has delivered the revert too.
 */
export function withOwnPendingReverts(run: RunJson, tasks: readonly ReportedTask[]): RunJson {
  const { revertedTasks = [], ...rest } = run;
  const { goal, proposal, queue, result } = run;
  if (result?.into != null || proposal?.commit === queue?.head) return run;
  const proposedUpTo = tasks.find(({ commit }) => commit === proposal?.commit)?.finishedIndex ?? 0;
  const unsent = tasks.filter((task) => !task.isLanded && (task.finishedIndex ?? Infinity) > proposedUpTo);
  const findUnsent = (id: string) => unsent.find((task) => bareId(task.id) === bareId(id));
  const isOwn = (by: string): boolean => splitTaskId(by).run === run.id;
  const own = revertedTasks.filter(({ by, id, partOf = id }) => {
    const revert = isOwn(by) ? findUnsent(by) : undefined;
    return revert !== undefined && isInHistory(revert) && findUnsent(partOf) === undefined;
  });
  if (own.length === 0) return run;
  const pendingReverts = [
    ...(run.pendingReverts?.filter(({ by }) => !isOwn(by)) ?? []),
    ...own.map((one) => ({ ...one, command: formatDeliveryCommand(run) })),
  ];
  const items = goal?.items?.map((item) =>
    hasState(item, 'reverted') && findPendingRevert({ pendingReverts }, item)
      ? withState(item, deriveState('done', run.landedPart ? { ...item, delivery: 'landed' } : item))
      : item,
  );
  const arrived = revertedTasks.filter((one) => !own.includes(one));
  return {
    ...rest,
    pendingReverts,
    ...(goal && { goal: { ...goal, ...present({ items }) } }),
    ...(arrived.length > 0 && { revertedTasks: arrived }),
  };
}
