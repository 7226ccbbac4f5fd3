import { createServer, type IncomingMessage, type Server, type ServerOptions, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { type ErrorCode, RETRY_SAFETY, SwarmError } from '../protocol/errors.ts';
import { isId } from '../protocol/ids.ts';
import { type Actor, addTask, comment, decide, detailOf, pauseOrResume, revise } from './actions.ts';
import { type Board, streamOutput } from './board.ts';
import { openedTask } from './cards.ts';
import { readTaskChanges } from './changes.ts';
import { type Access, type OneTimeCode, type Refusal, refusalOf, tokenRefusalOf } from './guard.ts';
import { LineStream } from './line-stream.ts';
import type { BoardMetrics } from './metrics.ts';
import { readOutput } from './output.ts';
import { LAUNCH_FILES, type PageFile } from './page-files.ts';
import type { Card, Refused } from './wire.ts';

/** Large enough for a prompt of the maximum length in any writing system. */
const MAX_BODY_BYTES = 1024 * 1024;
/** Enough for several browsers of one user, with six connections each. */
const MAX_CONNECTIONS = 100;

const LIMITS: ServerOptions = {
  maxHeaderSize: 16 * 1024,
  headersTimeout: 10_000,
  requestTimeout: 30_000,
  keepAliveTimeout: 30_000,
};

const HEADERS = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; font-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
  'referrer-policy': 'no-referrer',
  'x-content-type-options': 'nosniff',
  'x-frame-options': 'DENY',
} as const;

export interface WebOptions {
  readonly access: Access;
  readonly code: OneTimeCode;
  /** The static files, keyed by URL path. */
  readonly files: ReadonlyMap<string, PageFile>;
  readonly board: Board;
  readonly actor: Actor;
  readonly metrics: Pick<BoardMetrics, 'read'>;
  /** The repository that contains the task worktrees, if there are any. */
  readonly repository: string | undefined;
  readonly tls?: { readonly cert: Buffer; readonly key: Buffer } | undefined;
  onTrouble(error: unknown): void;
}

/** Creates the HTTP server of the board. The caller must call `listen`. */
export function createWebServer(options: WebOptions): Server {
  const { tls } = options;
  const server =
    tls === undefined ? createServer(LIMITS) : createTlsServer({ ...LIMITS, ...tls, minVersion: 'TLSv1.2' });
  server.maxConnections = MAX_CONNECTIONS;
  const handler = new RequestHandler(options);
  server.on('request', (request, response) => void handler.serve(request, response));
  return server;
}

/** The JSON body of a response; undefined if the handler has already responded or started a stream. */
type ResponseBody = Promise<object | undefined>;

interface Call {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly query: URLSearchParams;
  /** The task id in the path; empty if there is none. */
  readonly id: string;
}

class RequestHandler {
  readonly #options: WebOptions;
  readonly #files: ReadonlyMap<string, PageFile>;

  constructor(options: WebOptions) {
    this.#options = options;
    this.#files = new Map([...LAUNCH_FILES, ...options.files]);
  }

