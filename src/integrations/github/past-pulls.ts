/** Reads what has become of the pull requests of earlier runs, and what maintainers have written on them. */

import * as z from 'zod';
import { externalError } from '#base/errors/errors.ts';
import type { PastPullFacts } from '#domain/item/issue-record.ts';
import { isProposalBranch } from '#work/git/place.ts';
import type { Comment } from '../forge.ts';
import { ACTOR, type Authored, actorSchema, type Permissions } from '../import/github-access.ts';
import { nodesOf, PAGE_SIZE, queryNumbered } from '../import/github-issues.ts';
import { queryRepository, type Repository, repositoryAt, sourceOfIssue } from '../import/github-repository.ts';
import { pullNumberIn } from '../import/proposal.ts';
import type { Tool } from '../import/tool.ts';
import { listNamedIssues } from '../issues/references.ts';
import { commentsOf } from './comments.ts';
import { COMMENTS, REVIEWS, THREAD_COMMENTS } from './queries.ts';

export interface PastPull extends PastPullFacts {
  /** Its description. Empty unless the user, a person with write access or an app with a branch in the repository has opened it. */
  readonly body: string;
  /** GitHub's time, in ms. */
  readonly createdAt: number;
  /** The present tip of its base branch. */
  readonly baseTip: string | undefined;
}

interface Access {
  readonly gh: Tool;
  readonly permissions: Permissions;
  /** The repository of the issues. */
  readonly repository: Repository;
}

/** The most pull requests in one query. Each can have 10,000 comments in its threads, and GitHub allows 500,000 nodes. */
const PULLS_PER_REQUEST = 10;
/** How far back `listResultPulls` looks, and how many it returns. */
const MAX_LISTED_PAGES = 5;
const MAX_RESULT_PULLS = 100;

const lastOf = ({ field, selection }: Record<'field' | 'selection', string>): string =>
  `${field}(last: ${PAGE_SIZE}) { pageInfo { hasNextPage endCursor } nodes { ${selection} } }`;

const THREADS = { field: 'reviewThreads', selection: `id path isResolved ${lastOf(THREAD_COMMENTS)}` };
const SELECTION = `state body createdAt isCrossRepository viewerDidAuthor author ${ACTOR} baseRef { target { oid } }
  ${[COMMENTS, REVIEWS, THREADS].map(lastOf).join(' ')}`;

const threadSchema = z.object({
  ...{ id: z.string(), path: z.string(), isResolved: z.boolean() },
  comments: THREAD_COMMENTS.page,
});
const pullSchema = z.object({
  state: z.enum(['OPEN', 'CLOSED', 'MERGED']),
  body: z.string(),
  createdAt: z.string().nullish(),
  isCrossRepository: z.boolean(),
  viewerDidAuthor: z.boolean().catch(false),
  author: actorSchema.catch(null),
  baseRef: z.object({ target: z.object({ oid: z.string() }).nullable() }).nullish(),
  comments: COMMENTS.page.nullish(),
  reviews: REVIEWS.page.nullish(),
  reviewThreads: z.object({ nodes: z.array(threadSchema.nullable()) }).nullish(),
});
type Pull = z.infer<typeof pullSchema>;

/** Stands for a pull request that cannot be read. It counts as open, so that its work is not done twice. */
const UNREADABLE: Pull = { state: 'OPEN', body: '', isCrossRepository: false, viewerDidAuthor: false, author: null };

