/** The table that goes with the closing message. Its texts are plain, because a cell has rules of its own. */

import { type ItemJson, needsNoWork, type TestProof } from '#domain/item/item.ts';
import { findProposedCommit, type ItemPull } from '#domain/item/pulls.ts';
import { formatCommits, listItemRows } from '../item-report.ts';
import type { ItemWait } from '../waiting-items.ts';
import { withItemNames } from './names.ts';

export interface IssueRow {
  readonly item: ItemJson;
  /** The abbreviated ids of its commits in the result. */
  readonly commits: string;
  /** The subject of the first of its commits that the fewest items share, or else its title. */
  readonly change: string;
  /** What has become of it. Empty if it is simply done. */
  readonly outcome: string;
  /** What its tests prove, or why it is not done. */
  readonly evidence: string;
  /** Whether the message has that reason too. */
  readonly needsUser: boolean;
}

const PROOFS: Readonly<Record<TestProof['outcome'], string>> = {
  'fail-without': 'tests fail without it',
  'pass-without': 'tests pass without it',
  'not-run': 'tests did not run',
  absent: 'no tests',
  inconclusive: 'unknown if tests fail without it',
};

interface TableContext {
  readonly waits: ReadonlyMap<ItemJson, ItemWait | undefined>;
  readonly marksLanded: boolean;
  /** The pull requests of items, whose commits are named instead of those of the result. */
  readonly pulls?: readonly ItemPull[] | undefined;
  /** The subjects of commits, by their ids. */
  readonly subjects: ReadonlyMap<string, string> | undefined;
}

/** One row for each item. The done ones come first. */
export function listIssueRows(
  items: readonly ItemJson[],
  { pulls, subjects, ...context }: TableContext,
): readonly IssueRow[] {
  const rows = new Map(listItemRows(items, { ...context, runId: '' }).map((row) => [row.label, row]));
  const sorted = items.toSorted((one, other) => Number(other.state === 'done') - Number(one.state === 'done'));
  const sharers = new Map<string, number>();
  for (const { commit } of items.flatMap(({ commits = [] }) => commits))
    sharers.set(commit, (sharers.get(commit) ?? 0) + 1);
  return sorted.map((item) => {
    const { commits: { list = [] } = {}, evidence, needsUser = false, outcome } = rows.get(item.id) ?? {};
    const [own] = list.toSorted((one, other) => (sharers.get(one.commit) ?? 0) - (sharers.get(other.commit) ?? 0));
    const isDone = item.state === 'done';
    const reason = context.waits.get(item)?.reason ?? explainOutcome(item, evidence) ?? '';
    return {
      item,
      commits: formatCommits(list.map((one) => ({ ...one, commit: findProposedCommit(pulls, one.commit) }))),
      change: (isDone && subjects?.get(own?.commit ?? '')) || item.title,
      outcome: outcome?.text === 'done' ? '' : withItemNames(outcome?.text ?? '', items),
      evidence: isDone ? (item.tests ? PROOFS[item.tests.outcome] : '') : withItemNames(reason, items),
      needsUser,
    };
  });
}

/** Why an item is not done. What the tester saw of a reverted one no longer holds. */
function explainOutcome({ reason, state }: ItemJson, evidence: string | undefined): string | undefined {
  if (state === 'reverted') return reason;
  return (needsNoWork(state) ? reason : undefined) ?? evidence;
}
