/** The `Forge` for GitHub and Enterprise Server. Every request goes through the user's `gh`, one at a time. */
import * as z from 'zod';
import { SwarmError } from '#base/errors/errors.ts';
import { MAX_PULL_REQUEST_ITEMS } from '#base/limits/tasks.ts';
import { parseJson } from '#base/protocol/stored-format.ts';
import { sha256Of } from '#base/shell/digest.ts';
import { present } from '#base/values/present.ts';
import type { Mergeability } from '#domain/run/follow.ts';
import type { Check, Comment, FailureReport, Forge, Poll, PullRequestState, Reply, RoundNote } from '../forge.ts';
import { type GhRequest, ghErrorOf, runGh, tryGh } from '../import/gh.ts';
import { permissionOf } from '../import/github-access.ts';
import { type Repository, repositoryAt } from '../import/github-repository.ts';
import type { Tool } from '../import/tool.ts';
import { checksOf, isOfPush, logExcerpt, TIMEOUT_ANNOTATION } from './checks.ts';
import {
  commentsOf,
  findNote,
  hasAnswer,
  isStaleApproval,
  listRepliers,
  noteBody,
  type Posted,
  replyBody,
  threadOf,
} from './comments.ts';
import { dataIn, graphqlArguments, partialDataIn, refusesOnly } from './graphql.ts';
import * as queries from './queries.ts';

/** The part of the user's hourly quota that polling leaves to them. */
const RESERVED_QUOTA = 0.4;
/** GitHub's limit for `nodes`. */
const MAX_NODES = 100;

/** A reading continues without these fields, which serve only the checks. */
const CHECK_FIELDS = ['commits', 'statusCheckRollup', 'contexts', 'checkSuites', 'annotations'];
/** GitHub offers no permission for the check runs of a private repository to a fine-grained token. */
const CHECKS_REFUSED =
  'the token of gh may not read all checks, so those are not repaired; instead of a fine-grained token, use a classic one or the browser login of "gh auth login"';

/** `id` is that of an earlier reading. @throws SwarmError as `runGh`, if it must be looked up. */
export async function openGitHub(
  gh: Tool,
  { id, url }: { readonly id: string | undefined; readonly url: string },
): Promise<Forge> {
  const repository = repositoryAt(url);
  if (id !== undefined) return new GitHubForge(gh, repository, id);
  const { host, name, owner } = repository;
  const variables = { name, owner, number: Number(url.split('/').at(-1)) };
  const output = await runGh(gh, graphqlArguments(host), { input: JSON.stringify({ query: queries.FIND, variables }) });
  return new GitHubForge(gh, repository, dataIn(output, queries.findSchema).repository.pullRequest.id);
}

class GitHubForge implements Forge {
  readonly host: string;
  readonly #gh: Tool;
  readonly #id: string;
  /** The repository of the pull request, as of the latest reading. */
  #repository: Repository;
  /** The attempts that have succeeded, although a job of theirs was reported as failed. */
  readonly #succeeded = new Set<string>();
  /** Whether each person who has posted a reply has write access. */
  readonly #repliers = new Map<string, boolean>();
  /** GitHub has refused some of `CHECK_FIELDS` in the current reading. */
  #lacksChecks = false;

  constructor(gh: Tool, repository: Repository, id: string) {
    this.host = repository.host;
    this.#gh = gh;
    this.#id = id;
    this.#repository = repository;
  }

  async poll(ids: readonly string[]): Promise<Poll> {
    const result = await this.#send(queries.POLL, { ids });
    // One missing pull request makes `gh` fail, but the response has the others.
    const data = partialDataIn(result.stdout, queries.pollSchema);
    if (data === undefined && result.exitCode !== 0) throw ghErrorOf(result);
    const { nodes, rateLimit: quota } = data ?? dataIn(result.stdout, queries.pollSchema);
    const digest = (node: object): string => sha256Of(JSON.stringify(node));
    return {
      fingerprints: new Map(nodes.flatMap((node) => (node === null ? [] : [[node.id, digest(node)] as const]))),
      resumeAt: quota !== null && quota.remaining < RESERVED_QUOTA * quota.limit ? Date.parse(quota.resetAt) : 0,
    };
  }

