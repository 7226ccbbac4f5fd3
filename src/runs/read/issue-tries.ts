/** Reads what the runs and the planners of this clone have done with GitHub issues and the tickets of files. */

import { ifSwarmError } from '#base/errors/errors.ts';
import { type IssueTry, listIssueTries } from '#domain/item/issue-try.ts';
import { isUnmet, itemState, withState } from '#domain/item/item-state.ts';
import { listPullRequests, type RunJson } from '#domain/run/run.ts';
import { markReverted } from '#domain/task/reverts.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { type IssuePlanning, readPlannings } from '#swarm/data-dir/plannings.ts';
import { resultBranch } from '#work/git/place.ts';
import type { ReadContext } from '../record/context.ts';
import { listReadableRuns } from './catalog.ts';
import { hasLandedElsewhere } from './gone-items.ts';
import { readOrigins } from './later-reverts.ts';

export interface CloneHistory {
  readonly tries: readonly IssueTry[];
  /** The URLs of the pull requests of the runs that have tries, and whether a follower has found that each has landed. */
  readonly pulls: ReadonlyMap<string, boolean>;
  /** The result branches of the runs. */
  readonly branches: ReadonlySet<string>;
  /** The ids of the runs that have landed in the clone of another machine. */
  readonly elsewhere: ReadonlySet<string>;
  /** The pid of the `plan` that holds each issue, by source. */
  readonly planners: ReadonlyMap<string, number>;
}

/**
 * Reads what the runs and plannings of this clone have done with issues.
 *
 * @throws SwarmError DATA_FOREIGN if a later release has recorded a planning.
 */
export async function readCloneHistory(context: Omit<ReadContext, 'warn'>): Promise<CloneHistory> {
  // A planner lets go of its issues only once its run has them, so the runs are read second.
  const plannings = readPlannings(context.project);
  const runs: RunWithTasks[] = [];
  for (const { log, run } of (await listReadableRuns(context)).toReversed())
    runs.push({ run, tasks: markReverted((await log.tasks(run.id).catch(ifSwarmError)) ?? [], run.reverted?.tasks) });
  return toCloneHistory(runs, plannings);
}

/** The source of the tries at the item or task `id` of a plan, which stands for a ticket. */
export function formatTicketSource(planId: string, id: string): string {
  return `ticket:${planId}/${id}`;
}

interface RunWithTasks {
  readonly run: RunJson;
  readonly tasks: readonly TaskJson[];
}

/** The history of these runs and plannings, which are oldest first. */
export function toCloneHistory(
  runs: readonly RunWithTasks[],
  plannings: ReturnType<typeof readPlannings>,
): CloneHistory {
  const records = runs.map(({ run }) => run);
  const tries = runs.flatMap(({ run, tasks }) => {
    // A plan that has lost its id is taken for the latest one. Plans with the same text have the same id.
    const { planId, worktrees } = readOrigins(run);
    const earlier = plannings.filter((one) => one.at <= run.createdAt && (planId ?? one.planId) === one.planId);
    const ids = earlier.flatMap((one) => one.tickets ?? []).flatMap((ticket) => ticket.ids);
    const tickets = new Map(planId === undefined ? [] : ids.map((id) => [id, formatTicketSource(planId, id)]));
    return listIssueTries(withOwnItems(run, records), tasks, tickets).map((issueTry) => ({
      ...issueTry,
      isSilent: worktrees?.comment === false,
      seen: earlier.findLast(({ marks }) => issueTry.source in marks)?.marks[issueTry.source],
    }));
  });
  const waiting = plannings.filter(
    ({ at, marks, pid }) => pid !== undefined && !tries.some((one) => one.startedAt >= at && one.source in marks),
  );
  const trying = new Set(tries.map(({ run }) => run?.id));
  const urls = records.filter(({ id }) => trying.has(id)).flatMap(listPullRequests);
  const merged = new Set(records.flatMap(({ follow }) => (follow?.state === 'merged' ? follow.url : [])));
  return {
    tries: [...tries, ...plannings.flatMap(listPlannerTries)],
    pulls: new Map(urls.map((url) => [url, merged.has(url)])),
    branches: new Set(records.map(({ id }) => resultBranch(id))),
    elsewhere: new Set(records.flatMap((run) => (hasLandedElsewhere(run) ? run.id : []))),
    planners: new Map(waiting.flatMap(({ marks, pid = 0 }) => Object.keys(marks).map((source) => [source, pid]))),
  };
}

/**
 * A run with only the items that it has tried: a follow-up also lists those that nobody has answered. An item of which a
 * repair has removed a part, as a reviewer has asked, counts as reverted.
 */
function withOwnItems(run: RunJson, all: readonly RunJson[]): RunJson {
  const { goal } = run;
  if (goal?.items === undefined) return run;
  const isFollowUp = readOrigins(run).itemsOf !== undefined;
  const urls = listPullRequests(run);
  const repairs = all.filter(({ result }) => urls.includes(result?.pullRequest ?? ''));
  const dropped = repairs.flatMap(({ droppedItems = [] }) => droppedItems.map(({ id }) => id));
  const items = goal.items
    .filter(({ tasks }) => !isFollowUp || tasks.length > 0)
    .map((item) =>
      isUnmet(item) && dropped.includes(item.id) ? withState(item, { ...itemState(item), is: 'reverted' }) : item,
    );
  return { ...run, goal: { ...goal, items } };
}

function listPlannerTries({ at, isSilent, marks, outcomes = {} }: IssuePlanning): readonly IssueTry[] {
  return Object.entries(outcomes).map(([source, { is, of, reason = '' }]) => ({
    ...{ source, of, isSilent, account: reason, commits: [], startedAt: at, endedAt: at, seen: marks[source] },
    outcome: is === 'open' ? 'asked' : 'needless',
  }));
}
