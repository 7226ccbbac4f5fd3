/**
 * The GraphQL documents for following a pull request, with the schemas of their responses. `gh pr checks` and `gh pr view`
 * are of no use here: their exit codes and fields differ between releases, and they have no review threads.
 */
import * as z from 'zod';

/** A list that is read in pages. */
export interface Connection<Node> {
  /** The type that has it. */
  readonly owner: string;
  readonly field: string;
  /** Further arguments of the field. */
  readonly filter?: string;
  readonly selection: string;
  readonly page: z.ZodType<Page<Node>>;
}

export interface Page<Node> {
  readonly nodes: readonly (Node | null)[];
  readonly pageInfo: { readonly hasNextPage: boolean; readonly endCursor: string | null };
}

function connection<Node>(path: `${string}.${string}`, selection: string, node: z.ZodType<Node>): Connection<Node> {
  const [owner = '', field = ''] = path.split('.');
  const pageInfo = z.object({ hasNextPage: z.boolean(), endCursor: z.string().nullable() });
  return { owner, field, selection, page: z.object({ nodes: z.array(node.nullable()), pageInfo }) };
}

function pageOf({ field, filter, selection }: Connection<unknown>, cursor = 'null'): string {
  return `${field}(first: 100, after: ${cursor}${filter === undefined ? '' : `, ${filter}`}) { pageInfo { hasNextPage endCursor } nodes { ${selection} } }`;
}

/** The query for one page. */
export function pageQuery(list: Connection<unknown>): string {
  return `query Page($id: ID!, $after: String) { node(id: $id) { ... on ${list.owner} { ${pageOf(list, '$after')} } } }`;
}

export function pageSchema<Node>({ field, page }: Connection<Node>): z.ZodType<Page<Node>> {
  return z.object({ node: z.object({ [field]: page }) }).transform(({ node }) => node[field] as Page<Node>);
}

const COMMENT = 'id url body createdAt lastEditedAt isMinimized viewerDidAuthor author { __typename login }';
const comment = z.object({
  id: z.string(),
  url: z.string(),
  body: z.string(),
  createdAt: z.string(),
  lastEditedAt: z.string().nullable(),
  isMinimized: z.boolean(),
  viewerDidAuthor: z.boolean(),
  author: z.object({ __typename: z.string(), login: z.string() }).nullable(),
});
export type CommentNode = z.infer<typeof comment>;

export const COMMENTS = connection('PullRequest.comments', COMMENT, comment);

export const REVIEWS = connection(
  'PullRequest.reviews',
  `${COMMENT} state authorCanPushToRepository`,
  comment.extend({ state: z.string(), authorCanPushToRepository: z.boolean() }),
);

const dismissal = z.object({
  review: z.object({ id: z.string() }).nullish(),
  previousReviewState: z.string().nullish(),
  dismissalMessage: z.string().nullish(),
  pullRequestCommit: z.object({}).nullish(),
});
export type DismissalNode = z.infer<typeof dismissal>;

export const DISMISSALS: Connection<DismissalNode> = {
  ...connection(
    'PullRequest.timelineItems',
    '... on ReviewDismissedEvent { review { id } previousReviewState dismissalMessage pullRequestCommit { id } }',
    dismissal,
  ),
  filter: 'itemTypes: [REVIEW_DISMISSED_EVENT]',
};

export const THREAD_COMMENTS = connection(
  'PullRequestReviewThread.comments',
  `${COMMENT} state diffHunk`,
  comment.extend({ state: z.string(), diffHunk: z.string() }),
);

const thread = z.object({
  id: z.string(),
  isResolved: z.boolean(),
  path: z.string(),
  line: z.int().nullable(),
  startLine: z.int().nullable(),
  originalLine: z.int().nullable(),
  originalStartLine: z.int().nullable(),
  diffSide: z.string(),
  startDiffSide: z.string().nullable(),
  comments: THREAD_COMMENTS.page,
});
export type ThreadNode = z.infer<typeof thread>;

export const THREADS = connection(
  'PullRequest.reviewThreads',
  `id isResolved path line startLine originalLine originalStartLine diffSide startDiffSide ${pageOf(THREAD_COMMENTS)}`,
  thread,
);

const WORKFLOW_RUN = 'workflowRun { databaseId event url workflow { name } }';
const workflowRun = z
  .object({ databaseId: z.int(), event: z.string(), url: z.string(), workflow: z.object({ name: z.string() }) })
  .nullable();
const progress = { status: z.string(), conclusion: z.string().nullable() };

const context = z.discriminatedUnion('__typename', [
  z.object({
    __typename: z.literal('CheckRun'),
    id: z.string(),
    databaseId: z.int(),
    name: z.string(),
    ...progress,
    detailsUrl: z.string().nullable(),
    checkSuite: z.object({ app: z.object({ slug: z.string() }).nullable(), workflowRun }),
  }),
  z.object({
    __typename: z.literal('StatusContext'),
    id: z.string(),
    context: z.string(),
    state: z.string(),
    targetUrl: z.string().nullable(),
  }),
]);
export type ContextNode = z.infer<typeof context>;

export const CONTEXTS = connection(
  'StatusCheckRollup.contexts',
  `__typename
  ... on CheckRun { id databaseId name status conclusion detailsUrl checkSuite { app { slug } ${WORKFLOW_RUN} } }
  ... on StatusContext { id context state targetUrl }`,
  context,
);

const suite = z.object({ id: z.string(), ...progress, workflowRun });
export type SuiteNode = z.infer<typeof suite>;

export const SUITES = connection('Commit.checkSuites', `id status conclusion ${WORKFLOW_RUN}`, suite);