  async read(): Promise<PullRequestState> {
    const id = this.#id;
    this.#lacksChecks = false;
    const { node } = await this.#query(queries.DETAIL, { id }, queries.detailSchema);
    const { baseRef, headRefName: branch, headRefOid: head, url } = node;
    this.#repository = repositoryAt(url);
    const isOpen = node.state === 'OPEN';
    // Directly after a push, the list of commits may still end with the one before.
    const commit = node.commits.nodes.find((one) => one?.commit.oid === head)?.commit;
    const mergeability = mergeabilityOf(node);
    const posted = await this.#posted(node);
    const repliers = await this.#writersAmong(listRepliers(posted));
    return {
      ...{ branch, head, id, mergeability, url },
      state: isOpen ? 'open' : node.state === 'MERGED' ? 'merged' : 'closed',
      hasDependents: !isOpen && (await this.#hasDependents(branch)),
      base: {
        name: node.baseRefName,
        commit: baseRef?.target.oid,
        checks: await this.#checks(baseRef?.target, 'base'),
      },
      reason: (mergeability === 'dequeued' && node.timelineItems.nodes[0]?.reason) || '',
      checks: await this.#checks(commit, 'head'),
      ...(this.#lacksChecks ? { whyChecksMissing: CHECKS_REFUSED } : {}),
      comments: commentsOf(posted, repliers),
      ...present({ note: findNote(posted, repliers) }),
      hasDraftReview: posted.some(({ state, viewerDidAuthor }) => viewerDidAuthor && state === 'PENDING'),
    };
  }

  async #writersAmong(repliers: readonly string[]): Promise<readonly string[]> {
    for (const login of repliers) if (!this.#repliers.has(login)) this.#repliers.set(login, await this.canWrite(login));
    return repliers.filter((login) => this.#repliers.get(login));
  }

  async #hasDependents(branch: string): Promise<boolean> {
    const { node } = await this.#query(queries.DEPENDENTS, { id: this.#id, branch }, queries.dependentsSchema);
    return (node.headRepository?.pullRequests.totalCount ?? 0) > 0;
  }

  async #checks(commit: queries.CommitNode | undefined, of: 'head' | 'base'): Promise<readonly Check[]> {
    if (commit === undefined) return [];
    const { checkSuites, id, statusCheckRollup: rollup } = commit;
    const contexts = rollup === null ? [] : await this.#all(queries.CONTEXTS, rollup.id, rollup.contexts);
    // A workflow would stand in for its jobs that cannot be read.
    const suites = checkSuites === null || this.#lacksChecks ? [] : await this.#all(queries.SUITES, id, checkSuites);
    const checks =
      of === 'head' ? checksOf(contexts, suites) : checksOf(contexts.filter(isOfPush), suites.filter(isOfPush));
    const timedOut = await this.#timedOutAmong(checks);
    return checks.map((check) => (timedOut.has(check.id) ? { ...check, state: 'failed' } : check));
  }

  /** Returns their ids. */
  async #timedOutAmong(checks: readonly Check[]): Promise<ReadonlySet<string>> {
    const jobs = checks.filter(({ rerunId, state }) => state === 'cancelled' && rerunId !== undefined);
    const timedOut = new Set<string>();
    for (let from = 0; from < jobs.length; from += MAX_NODES) {
      const ids = jobs.slice(from, from + MAX_NODES).map(({ id }) => id);
      for (const job of (await this.#query(queries.CANCELLATIONS, { ids }, queries.cancellationsSchema)).nodes) {
        if (job?.annotations?.nodes.some((one) => TIMEOUT_ANNOTATION.test(one?.message ?? ''))) timedOut.add(job.id);
      }
    }
    return timedOut;
  }

  async #posted({ comments, reviews, reviewThreads }: queries.DetailNode): Promise<readonly Posted[]> {
    const posted: Posted[] = [
      ...(await this.#all(queries.COMMENTS, this.#id, comments)),
      ...(await this.#reviews(reviews)),
    ];
    for (const node of await this.#all(queries.THREADS, this.#id, reviewThreads)) {
      const inThread = await this.#all(queries.THREAD_COMMENTS, node.id, node.comments);
      const thread = threadOf(node, inThread[0]?.diffHunk ?? '');
      posted.push(...inThread.map((one) => ({ ...one, isResolved: node.isResolved, thread })));
    }
    checkCount(posted.filter(({ body }) => body !== '').length, 'comments');
    return posted;
  }

  /** Only those that a person has dismissed keep the state `DISMISSED`. */
  async #reviews(first: queries.DetailNode['reviews']): Promise<readonly Posted[]> {
    const reviews = await this.#all(queries.REVIEWS, this.#id, first);
    if (!reviews.some(({ body, state }) => state === 'DISMISSED' && body !== '')) return reviews;
    const dismissals = await this.#all(queries.DISMISSALS, this.#id);
    const stale = new Set(dismissals.filter(isStaleApproval).map(({ review }) => review?.id));
    return reviews.map((review) => (stale.has(review.id) ? { ...review, state: 'APPROVED' } : review));
  }

  /** `id`: that of the node that has the list. `first`: its first page, if that is known. */
  async #all<Node>(list: queries.Connection<Node>, id: string, first?: queries.Page<Node>): Promise<readonly Node[]> {
    const pageAfter = (after: string | null) =>
      this.#query(queries.pageQuery(list), { id, after }, queries.pageSchema(list));
    let page = first ?? (await pageAfter(null));
    const nodes = [...page.nodes];
    while (page.pageInfo.hasNextPage) {
      checkCount(nodes.length + 1, list.field);
      page = await pageAfter(page.pageInfo.endCursor);
      nodes.push(...page.nodes);
    }
    return nodes.filter((node) => node !== null);
  }

