/** What one run has done with a GitHub issue. What has become of it since, only GitHub and git know. */

import { parseIssueSource } from '#base/values/issue-source.ts';
import { present } from '#base/values/present.ts';
import { findPendingRevert, hasEnded, type PendingRevert, pullRequestOf, type RunJson } from '../run/run.ts';
import type { DeliveryRefusal } from '../run/run-result.ts';
import type { TaskJson } from '../task/task.ts';
import { bareId } from '../task/task-id.ts';
import { listKeptCommits } from './delivery.ts';
import { listMergedCommits } from './division.ts';
import { isFixedItem, whyNotFixed } from './fixed.ts';
import type { IssueMark } from './issue-mark.ts';
import { isHeldBack, keepsHeldBackWork } from './issue-reading.ts';
import type { ItemJson } from './item.ts';
import { itemState } from './item-state.ts';
import { findProposedCommit } from './pulls.ts';

export const ISSUE_OUTCOMES = ['asked', 'fixed', 'given-up', 'needless', 'reverted', 'unfinished'] as const;

/** How a try has ended. `needless`: it needed no work. `unfinished`: the run has come to no conclusion. */
export type IssueOutcome = (typeof ISSUE_OUTCOMES)[number];

export interface IssueTry {
  /** The issue, as `OWNER/NAME#NUMBER`, or the name that `listIssueTries` was given for a ticket. */
  readonly source: string;
  readonly outcome: IssueOutcome;
  /** The run that has made it. Absent if only a planner has seen the issue, or only GitHub tells of the run. */
  readonly run?: Pick<RunJson, 'id' | 'state'>;
  /** Whether the run may still work on it. */
  readonly isHeld?: boolean;
  /** Whether the run waits, and will take the work out if its pull request is closed. */
  readonly takesOutRejected?: boolean;
  /** Whether a cancel, the budget, a time limit or a reason to skip the issue has ended the work, so that it has not had its turn. */
  readonly isCutShort?: boolean;
  /** When it started: wall clock in ms. The tries of one run have the same start. */
  readonly startedAt: number;
  readonly endedAt: number;
  /** What its planner has read of the issue. Absent if neither this clone nor a record on GitHub says so. */
  readonly seen?: IssueMark | undefined;
  /** The question, the reason or the tester's evidence. */
  readonly account: string;
  /** The id of the item that it repeats or waits for. */
  readonly of?: string | undefined;
  /** The ids of the items that it needs, if it was given up because they were taken out. From a record: all that it waits for. */
  readonly needs?: readonly string[];
  /** Its change, oldest first, also if that was taken out. */
  readonly commits: readonly string[];
  /** The local branch that has received its work. */
  readonly landedOn?: string | undefined;
  /** Whether its work was merged in the pull request of an earlier part of the run. */
  readonly isMerged?: boolean;
  /** The URL of its own pull request, or else of the run's latest. */
  readonly pullRequest?: string | undefined;
  /** Present if its change has no pull request because the remote or GitHub refuses it. */
  readonly refusal?: DeliveryRefusal | undefined;
  /** The tip of its target, if git shows that this no longer has the change. */
  readonly goneFrom?: string | undefined;
  /** Present if its change has a revert that has not reached it. */
  readonly pendingRevert?: PendingRevert | undefined;
  /** Whether its night was started with `--no-comment`, so that no later night comments on it either. */
  readonly isSilent?: boolean | undefined;
  /** Present if its record on GitHub is damaged or has a later format, so that its outcome is only assumed. */
  readonly isUnreadable?: true;
}

/**
 * The tries of a run, as items or as imported tasks. `tasks` have their reverts marked. `tickets` has the sources of the items or
 * tasks that stand for the tickets of a file, by their bare ids.
 */
export function listIssueTries(
  run: RunJson,
  tasks: readonly TaskJson[],
  tickets: ReadonlyMap<string, string> = new Map(),
): readonly IssueTry[] {
  const { createdAt, endedAt, goal, id, landedPart, result, state } = run;
  // A follow-up has the try at an item that it works on.
  const items = goal?.items?.filter((item) => item.run === undefined || item.tasks.length === 0) ?? [];
  const work = [
    ...items.map((item) => ({
      ...describeItem(item, run, tasks),
      source: parseIssueSource(item.source) ? item.source : tickets.get(item.id),
    })),
    ...tasks.flatMap((task) => {
      const ticket = goal?.items === undefined ? tickets.get(bareId(task.id)) : undefined;
      const source = parseIssueSource(task.source) ? task.source : ticket;
      return source == null ? [] : { ...describeTask(task, run), source };
    }),
  ];
  // Nobody may be there to resume a night that has not delivered its work in time.
  const hasRunOutOfTime = state === 'interrupted' && run.budget.reserve?.of === 'time';
  // GitHub has no record of work that is held back, or that needs such work, so every clone plans it again.
  const isWithheld = keepsHeldBackWork(goal?.issues) && result?.refusal === undefined;
  return work.flatMap(({ isHeld, hasLandedEarly, pullRequest, source, ...issueTry }) => {
    if (source === undefined) return [];
    const landedOn = result?.into ?? (hasLandedEarly ? landedPart?.into : undefined);
    const proposedIn = run.pulls === undefined ? findSharedPull(run, { ...issueTry, hasLandedEarly }) : pullRequest;
    const isUndelivered = issueTry.outcome === 'fixed' && !hasLandedEarly && proposedIn === undefined;
    return {
      ...issueTry,
      ...(isUndelivered && state !== 'cancelled' && present({ refusal: result?.refusal })),
      ...(isUndelivered && isWithheld && landedOn === undefined && { isCutShort: true }),
      ...{ source, run: { id, state }, startedAt: createdAt, endedAt: endedAt ?? createdAt },
      ...{ isHeld: isHeld && !hasEnded(state) && !hasLandedEarly, landedOn },
      ...(hasRunOutOfTime && !hasLandedEarly && proposedIn === undefined && { isHeld: false, isCutShort: true }),
      isMerged: hasLandedEarly && landedOn === undefined,
      pullRequest: proposedIn,
      takesOutRejected: goal?.unfinished !== undefined && state !== 'running',
    };
  });
}

