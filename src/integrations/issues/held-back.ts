/** Decides which finished work must not be delivered, because its issue would be skipped if it were planned now. Pure. */

import type { ItemJson } from '#domain/item/item.ts';
import { hasState, itemState } from '#domain/item/item-state.ts';
import { type Issue, nodesOf } from '../import/github-issues.ts';
import { listSkipReasons } from '../import/github-skips.ts';
import type { OpenProposal } from './open-proposals.ts';

/** Our open pull requests: those of the result that is about to be delivered, and the others. */
export type DividedProposals = Readonly<Record<'others' | 'own', readonly OpenProposal[]>>;

interface HoldFacts extends DividedProposals {
  /** The labels by which the issue was selected. An issue without any was named by the user. */
  readonly labels: readonly string[];
  /** Whether the user has asked for the item during or after its run. */
  readonly isRequested: boolean;
}

/**
 * Why the work on `item` is held back, as clauses that follow the name of its `issue`. The user's word overrides the reasons
 * that concern other people, but gives no issue a second pull request of ours.
 */
export function listHoldReasons(item: ItemJson, issue: Issue, facts: HoldFacts): readonly string[] {
  const { isRequested, labels, others, own } = facts;
  const isDue = hasState(item, 'done') && itemState(item).delivery === 'with-run' && item.pullRequest === undefined;
  const linked = nodesOf(issue.closedByPullRequestsReferences).map(({ number }) => number);
  const fixesIssue = ({ issues, number }: OpenProposal): boolean =>
    issues.includes(issue.number) || linked.includes(number);
  if (!isDue || own.some(fixesIssue)) return [];
  const earlier = others.find(({ issues }) => issues.includes(issue.number));
  if (earlier !== undefined) return [`is done in the open pull request ${earlier.url}`];
  if (isRequested) return [];
  return listSkipReasons(issue, labels).flatMap(({ kind, text }) =>
    labels.length > 0 || kind === 'closed' ? text : [],
  );
}
