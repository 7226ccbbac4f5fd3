import { createServer, type IncomingMessage, type Server, type ServerOptions, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { type ErrorCode, RETRY_SAFETY, SwarmError } from '../protocol/errors.ts';
import { isId } from '../protocol/ids.ts';
import { type Asker, addTask, comment, decide, detailOf, pauseOrResume, revise } from './actions.ts';
import { type Board, streamOutput } from './board.ts';
import { openedTask } from './cards.ts';
import { readTaskChanges } from './changes.ts';
import { type Access, type OneTimeCode, type Refusal, refusalOf, tokenRefusalOf } from './guard.ts';
import { LineStream } from './line-stream.ts';
import type { BoardMetrics } from './metrics.ts';
import { readOutput } from './output.ts';
import { OPENING, type PageFile } from './page-files.ts';
import type { Card, Refused } from './wire.ts';

/** A prompt of the greatest length, in any script. */
const MAX_BODY_BYTES = 1024 * 1024;
/** Some pages of one person, with six connections each. */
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
  /** By the path of their URL. */
  readonly files: ReadonlyMap<string, PageFile>;
  readonly board: Board;
  readonly asker: Asker;
  readonly metrics: Pick<BoardMetrics, 'read'>;
  /** In which the tasks have their worktrees, if they do. */
  readonly repository: string | undefined;
  readonly tls?: { readonly cert: Buffer; readonly key: Buffer } | undefined;
  onTrouble(error: unknown): void;
}

/** The HTTP server of the board. The caller lets it listen. */
export function createWebServer(options: WebOptions): Server {
  const { tls } = options;
  const server =
    tls === undefined ? createServer(LIMITS) : createTlsServer({ ...LIMITS, ...tls, minVersion: 'TLSv1.2' });
  server.maxConnections = MAX_CONNECTIONS;
  const web = new Web(options);
  server.on('request', (request, response) => void web.answer(request, response));
  return server;
}

/** Undefined: the answer was sent already, or is a stream. */
type Answer = Promise<object | undefined>;

interface Call {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly query: URLSearchParams;
  /** Of the task that the path names. */
  readonly id: string;
}

class Web {
  readonly #options: WebOptions;
  readonly #files: ReadonlyMap<string, PageFile>;

  constructor(options: WebOptions) {
    this.#options = options;
    this.#files = new Map([...OPENING, ...options.files]);
  }

  async answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    // The other end may disconnect at any time.
    response.on('error', () => response.destroy());
    try {
      const refusal = refusalOf(request, this.#options.access);
      if (refusal !== undefined) return refuse(response, refusal, 'UNAUTHORIZED');
      const [path = '/', query = ''] = (request.url ?? '/').split('?', 2);
      if (path === '/metrics') return await this.#sendMetrics(request, response);
      if (!path.startsWith('/api/')) return this.#sendFile(request, response, path);
      if (path === '/api/open') return sendJson(response, 200, await this.#exchange(request));
      const stranger = tokenRefusalOf(request, this.#options.access);
      if (stranger !== undefined) return refuse(response, stranger, 'UNAUTHORIZED');
      const found = await this.#dispatch({ request, response, query: new URLSearchParams(query) }, path);
      if (found !== undefined) sendJson(response, 200, found);
    } catch (error) {
      this.#fail(response, error);
    }
  }

  /** Of an error after the beginning of a stream the page learns by its end. */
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
    if (file === undefined) throw refusedWith(404, 'not found');
    const { content, etag, type } = file;
    const headers = { ...HEADERS, etag, 'cache-control': 'no-cache' };
    if (request.headers['if-none-match'] === etag) response.writeHead(304, headers).end();
    else {
      response.writeHead(200, { ...headers, 'content-type': type, 'content-length': content.length });
      response.end(request.method === 'HEAD' ? undefined : content);
    }
  }

  /** For Prometheus, which has a token of its own. */
  async #sendMetrics({ headers, method }: IncomingMessage, response: ServerResponse): Promise<void> {
    if (method !== 'GET') throw notAllowed('GET');
    const { contentType, text } = await this.#options.metrics.read(headers.authorization);
    response.writeHead(200, { ...HEADERS, 'content-type': contentType, 'cache-control': 'no-store' }).end(text);
  }

  #dispatch(call: Omit<Call, 'id'>, path: string): Answer {
    const [, , place = '', encoded = '', part = '', ...more] = path.split('/');
    const id = decoded(encoded);
    const route = more.length === 0 ? ROUTES[[place, ...(id === '' ? [] : ['ID']), part].join('/')] : undefined;
    if (route === undefined || (id !== '' && !isId(id))) throw refusedWith(404, 'not found');
    const method = call.request.method ?? '';
    const handle = Object.hasOwn(route, method) ? route[method] : undefined;
    if (handle === undefined) throw notAllowed(Object.keys(route).join(', '));
    return handle({ ...call, id }, this.#options);
  }

