/**
 * Reads and writes pull requests with `gh api graphql`. The commands of `gh pr` also query fields that we do not need,
 * and those of old releases fail because GitHub has removed Projects (classic).
 */
import * as z from 'zod';
import { isProposalBranch } from '#work/git/place.ts';
import { type GhRequest, isGhRefusal, runGh, tryGh } from '../import/gh.ts';
import type { Repository } from '../import/github-repository.ts';
import type { Tool } from '../import/tool.ts';
import { dataIn, graphqlArguments, partialDataIn } from './graphql.ts';

/** The repository and branch that pull requests are merged into, and where their branches are. */
export interface Target {
  readonly repository: Repository;
  /** Undefined: any, which is enough to find a pull request. */
  readonly base: string | undefined;
  /** The owner of the fork that has the branches. Undefined if `repository` has them. */
  readonly fork: string | undefined;
}

const openSchema = z.object({
  id: z.string(),
  number: z.int(),
  url: z.string(),
  state: z.enum(['OPEN', 'CLOSED', 'MERGED']).default('OPEN'),
  headRefName: z.string(),
  headRefOid: z.string(),
  isCrossRepository: z.boolean().default(false),
  // Null if the fork was deleted.
  headRepositoryOwner: z.object({ login: z.string() }).nullish(),
});
const pageSchema = z.object({
  repository: z.object({
    pullRequests: z.object({
      nodes: z.array(openSchema.nullable()),
      pageInfo: z.object({ hasNextPage: z.boolean().default(false), endCursor: z.string().nullish() }),
    }),
  }),
});

const templateSchema = z.object({ filename: z.string().nullish(), body: z.string().nullish() });
const templatesSchema = z.object({ repository: z.object({ pullRequestTemplates: z.array(templateSchema) }) });
/** Half of what GitHub accepts for a description. A longer template is not used. */
const MAX_TEMPLATE_CHARS = 32_768;

export type OpenPullRequest = z.infer<typeof openSchema>;

const listQuery = (
  filter: string,
): string => `query($owner: String!, $name: String!, $base: String, $head: String, $after: String) {
  repository(owner: $owner, name: $name) {
    pullRequests(${filter}baseRefName: $base, headRefName: $head, first: 100, after: $after) {
      nodes { id number url state headRefName headRefOid isCrossRepository headRepositoryOwner { login } }
      pageInfo { hasNextPage endCursor }
    }
  }
}`;
const BODY = `query($owner: String!, $name: String!, $number: Int!) {
  repository(owner: $owner, name: $name) { pullRequest(number: $number) { body } }
}`;
const QUEUE_ENTRY = `query QueueEntry($owner: String!, $name: String!, $number: Int!) {
  repository(owner: $owner, name: $name) { pullRequest(number: $number) { mergeQueueEntry { state } } }
}`;
const REPOSITORY_ID = 'query($owner: String!, $name: String!) { repository(owner: $owner, name: $name) { id } }';
const TEMPLATES = `query Templates($owner: String!, $name: String!) {
  repository(owner: $owner, name: $name) { pullRequestTemplates { filename body } }
}`;
const CREATE = 'mutation($input: CreatePullRequestInput!) { createPullRequest(input: $input) { pullRequest { url } } }';
const CLOSE = 'mutation($input: ClosePullRequestInput!) { closePullRequest(input: $input) { clientMutationId } }';
const UPDATE = 'mutation($input: UpdatePullRequestInput!) { updatePullRequest(input: $input) { clientMutationId } }';

/** The pull requests of a target. Every method throws SwarmError as `runGh` does, or BAD_INPUT for an invalid response. */
export class PullRequests {
  readonly #gh: Tool;
  readonly #target: Target;

  constructor(gh: Tool, target: Target) {
    this.#gh = gh;
    this.#target = target;
  }

