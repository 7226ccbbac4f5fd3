/** The table that goes with the closing message. Its texts are plain, because a cell has rules of its own. */

import { listSharingItems } from '#domain/item/collect.ts';
import type { ItemJson } from '#domain/item/item.ts';
import { hasState } from '#domain/item/item-state.ts';
import { findProposedCommit, type ItemPull } from '#domain/item/pulls.ts';
import { nameItem } from '../item-names.ts';
import { explainItem, formatCommits, outcomeText, type ReportedItem } from '../item-report.ts';
import type { Report } from '../report-facts.ts';
import type { GitFacts } from './git-facts.ts';
import { withReaderNames } from './names.ts';

export interface IssueRow {
  readonly item: ItemJson;
  readonly name: string;
  /** The abbreviated ids of its commits in the result. */
  readonly commits: string;
  readonly change: string;
  /** What has become of it, and why. Both are empty if it is simply done. */
  readonly outcome: string;
  readonly reason: string;
}

/** A commit of the result that belongs to no item, such as groundwork. */
export interface OtherCommit {
  /** Abbreviated. */
  readonly id: string;
  readonly subject: string;
}

/** The pull requests of items, whose commits are named instead of those of the result. */
type Pulls = readonly ItemPull[] | undefined;

/** One row for each of the `reported` items. The done ones come first. */
export function listIssueRows(
  reported: readonly ReportedItem[],
  { git, pulls, report }: { readonly git: GitFacts; readonly pulls: Pulls; readonly report: Report },
): readonly IssueRow[] {
  const items = report.items.map(({ item }) => item);
  const sorted = reported.toSorted((a, b) => Number(hasState(b.item, 'done')) - Number(hasState(a.item, 'done')));
  const isPartlyLanded =
    new Set(reported.flatMap((one) => (hasState(one.item, 'done') ? one.hasLandedEarly : []))).size > 1;
  return sorted.map((entry) => {
    const { hasLandedEarly, item, wait } = entry;
    const list = listKeptCommits(item).map((one) => ({ ...one, commit: findProposedCommit(pulls, one.commit) }));
    const row = {
      item,
      name: nameItem(item.id, items),
      commits: formatCommits(list),
      change: describeChange(item, { git, items }),
    };
    if (hasState(item, 'done'))
      return { ...row, outcome: isPartlyLanded && !hasLandedEarly ? 'not landed yet' : '', reason: '' };
    const outcome = wait ? 'waits for you' : withReaderNames(outcomeText(entry), report);
    return { ...row, outcome, reason: withReaderNames(wait?.cause ?? explainOutcome(item) ?? '', report) };
  });
}

/** The commits of the result that the row of no item has. */
export function listOtherCommits(
  { items }: Report,
  { git, pulls }: { readonly git: GitFacts; readonly pulls: Pulls },
): readonly OtherCommit[] {
  const listed = new Set(items.flatMap(({ item }) => listKeptCommits(item).map(({ commit }) => commit)));
  return [...git.commits].flatMap(([id, { subject }]) =>
    listed.has(id) ? [] : { id: findProposedCommit(pulls, id).slice(0, 8), subject },
  );
}

/**
 * The planner's title of an item says what now holds. An issue on GitHub keeps the title of its reporter, so the subject of its
 * first own commit is taken, without the reference to the issue.
 */
function describeChange(
  item: ItemJson,
  { git, items }: { readonly git: GitFacts; readonly items: readonly ItemJson[] },
): string {
  if (item.source === undefined || !hasState(item, 'done')) return item.title;
  const shared = listSharingItems(item, items).flatMap(({ commits = [] }) => commits.map(({ commit }) => commit));
  const own = item.commits?.find(({ commit }) => !shared.includes(commit));
  return git.commits.get(own?.commit ?? '')?.subject.replace(/ \(\S*#\d+\)$/, '') || item.title;
}

function listKeptCommits(item: ItemJson): NonNullable<ItemJson['commits']> {
  return hasState(item, 'taken-out') ? [] : (item.commits ?? []);
}

/** Why an item is not done. What the tester saw of a reverted one no longer holds. */
function explainOutcome(item: ItemJson): string | undefined {
  if (hasState(item, 'reverted')) return item.reason;
  return (hasState(item, 'duplicate', 'no-change') ? item.reason : undefined) ?? explainItem(item);
}
