/** The fields of a GitHub issue, and the requests that read them. */

import * as z from 'zod';
import { externalError } from '#base/errors/errors.ts';
import { counted } from '#base/values/text.ts';
import { ACTOR, actorSchema } from './github-access.ts';
import { type QueryError, type QueryResult, queryRepository, type Repository } from './github-repository.ts';
import type { Tool } from './tool.ts';

/** A list. Undefined if it was not asked for; null, as a whole or for a node, if the user may not read it. */
function listOf<Node>(node: z.ZodType<Node>) {
  const pageInfo = z.object({ hasNextPage: z.boolean() }).optional();
  return z.object({ nodes: z.array(node.nullable()), pageInfo }).nullish();
}

export function nodesOf<Node>(list: { readonly nodes: readonly (Node | null)[] } | null | undefined): readonly Node[] {
  return list?.nodes.filter((node) => node !== null) ?? [];
}

/** A time as wall clock in ms. If GitHub gives none it is NaN, which is neither before nor after any other. */
const time = z.preprocess((text) => Date.parse(String(text)), z.number().or(z.nan()));

const relationSchema = z.object({
  number: z.int(),
  state: z.string(),
  repository: z.object({ nameWithOwner: z.string() }),
});

const commentSchema = z.object({
  id: z.string().nullish(),
  editor: actorSchema.optional(),
  body: z.string(),
  viewerDidAuthor: z.boolean(),
  author: actorSchema,
  isMinimized: z.boolean().nullish(),
  createdAt: time,
  lastEditedAt: time,
});

/** The setting of a label, or without one a change of the title. */
const eventSchema = z.object({ createdAt: time, actor: actorSchema, label: z.object({ name: z.string() }).optional() });

const issueSchema = z.object({
  id: z.string().nullish(),
  number: z.int(),
  title: z.string(),
  body: z.string(),
  state: z.string(),
  viewerDidAuthor: z.boolean(),
  author: actorSchema,
  subIssues: listOf(relationSchema),
  blockedBy: listOf(relationSchema),
  closedByPullRequestsReferences: listOf(z.object({ number: z.int(), state: z.string() })),
  timelineItems: listOf(z.object({ createdAt: time })),
  comments: listOf(commentSchema),
  labels: listOf(z.object({ name: z.string() })),
  assignees: listOf(z.object({ login: z.string(), isViewer: z.boolean().nullish() })),
  parent: relationSchema.nullish(),
  stateReason: z.string().nullish(),
  closedAt: time,
  duplicateOf: relationSchema.nullish(),
  lastEditedAt: time,
  events: listOf(eventSchema),
  userContentEdits: listOf(z.object({ editedAt: time, editor: actorSchema })),
});

export type Issue = z.infer<typeof issueSchema>;
export type IssueComment = z.infer<typeof commentSchema>;
export type IssueEvent = z.infer<typeof eventSchema>;
export type Relation = z.infer<typeof relationSchema>;

/** The size of GitHub's pages. Only one is read of each list. */
export const PAGE_SIZE = 100;

const RELATION = '{ number state repository { nameWithOwner } }';
/** GitHub allows 100 sub-issues and 50 blockers per issue, so one page is expected to hold them all. */
const RELATIONS = `(first: ${PAGE_SIZE}) { pageInfo { hasNextPage } nodes ${RELATION} }`;
const EVENT = `createdAt actor ${ACTOR}`;

/** The selections that a caller can add to the title, body, state and author. */
const FIELDS = {
  id: 'id',
  subIssues: `subIssues${RELATIONS}`,
  blockedBy: `blockedBy${RELATIONS}`,
  closedByPullRequestsReferences: `closedByPullRequestsReferences(first: ${PAGE_SIZE}) { nodes { number state } }`,
  reopened: 'timelineItems(last: 1, itemTypes: [REOPENED_EVENT]) { nodes { ... on ReopenedEvent { createdAt } } }',
  comments: `comments(last: ${PAGE_SIZE}) { nodes { id body createdAt lastEditedAt isMinimized viewerDidAuthor author ${ACTOR} editor ${ACTOR} } }`,
  labels: `labels(first: ${PAGE_SIZE}) { nodes { name } }`,
  assignees: 'assignees(first: 10) { nodes { login isViewer } }',
  parent: `parent ${RELATION}`,
  stateReason: 'stateReason',
  closedAt: 'closedAt',
  edits: `lastEditedAt userContentEdits(first: ${PAGE_SIZE}) { nodes { editedAt editor ${ACTOR} } }`,
  events: `events: timelineItems(last: ${PAGE_SIZE}, itemTypes: [LABELED_EVENT, RENAMED_TITLE_EVENT]) {
    nodes { ... on LabeledEvent { ${EVENT} label { name } } ... on RenamedTitleEvent { ${EVENT} } } }`,
  duplicateOf: `duplicateOf ${RELATION}`,
};

