/** An entry of a report's list, which each surface renders, and the tasks that it is made from. */

import type { GoalJson } from '#domain/goal/goal.ts';
import type { ItemCommit, ItemJson } from '#domain/item/item.ts';
import type { TaskJson } from '#domain/task/task.ts';

/** The fields of a task that a report reads. The board does not keep the others. */
export type ReportedTask = Omit<TaskJson, 'hooks' | 'output'>;

/** A finding, a criterion, an item of a backlog or a remark in a report. */
export interface ReportRow {
  /** The id of a finding or criterion, or the tasks that the text is about. */
  readonly label?: string;
  readonly text: string;
  /** The id of the item, if the row is one. */
  readonly item?: string;
  /** The verdict on a criterion. */
  readonly status?: GoalJson['criteria'][number]['status'];
  /** What has become of an item of a backlog. */
  readonly outcome?: { readonly state: ItemJson['state']; readonly text: string };
  /** Further lines about such an item: its findings, and how to continue it. */
  readonly notes?: readonly string[];
  /** Present if such an item gets no further without the user. */
  readonly needsUser?: true;
  /** The commits of such an item, and the run of their tasks. */
  readonly commits?: { readonly run: string; readonly list: readonly ItemCommit[] };
  /** The address of the issue for which such an item stands, and that of its own pull request. */
  readonly issueUrl?: string;
  readonly pullRequest?: string;
  /** Why such an item waits for a task or for more budget. */
  readonly waitReason?: string;
  /** The number of its open findings, which `notes` lists. */
  readonly findingCount?: number;
  /** The bare ids of the task for which it waits, and of its own. Absent if a later run has taken it over. */
  readonly tasks?: readonly string[];
  /** The kind and severity of a finding. */
  readonly rating?: string;
  readonly evidence?: string;
  /** Who has established the state of a finding, and on which commit. */
  readonly provenance?: string;
  /** Whether a shortened list must keep the row. */
  readonly isUrgent?: boolean;
}

/** The words that lead a row, and what they mean for the user. */
export interface RowMark {
  readonly label: string;
  readonly tone: (typeof TONES)[keyof typeof TONES];
}

const TONES = {
  met: 'done',
  done: 'done',
  'no-change': 'done',
  duplicate: 'done',
  unmet: 'failed',
  blocked: 'review',
  open: 'review',
  unchecked: 'ready',
  pending: 'ready',
  reverted: 'stopped',
} as const;

/** The outcome of an item, the verdict on a criterion or the rating of a finding. Undefined for a remark. */
export function markOf({ isUrgent, outcome, rating, status }: ReportRow): RowMark | undefined {
  if (rating !== undefined) return { label: rating, tone: isUrgent ? 'failed' : 'ready' };
  return outcome
    ? { label: outcome.text, tone: TONES[outcome.state] }
    : status && { label: status, tone: TONES[status] };
}
