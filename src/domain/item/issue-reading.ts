/** What the host of a run has found when it read the issues of the goal again. It belongs to log level 13. */

import type { ItemJson } from './item.ts';

/** How the issue of an item has changed since it was planned. */
export interface IssueChange {
  /** The id of the item. */
  readonly item: string;
  /** One line that names the issue. */
  readonly text: string;
  /** Present if it was closed as not planned, or as a duplicate whose work no other item needs, or if its pull request was closed. */
  readonly isNotPlanned?: true;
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

/** The clause of `IssueChange.text` for an issue whose work the maintainer has rejected. */
export const REJECTED_CLAUSE = 'was in a pull request that was closed unmerged';

/** The clause of `IssueChange.text` for a closed issue. `stateReason` is GitHub's. */
export function describeClosing(stateReason: string | null | undefined): string {
  return `was closed${stateReason ? ` as ${stateReason.toLowerCase().replace('_', ' ')}` : ''}`;
}

const OTHER_REASONS = [
  [describeClosing('DUPLICATE'), 'Its issue was closed as a duplicate. Reopen it before another try.'],
  [REJECTED_CLAUSE, 'Its pull request was closed unmerged.'],
] as const;

/** Corrects the reason of the items that were taken out like those that are not planned. Their task does not tell them apart. */
export function withDismissalReasons(items: readonly ItemJson[], { changes }: IssueReading): readonly ItemJson[] {
  return items.map((item) => {
    const change = item.reason === NOT_PLANNED_REASON ? changes.find((one) => one.item === item.id) : undefined;
    const [, reason] = OTHER_REASONS.find(([clause]) => change?.text.includes(clause)) ?? [];
    return reason === undefined ? item : { ...item, reason };
  });
}
