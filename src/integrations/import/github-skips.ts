/** The reasons to leave an issue alone that GitHub itself shows. They are checked when it is planned, and before its work is delivered. */

import { type Issue, nodesOf } from './github-issues.ts';
import { labelsAmong } from './github-trust.ts';

export interface SkipReason {
  readonly kind: 'assigned' | 'closed' | 'linked' | 'unlabelled';
  /** A clause that follows the name of the issue. */
  readonly text: string;
}

/**
 * Why an issue is no longer wanted, or is someone else's. `labels` are those by which it was selected: GitHub finds them in its
 * search index, which can lag behind the issue. A field that was not read gives no reason.
 */
export function listSkipReasons(issue: Issue, labels: readonly string[]): readonly SkipReason[] {
  const { assignees, closedByPullRequestsReferences: linked, state, stateReason } = issue;
  const closing = stateReason ? ` as ${stateReason.toLowerCase().replace('_', ' ')}` : '';
  const lost = issue.labels ? labels.filter((name) => labelsAmong(issue, [name]).length === 0) : [];
  const others = nodesOf(assignees).flatMap(({ isViewer, login }) => (isViewer ? [] : login));
  const pull = nodesOf(linked).find((one) => one.state === 'OPEN');
  const reasons: SkipReason[] = [];
  if (state !== 'OPEN') reasons.push({ kind: 'closed', text: `was closed${closing}` });
  for (const name of lost) reasons.push({ kind: 'unlabelled', text: `has lost the label "${name}"` });
  if (others.length > 0) reasons.push({ kind: 'assigned', text: `is assigned to ${others.join(', ')}` });
  if (pull !== undefined) reasons.push({ kind: 'linked', text: `has an open pull request, #${pull.number}` });
  return reasons;
}
