/**
 * GitHub for the real `gh`: its published GraphQL schema and a few REST routes, on a Unix socket. The branches of the
 * repository `acme/app` are those of a real bare repository.
 */
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { schema as published } from '@octokit/graphql-schema';
import { buildClientSchema, graphql, type IntrospectionQuery } from 'graphql';
import type { Tool } from '#integrations/import/tool.ts';
import { GitHubModel } from './github-model.ts';
import { FORBIDDEN, rootOf } from './resolvers.ts';

const schema = buildClientSchema(published.json as unknown as IntrospectionQuery);

export const TOKEN = 'token-of-the-user';

export interface Request {
  /** The first field of a mutation, the name of a query, or the method and path below the repository. */
  readonly name: string;
  readonly path: string;
  readonly variables: Record<string, unknown>;
}

export interface Response {
  readonly status: number;
  readonly body: unknown;
  readonly headers?: Record<string, string>;
}

/** Undefined drops the connection. A request has no effect unless `execute` is called. */
export type Intercept = (request: Request, execute: () => Promise<Response>) => Promise<Response | undefined>;

export const BAD_GATEWAY: Response = { status: 502, body: { message: 'Bad Gateway' } };
const NOT_FOUND: Response = { status: 404, body: { message: 'Not Found' } };
const NOT_FOR_APPS: Response = { status: 403, body: { message: 'Resource not accessible by integration' } };
const ok = (body: unknown): Response => ({ status: 200, body });

/** Stands in for `gh` within this process, for reading issues and pull requests. Every issue has the label. */
export function ghOf(model: GitHubModel): Tool {
  const answer = async ([command, path = '']: readonly string[], input = '{}'): Promise<unknown> => {
    if (command === 'repo') return { url: `https://${model.host}/acme/${model.name}` };
    if (command === 'issue') return model.issues.filter(({ state }) => state !== 'CLOSED');
    if (path !== 'graphql') return { permission: model.permissions[path.split('/').at(-2) ?? ''] ?? 'read' };
    const { query: source, variables: variableValues } = JSON.parse(input);
    const { data, errors } = await graphql({ schema, source, variableValues, rootValue: rootOf(model) });
    if (errors !== undefined) throw errors[0];
    return { data };
  };
  return async (args, input) => ({ exitCode: 0, stdout: JSON.stringify(await answer(args, input)), stderr: '' });
}

export class GitHubServer {
  readonly model: GitHubModel;
  readonly requests: Request[] = [];
  /** Queries that GitHub's schema rejects. */
  readonly invalid: string[] = [];
  /** For `gh`. */
  readonly environment: Record<string, string>;
  intercept: Intercept = (_, execute) => execute();
  readonly #server = createServer((request, response) => void this.#serve(request, response));

