/** An item: one of the separate wishes of a backlog, which the user reads, answers and closes by itself. */

import { MAX_ITEMS } from '#base/limits/tasks.ts';
import type { Finding } from '../findings/finding.ts';

export const ITEM_OUTCOMES = ['done', 'partial', 'no-change', 'duplicate', 'open'] as const;

/** What an agent says has become of an item. That of the tester counts, and any other is a claim. */
export interface ItemOutcome {
  /**
   * - `partial`: the result has only a part of it.
   * - `no-change`: it was true before the run.
   * - `open`: it needs the user, and the result has none of its changes.
   */
  readonly is: (typeof ITEM_OUTCOMES)[number];
  /** The id of the item that a duplicate repeats, or for which an open item waits. */
  readonly of?: string;
  /** Why it is not simply done. For an open item, the question for the user, with any recommendation. */
  readonly reason?: string;
}

/** What a coder says about an item. An imported issue has the id of its task. */
export interface ItemClaim extends ItemOutcome {
  readonly id: string;
}

/** What makes a criterion an item. The text of the criterion is then only a title, and the goal has the wish. */
export interface PlannedItem {
  /** The GitHub issue that it stands for, as `OWNER/NAME#NUMBER`. */
  readonly source?: string;
  /** The planner's claim about an item that needs no task. */
  readonly outcome?: ItemOutcome;
}

/** A commit with work on an item, and the bare id of the task that has added it. */
export interface ItemCommit {
  readonly commit: string;
  readonly task: string;
}

/** A commit that an item needs. */
export interface NeededCommit extends ItemCommit {
  /** The id of the item to which it belongs. Absent for groundwork. */
  readonly item?: string;
}

export const PROOF_OUTCOMES = ['fail-without', 'pass-without', 'not-run', 'absent', 'inconclusive'] as const;

/** Whether the tests in the commits of an item show that its change is needed. */
export interface TestProof {
  /**
   * - `fail-without`: one of them fails on the source of the base.
   * - `pass-without`: those that run pass there too.
   * - `not-run`: `verify` skips them all, or does not collect them.
   * - `absent`: the commits change no test.
   */
  readonly outcome: (typeof PROOF_OUTCOMES)[number];
  /** The names of tests, at most `MAX_EVIDENCE_ITEMS`: with `fail-without` those that fail, and otherwise those that have not run. */
  readonly names: readonly string[];
}

/** A proof in the report of a tester. */
export interface ItemProof extends TestProof {
  readonly item: string;
}

/** Why a run has given up on an item that no check has found unmet. */
export type ItemCause =
  /** The maintainer has closed its issue or its pull request. */
  | { readonly kind: 'dismissed' }
  /** It changes a workflow, which the token may not push. */
  | { readonly kind: 'unpushable' }
  /** A time limit has cancelled one of its tasks. The next night takes it without the user. */
  | { readonly kind: 'time-limit' }
  /** It needs the items with these ids, which were taken out. */
  | { readonly kind: 'needs'; readonly items: readonly string[] };

/** An item of a run, and what has become of it. The fields of its state are written from an `ItemState`. */
export interface ItemJson extends Pick<ItemOutcome, 'of' | 'reason'>, Pick<PlannedItem, 'source'> {
  readonly id: string;
  readonly title: string;
  /**
   * One of the outcomes, or:
   * - `unmet`: it was tried or dropped, and is not done.
   * - `reverted`: a user has taken its work out again.
   * - `pending`: one of its tasks is unfinished.
   */
  readonly state: Exclude<ItemOutcome['is'], 'partial'> | 'pending' | 'reverted' | 'unmet';
  /** What the tester ran and saw. Absent if no tester has judged the item, so that its state is only a claim. */
  readonly evidence?: string;
  /** Present if that verdict was carried from an earlier result: the commit on which it was reached. */
  readonly triedIn?: string;
  /** Present if it is unmet because of known damage: the summaries of those findings. */
  readonly damage?: readonly string[];
  /** Present if earlier tests fail as part of that damage: the keys by which an acceptance names them. */
  readonly brokenTests?: readonly string[];
  /** Present if the run has given up on it for such a cause, which `reason` then has in words. */
  readonly cause?: ItemCause;
  /** Present if it is done, and its tests were tried on the base during a check. */
  readonly tests?: TestProof;
  /** The bare ids of the tasks that were to do it, and of those that were to repair it while it was unmet. */
  readonly tasks: readonly string[];
  /** Its commits in the result, oldest first. One that another item has too is shared. Absent if there are none. */
  readonly commits?: readonly ItemCommit[];
  /** The commits of other items and of groundwork that it needs. Without `commits`, they do its work. Absent if there are none. */
  readonly needs?: readonly NeededCommit[];
  /**
   * Present only with `unfinished: skip`, if the item is no part of what the run is to check and land next.
   * - `landed`: it has landed while other tasks were left.
   * - `skipped`: the result has none of its work, and lands without it.
   * - `to-take-out`: it stays unmet, and its work has yet to leave the result.
   */
  readonly delivery?: 'landed' | 'skipped' | 'to-take-out';
  /** The bare id of the latest task that has taken its work out of the result. `commits` still has that work. */
  readonly takenOutBy?: string;
  /** With `prPerItem`, the URL of its pull request. Absent if it has none. */
  readonly pullRequest?: string;
  /** Present if a follow-up has taken the item over: the id of its run, to which the other fields belong. */
  readonly run?: string;
  /** The open findings of that `run` about it, with ids such as `RUN/parser#2`. Absent if there are none. */
  readonly findings?: readonly Finding[];
  /** Present if a later night has tried its issue again: the latest such run, and its pull request. Readers add it. */
  readonly laterAttempt?: { readonly run: string; readonly pullRequest?: string };
}

/** Whether an outcome or a state says that the run is to build nothing for its item. */
export function needsNoWork(state: ItemJson['state'] | ItemOutcome['is']): state is 'duplicate' | 'no-change' | 'open' {
  return state === 'duplicate' || state === 'no-change' || state === 'open';
}

/** Whether a time limit has left the item for the next night. */
export function isOutOfTime({ cause }: ItemJson): boolean {
  return cause?.kind === 'time-limit';
}

/** The answer with which a user accepts the `damage` of an item. */
export const ACCEPTING_ANSWER = 'accept';

/** The `source` of a task that continues an open item with the user's answer. */
export function formatAnswerSource(itemId: string): string {
  return `item:${itemId}`;
}

/** Whether a task continues an open item. */
export function isItemAnswer({ source }: { readonly source?: string | null }): boolean {
  return source?.startsWith(formatAnswerSource('')) === true;
}

/** The claims of several answers, oldest first. The last about each item counts. Undefined if there is none. */
export function joinClaims(...lists: readonly (readonly ItemClaim[] | undefined)[]): readonly ItemClaim[] | undefined {
  const latest = new Map(lists.flatMap((list) => list ?? []).map((claim) => [claim.id, claim]));
  return latest.size === 0 ? undefined : [...latest.values()].slice(-MAX_ITEMS);
}
