import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { messageOf, type Outcome } from '#base/errors/errors.ts';
import { ISOLATION_HEADERS } from '#base/protocol/http-headers.ts';
import { type Address, authorityOf } from './address.ts';
import type { HttpText, LinkRole } from './port.ts';

/**
 * Checks `Host` and `Origin` of every request and upgrade. Loopback alone protects nothing: any web page can send
 * requests to it, and read the answers through a rebound DNS name. Browsers send the name in `Host` and the page in
 * `Origin`. CVE-2025-66414, CVE-2025-49596
 */
export type Guard = (request: IncomingMessage) => GuardVerdict;

type GuardVerdict =
  { readonly kind: 'welcome'; readonly path: string } | { readonly kind: 'refused'; readonly reason: string };

interface GuardOptions {
  /** The server's addresses. Loopback names are always allowed. */
  readonly addresses: readonly Address[];
  /** The port that the server listens on. */
  readonly port: number;
  readonly scheme?: keyof typeof DEFAULT_PORTS;
}

const LOOPBACK = ['127.0.0.1', 'localhost', '[::1]'].map((name) => ({ name, port: undefined }));

/** Ports that a `Host` header may omit. */
const DEFAULT_PORTS = { http: 80, https: 443 } as const;

export function createGuard({ addresses, port, scheme = 'http' }: GuardOptions): Guard {
  const allowed = new Set(
    [...LOOPBACK, ...addresses].flatMap((address) => hostsOf(address, port, DEFAULT_PORTS[scheme])),
  );
  return (request) => {
    const { host, origin, 'sec-fetch-site': site } = request.headers;
    if (!allowed.has(canonical(host))) return { kind: 'refused', reason: 'unexpected Host header' };
    // With two, a proxy in front may have checked the other one.
    if (countHeader(request, 'host') > 1) return { kind: 'refused', reason: 'more than one Host header' };
    if (origin !== undefined) return { kind: 'refused', reason: 'browser requests are not allowed' };
    // Images on a web page are requested without `Origin`. For a URL typed by a person the value is "none".
    if (site !== undefined && site !== 'none') {
      return { kind: 'refused', reason: 'requests from web pages are not allowed' };
    }
    return { kind: 'welcome', path: pathOf(request.url ?? '/') };
  };
}

/** Names in lower case, IPv6 in its shortest form; empty, which is never allowed, for an invalid host. */
function canonical(host: string | undefined): string {
  if (host === undefined) return '';
  if (!host.startsWith('[')) return host.toLowerCase();
  const ipv6 = /^(\[[0-9A-Fa-f:.]+\])(:\d{1,5})?$/.exec(host);
  if (ipv6 === null || !URL.canParse(`ws://${ipv6[1]}`)) return '';
  return `${new URL(`ws://${ipv6[1]}`).hostname}${ipv6[2] ?? ''}`;
}

function countHeader({ rawHeaders = [] }: IncomingMessage, name: string): number {
  return rawHeaders.filter((text, at) => at % 2 === 0 && text.toLowerCase() === name).length;
}

/** The `Host` headers of clients that dial `address`. */
function hostsOf(address: Address, listening: number, defaultPort: number): readonly string[] {
  const authority = authorityOf(address, listening);
  return (address.port ?? listening) === defaultPort ? [authority, address.name] : [authority];
}

function pathOf(url: string): string {
  const query = url.indexOf('?');
  return query === -1 ? url : url.slice(0, query);
}

/** Sent with every answer: no framing, no caching. Without a CORS header browsers let no other page read it. */
const HEADERS = {
  'cache-control': 'no-store',
  'content-security-policy': "default-src 'none'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  ...ISOLATION_HEADERS,
} as const;

const STATUS_TEXTS = {
  400: 'Bad Request',
  403: 'Forbidden',
  404: 'Not Found',
  408: 'Request Timeout',
  431: 'Request Header Fields Too Large',
  503: 'Service Unavailable',
} as const;

