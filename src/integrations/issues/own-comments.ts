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
    const { body, lastEditedAt } = comment;
    if ((originals.get(record.line) ?? body) !== body) continue;
    found.set(comment, record);
    // A stranger can edit our record into an older comment, which must not turn ours into the copy.
    if (!lastEditedAt || isByViewerOrActions(comment)) originals.set(record.line, body);
  }
  return found;
}

function isByViewerOrActions({ author, viewerDidAuthor }: IssueComment): boolean {
  return viewerDidAuthor || (author?.__typename === 'Bot' && author.login === 'github-actions');
}

/** What decides whether the record in a comment counts. */
export interface RecordTrust {
  /** The repository of the issue. */
  readonly path: string;
  /** It must have loaded the authors of the comments. */
  readonly permissions: Pick<Permissions, 'canWrite'>;
  /** The logins of the apps that have opened our pull requests. */
  readonly apps?: readonly string[];
}

/** Our comments on an issue, oldest first, each with the try that it records. Hidden ones count too. */
export function listOwnComments(
  issue: Pick<Issue, 'comments' | 'number'>,
  trust: RecordTrust,
): readonly { readonly comment: IssueComment; readonly issueTry: IssueTry }[] {
  return [...findRecordComments(issue)].flatMap(([comment, record]) => {
    if (!isTrusted(comment, record, trust)) return [];
    const own = { ...record, issues: { [issue.number]: record.issues[issue.number] } };
    const tries = listRecordedTries(own, { path: trust.path, createdAt: comment.createdAt });
    return tries.map((issueTry) => ({ comment, issueTry }));
  });
}

/**
 * Whether the author is a person with write access, or an app that runs nights. Other apps say what strangers tell them to.
 * All workflows are one app, and some repeat a stranger's words, so only a person may have put text above the record of an app.
 */
function isTrusted(comment: IssueComment, record: TryRecord, { apps = [], permissions }: RecordTrust): boolean {
  const { author, body, editor } = comment;
  if (author?.__typename !== 'Bot') return permissions.canWrite(comment);
  const runsNights = isByViewerOrActions(comment) || apps.includes(author.login);
  return runsNights && (body.startsWith(record.line) || editor?.__typename === 'User');
}
