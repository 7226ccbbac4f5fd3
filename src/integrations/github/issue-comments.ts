/** Writes the outcomes of tries on their issues. The records in our earlier comments decide what is left to write, so it can be repeated. */

import { SwarmError } from '#base/errors/errors.ts';
import { sleep } from '#base/time/abortable-wait.ts';
import type { Millis } from '#base/values/ids.ts';
import { parseIssueSource } from '#base/values/issue-source.ts';
import type { IssueTry } from '#domain/item/issue-try.ts';
import { ghErrorOf, tryGh } from '../import/gh.ts';
import { Permissions } from '../import/github-access.ts';
import { fetchIssues, type Issue } from '../import/github-issues.ts';
import { queryRepository, type Repository } from '../import/github-repository.ts';
import type { Tool } from '../import/tool.ts';
import { formatOutcomeComment } from '../issues/outcome-comment.ts';
import { findRecordComments, listOwnComments, type RecordTrust } from '../issues/own-comments.ts';
import { findTryRecord, listRecordedTries } from '../issues/try-record.ts';
import { graphqlArguments } from './graphql.ts';
import { REPLY } from './queries.ts';

export interface CommentOptions {
  readonly gh: Tool;
  readonly repository: Repository;
  /** The pause between two writes. */
  readonly pauseMs: Millis;
  readonly signal: AbortSignal;
}

/** What has been written on an issue. `edited`: only the record of our last comment has changed, which notifies no one. */
export type CommentResult = { readonly number: number } & (
  | { readonly kind: 'added' | 'edited' }
  | { readonly kind: 'refused'; readonly reason: string }
);

/** A new comment on the issue `id`, or a new text for the comment `id`. */
interface Write {
  readonly kind: 'added' | 'edited';
  readonly id: string;
  readonly number: number;
  readonly body: string;
}

/**
 * Comments on the open issues of `tries`, unless they know the outcome already, or the user cannot push to their repository.
 *
 * @throws SwarmError if GitHub cannot be read or stays unavailable.
 */
export async function* commentOnIssues(
  tries: readonly IssueTry[],
  options: CommentOptions,
): AsyncGenerator<CommentResult> {
  const { gh, pauseMs, repository, signal } = options;
  const byNumber = new Map(tries.map((issueTry) => [Number(parseIssueSource(issueTry.source)?.number), issueTry]));
  const issues = await fetchIssues(gh, repository, { numbers: [...byNumber.keys()], fields: ['id', 'comments'] });
  const permissions = new Permissions(gh, repository);
  await permissions.load(issues.flatMap((issue) => [...findRecordComments(issue).keys()]));
  const writes = issues.flatMap((issue) => {
    const issueTry = issue.state === 'OPEN' ? byNumber.get(issue.number) : undefined;
    return (issueTry && planWrite(issueTry, issue, { path: repository.path, permissions })) ?? [];
  });
  if (writes.length === 0 || !(await mayPush(options))) return;
  for (const write of writes) {
    if (signal.aborted) throw new SwarmError('STOPPED', 'interrupted');
    const result = await send(write, options);
    yield result;
    if (result.kind !== 'refused' && write !== writes.at(-1)) await sleep(pauseMs, signal);
  }
}

/** What an issue lacks of a try. Undefined if our last comment records that try, or a later one. */
function planWrite(issueTry: IssueTry, issue: Issue, place: RecordTrust): Write | undefined {
  const { number } = issue;
  const body = formatOutcomeComment(issueTry, place.path);
  const added = { kind: 'added', id: issue.id ?? '', number, body } as const;
  const [last, record] = [listOwnComments(issue, place).at(-1), findTryRecord(body)];
  if (last === undefined || record === undefined) return added;
  const { comment, issueTry: told } = last;
  if (told.startedAt > issueTry.startedAt) return undefined;
  // A record shortens the account, so it is compared with another record.
  const [next] = listRecordedTries(record, { path: place.path, createdAt: comment.createdAt });
  const isSame = (['outcome', 'of', 'account', 'refusal'] as const).every((field) => told[field] === next?.[field]);
  if (isSame && told.startedAt === issueTry.startedAt) return undefined;
  if (!isSame || !comment.viewerDidAuthor || !comment.id) return added;
  // Without the newer reading of the issue, a fresh clone would take the same news for new every night.
  const text = comment.body.replace(findTryRecord(comment.body)?.line ?? '', '').trim();
  return { kind: 'edited', id: comment.id, number, body: `${record.line}\n\n${text}` };
}

/** Whether the user can push to the repository. GitHub reports no permission for an app, so that one just tries. */
async function mayPush({ gh, repository }: CommentOptions): Promise<boolean> {
  const { error, found } = await queryRepository(gh, repository, 'viewerPermission');
  if (found === undefined) throw error;
  return found.viewerPermission !== 'READ' && found.viewerPermission !== 'TRIAGE';
}

async function send({ body, id, kind, number }: Write, { gh, repository }: CommentOptions): Promise<CommentResult> {
  const query = kind === 'added' ? REPLY.conversation.add : REPLY.conversation.update;
  const findEarlier = async (): Promise<string | undefined> => {
    const [issue] = await fetchIssues(gh, repository, { numbers: [number], fields: ['comments'] });
    const records = issue === undefined ? [] : [...findRecordComments(issue).values()];
    return records.some(({ line }) => body.includes(line)) ? '' : undefined;
  };
  const input = JSON.stringify({ query, variables: { id, body } });
  const result = await tryGh(gh, graphqlArguments(repository.host), { findEarlier, input });
  return result.exitCode === 0 ? { kind, number } : { kind: 'refused', number, reason: ghErrorOf(result).message };
}