  /** `host`: any other than `github.localhost` is an Enterprise Server. */
  static async start(folder: string, bare: string, host = 'github.localhost'): Promise<GitHubServer> {
    const github = new GitHubServer(folder, bare, host);
    await once(github.#server.listen(join(folder, 'gh.sock')), 'listening');
    return github;
  }

  private constructor(folder: string, bare: string, host: string) {
    this.model = new GitHubModel(host, (...args) => {
      const { status, stdout } = spawnSync('git', args, { cwd: bare, encoding: 'utf8' });
      return status === 0 ? stdout.trim() : undefined;
    });
    const config = join(folder, 'gh');
    mkdirSync(config);
    writeFileSync(join(config, 'config.yml'), `version: "1"\nhttp_unix_socket: ${join(folder, 'gh.sock')}\n`);
    const tokens = { GH_TOKEN: TOKEN, GH_ENTERPRISE_TOKEN: TOKEN };
    this.environment = { ...tokens, GH_CONFIG_DIR: config, GH_HOST: host, GH_TELEMETRY: 'false', DO_NOT_TRACK: '1' };
  }

  /** @throws if GitHub would have rejected a query. */
  close(): void {
    this.#server.close().closeAllConnections();
    if (this.invalid.length > 0) throw new Error(`invalid queries: ${this.invalid.join('\n')}`);
  }

  count(name: string | RegExp): number {
    return this.requests.filter((one) => (typeof name === 'string' ? one.name === name : name.test(one.name))).length;
  }

  async #serve(incoming: IncomingMessage, outgoing: ServerResponse): Promise<void> {
    const { method, url: path = '' } = incoming;
    const { query, variables = {} } = JSON.parse((await text(incoming).catch(() => '')) || '{}');
    const route = path.replace(/^(?:\/api\/v3)?\/repos\/acme\/[^/]+/, '');
    const operation = /^mutation[^{]*\{\s*(\w+)|^query ?(\w*)/.exec(query ?? '');
    const request = { name: operation?.[1] ?? operation?.[2] ?? `${method} ${route}`, path, variables };
    this.requests.push(request);
    const execute = async () => {
      const isAllowed = this.#isAllowed(request, query ?? '');
      if (query === undefined) return isAllowed ? this.#rest(request) : NOT_FOR_APPS;
      if (isAllowed) return this.#graphql(query, variables);
      return ok({ data: { [request.name]: null }, errors: [{ type: 'FORBIDDEN', ...(NOT_FOR_APPS.body as object) }] });
    };
    const response = await this.intercept(request, execute);
    if (response === undefined) return void incoming.socket.destroy();
    const { body, headers, status } = response;
    const type = typeof body === 'string' ? 'text/plain' : 'application/json';
    outgoing.writeHead(status, { 'content-type': type, ...headers });
    outgoing.end(typeof body === 'string' ? body : JSON.stringify(body));
  }

  /** Whether the permissions of the token cover a change, or a request about Actions. */
  #isAllowed({ name, variables }: Request, query: string): boolean {
    if (name.includes(' /actions/')) return this.model.allows('actions', name.startsWith('GET') ? 'read' : 'write');
    if (!query.startsWith('mutation')) return true;
    const isOnIssue = /"IC?_[\d_]+"/.test(JSON.stringify(variables));
    return this.model.allows(isOnIssue ? 'issues' : 'pull-requests', 'write');
  }

  async #graphql(source: string, variableValues: Record<string, unknown>): Promise<Response> {
    const result = await graphql({ schema, source, variableValues, rootValue: rootOf(this.model) });
    const errors = result.errors?.map(({ message, path }) => {
      if (message !== FORBIDDEN && !message.startsWith('Could not resolve')) this.invalid.push(message);
      return { type: message === FORBIDDEN ? 'FORBIDDEN' : 'NOT_FOUND', path, message };
    });
    return ok({ data: result.data, errors });
  }

  #rest({ name, path }: Request): Response {
    const { model } = this;
    if (/^GET (?:\/api\/v3)?\/user$/.test(name))
      return model.jobPermissions ? NOT_FOR_APPS : ok({ login: model.viewer });
    const [, login] = /^GET \/collaborators\/(.+)\/permission$/.exec(name) ?? [];
    if (login !== undefined) return ok({ permission: model.permissions[login] ?? 'read' });
    const [, kind = '', id, action = ''] = /\/(runs|jobs|blobs)\/(\d+)\/?(.*)$/.exec(name) ?? [];
    const run = model.runs.find((one) => one.id === Number(id));
    const log = model.runs.flatMap(({ jobs }) => jobs).find((job) => job.id === Number(id))?.log;
    // The log is on another server.
    if (kind === 'jobs' && log !== undefined) return { status: 302, body: '', headers: { location: `/blobs/${id}` } };
    if (kind === 'blobs') return ok(log);
    if (run === undefined || !path.includes(`/acme/${model.name}/`)) return NOT_FOUND;
    const { conclusion, status } = model.progressOf(run);
    if (action === '') {
      return ok({
        status: status.toLowerCase(),
        conclusion: conclusion?.toLowerCase() ?? null,
        run_attempt: run.attempt,
      });
    }
    if (status !== 'COMPLETED') return { status: 403, body: { message: 'This workflow is already running' } };
    model.rerun(run);
    return { status: 201, body: {} };
  }
}
