/** Divides the selected issues into those that can be planned, and those that are skipped. */

import { type GithubSource, type SelectedIssues, toGithubSource } from '#integrations/import/github.ts';
import type { Issue } from '#integrations/import/github-issues.ts';
import { planImport } from '#integrations/import/plan.ts';
import { type SkippedItem, sourceOf } from '#integrations/import/source.ts';
import { describeStanding } from '#views/issue-standing.ts';
import { type IssueRecords, listProposedIssues } from '../read/issue-records.ts';

/** An issue that can be planned. */
export interface ReadyIssue {
  /** The ids of its item, and of those that must be done first. */
  readonly id: string;
  readonly needs: readonly string[];
  readonly issue: Issue;
}

/** The issues that are ready and trusted, and the others, which include those that need one of the others. */
export function listCandidates(
  read: SelectedIssues,
  records: IssueRecords,
): {
  readonly candidates: readonly ReadyIssue[];
  readonly leftOut: readonly SkippedItem[];
  readonly source: GithubSource;
} {
  const source = withOnlyReady(toGithubSource(read, listProposedIssues(records)), records);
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

/** Skips the issues that are not ready. One that is delivered blocks no other. */
function withOnlyReady(parsed: GithubSource, records: IssueRecords): GithubSource {
  const refused = new Set(parsed.leftOut.map(({ key }) => key));
  const skipped = new Map<string, SkippedItem>();
  const done = new Set(parsed.done);
  for (const [number, record] of records) {
    const key = String(number);
    // News would not bring back an issue that is also skipped for its author.
    if (record.state === 'ready' || (record.state === 'waits' && refused.has(key))) continue;
    const isTaken = record.state === 'in-run' || record.state === 'in-planning';
    skipped.set(key, {
      key,
      why: describeStanding(record),
      ...(!isTaken && { remedy: `--issue ${key}` }),
      ...(record.state === 'waits' && { isWaiting: true }),
    });
    if (record.state === 'delivered') done.add(key);
  }
  const isLeft = ({ key }: { readonly key: string }): boolean => !skipped.has(key);
  const leftOut = [...parsed.leftOut.filter(isLeft), ...skipped.values()];
  return { ...parsed, done, items: parsed.items.filter(isLeft), leftOut };
}