  async serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    // The client may disconnect at any time.
    response.on('error', () => response.destroy());
    try {
      const refusal = refusalOf(request, this.#options.access);
      if (refusal !== undefined) return refuse(response, refusal, 'UNAUTHORIZED');
      const [path = '/', query = ''] = (request.url ?? '/').split('?', 2);
      if (path === '/metrics') return await this.#sendMetrics(request, response);
      if (!path.startsWith('/api/')) return this.#sendFile(request, response, path);
      if (path === '/api/open') return sendJson(response, 200, await this.#exchange(request));
      const tokenRefusal = tokenRefusalOf(request, this.#options.access);
      if (tokenRefusal !== undefined) return refuse(response, tokenRefusal, 'UNAUTHORIZED');
      const result = await this.#dispatch({ request, response, query: new URLSearchParams(query) }, path);
      if (result !== undefined) sendJson(response, 200, result);
    } catch (error) {
      this.#fail(response, error);
    }
  }

  /** Sends an error response, or closes the connection if a stream has already started. */
  #fail(response: ServerResponse, error: unknown): void {
    if (response.headersSent) response.destroy();
    else if (error instanceof SwarmError)
      refuse(response, { status: statusOf(error), error: error.message }, error.code);
    else
      refuse(
        response,
        { status: 500, error: 'internal server error; see the terminal output of the board for details' },
        'BAD_INPUT',
      );
    if (!(error instanceof SwarmError)) this.#options.onTrouble(error);
  }

  #sendFile(request: IncomingMessage, response: ServerResponse, path: string): void {
    const file = this.#files.get(path);
    if (request.method !== 'GET' && request.method !== 'HEAD') throw notAllowed('GET, HEAD');
    if (file === undefined) throw httpError(404, 'not found');
    const { content, etag, type } = file;
    const headers = { ...HEADERS, etag, 'cache-control': 'no-cache' };
    if (request.headers['if-none-match'] === etag) response.writeHead(304, headers).end();
    else {
      response.writeHead(200, { ...headers, 'content-type': type, 'content-length': content.length });
      response.end(request.method === 'HEAD' ? undefined : content);
    }
  }

  /** Serves a Prometheus scrape, which uses a separate token. */
  async #sendMetrics({ headers, method }: IncomingMessage, response: ServerResponse): Promise<void> {
    if (method !== 'GET') throw notAllowed('GET');
    const { contentType, text } = await this.#options.metrics.read(headers.authorization);
    response.writeHead(200, { ...HEADERS, 'content-type': contentType, 'cache-control': 'no-store' }).end(text);
  }

  #dispatch(call: Omit<Call, 'id'>, path: string): ResponseBody {
    const [, , resource = '', encoded = '', part = '', ...more] = path.split('/');
    const id = decoded(encoded);
    const route = more.length === 0 ? ROUTES[[resource, ...(id === '' ? [] : ['ID']), part].join('/')] : undefined;
    if (route === undefined || (id !== '' && !isId(id))) throw httpError(404, 'not found');
    const method = call.request.method ?? '';
    const handle = Object.hasOwn(route, method) ? route[method] : undefined;
    if (handle === undefined) throw notAllowed(Object.keys(route).join(', '));
    return handle({ ...call, id }, this.#options);
  }

  /** Exchanges the one-time code for the token. See `LAUNCH_FILES`. */
  async #exchange(request: IncomingMessage): Promise<object> {
    if (request.method !== 'POST') throw notAllowed('POST');
    const { code } = (await readBody(request)) as { readonly code?: unknown };
    const { access, code: expected } = this.#options;
    if (typeof code === 'string' && expected.redeem(code)) return { token: access.token };
    throw httpError(
      401,
      'this one-time link is invalid or was already used; use the link printed by "raft-manager board"',
      'UNAUTHORIZED',
    );
  }
}

const ROUTES: Readonly<Record<string, Readonly<Record<string, (call: Call, options: WebOptions) => ResponseBody>>>> = {
  'board/': {
    GET: async ({ response }, { board }) => void board.open(streamTo(response)),
  },
  'tasks/': {
    POST: async ({ request }, options) => {
      const latest = options.board.cards.all().at(-1)?.id;
      return cardFor(options, await addTask(options.actor, await readBody(request), latest));
    },
  },
  'tasks/ID/': {
    GET: async ({ id }, { actor, board, repository }) => {
      const task = await detailOf(actor, id);
      return openedTask(task, board.cards.preview(task), repository);
    },
  },
  'tasks/ID/output': {
    GET: async ({ id, query, response }, { actor, board }) => {
      const { finishedIndex, submittedIndex } = await detailOf(actor, id);
      const part = { id, from: submittedIndex, to: finishedIndex ?? undefined };
      const before = query.get('before');
      if (before !== null) return readOutput(actor.swarm, { ...part, before: Number(before) || 0 });
      await streamOutput(board, { id, stream: streamTo(response), readStored: () => readOutput(actor.swarm, part) });
      return undefined;
    },
  },
  'tasks/ID/changes': {
    GET: async ({ id, response }, { actor, repository }) => {
      const aborter = new AbortController();
      response.once('close', () => aborter.abort());
      return readTaskChanges(await detailOf(actor, id), repository, aborter.signal);
    },
  },
  'tasks/ID/decide': { POST: mutationHandler(decide) },
  'tasks/ID/comment': { POST: mutationHandler(comment) },
  'tasks/ID/revise': { POST: mutationHandler(revise) },
  'swarm/': {
    POST: async ({ request }, { actor, board }) => {
      await pauseOrResume(actor, await readBody(request));
      await board.refresh();
      return board.foot;
    },
  },
};

