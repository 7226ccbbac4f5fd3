/** Builds the list of runs, and chooses the run that the board shows by default. */

import { present } from '#base/values/present.ts';
import { oneLine, shortened } from '#base/values/text.ts';
import { goalStanding } from '#domain/goal/standing.ts';
import { hasState } from '#domain/item/item-state.ts';
import { hasEnded, type RunJson } from '#domain/run/run.ts';
import { hasOpenTasks } from '#domain/task/task.ts';
import { isFollowable } from '#runs/read/following.ts';
import { findBacklogKey } from '#runs/read/later-items.ts';
import { revertsInOf } from '#runs/read/later-reverts.ts';
import { wholeCostOf } from '#runs/read/whole-cost.ts';
import {
  currentGoalStatus,
  earlyLandingText,
  isResultEmpty,
  remainingBranch,
  revertedText,
  workCountsOf,
} from '#views/run-result.ts';
import { hasExtras } from '#views/whole-cost.ts';
import { costOf } from './cards.ts';
import type { Card, RunAction, RunEntry } from './wire.ts';

export interface Listing {
  /** Newest first. */
  readonly runs: readonly RunJson[];
  /** True if the project's swarm is running, and `up` or Claude Code started it. */
  readonly isServing: boolean;
}

/** A run id, or null for the default run. */
type Shown = string | null;

/**
 * Prefers the default run of a serving swarm, then the newest running run, then the newest run. The previous choice stays
 * while it is active, and after that until another run starts. A follow-up or a revert counts as the backlog that it acts on.
 */
export function chooseRun({ isServing, runs }: Listing, previous?: Pick<Listing, 'runs'> & { shown: Shown }): Shown {
  const running = runs.filter(({ state }) => state === 'running').map((run) => findBacklogId(run, runs) ?? run.id);
  const active: readonly Shown[] = isServing ? [null, ...running] : running;
  const [latest] = runs;
  const newest = latest === undefined ? null : (findBacklogId(latest, runs) ?? latest.id);
  const [first = newest] = active;
  if (previous === undefined) return first;
  const { shown } = previous;
  if (active.length > 0) return active.includes(shown) ? shown : first;
  const exists = shown === null || runs.some(({ id }) => id === shown);
  const isNew = latest !== undefined && !previous.runs.some(({ id }) => id === latest.id);
  return exists && !isNew ? shown : newest;
}

/** The backlog among `runs` whose items `run` works on. The revert of a follow-up names only that follow-up. */
function findBacklogId(run: RunJson, runs: readonly RunJson[]): string | undefined {
  const revertsIn = revertsInOf(run);
  const backlogKey = findBacklogKey(runs.find(({ key }) => key === revertsIn) ?? run);
  return runs.find(({ goal, key }) => key === backlogKey && goal?.items !== undefined)?.id;
}

/** The list is sent with every change of the footer. */
const MAX_GOAL_CHARS = 200;

export function entryOf(run: RunJson, goal: string | undefined, title?: string | null): RunEntry {
  const { counts, createdAt, endedAt, id, into, result, state, usage } = run;
  const branch = isResultEmpty(run) ? null : run.branch;
  const whole = wholeCostOf(run);
  const work = workCountsOf(run);
  const items = run.goal?.items;
  return {
    ...{ id, state, into, branch, result, createdAt, endedAt, ...costOf(usage) },
    ...(hasExtras(whole) && {
      wholeCost: {
        ...costOf(whole.total.usage),
        planning: costOf(whole.planning.usage),
        repairs: costOf(whole.repairs.usage),
      },
    }),
    // The cards show the outages of tasks, whose start and end do not refresh this list.
    ...present({ reason: state === 'running' && hasOpenTasks(counts) ? undefined : run.reason }),
    goal: excerptOf(goal),
    ...(goalStanding(run.goal).is === 'partly-met' && !run.goal?.isOutdated && { hasOnlyOpenItems: true }),
    ...present({ goalStatus: currentGoalStatus(run.goal), follow: run.follow, reverted: revertedText(run) }),
    ...present({ landed: earlyLandingText(run) }),
    title: excerptOf(title ?? run.goal?.title ?? goal),
    needsReview: hasEnded(state) ? 0 : counts.parked + counts.failed,
    total: Object.values(work).reduce((sum, count) => sum + count, 0),
    completed: work.completed,
    ...(items && { issues: { done: items.filter((item) => hasState(item, 'done')).length, total: items.length } }),
    ...present({ itemPullRequests: run.pulls?.filter(({ url }) => url !== undefined).length }),
    actions: actionsOf(run),
  };
}

function excerptOf(text = ''): string | null {
  return shortened(oneLine(text), MAX_GOAL_CHARS) || null;
}

export function defaultEntryOf({ isServing }: Pick<Listing, 'isServing'>, cards: readonly Card[]): RunEntry {
  return {
    ...{ id: null, into: null, branch: null, result: null, createdAt: null, endedAt: null, ...costOf(null) },
    state: isServing ? 'running' : 'stopped',
    goal: null,
    title: null,
    needsReview: cards.filter(({ column }) => column === 'needs-you').length,
    total: cards.length,
    completed: cards.filter(({ state }) => state === 'completed').length,
    actions: [],
  };
}

function actionsOf(run: RunJson): readonly RunAction[] {
  const { counts, follow, state } = run;
  if (state === 'running') return ['cancel'];
  if (!hasEnded(state)) return ['resume', 'cancel'];
  // The result of a followed run lacks the repairs.
  if (follow !== undefined)
    return follow.state === 'following' ? ['stop'] : follow.state === 'merged' ? [] : ['follow'];
  if (remainingBranch(run) === null || counts.completed === 0) return [];
  // A run with reverted tasks is not offered for landing, because a later run has its result with the reverts.
  if (run.reverted !== undefined) return isFollowable(run) ? ['follow'] : [];
  return isFollowable(run) ? ['land', 'follow'] : ['land'];
}
