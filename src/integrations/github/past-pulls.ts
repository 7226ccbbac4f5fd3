/** Reads what has become of the pull requests of earlier runs, and what maintainers have written on them. */

import * as z from 'zod';
import { externalError } from '#base/errors/errors.ts';
import type { PastPullFacts } from '#domain/item/issue-record.ts';
import type { IssueTry } from '#domain/item/issue-try.ts';
import { isProposalBranch } from '#work/git/place.ts';
import type { Comment } from '../forge.ts';
import { ACTOR, type Authored, actorSchema, type Permissions } from '../import/github-access.ts';
import { nodesOf, PAGE_SIZE, queryNumbered } from '../import/github-issues.ts';
import { queryRepository, type Repository, repositoryAt, sourceOfIssue } from '../import/github-repository.ts';
import { pullNumberIn } from '../import/proposal.ts';
import type { Tool } from '../import/tool.ts';
import { listNamedIssues } from '../issues/references.ts';
import { listPullTries, mayHaveLostRecord } from '../pull-request/described-tries.ts';
import { splitDescription } from '../pull-request/description.ts';
import { commentsOf } from './comments.ts';
import { readEarlierVersions } from './description-history.ts';
import { COMMENTS, REVIEWS, THREAD_COMMENTS } from './queries.ts';

