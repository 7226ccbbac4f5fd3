/** The table that goes with the closing message. Its texts are plain, because a cell has rules of its own. */

import { type ItemJson, isOutOfTime, type TestProof } from '#domain/item/item.ts';
import { hasState, isClaimed } from '#domain/item/item-state.ts';
import { findProposedCommit, type ItemPull } from '#domain/item/pulls.ts';
import { nameItem, withItemNames } from '../item-names.ts';
import { explainItem, formatCommits, outcomeText, type ReportedItem } from '../item-report.ts';

export interface IssueRow {
  readonly item: ItemJson;
  readonly name: string;
  /** The abbreviated ids of its commits in the result. */
  readonly commits: string;
  /** The subject of the first of its commits that the fewest items share, or else its title. */
  readonly change: string;
  /** What has become of it. Empty if it is simply done. */
  readonly outcome: string;
  /** What its tests prove, or why it is not done. */
  readonly evidence: string;
  /** Whether the message says that too, because the item needs the user or is no longer wanted. */
  readonly isExplained: boolean;
}

const PROOFS: Readonly<Record<TestProof['outcome'], string>> = {
  'fail-without': 'tests fail without it',
  'pass-without': 'tests pass without it',
  'not-run': 'tests did not run',
  absent: 'no tests',
  inconclusive: 'unknown if tests fail without it',
};

interface TableContext {
  /** All items of the backlog. */
  readonly items: readonly ItemJson[];
  /** The pull requests of items, whose commits are named instead of those of the result. */
  readonly pulls?: readonly ItemPull[] | undefined;
  /** The subjects of commits, by their ids. */
  readonly subjects: ReadonlyMap<string, string> | undefined;
}

/** One row for each item. The done ones come first. */
export function listIssueRows(
  reported: readonly ReportedItem[],
  { items, pulls, subjects }: TableContext,
): readonly IssueRow[] {
  const sorted = reported.toSorted((a, b) => Number(hasState(b.item, 'done')) - Number(hasState(a.item, 'done')));
  const sharers = new Map<string, number>();
  for (const { commit } of reported.flatMap(({ item }) => item.commits ?? []))
    sharers.set(commit, (sharers.get(commit) ?? 0) + 1);
  return sorted.map((entry) => {
    const { hasLandedEarly, isDismissed, item, needsUser, wait } = entry;
    const list = hasState(item, 'taken-out') ? [] : (item.commits ?? []);
    const [own] = list.toSorted((one, other) => (sharers.get(one.commit) ?? 0) - (sharers.get(other.commit) ?? 0));
    const proof = item.tests ? PROOFS[item.tests.outcome] : '';
    const isDone = hasState(item, 'done');
    return {
      item,
      name: nameItem(item.id, items),
      commits: formatCommits(list.map((one) => ({ ...one, commit: findProposedCommit(pulls, one.commit) }))),
      change: (isDone && subjects?.get(own?.commit ?? '')) || item.title,
      outcome: isDone && !isClaimed(item) && !hasLandedEarly ? '' : withItemNames(outcomeText(entry), items),
      evidence: isDone ? proof : withItemNames(wait?.reason ?? explainOutcome(item) ?? '', items),
      isExplained: needsUser || isDismissed || isOutOfTime(item),
    };
  });
}

/** Why an item is not done. What the tester saw of a reverted one no longer holds. */
function explainOutcome(item: ItemJson): string | undefined {
  if (hasState(item, 'reverted')) return item.reason;
  return (hasState(item, 'duplicate', 'no-change') ? item.reason : undefined) ?? explainItem(item);
}
