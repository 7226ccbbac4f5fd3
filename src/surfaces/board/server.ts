import { createServer, type IncomingMessage, type Server, type ServerOptions, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { SwarmError } from '#base/errors/errors.ts';
import { type Access, type OneTimeCode, refusalOf, tokenRefusalOf } from './guard.ts';
import { HEADERS, httpError, notAllowed, readBody, refuse, sendJson, statusOf } from './http.ts';
import type { BoardMetrics } from './metrics.ts';
import { LAUNCH_FILES, type PageFile } from './page-files.ts';
import { dispatch, type Services } from './routes.ts';
import { planProblemsOf } from './run-actions.ts';

/** Enough for several browsers of one user, with six connections each. */
const MAX_CONNECTIONS = 100;

const LIMITS: ServerOptions = {
  maxHeaderSize: 16 * 1024,
  headersTimeout: 10_000,
  requestTimeout: 30_000,
  keepAliveTimeout: 30_000,
};

export interface WebOptions extends Services {
  readonly access: Access;
  readonly code: OneTimeCode;
  /** The static files, keyed by URL path. */
  readonly files: ReadonlyMap<string, PageFile>;
  readonly metrics: Pick<BoardMetrics, 'read'>;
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
      const result = await dispatch({ request, response, query: new URLSearchParams(query) }, path, this.#options);
      if (result !== undefined) sendJson(response, 200, result);
    } catch (error) {
      this.#fail(response, error);
    }
  }

  /** Sends an error response, or closes the connection if a stream has already started. */
  #fail(response: ServerResponse, error: unknown): void {
    if (response.headersSent) response.destroy();
    else if (error instanceof SwarmError)
      refuse(response, { status: statusOf(error), error: error.message, ...planProblemsOf(error) }, error.code);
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