export interface PastPull extends PastPullFacts {
  /** Whether the user, a person with write access or an app with a branch in the repository has opened it. */
  readonly isTrusted: boolean;
  /** The login of its author, if that is a trusted app. */
  readonly app?: string;
  /** Its description, and what it says about issues. Both are empty unless it is trusted. */
  readonly body: string;
  readonly tries: readonly IssueTry[];
  /** The part of the description that a run has written, also if an edit has removed it. Empty if there is none. */
  readonly generated: string;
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
/** How far back `listResultPulls` pages, and how many it takes from those pages. */
const MAX_LISTED_PAGES = 5;
const MAX_RESULT_PULLS = 100;

const lastOf = ({ field, selection }: Record<'field' | 'selection', string>): string =>
  `${field}(last: ${PAGE_SIZE}) { pageInfo { hasNextPage endCursor } nodes { ${selection} } }`;

const THREADS = { field: 'reviewThreads', selection: `id path isResolved ${lastOf(THREAD_COMMENTS)}` };
const SELECTION = `state body createdAt lastEditedAt headRefName isCrossRepository viewerDidAuthor author ${ACTOR} baseRef { target { oid } }
  ${[COMMENTS, REVIEWS, THREADS].map(lastOf).join(' ')}`;

const threadSchema = z.object({
  ...{ id: z.string(), path: z.string(), isResolved: z.boolean() },
  comments: THREAD_COMMENTS.page,
});
const pullSchema = z.object({
  state: z.enum(['OPEN', 'CLOSED', 'MERGED']),
  body: z.string(),
  createdAt: z.string().nullish(),
  lastEditedAt: z.string().nullish(),
  headRefName: z.string().nullish(),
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
  const edited = [...pulls].filter(
    ([, one]) => one.lastEditedAt && isTrusted(one, access) && mayHaveLostRecord(one.body),
  );
  const versions = await readEarlierVersions(
    edited.map(([url]) => url),
    access,
  );
  return new Map(
    [...pulls].map(([url, pull]) => [url, toPastPull({ ...pull, url, earlier: versions.get(url) }, access)]),
  );
}

function isTrusted(pull: Pull, { permissions }: Access): boolean {
  return permissions.canWrite(pull) || (pull.author?.__typename === 'Bot' && !pull.isCrossRepository);
}

function toPastPull(
  pull: Pull & { readonly url: string; readonly earlier: readonly string[] | undefined },
  access: Access,
): PastPull {
  const { permissions, repository } = access;
  const { author, baseRef, body, earlier = [], headRefName, state, url } = pull;
  const createdAt = Date.parse(pull.createdAt ?? '') || 0;
  const described = { url, createdAt, branch: headRefName ?? '', versions: [body, ...earlier] };
  const comments = listShown(pull).filter((comment) => permissions.canWrite(toAuthored(comment)));
  return {
    ...{ state, createdAt, isTrusted: false, body: '', tries: [] },
    ...(isTrusted(pull, access) && {
      ...{ isTrusted: true, body, tries: listPullTries(described, repository.path) },
      ...(author?.__typename === 'Bot' && { app: author.login }),
    }),
    generated: [body, ...earlier].map((version) => splitDescription(version).generated).find(Boolean) ?? '',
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

const listedSchema = z.object({ number: z.int(), url: z.string(), headRefName: z.string() });
type ListedPull = z.infer<typeof listedSchema>;
const listSchema = z.object({
  nodes: z.array(listedSchema.nullable()),
  pageInfo: z.object({ hasNextPage: z.boolean().nullish(), endCursor: z.string().nullish() }),
});

/**
 * The branches of the pull requests that are named like those of runs and may concern the `issues`, by URL and oldest first.
 * Issues and pull requests are numbered together, so the search ends at the oldest issue. If that is too far back, the issues
 * are asked which older pull requests mention them. Empty if the token may not read pull requests.
 *
 * @throws SwarmError as `queryRepository`
 */
export async function listResultPulls(issues: readonly number[], access: Access): Promise<ReadonlyMap<string, string>> {
  const { gh, repository } = access;
  const oldestIssue = Math.min(...issues);
  const isOurs = ({ headRefName }: ListedPull): boolean => isProposalBranch(headRefName);
  const found: ListedPull[] = [];
  let [after, isComplete]: [string | null, boolean] = [null, false];
  for (let page = 0; page < MAX_LISTED_PAGES && !isComplete; page += 1) {
    const query: string = `pullRequests(first: ${PAGE_SIZE}, after: ${JSON.stringify(after)}, orderBy: { field: CREATED_AT, direction: DESC }) {
      nodes { number url headRefName } pageInfo { hasNextPage endCursor } }`;
    const { data } = listSchema.safeParse((await queryRepository(gh, repository, query)).found?.pullRequests);
    found.push(...nodesOf(data).filter(isOurs));
    isComplete = !data?.pageInfo.hasNextPage || nodesOf(data).some(({ number }) => number < oldestIssue);
    after = data?.pageInfo.endCursor ?? null;
  }
  const older = isComplete && found.length <= MAX_RESULT_PULLS ? [] : await listMentioningPulls(issues, access);
  const all = [...found.slice(0, MAX_RESULT_PULLS), ...older.filter(isOurs)];
  return new Map(all.sort((one, other) => one.number - other.number).map(({ headRefName, url }) => [url, headRefName]));
}

const MENTIONS = `timelineItems(last: ${PAGE_SIZE}, itemTypes: [CROSS_REFERENCED_EVENT]) { nodes {
  ... on CrossReferencedEvent { isCrossRepository source { ... on PullRequest { number url headRefName } } } } }`;
const mentionSchema = z.object({ isCrossRepository: z.literal(false), source: listedSchema });
const mentionsSchema = z.object({ timelineItems: z.object({ nodes: z.array(mentionSchema.nullable().catch(null)) }) });

/** The pull requests of the repository that mention one of the `issues`, or did so before an edit. */
async function listMentioningPulls(issues: readonly number[], { gh, repository }: Access): Promise<ListedPull[]> {
  const pulls: ListedPull[] = [];
  for await (const { error, found } of queryNumbered(gh, repository, MENTIONS, { numbers: issues })) {
    if (found === undefined) throw error;
    for (const issue of Object.values(found))
      pulls.push(...nodesOf(mentionsSchema.safeParse(issue).data?.timelineItems).map(({ source }) => source));
  }
  return pulls;
}