  /** Gives the token for a code that works once: the arguments of a browser can be read by all users of the machine. */
  async #exchange(request: IncomingMessage): Promise<object> {
    if (request.method !== 'POST') throw notAllowed('POST');
    const { code } = (await readBody(request)) as { readonly code?: unknown };
    const { access, code: expected } = this.#options;
    if (typeof code === 'string' && expected.take(code)) return { token: access.token };
    throw refusedWith(
      401,
      'this one-time link is invalid or was already used; use the link printed by "raft-manager board"',
      'UNAUTHORIZED',
    );
  }
}

const ROUTES: Readonly<Record<string, Readonly<Record<string, (call: Call, options: WebOptions) => Answer>>>> = {
  'board/': {
    GET: async ({ response }, { board }) => void board.open(streamTo(response)),
  },
  'tasks/': {
    POST: async ({ request }, options) => {
      const latest = options.board.cards.all().at(-1)?.id;
      return cardFor(options, await addTask(options.asker, await readBody(request), latest));
    },
  },
  'tasks/ID/': {
    GET: async ({ id }, { asker, board, repository }) => {
      const task = await detailOf(asker, id);
      return openedTask(task, board.cards.preview(task), repository);
    },
  },
  'tasks/ID/output': {
    GET: async ({ id, query, response }, { asker, board }) => {
      const { finishedIndex, submittedIndex } = await detailOf(asker, id);
      const part = { id, from: submittedIndex, to: finishedIndex ?? undefined };
      const before = query.get('before');
      if (before !== null) return readOutput(asker.swarm, { ...part, before: Number(before) || 0 });
      await streamOutput(board, { id, stream: streamTo(response), kept: () => readOutput(asker.swarm, part) });
      return undefined;
    },
  },
  'tasks/ID/changes': {
    GET: async ({ id, response }, { asker, repository }) => {
      const gone = new AbortController();
      response.once('close', () => gone.abort());
      return readTaskChanges(await detailOf(asker, id), repository, gone.signal);
    },
  },
  'tasks/ID/decide': { POST: changing(decide) },
  'tasks/ID/comment': { POST: changing(comment) },
  'tasks/ID/revise': { POST: changing(revise) },
  'swarm/': {
    POST: async ({ request }, { asker, board }) => {
      await pauseOrResume(asker, await readBody(request));
      await board.look();
      return board.foot;
    },
  },
};

/** A request that changes the task which it names, and answers with its card. */
function changing(change: (asker: Asker, id: string, body: unknown) => Promise<void>) {
  return async ({ id, request }: Call, options: WebOptions): Promise<Card> => {
    await change(options.asker, id, await readBody(request));
    return cardFor(options, id);
  };
}

async function cardFor({ asker, board }: WebOptions, id: string): Promise<Card> {
  return board.cards.preview(await detailOf(asker, id));
}

function streamTo(response: ServerResponse): LineStream {
  response.writeHead(200, { ...HEADERS, 'content-type': 'application/x-ndjson', 'cache-control': 'no-store' });
  return new LineStream(response);
}

async function readBody(request: IncomingMessage): Promise<unknown> {
  if (!/^application\/json\b/.test(request.headers['content-type'] ?? '')) {
    throw refusedWith(415, 'expected Content-Type application/json');
  }
  const parts: Buffer[] = [];
  let length = Number(request.headers['content-length'] ?? 0);
  if (length > MAX_BODY_BYTES) throw tooLarge();
  length = 0;
  // A refusal needs the connection.
  for await (const part of request.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
    length += part.length;
    if (length > MAX_BODY_BYTES) throw tooLarge();
    parts.push(part);
  }
  try {
    const body: unknown = JSON.parse(Buffer.concat(parts).toString('utf8'));
    return typeof body === 'object' && body !== null ? body : {};
  } catch {
    throw refusedWith(400, 'the request body is not valid JSON');
  }
}

function tooLarge(): SwarmError {
  return refusedWith(413, `the request body exceeds ${MAX_BODY_BYTES} bytes`);
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw refusedWith(404, 'not found');
  }
}

/** A refusal that comes from the request alone. */
function refusedWith(status: number, message: string, code: ErrorCode = 'BAD_INPUT'): SwarmError {
  return new SwarmError(code, message, { status });
}

function notAllowed(allowed: string): SwarmError {
  return refusedWith(405, `method not allowed; use ${allowed}`);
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
  // The rest of a body is not read.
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