export type IssueField = keyof typeof FIELDS;

/** The fields that older releases of GitHub Enterprise Server lack, and the consequence. */
const IF_UNSUPPORTED: Partial<Record<IssueField, string>> = {
  subIssues: 'does not support sub-issues; no issue waits for any',
  blockedBy: 'does not support blockers; no issue waits for any',
  closedByPullRequestsReferences: 'does not report linked pull requests; issues that have one are imported too',
  duplicateOf: 'does not report the originals of duplicates',
  parent: 'does not report the parents of issues; agents get none',
};

/** Issues are fetched in batches, because one request per issue would exhaust the hourly rate limit. */
const ISSUES_PER_REQUEST = 50;

export interface IssueRequest {
  readonly numbers: readonly number[];
  readonly fields: readonly IssueField[];
  onWarning?(text: string): void;
  /** Called before each request, with a line for the user. */
  onProgress?: ((text: string) => void) | undefined;
}

interface BatchRequest extends Pick<IssueRequest, 'numbers' | 'onProgress'> {
  readonly field?: 'issue' | 'pullRequest';
  /** The size of the first batch. */
  readonly size?: number;
}

/** Reads issues, and omits those that do not exist. @throws SwarmError if any other issue cannot be read. */
export async function fetchIssues(gh: Tool, repository: Repository, request: IssueRequest): Promise<readonly Issue[]> {
  const { fields, onWarning } = request;
  const selection = ['number title body state viewerDidAuthor author', ACTOR, ...fields.map((name) => FIELDS[name])];
  const issues: Issue[] = [];
  for await (const { batch, error, errors, found } of queryNumbered(gh, repository, selection.join(' '), request)) {
    if (found !== undefined) {
      issues.push(...batch.flatMap((number) => issueIn(found, number, errors) ?? []));
      continue;
    }
    const unsupported = fields.filter(
      (name) =>
        name in IF_UNSUPPORTED && errors.some(({ message }) => message.includes(`Field '${name}' doesn't exist`)),
    );
    if (unsupported.length === 0) throw error;
    for (const name of unsupported) onWarning?.(`${repository.host} ${IF_UNSUPPORTED[name]}`);
    return fetchIssues(gh, repository, { ...request, fields: fields.filter((name) => !unsupported.includes(name)) });
  }
  return issues;
}

/**
 * Yields the same `selection` of issues or pull requests in batches. The alias of number 12 is `i12`. GitHub publishes no limit for the size of a
 * query, so a batch that is too large is halved, and so are the later ones.
 *
 * @throws SwarmError as `queryRepository`
 */
export async function* queryNumbered(
  gh: Tool,
  repository: Repository,
  selection: string,
  { field = 'issue', numbers, onProgress, size: largest = ISSUES_PER_REQUEST }: BatchRequest,
): AsyncGenerator<QueryResult & { readonly batch: readonly number[] }> {
  for (let from = 0, size = largest; from < numbers.length;) {
    const batch = numbers.slice(from, from + size);
    onProgress?.(
      `reading ${counted(numbers.length, 'issue')} of ${repository.path}${from > 0 ? `, ${from} done` : ''} ...`,
    );
    const query = batch.map((number) => `i${number}: ${field}(number: ${number}) { ${selection} }`).join('\n');
    const isDivisible = batch.length > 1;
    const result = await queryRepository(gh, repository, query, { isDivisible });
    if (result.isTooLarge && isDivisible) size = Math.ceil(batch.length / 2);
    else {
      yield { ...result, batch };
      from += batch.length;
    }
  }
}

/** Whether a user has reopened an issue after the wall clock time `at`. Needs the field `reopened`. */
export function isReopenedAfter({ timelineItems }: Issue, at: number): boolean {
  return nodesOf(timelineItems).some(({ createdAt }) => createdAt > at);
}

/** A missing issue counts as deleted, which cancels its task. So it must not be missing for another reason. */
function issueIn(
  found: Readonly<Record<string, unknown>>,
  number: number,
  errors: readonly QueryError[],
): Issue | undefined {
  const alias = `i${number}`;
  const own = errors.filter(({ path }) => path?.[1] === undefined || path[1] === alias);
  const failure = own.find(({ type }) => type !== 'NOT_FOUND');
  if (found[alias] === null && failure === undefined) return undefined;
  const { data } = issueSchema.safeParse(found[alias]);
  // An issue is still usable if it only refers to others that the user may not read.
  const unexpected = own.find(({ type }) => type !== 'NOT_FOUND' && type !== 'FORBIDDEN');
  if (data !== undefined && unexpected === undefined) return data;
  const cause = (unexpected ?? failure)?.message ?? 'the response has an unexpected format';
  throw externalError('service', `cannot read issue ${number} from GitHub: ${cause}`);
}
