/** Reads what people have done to issues, as far as it can be news. */

import { sha256Of } from '#base/shell/digest.ts';
import type { IssueActivity } from '#domain/item/issue-mark.ts';
import type { IssueTry } from '#domain/item/issue-try.ts';
import { type SelectedIssues, splitLabels } from '../import/github.ts';
import { fetchIssues, type Issue, nodesOf } from '../import/github-issues.ts';
import { sourceOfIssue } from '../import/github-repository.ts';
import { listShownComments } from '../import/github-trust.ts';
import { findRecordComments, listOwnComments } from './own-comments.ts';

/** Those of the issues with these numbers that are not selected, with their state and comments. @throws SwarmError if GitHub fails. */
export function fetchAwaitedIssues(
  { gh, repository, selected }: SelectedIssues,
  awaited: readonly number[],
): Promise<readonly Issue[]> {
  const open = new Set(selected.map(({ number }) => number));
  const numbers = [...new Set(awaited)].filter((number) => !open.has(number));
  return fetchIssues(gh, repository, { fields: ['stateReason', 'closedAt', 'reopened', 'comments'], numbers });
}

/** The tries that our comments on `issues` record. `apps` have opened our pull requests. @throws SwarmError if GitHub fails. */
export async function readCommentedTries(
  { permissions, repository: { path } }: SelectedIssues,
  issues: readonly Issue[],
  apps: readonly string[],
): Promise<readonly IssueTry[]> {
  await permissions.load(issues.flatMap((issue) => [...findRecordComments(issue).keys()]));
  return issues.flatMap((issue) => listOwnComments(issue, { apps, path, permissions }).map(({ issueTry }) => issueTry));
}

/**
 * The activity of the selected issues, and the state of the `others`, by source.
 *
 * @throws SwarmError if GitHub fails.
 */
export async function readActivities(
  read: SelectedIssues,
  others: readonly Issue[],
): Promise<ReadonlyMap<string, IssueActivity>> {
  const { permissions, repository, selected } = read;
  await permissions.load(selected.flatMap(listShownComments));
  return new Map(
    [...selected, ...others].map((issue) => [sourceOfIssue(repository, issue.number), toActivity(issue, read)]),
  );
}

/** The numbers of the blockers and sub-issues of an issue that are in its own repository. */
export function listNeededIssues(
  { blockedBy, subIssues }: Issue,
  { repository: { name, owner } }: Pick<SelectedIssues, 'repository'>,
): readonly number[] {
  const relations = [...nodesOf(blockedBy), ...nodesOf(subIssues)];
  return relations.flatMap(({ number, repository }) => (repository.nameWithOwner === `${owner}/${name}` ? number : []));
}

function toActivity(issue: Issue, read: SelectedIssues): IssueActivity {
  const { body, closedAt, events, state, stateReason, timelineItems, title } = issue;
  const { permissions, repository, selection } = read;
  const selecting = splitLabels(selection.label).map((name) => name.toLowerCase());
  const trusted = listShownComments(issue).filter((comment) => permissions.canWrite(comment));
  return {
    text: sha256Of(`${title}\n${body}`).slice(0, 16),
    comments: trusted.map(({ createdAt, lastEditedAt }) => lastEditedAt || createdAt),
    labels: nodesOf(events).flatMap(({ createdAt: at, label }) =>
      label ? { at, isSelecting: selecting.includes(label.name.toLowerCase()) } : [],
    ),
    reopenedAt: nodesOf(timelineItems)[0]?.createdAt,
    completedAt: state === 'CLOSED' && (stateReason ?? 'COMPLETED') === 'COMPLETED' ? closedAt : undefined,
    needs: listNeededIssues(issue, read).map((number) => sourceOfIssue(repository, number)),
  };
}