/** The pull requests with these URLs. @throws SwarmError if GitHub fails. */
export async function readPastPulls(urls: readonly string[], access: Access): Promise<ReadonlyMap<string, PastPull>> {
  const pulls = new Map<string, Pull>();
  const known = [...new Set(urls)].filter((url) => pullNumberIn(url) !== undefined);
  for (const site of new Set(known.map((url) => url.replace(/\d+$/, '')))) {
    const numbers = known.flatMap((url) => (url.startsWith(site) ? Number(pullNumberIn(url)) : []));
    const request = { field: 'pullRequest', numbers, size: PULLS_PER_REQUEST } as const;
    for await (const result of queryNumbered(access.gh, repositoryAt(site), SELECTION, request)) {
      const failure = result.errors.find(({ type }) => type !== 'NOT_FOUND' && type !== 'FORBIDDEN');
      if (result.found === undefined) throw result.error;
      if (failure) throw externalError('service', `cannot read pull requests from GitHub: ${failure.message}`);
      for (const number of result.batch)
        pulls.set(`${site}${number}`, pullSchema.safeParse(result.found[`i${number}`]).data ?? UNREADABLE);
    }
  }
  await access.permissions.load([...pulls.values()].flatMap((pull) => [pull, ...listShown(pull).map(toAuthored)]));
  return new Map([...pulls].map(([url, pull]) => [url, toPastPull(pull, access)]));
}

function toPastPull(pull: Pull, { permissions, repository }: Access): PastPull {
  const { author, baseRef, body, createdAt, isCrossRepository, state } = pull;
  const isTrusted = permissions.canWrite(pull) || (author?.__typename === 'Bot' && !isCrossRepository);
  const comments = listShown(pull).filter((comment) => permissions.canWrite(toAuthored(comment)));
  return {
    ...{ state, body: isTrusted ? body : '', createdAt: Date.parse(createdAt ?? '') || 0 },
    baseTip: baseRef?.target?.oid,
    comments: comments.map((one) => ({
      ...{ id: one.id, author: one.author.login, at: Date.parse(one.revision), hasReply: one.reply !== undefined },
      text: one.thread === undefined ? one.body : `On ${JSON.stringify(one.thread.path)}:\n\n${one.body}`,
      names: listNamedIssues(one.body, repository).map((number) => sourceOfIssue(repository, number)),
    })),
  };
}

/** The latest comments and reviews of people, oldest first, without our replies and those that are hidden or resolved. */
function listShown({ comments, reviews, reviewThreads }: Pull): readonly Comment[] {
  const inThreads = nodesOf(reviewThreads).flatMap(({ comments: own, id, isResolved, path }) =>
    nodesOf(own).map((one) => ({ ...one, isResolved, thread: { id, path, diff: one.diffHunk } })),
  );
  return commentsOf([...nodesOf(comments), ...nodesOf(reviews), ...inThreads]).filter(
    ({ author, isResolved }) => !isResolved && author.kind !== 'bot' && author.kind !== 'other',
  );
}

function toAuthored({ author }: Comment): Authored {
  return { author, viewerDidAuthor: author.kind === 'viewer' };
}

const listSchema = z.object({
  nodes: z.array(z.object({ number: z.int(), url: z.string(), headRefName: z.string() }).nullable()),
  pageInfo: z.object({ hasNextPage: z.boolean().nullish(), endCursor: z.string().nullish() }),
});

/**
 * The branches of the latest pull requests that are named like those of runs, by URL. Issues and pull requests are
 * numbered together, so the search ends at `oldestIssue`. Empty if the token may not read pull requests.
 *
 * @throws SwarmError as `queryRepository`
 */
export async function listResultPulls(
  oldestIssue: number,
  { gh, repository }: Access,
): Promise<ReadonlyMap<string, string>> {
  const found: (readonly [string, string])[] = [];
  let after: string | null = null;
  for (let page = 0; page < MAX_LISTED_PAGES; page += 1) {
    const query: string = `pullRequests(first: ${PAGE_SIZE}, after: ${JSON.stringify(after)}, orderBy: { field: CREATED_AT, direction: DESC }) {
      nodes { number url headRefName } pageInfo { hasNextPage endCursor } }`;
    const { data } = listSchema.safeParse((await queryRepository(gh, repository, query)).found?.pullRequests);
    const pulls = nodesOf(data);
    for (const { headRefName, url } of pulls) if (isProposalBranch(headRefName)) found.push([url, headRefName]);
    if (!data?.pageInfo.hasNextPage || pulls.some(({ number }) => number < oldestIssue)) break;
    after = data.pageInfo.endCursor ?? null;
  }
  return new Map(found.slice(0, MAX_RESULT_PULLS));
}
