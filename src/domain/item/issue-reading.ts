/** What the host of a run has found when it read the issues of the goal again. It belongs to log level 13. */

import type { ItemJson } from './item.ts';

/**
 * `duplicate`: the issue was closed as one. `rejected`: its pull request was closed unmerged. `held-back`: it has another reason
 * to be skipped by now, such as an assignee. `unpushable`: the remote refuses a file of its item, and `text` says which.
 */
export const ISSUE_CAUSES = ['duplicate', 'rejected', 'held-back', 'unpushable'] as const;
export type IssueCause = (typeof ISSUE_CAUSES)[number];

/** How the issue of an item has changed since it was planned. */
export interface IssueChange {
  /** The id of the item. */
  readonly item: string;
  /** One line that names the issue. */
  readonly text: string;
  /** Present if it was closed as not planned, or as a duplicate whose work no other item needs, if its pull request was closed, or if its work is held back and must leave the result. */
  readonly isNotPlanned?: true;
  /** The reasons for dismissing its item, in the order of `ISSUE_CAUSES`. From log level 15. */
  readonly causes?: readonly IssueCause[];
}

/** The latest reading of the issues before a landing. */
export interface IssueReading {
  readonly changes: readonly IssueChange[];
  /** The default branch of their repository. GitHub closes issues only for a pull request into it. */
  readonly defaultBranch?: string;
  /** Why the issues could not be read. The other fields are then those of an earlier reading, if there was one. */
  readonly error?: string;
}

/** The `source` of a task that takes out the items whose issues have `isNotPlanned`. */
export const NOT_PLANNED_SOURCE = 'raft-manager:not-planned';

/** The `reason` of such an item. */
export const NOT_PLANNED_REASON = 'Its issue was closed as not planned. Reopen it before another try.';

const OTHER_REASONS: Readonly<Record<Exclude<IssueCause, 'unpushable'>, string>> = {
  duplicate: 'Its issue was closed as a duplicate. Reopen it before another try.',
  rejected: 'Its pull request was closed unmerged.',
  'held-back':
    'Its issue was closed, or left to someone else, while the run worked. To have it done all the same, name it with --issue.',
};

/** Whether the work on the item `id` was held back for the sake of its issue. */
export function isHeldBack(reading: IssueReading | undefined, id: string): boolean {
  return reading?.changes.some(({ causes, item }) => item === id && causes?.includes('held-back')) === true;
}

/** Whether work is held back and stays in the result, as it does if each item has its own pull request. */
export function keepsHeldBackWork(reading: IssueReading | undefined): boolean {
  return reading?.changes.some(({ causes, isNotPlanned }) => causes?.includes('held-back') && !isNotPlanned) === true;
}

/** Corrects the reason of the items that were taken out like those that are not planned. Their task does not tell them apart. */
export function withDismissalReasons(items: readonly ItemJson[], { changes }: IssueReading): readonly ItemJson[] {
  return items.map((item) => {
    const change = item.cause?.kind === 'dismissed' ? changes.find((one) => one.item === item.id) : undefined;
    const cause = change?.causes?.[0];
    if (change === undefined || cause === undefined) return item;
    if (cause === 'unpushable') return { ...item, reason: `${change.text}.`, cause: { kind: cause } };
    return { ...item, reason: OTHER_REASONS[cause] };
  });
}
