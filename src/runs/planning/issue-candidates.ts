/** Divides the selected issues into those that can be planned, and those that are skipped. */

import type { IssueRecord } from '#domain/item/issue-record.ts';
import { type GithubSource, type SelectedIssues, toGithubSource } from '#integrations/import/github.ts';
import type { Issue } from '#integrations/import/github-issues.ts';
import { planImport } from '#integrations/import/plan.ts';
import { type SkippedItem, sourceOf } from '#integrations/import/source.ts';
import type { OpenProposal } from '#integrations/issues/open-proposals.ts';
import { describeStanding } from '#views/issue-standing.ts';
import { type IssueRecords, listProposedIssues } from '../read/issue-records.ts';

/** An issue that can be planned. */
export interface ReadyIssue {
  /** The ids of its item, and of those that must be done first. */
  readonly id: string;
  readonly needs: readonly string[];
  readonly issue: Issue;
}

/**
 * The issues that are ready and trusted, and the others, which include those that need one of the others. A plan that adds to the
 * pull request `extended` takes only the named issues of that.
 */
export function listCandidates(
  read: SelectedIssues,
  records: IssueRecords,
  extended?: OpenProposal,
): {
  readonly candidates: readonly ReadyIssue[];
  readonly leftOut: readonly SkippedItem[];
  readonly source: GithubSource;
} {
  const parsed = toGithubSource(read, listProposedIssues(records));
  const source = withOnlyReady(parsed, { extended, named: read.selection.numbers, records });
  const { added, leftOut } = planImport(source, [], new Map());
  const sources = new Set(added.map((task) => task.source));
  const issues = new Map(source.issues.map((issue) => [String(issue.number), issue]));
  const candidates = source.items.flatMap(({ after, key }) => {
    const issue = sources.has(sourceOf(source.origin, key)) ? issues.get(key) : undefined;
    const needs = after.filter((other) => !source.done.has(other)).map((other) => `item-${other}`);
    return issue === undefined ? [] : { id: `item-${key}`, needs, issue };
  });
  return { candidates, leftOut, source };
}

interface Readiness {
  readonly extended: OpenProposal | undefined;
  readonly named: readonly number[];
  readonly records: IssueRecords;
}

/** Skips the issues that are not ready. One that is delivered blocks no other. */
function withOnlyReady(parsed: GithubSource, { extended, named, records }: Readiness): GithubSource {
  const refused = new Set(parsed.leftOut.map(({ key }) => key));
  const skipped = new Map<string, SkippedItem>();
  const done = new Set(parsed.done);
  for (const [number, record] of records) {
    const key = String(number);
    const skip = findSkip(record, { key, isNamed: named.includes(number) });
    const isExtended = named.includes(number) && extended?.issues.includes(number);
    // News would not bring back an issue that is also skipped for its author or its assignee.
    if (skip !== undefined && !(skip.isWaiting && refused.has(key))) skipped.set(key, skip);
    else if (extended !== undefined && !isExtended && !refused.has(key))
      skipped.set(key, { key, why: `is left for another plan, because this one adds to ${extended.url}` });
    if (record.state === 'delivered') done.add(key);
  }
  const isLeft = ({ key }: { readonly key: string }): boolean => !skipped.has(key);
  const leftOut = [...parsed.leftOut.filter(isLeft), ...skipped.values()];
  return { ...parsed, done, items: parsed.items.filter(isLeft), leftOut };
}

/** Why an issue is skipped for its earlier tries. While one is in an open pull request, no news brings the issue back. */
function findSkip(
  record: IssueRecord,
  { isNamed, key }: { readonly isNamed: boolean; readonly key: string },
): SkippedItem | undefined {
  if (record.state === 'in-run' || record.state === 'in-planning') return { key, why: describeStanding(record) };
  const issueTry = isNamed ? undefined : record.history.findLast(({ fate }) => fate === 'in-review');
  if (issueTry !== undefined) return { key, why: describeStanding({ state: 'in-review', issueTry }), isProposed: true };
  if (record.state === 'ready') return undefined;
  return {
    key,
    why: describeStanding(record),
    remedy: `--issue ${key}`,
    ...(record.state === 'waits' && { isWaiting: true }),
  };
}