interface HttpOptions {
  readonly guard: Guard;
  /** Why a request is refused before anything else is checked; undefined: it is not. */
  readonly checkRequest: (request: IncomingMessage) => string | undefined;
  readonly health: () => Readonly<Record<string, unknown>>;
  /** The role of a request by its token or certificate, or why it is refused. */
  readonly authenticate: (request: IncomingMessage) => Outcome<LinkRole>;
  readonly metrics: () => Promise<HttpText>;
  readonly status: (role: LinkRole) => Promise<HttpText>;
}

/** Answers plain HTTP requests and malformed ones. */
export function serveHttp(http: Server, options: HttpOptions): void {
  const { authenticate, guard, checkRequest, health, metrics, status } = options;
  const pages = new Map([
    ['/metrics', metrics],
    ['/status', status],
  ]);
  http.on('request', (request, response) => {
    const tooMany = checkRequest(request);
    if (tooMany !== undefined) return sendJson(response, 503, { error: tooMany });
    const verdict = guard(request);
    if (verdict.kind === 'refused') return sendJson(response, 403, { error: verdict.reason });
    if (request.method !== 'GET' && request.method !== 'HEAD') {
      return sendJson(response, 405, { error: 'only GET is allowed' }, { allow: 'GET, HEAD', connection: 'close' });
    }
    // Otherwise the client could take ten seconds to send a body that is never read.
    if (hasBody(request))
      return sendJson(response, 413, { error: 'a request body is not allowed' }, { connection: 'close' });
    if (verdict.path === '/health') return sendJson(response, 200, health());
    const page = pages.get(verdict.path);
    if (page !== undefined) return answerReader(authenticate(request), response, page);
    sendJson(response, 404, { error: 'unknown path; expected /health, /metrics or /status' });
  });
  http.on('clientError', (error: NodeJS.ErrnoException, socket) => {
    if (error.code === 'ECONNRESET' || !socket.writable) return void socket.destroy();
    if (error.code === 'ERR_HTTP_REQUEST_TIMEOUT') return refuseUpgrade(socket, 408, 'the request timed out');
    if (error.code === 'HPE_HEADER_OVERFLOW') return refuseUpgrade(socket, 431, 'the request headers are too large');
    refuseUpgrade(socket, 400, 'malformed HTTP request');
  });
}

/** They name agents and say what they cost, so that not everyone who reaches the port may read them. */
function answerReader(role: Outcome<LinkRole>, response: ServerResponse, page: HttpOptions['status']): void {
  if (!role.ok) return sendJson(response, 401, { error: role.error.message }, { 'www-authenticate': 'Bearer' });
  if (role.value === 'newcomer')
    return sendJson(response, 403, { error: 'this token is only valid for joining the swarm' });
  page(role.value).then(
    ({ contentType, text }) => send(response, 200, { text, headers: { 'content-type': contentType } }),
    (error: unknown) => sendJson(response, 503, { error: messageOf(error) }),
  );
}

/** Answers an upgrade with an error and closes the connection. */
export function refuseUpgrade(socket: Duplex, status: keyof typeof STATUS_TEXTS, reason: string): void {
  // The other end may have disconnected already.
  socket.on('error', () => socket.destroy());
  const headers = {
    connection: 'close',
    'content-type': 'text/plain; charset=utf-8',
    'content-length': Buffer.byteLength(reason),
    ...(status === 503 ? { 'retry-after': 1 } : {}),
    ...HEADERS,
  };
  const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}`);
  const head = [`HTTP/1.1 ${status} ${STATUS_TEXTS[status]}`, ...lines].join('\r\n');
  socket.end(`${head}\r\n\r\n${reason}`, () => socket.destroy());
}

function hasBody({ headers }: IncomingMessage): boolean {
  const length = headers['content-length'];
  return headers['transfer-encoding'] !== undefined || (length !== undefined && length !== '0');
}

function sendJson(
  response: ServerResponse,
  status: number,
  body: Readonly<Record<string, unknown>>,
  more: Readonly<Record<string, string>> = {},
): void {
  const headers = { 'content-type': 'application/json', ...more };
  send(response, status, { text: `${JSON.stringify(body)}\n`, headers });
}

function send(
  response: ServerResponse,
  status: number,
  { headers, text }: { readonly text: string; readonly headers: Readonly<Record<string, string>> },
): void {
  response.writeHead(status, { ...HEADERS, ...headers });
  response.end(text);
}