/** Creates a handler that modifies the task in the path and responds with its card. */
function mutationHandler(change: (actor: Actor, id: string, body: unknown) => Promise<void>) {
  return async ({ id, request }: Call, options: WebOptions): Promise<Card> => {
    await change(options.actor, id, await readBody(request));
    return cardFor(options, id);
  };
}

async function cardFor({ actor, board }: WebOptions, id: string): Promise<Card> {
  return board.cards.preview(await detailOf(actor, id));
}

function streamTo(response: ServerResponse): LineStream {
  response.writeHead(200, { ...HEADERS, 'content-type': 'application/x-ndjson', 'cache-control': 'no-store' });
  return new LineStream(response);
}

async function readBody(request: IncomingMessage): Promise<unknown> {
  if (!/^application\/json\b/.test(request.headers['content-type'] ?? '')) {
    throw httpError(415, 'expected Content-Type application/json');
  }
  const parts: Buffer[] = [];
  let length = Number(request.headers['content-length'] ?? 0);
  if (length > MAX_BODY_BYTES) throw tooLarge();
  length = 0;
  // Keep the connection open for an error response.
  for await (const part of request.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
    length += part.length;
    if (length > MAX_BODY_BYTES) throw tooLarge();
    parts.push(part);
  }
  try {
    const body: unknown = JSON.parse(Buffer.concat(parts).toString('utf8'));
    return typeof body === 'object' && body !== null ? body : {};
  } catch {
    throw httpError(400, 'the request body is not valid JSON');
  }
}

function tooLarge(): SwarmError {
  return httpError(413, `the request body exceeds ${MAX_BODY_BYTES} bytes`);
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw httpError(404, 'not found');
  }
}

/** An error with an explicit HTTP status, for an invalid request. */
function httpError(status: number, message: string, code: ErrorCode = 'BAD_INPUT'): SwarmError {
  return new SwarmError(code, message, { status });
}

function notAllowed(allowed: string): SwarmError {
  return httpError(405, `method not allowed; use ${allowed}`);
}

const STATUS: Partial<Record<ErrorCode, number>> = {
  UNKNOWN_TASK: 404,
  WRONG_STATE: 409,
  DUPLICATE_TASK: 409,
  UNAUTHORIZED: 403,
};

function statusOf({ code, details }: SwarmError): number {
  if (typeof details.status === 'number') return details.status;
  return STATUS[code] ?? (RETRY_SAFETY[code] === 'useless' ? 400 : 503);
}

function refuse(response: ServerResponse, { error, status }: Refusal, code: ErrorCode): void {
  // Close the connection, because the request body may not have been read in full.
  sendJson(response, status, { error, code } satisfies Refused, { connection: 'close' });
}

function sendJson(
  response: ServerResponse,
  status: number,
  body: object,
  more: Readonly<Record<string, string>> = {},
): void {
  const content = Buffer.from(JSON.stringify(body));
  const headers = { 'content-type': 'application/json', 'content-length': content.length, 'cache-control': 'no-store' };
  response.writeHead(status, { ...HEADERS, ...headers, ...more }).end(content);
}