  async canWrite(login: string): Promise<boolean> {
    return (await permissionOf(this.#gh, this.#repository, login)).kind === 'write';
  }

  /** GitHub counts the attempts, so neither a crash nor the user's own rerun leads to a second one. */
  async rerun(rerunId: string): Promise<'pending' | 'spent'> {
    const path = `actions/runs/${rerunId}`;
    const readRun = async () => runSchema.safeParse(parseJson((await this.#rest(path)).stdout)).data;
    const run = await readRun();
    // A run that waits for a person may never finish.
    if (run === undefined || run.status === 'waiting') return 'spent';
    if (run.status !== 'completed') return 'pending';
    if (run.run_attempt > 1) {
      // Either the reading is older than the success, or the job has `continue-on-error` and stays failed.
      const attempt = `${rerunId}/${run.run_attempt}`;
      if (run.conclusion !== 'success' || this.#succeeded.has(attempt)) return 'spent';
      this.#succeeded.add(attempt);
      return 'pending';
    }
    const findEarlier = async () => (((await readRun())?.run_attempt ?? 1) > 1 ? '' : undefined);
    const { exitCode } = await this.#rest(`${path}/rerun-failed-jobs`, ['--method=POST'], { findEarlier });
    return exitCode === 0 || (await findEarlier()) !== undefined ? 'pending' : 'spent';
  }

  async reportOf({ id, rerunId }: Check): Promise<FailureReport> {
    const { node } = partialDataIn((await this.#send(queries.REPORT, { id })).stdout, queries.reportSchema) ?? {};
    if (node === undefined) return { text: '', locations: [] };
    const failures = (node.annotations?.nodes ?? []).flatMap((one) => (one?.annotationLevel === 'FAILURE' ? one : []));
    const texts = [
      ...[node.title, node.summary, node.text],
      failures.map(({ location, message, path }) => `${path}:${location.start.line}: ${message}`).join('\n'),
      rerunId === undefined ? '' : await this.#log(`actions/jobs/${node.databaseId}/logs`),
    ];
    return {
      text: texts.filter((text) => text).join('\n\n'),
      locations: failures.map(({ location, path }) => ({ path, line: location.start.line })),
    };
  }

  /** Empty if it has expired. Later releases of `gh` print colours only with a flag, which earlier ones reject. */
  async #log(path: string): Promise<string> {
    const flag = '--allow-escape-sequences';
    const first = await this.#rest(path);
    const { exitCode, stdout } = first.stderr.includes(flag) ? await this.#rest(path, [flag]) : first;
    return exitCode === 0 ? logExcerpt(stdout) : '';
  }

  async reply(comment: Comment, reply: Reply): Promise<void> {
    if (hasAnswer(comment, reply)) return;
    const { add, update } = queries.REPLY[comment.thread === undefined ? 'conversation' : 'thread'];
    const { reply: earlier, ...unanswered } = comment;
    const own = earlier?.isForeign ? undefined : earlier;
    const variables = {
      id: own?.id ?? comment.thread?.id ?? this.#id,
      body: replyBody(own ? comment : unanswered, reply),
    };
    const findEarlier = async (): Promise<string | undefined> => {
      const latest = (await this.read()).comments.find(({ id }) => id === comment.id);
      return latest === undefined || hasAnswer(latest, reply) ? '' : undefined;
    };
    const result = await this.#send(own === undefined ? add : update, variables, { findEarlier });
    // The comment may just have been deleted.
    if (result.exitCode !== 0 && (await findEarlier()) === undefined) throw ghErrorOf(result);
  }

  async leaveNote(note: RoundNote): Promise<void> {
    const findEarlier = async () => ((await this.read()).note === note.data ? '' : undefined);
    const variables = { id: this.#id, body: noteBody(note) };
    const result = await this.#send(queries.REPLY.conversation.add, variables, { findEarlier });
    if (result.exitCode !== 0) throw ghErrorOf(result);
  }

  async #query<T>(query: string, variables: object, schema: z.ZodType<T>): Promise<T> {
    const result = await this.#send(query, variables);
    if (result.exitCode !== 0) {
      if (!refusesOnly(result.stdout, CHECK_FIELDS)) throw ghErrorOf(result);
      this.#lacksChecks = true;
    }
    return dataIn(result.stdout, schema);
  }

  #send(query: string, variables: object, request: GhRequest = {}): ReturnType<typeof tryGh> {
    return tryGh(this.#gh, graphqlArguments(this.host), { ...request, input: JSON.stringify({ query, variables }) });
  }

  #rest(path: string, flags: readonly string[] = [], request: GhRequest = {}): ReturnType<typeof tryGh> {
    const { host, name, owner } = this.#repository;
    return tryGh(this.#gh, ['api', `repos/${owner}/${name}/${path}`, `--hostname=${host}`, ...flags], request);
  }
}

const runSchema = z.object({ status: z.string(), conclusion: z.string().nullable(), run_attempt: z.int() });

function checkCount(count: number, what: string): void {
  if (count <= MAX_PULL_REQUEST_ITEMS) return;
  const message = `the pull request has more than ${MAX_PULL_REQUEST_ITEMS} ${what}, which is the limit for following it`;
  throw new SwarmError('LIMIT_EXCEEDED', message);
}

const MERGE_STATES: Readonly<Record<string, Mergeability>> = { BEHIND: 'behind', BLOCKED: 'blocked' };

function mergeabilityOf(node: queries.DetailNode): Mergeability {
  if (node.mergeQueueEntry !== null) return 'queued';
  if (node.mergeable === 'CONFLICTING') return 'conflicting';
  if (node.mergeable !== 'MERGEABLE') return 'unknown';
  if (node.timelineItems.nodes[0]?.reason !== undefined) return 'dequeued';
  return node.isDraft ? 'draft' : (MERGE_STATES[node.mergeStateStatus] ?? 'mergeable');
}
