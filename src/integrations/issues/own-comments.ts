/** Tells our comments on an issue from those of people. Under the user's login both have the same author, so the record decides. */

import type { IssueTry } from '#domain/item/issue-try.ts';
import type { Permissions } from '../import/github-access.ts';
import { type Issue, type IssueComment, nodesOf } from '../import/github-issues.ts';
import { findTryRecord, listRecordedTries, type TryRecord } from './try-record.ts';

/**
 * The comments that have a record about their issue, oldest first, whoever has written them. A later comment that has the same
 * record in another text is an answer into which someone has pasted ours.
 */
export function findRecordComments({
  comments,
  number,
}: Pick<Issue, 'comments' | 'number'>): ReadonlyMap<IssueComment, TryRecord> {
  const found = new Map<IssueComment, TryRecord>();
  const originals = new Map<string, string>();
  for (const comment of nodesOf(comments)) {
    const record = findTryRecord(comment.body);
    if (record === undefined || !(number in record.issues)) continue;
    const { author, body, lastEditedAt, viewerDidAuthor } = comment;
    if ((originals.get(record.line) ?? body) !== body) continue;
    found.set(comment, record);
    // A stranger can edit our record into an older comment, which must not turn ours into the copy.
    if (!lastEditedAt || viewerDidAuthor || author?.__typename === 'Bot') originals.set(record.line, body);
  }
  return found;
}

/**
 * Our comments on an issue of the repository `path`, oldest first, each with the try that it records. Hidden ones count too.
 * As with a pull request, the author must be the user, a person with write access or an app. An app may repeat the words of
 * a stranger, so its comment must start with the record. The permissions of the authors must be loaded.
 */
export function listOwnComments(
  issue: Pick<Issue, 'comments' | 'number'>,
  { path, permissions }: { readonly path: string; readonly permissions: Pick<Permissions, 'canWrite'> },
): readonly { readonly comment: IssueComment; readonly issueTry: IssueTry }[] {
  return [...findRecordComments(issue)].flatMap(([comment, record]) => {
    const { author, body, createdAt } = comment;
    const isTrusted = author?.__typename === 'Bot' ? body.startsWith(record.line) : permissions.canWrite(comment);
    const own = { ...record, issues: { [issue.number]: record.issues[issue.number] } };
    return isTrusted ? listRecordedTries(own, { path, createdAt }).map((issueTry) => ({ comment, issueTry })) : [];
  });
}