  /** The open ones or all, oldest first, without those from other forks. One request reads 100. */
  async *list(head?: string, which: 'all' | 'open' = 'open'): AsyncGenerator<OpenPullRequest> {
    const [{ base, fork }, query] = [this.#target, listQuery(which === 'open' ? 'states: OPEN, ' : '')];
    let after: string | null | undefined;
    do {
      const { nodes, pageInfo } = (await this.#query(query, { after, base, head }, pageSchema)).repository.pullRequests;
      for (const one of nodes) {
        if (one === null || one.isCrossRepository !== (fork !== undefined)) continue;
        if (fork === undefined || one.headRepositoryOwner?.login === fork) yield one;
      }
      after = pageInfo.hasNextPage ? pageInfo.endCursor : undefined;
    } while (after != null);
  }

  /** The open one for the branch `head`. */
  async find(head: string): Promise<OpenPullRequest | undefined> {
    for await (const one of this.list(head)) if (one.headRefName === head) return one;
    return undefined;
  }

  /** The latest one for the branch `head`, in any state. */
  async findLatest(head: string): Promise<OpenPullRequest | undefined> {
    let latest: OpenPullRequest | undefined;
    for await (const one of this.list(head, 'all')) if (one.headRefName === head) latest = one;
    return latest;
  }

  /** The open ones that runs have opened. */
  async listOwn(): Promise<readonly OpenPullRequest[]> {
    const own: OpenPullRequest[] = [];
    for await (const one of this.list()) if (isProposalBranch(one.headRefName)) own.push(one);
    return own;
  }

  /** Closes the open one for the branch `head`, if there is one. The branch stays. */
  async close(head: string): Promise<void> {
    const open = await this.find(head);
    if (open !== undefined) dataIn(await this.#send(CLOSE, { input: { pullRequestId: open.id } }), z.object({}));
  }

  /** Whether it is in GitHub's merge queue. */
  async isQueued({ number }: OpenPullRequest): Promise<boolean> {
    const pullRequest = z.object({ mergeQueueEntry: z.object({}).nullable() });
    const { repository } = await this.#query(
      QUEUE_ENTRY,
      { number },
      z.object({ repository: z.object({ pullRequest }) }),
    );
    return repository.pullRequest.mergeQueueEntry !== null;
  }

  /** The repository's default template for a description, or its only one. Empty if there is none, or GitHub does not tell. */
  async template(): Promise<string> {
    const { host, name, owner } = this.#target.repository;
    const input = JSON.stringify({ query: TEMPLATES, variables: { name, owner } });
    const { stdout } = await tryGh(this.#gh, graphqlArguments(host), { input });
    const all = partialDataIn(stdout, templatesSchema)?.repository.pullRequestTemplates ?? [];
    const chosen = all.find(
      ({ filename }) => all.length === 1 || /^pull[_-]request[_-]template(?:\.|$)/i.test(filename ?? ''),
    );
    const body = chosen?.body?.trim() ?? '';
    return body.length <= MAX_TEMPLATE_CHARS ? body : '';
  }

  /** Replaces the description with what `change` makes of the current one. */
  async updateBody({ id, number }: OpenPullRequest, change: (body: string) => Promise<string>): Promise<void> {
    const schema = z.object({ repository: z.object({ pullRequest: z.object({ body: z.string() }) }) });
    const before = (await this.#query(BODY, { number }, schema)).repository.pullRequest.body;
    const input = { pullRequestId: id, body: await change(before) };
    if (input.body !== before) dataIn(await this.#send(UPDATE, { input }), z.object({}));
  }

  /** Returns the URL. A failed request may have taken effect, so it is repeated only if `head` still has no pull request. */
  async create({ body, head, title }: Readonly<Record<'body' | 'head' | 'title', string>>): Promise<string> {
    const { base, fork } = this.#target;
    const { repository } = await this.#query(REPOSITORY_ID, {}, z.object({ repository: z.object({ id: z.string() }) }));
    const headRefName = fork === undefined ? head : `${fork}:${head}`;
    const input = { repositoryId: repository.id, baseRefName: base, headRefName, title, body };
    let earlier: OpenPullRequest | undefined;
    const findEarlier = async (): Promise<string | undefined> => {
      earlier = await this.find(head);
      return earlier?.url;
    };
    try {
      const output = await this.#send(CREATE, { input }, { findEarlier });
      const schema = z.object({ createPullRequest: z.object({ pullRequest: z.object({ url: z.url() }) }) });
      return earlier?.url ?? dataIn(output, schema).createPullRequest.pullRequest.url;
    } catch (error) {
      // An earlier attempt took effect after it was looked for, and GitHub has rejected the duplicate.
      const url = isGhRefusal(error, 'duplicatePullRequest') ? await findEarlier() : undefined;
      if (url === undefined) throw error;
      return url;
    }
  }

  async #query<T>(query: string, variables: object, schema: z.ZodType<T>): Promise<T> {
    const { name, owner } = this.#target.repository;
    return dataIn(await this.#send(query, { ...variables, name, owner }), schema);
  }

  #send(query: string, variables: object, request: GhRequest = {}): Promise<string> {
    const args = graphqlArguments(this.#target.repository.host);
    return runGh(this.#gh, args, { ...request, input: JSON.stringify({ query, variables }) });
  }
}
