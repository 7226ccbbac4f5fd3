/** The names of GitHub issues in the `source` of tasks and items. */

/** Matches the source of an issue. The origin of any other imported task is a file. */
const ISSUE_SOURCE = /^((?:[\w.:-]+\/)?([\w-]+\/[\w.-]+))(?<!\.(?:md|markdown|txt|jsonl?))#(\d+)$/i;

/** An issue on GitHub. */
export interface IssueName {
  /** `OWNER/NAME`, with the host before it if that is not github.com. */
  readonly path: string;
  /** `OWNER/NAME` */
  readonly repository: string;
  readonly number: string;
}

/** Undefined if `source` names no issue. */
export function parseIssueSource(source: string | null | undefined): IssueName | undefined {
  const [, path = '', repository = '', number] = ISSUE_SOURCE.exec(source ?? '') ?? [];
  return number === undefined ? undefined : { path, repository, number };
}

/** The address of the web page of an issue. Undefined if `source` names none. */
export function formatIssueUrl(source: string | undefined): string | undefined {
  const issue = parseIssueSource(source);
  return issue && `https://${issue.path === issue.repository ? 'github.com/' : ''}${issue.path}/issues/${issue.number}`;
}

/** The sources of those tasks or items that stand for an issue. */
export function listIssueSources(work: readonly { readonly source?: string | null }[]): readonly string[] {
  return work.flatMap(({ source }) => (source && parseIssueSource(source) ? source : []));
}
