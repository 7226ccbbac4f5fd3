/** A model of the part of GitHub's GraphQL API that pull requests use, with its page size, limits and error messages. */
import type { Tool } from '#integrations/import/tool.ts';

export interface Pull {
  readonly number: number;
  readonly baseRefName: string;
  readonly headRefName: string;
  /** The owner of the repository that has the branch. */
  readonly owner: string;
  readonly title: string;
  body: string;
}

interface Variables extends Partial<Record<'after' | 'base' | 'head' | 'name' | 'owner', string>> {
  readonly number?: number;
  readonly input: Record<'baseRefName' | 'body' | 'headRefName' | 'pullRequestId' | 'title', string>;
}

export interface Reply {
  readonly status: number;
  readonly body: { readonly data?: unknown; readonly errors?: readonly { readonly message: string }[] };
}

const ok = (data: unknown): Reply => ({ status: 200, body: { data } });
export const rejected = (message: string): Reply => ({ status: 200, body: { data: null, errors: [{ message }] } });
export const BAD_GATEWAY: Reply = { status: 502, body: {} };

/** The repository `acme/app`. */
export class GitHub {
  readonly pulls: Pull[] = [];
  /** By the name of the file. */
  templates: Record<string, string> = {};
  /** Decides the reply to a request. A request has no effect unless `execute` is called. */
  intercept: (query: string, execute: () => Reply) => Reply = (_, execute) => execute();
  readonly #host: string;
  readonly #tipOf: (branch: string) => string;

  constructor(host: string, tipOf: (branch: string) => string) {
    this.#host = host;
    this.#tipOf = tipOf;
  }

  add(fields: Partial<Pull>): Pull {
    const number = this.pulls.length + 1;
    const pull = {
      number,
      baseRefName: 'main',
      headRefName: `b${number}`,
      owner: 'acme',
      title: '',
      body: '',
      ...fields,
    };
    this.pulls.push(pull);
    return pull;
  }

  reply(request: string): Reply {
    const { query, variables } = JSON.parse(request) as { query: string; variables: Variables };
    return this.intercept(query, () => this.#execute(query, variables));
  }

  /** Stands in for `gh`. The owner `acme` was formerly named `old-acme`. */
  readonly gh: Tool = async (args, input = '') => {
    if (args[0] === 'repo') {
      const owner =
        /([^/]+)\/app$/
          .exec(args[2] ?? '')?.[1]
          ?.toLowerCase()
          .replace('old-', '') ?? 'acme';
      const url = JSON.stringify({ url: `https://${this.#host}/${owner}/app` });
      return { exitCode: 0, stdout: args.includes('--json=defaultBranchRef') ? 'main\n' : url, stderr: '' };
    }
    const { body, status } = this.reply(input);
    const error = status === 200 ? body.errors?.[0]?.message : `HTTP ${status}`;
    return { exitCode: error ? 1 : 0, stdout: JSON.stringify(body), stderr: error ? `gh: ${error}\n` : '' };
  };

  #execute(query: string, variables: Variables): Reply {
    const { input, number = 0 } = variables;
    if (query.includes('projectCards')) return rejected('Projects (classic) is being deprecated');
    if (query.startsWith('mutation') && [...input.body].length > 65_536) {
      return rejected('Body is too long (maximum is 65536 characters)');
    }
    if (query.includes('createPullRequest')) return this.#create(input);
    if (query.includes('updatePullRequest')) {
      const pull = this.pulls.find((one) => `PR_${one.number}` === input.pullRequestId);
      if (pull === undefined) return rejected('Could not resolve to a node');
      pull.body = input.body;
      return ok({ updatePullRequest: { clientMutationId: null } });
    }
    if (query.includes('pullRequestTemplates')) {
      const pullRequestTemplates = Object.entries(this.templates).map(([filename, body]) => ({ filename, body }));
      return ok({ repository: { pullRequestTemplates } });
    }
    if (query.includes('pullRequests(')) return ok({ repository: { pullRequests: this.#page(variables) } });
    if (query.includes('pullRequest(')) return ok({ repository: { pullRequest: this.pulls[number - 1] } });
    const url = `https://${this.#host}/acme/app`;
    return ok({
      repository: { id: 'R', name: 'app', owner: { login: 'acme' }, url, defaultBranchRef: { name: 'main' } },
    });
  }

  #create({ baseRefName, body, headRefName: head, title }: Variables['input']): Reply {
    const [headRefName = '', owner = 'acme'] = head.split(':').reverse();
    if (title.trim() === '' || [...title].length > 256) return rejected('Title is invalid');
    if (this.pulls.some((one) => one.owner === owner && one.headRefName === headRefName)) {
      return rejected(`A pull request already exists for ${owner}:${headRefName}.`);
    }
    return ok({
      createPullRequest: { pullRequest: this.#node(this.add({ baseRefName, body, headRefName, owner, title })) },
    });
  }

  #page({ after = '0', base, head }: Variables) {
    const all = this.pulls.filter(
      (one) => one.baseRefName === base && (head === undefined || one.headRefName === head),
    );
    const end = Number(after) + 100;
    const nodes = all.slice(Number(after), end).map((one) => this.#node(one));
    return { nodes, pageInfo: { hasNextPage: end < all.length, endCursor: String(end) } };
  }

  #node({ headRefName, number, owner }: Pull) {
    return {
      id: `PR_${number}`,
      number,
      url: `https://${this.#host}/acme/app/pull/${number}`,
      headRefName,
      headRefOid: headRefName.startsWith('raft/') ? this.#tipOf(headRefName) : 'f'.repeat(40),
      isCrossRepository: owner !== 'acme',
      headRepositoryOwner: { login: owner },
    };
  }
}

/** Stands in for GitHub's CLI, in a repository without pull requests. */
export const GH_SCRIPT = `#!/bin/sh
case "$*" in
*defaultBranchRef*) echo main ;;
'repo view'*) echo '{"url":"https://example.com/acme/app"}' ;;
'api graphql'*)
  cat > "$(dirname "$0")/pull-request"
  echo '{"data":{"repository":{"id":"R","pullRequests":{"nodes":[],"pageInfo":{}}},
    "createPullRequest":{"pullRequest":{"url":"https://example.com/acme/app/pull/1"}}}}' ;;
*) exit 1 ;;
esac
`;