/** The pull request of a whole run. After a failed update, it may lack the work on a fixed issue. */
function findSharedPull(
  run: RunJson,
  { hasLandedEarly, outcome }: Pick<Work, 'hasLandedEarly' | 'outcome'>,
): string | undefined {
  return outcome === 'fixed' && !hasLandedEarly ? (run.result?.pullRequest ?? undefined) : pullRequestOf(run);
}

type Work = Pick<
  IssueTry,
  'account' | 'commits' | 'isCutShort' | 'needs' | 'of' | 'outcome' | 'pendingRevert' | 'pullRequest' | 'refusal'
> & {
  readonly isHeld: boolean;
  /** Whether it has landed before the rest of its run. */
  readonly hasLandedEarly: boolean;
};

function describeItem(item: ItemJson, run: RunJson, all: readonly TaskJson[]): Work {
  const { cause, commits = [], needs = [], of, pullRequest, reason } = item;
  const { delivery, evidence } = itemState(item);
  const tasks = all.filter(({ id }) => item.tasks.includes(bareId(id)));
  const { isHeld, outcome } = findOutcome(item, run, tasks);
  const lacksBudget = outcome === 'given-up' && lackedBudget(run, { all, tasks });
  // Without a commit of its own, the item is gone when those that do its work are.
  const kept = item.commits === undefined ? needs.filter((one) => one.item) : listKeptCommits(item, all);
  const isCancelled = run.state === 'cancelled' && outcome !== 'fixed' && outcome !== 'reverted';
  const hasEvidence = outcome === 'given-up' || outcome === 'needless';
  return {
    ...{ outcome, of, pullRequest, isHeld, hasLandedEarly: delivery === 'landed' },
    ...(cause?.kind === 'needs' && { needs: cause.items }),
    pendingRevert: findPendingRevert(run, item),
    isCutShort: lacksBudget || isCancelled || (outcome === 'given-up' && isHeldBack(run.goal?.issues, item.id)),
    account: [...new Set([reason, hasEvidence && evidence])].filter(Boolean).join('\n'),
    commits: (outcome === 'fixed' ? kept : commits).map(({ commit }) => findProposedCommit(run.pulls, commit)),
    // Neither the tester nor the budget has ended it, and another try would be refused again.
    ...(cause?.kind === 'unpushable' && { refusal: 'work', isCutShort: false, account: reason ?? '' }),
  };
}

/** What the state of an item with these `tasks` means for its issue. */
function findOutcome(item: ItemJson, run: RunJson, tasks: readonly TaskJson[]): Pick<Work, 'isHeld' | 'outcome'> {
  const { delivery, evidence, is, takenOutBy } = itemState(item);
  switch (is) {
    case 'reverted':
      return { outcome: is, isHeld: false };
    case 'done':
    case 'pending':
      return { outcome: run.goal && isFixedItem(item, run.goal) ? 'fixed' : 'unfinished', isHeld: true };
    case 'duplicate':
    case 'no-change':
    case 'open': {
      const isConfirmed = run.state !== 'running' && (evidence !== undefined || run.goal?.status === 'off');
      return { outcome: is === 'open' ? 'asked' : 'needless', isHeld: !isConfirmed };
    }
    case 'left-out':
    case 'taken-out':
    case 'to-take-out':
    case 'unmet': {
      const isDropped = tasks.some((task) => task.state === 'cancelled' || task.state === 'blocked');
      const outcome = isDropped && (evidence ?? takenOutBy) === undefined ? 'unfinished' : 'given-up';
      return { outcome, isHeld: delivery !== 'skipped' && tasks.some(isKept) };
    }
  }
}

/** Whether a run had no budget or time left to plan the repair of the item with these `tasks`, or to do it. */
function lackedBudget({ budget }: RunJson, { all, tasks }: Record<'all' | 'tasks', readonly TaskJson[]>): boolean {
  // A planner that the reserve has dismissed is completed too, but has no result.
  const wasPlanned = all.some(({ result, role, state }) => role === 'planner' && state === 'completed' && result);
  const isSpent = (budget.exhausted ?? budget.reserve) !== undefined;
  return isSpent && (!wasPlanned || tasks.some(({ state }) => state !== 'completed'));
}

function describeTask(task: TaskJson, run: RunJson): Work {
  const { isLanded, merged, revertedBy, state } = task;
  const isFixed = state === 'completed' && whyNotFixed(task) === undefined;
  return {
    ...{ account: '', isHeld: isKept(task), hasLandedEarly: isLanded === true },
    outcome: revertedBy !== undefined ? 'reverted' : isFixed ? 'fixed' : 'unfinished',
    pendingRevert: findPendingRevert(run, { id: '', tasks: [bareId(task.id)] }),
    commits: merged ? listMergedCommits(task) : [],
  };
}

function isKept({ revertedBy, state }: TaskJson): boolean {
  return state !== 'cancelled' && revertedBy === undefined;
}