const COMMIT = `id oid statusCheckRollup { id ${pageOf(CONTEXTS)} } ${pageOf(SUITES)}`;
const objectId = z.string().regex(/^[0-9a-f]{40,64}$/);
const commit = z.object({
  id: z.string(),
  oid: objectId,
  statusCheckRollup: z.object({ id: z.string(), contexts: CONTEXTS.page }).nullable(),
  checkSuites: SUITES.page.nullable(),
});
export type CommitNode = z.infer<typeof commit>;

export const FIND = `query Find($owner: String!, $name: String!, $number: Int!) {
  repository(owner: $owner, name: $name) { pullRequest(number: $number) { id } }
}`;
export const findSchema = z.object({ repository: z.object({ pullRequest: z.object({ id: z.string() }) }) });

/** A removal from the merge queue counts until the next of these events. */
const QUEUE_EVENTS = 'REMOVED_FROM_MERGE_QUEUE_EVENT, ADDED_TO_MERGE_QUEUE_EVENT, PULL_REQUEST_COMMIT';

export const DETAIL = `query Detail($id: ID!) { node(id: $id) { ... on PullRequest {
  url state isDraft headRefName headRefOid baseRefName mergeable mergeStateStatus mergeQueueEntry { state }
  baseRef { target { ... on Commit { ${COMMIT} } } }
  commits(last: 1) { nodes { commit { ${COMMIT} } } }
  timelineItems(last: 1, itemTypes: [${QUEUE_EVENTS}]) { nodes { ... on RemovedFromMergeQueueEvent { reason } } }
  ${[COMMENTS, REVIEWS, THREADS].map((list) => pageOf(list)).join('\n')}
} } }`;

const detail = z.object({
  url: z.url(),
  state: z.enum(['OPEN', 'MERGED', 'CLOSED']),
  isDraft: z.boolean(),
  headRefName: z.string(),
  headRefOid: objectId,
  baseRefName: z.string(),
  mergeable: z.string(),
  mergeStateStatus: z.string(),
  mergeQueueEntry: z.object({}).nullable(),
  baseRef: z.object({ target: commit }).nullable(),
  commits: z.object({ nodes: z.array(z.object({ commit }).nullable()) }),
  timelineItems: z.object({ nodes: z.array(z.object({ reason: z.string().nullish() }).nullable()) }),
  comments: COMMENTS.page,
  reviews: REVIEWS.page,
  reviewThreads: THREADS.page,
});
export type DetailNode = z.infer<typeof detail>;
export const detailSchema = z.object({ node: detail });

/** The state of the rollup stays `FAILURE` while further checks finish, so the counts are needed too. */
export const POLL = `query Poll($ids: [ID!]!) {
  rateLimit { limit remaining resetAt }
  nodes(ids: $ids) { ... on PullRequest {
    id state isDraft updatedAt headRefOid baseRefName mergeable mergeStateStatus mergeQueueEntry { state }
    comments { totalCount } reviews { totalCount } reviewThreads { totalCount }
    commits(last: 1) { nodes { commit { statusCheckRollup { contexts {
      checkRunCountsByState { state count } statusContextCountsByState { state count }
    } } } } }
  } }
}`;
export const pollSchema = z.object({
  // Null on a server without rate limits.
  rateLimit: z.object({ limit: z.int(), remaining: z.int(), resetAt: z.iso.datetime() }).nullable(),
  nodes: z.array(z.looseObject({ id: z.string() }).nullable()),
});

export const DEPENDENTS = `query Dependents($id: ID!, $branch: String!) { node(id: $id) { ... on PullRequest {
  headRepository { pullRequests(states: OPEN, baseRefName: $branch) { totalCount } }
} } }`;
export const dependentsSchema = z.object({
  node: z.object({ headRepository: z.object({ pullRequests: z.object({ totalCount: z.int() }) }).nullable() }),
});

/** Only an annotation tells why a job was cancelled. */
export const CANCELLATIONS = `query Cancellations($ids: [ID!]!) {
  nodes(ids: $ids) { ... on CheckRun { id annotations(first: 100) { nodes { message } } } }
}`;
const messages = z.object({ nodes: z.array(z.object({ message: z.string() }).nullable()) });
export const cancellationsSchema = z.object({
  nodes: z.array(z.object({ id: z.string(), annotations: messages.nullable() }).nullable()),
});

/** An excerpt for a prompt, so further annotations are not needed. */
export const REPORT = `query Report($id: ID!) { node(id: $id) {
  ... on StatusContext { title: description }
  ... on CheckRun {
    databaseId title summary text
    annotations(first: 50) { nodes { annotationLevel message path location { start { line } } } }
  }
} }`;
const annotation = z.object({
  annotationLevel: z.string().nullable(),
  message: z.string(),
  path: z.string(),
  location: z.object({ start: z.object({ line: z.int() }) }),
});
export const reportSchema = z.object({
  node: z.object({
    databaseId: z.int().optional(),
    title: z.string().nullish(),
    summary: z.string().nullish(),
    text: z.string().nullish(),
    annotations: z.object({ nodes: z.array(annotation.nullable()) }).nullish(),
  }),
});

function mutation(name: string, idField: string): string {
  return `mutation Reply($id: ID!, $body: String!) { ${name}(input: { ${idField}: $id, body: $body }) { clientMutationId } }`;
}

/** `add` takes the id of the thread or the pull request, and `update` that of the reply. */
export const REPLY = {
  thread: {
    add: mutation('addPullRequestReviewThreadReply', 'pullRequestReviewThreadId'),
    update: mutation('updatePullRequestReviewComment', 'pullRequestReviewCommentId'),
  },
  conversation: { add: mutation('addComment', 'subjectId'), update: mutation('updateIssueComment', 'id') },
};
