/** Reads requests and writes responses. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { type ErrorCode, RETRY_SAFETY, SwarmError } from '#base/errors/errors.ts';
import { ISOLATION_HEADERS } from '#base/protocol/http-headers.ts';
import { readLimited } from '#base/shell/read-limited.ts';
import type { Refusal } from './guard.ts';
import { LineStream } from './line-stream.ts';
import type { Refused } from './wire.ts';

/** Large enough for a prompt of the maximum length in any writing system. */
const MAX_BODY_BYTES = 1024 * 1024;

export const HEADERS = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; font-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  ...ISOLATION_HEADERS,
} as const;

export function streamTo(response: ServerResponse): LineStream {
  response.writeHead(200, { ...HEADERS, 'content-type': 'application/x-ndjson', 'cache-control': 'no-store' });
  return new LineStream(response);
}

export async function readBody(request: IncomingMessage): Promise<unknown> {
  if (!/^application\/json\b/.test(request.headers['content-type'] ?? '')) {
    throw httpError(415, 'expected Content-Type application/json');
  }
  if (Number(request.headers['content-length'] ?? 0) > MAX_BODY_BYTES) throw tooLarge();
  // Keep the connection open for an error response.
  const bytes = await readLimited(request.iterator({ destroyOnReturn: false }), MAX_BODY_BYTES);
  if (bytes === undefined) throw tooLarge();
  try {
    const body: unknown = JSON.parse(bytes.toString());
    return typeof body === 'object' && body !== null ? body : {};
  } catch {
    throw httpError(400, 'the request body is not valid JSON');
  }
}

function tooLarge(): SwarmError {
  return httpError(413, `the request body exceeds ${MAX_BODY_BYTES} bytes`);
}

export function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw httpError(404, 'not found');
  }
}

/** An error with an explicit HTTP status, for an invalid request. */
export function httpError(status: number, message: string, code: ErrorCode = 'BAD_INPUT'): SwarmError {
  return new SwarmError(code, message, { status });
}

export function notAllowed(allowed: string): SwarmError {
  return httpError(405, `method not allowed; use ${allowed}`);
}

const STATUS: Partial<Record<ErrorCode, number>> = {
  UNKNOWN_TASK: 404,
  UNKNOWN_RUN: 404,
  ALREADY_RUNNING: 409,
  WRONG_STATE: 409,
  STALE_VERSION: 409,
  DUPLICATE_TASK: 409,
  UNAUTHORIZED: 403,
  UNAVAILABLE: 503,
};

export function statusOf({ code, details }: SwarmError): number {
  if (typeof details.status === 'number') return details.status;
  return STATUS[code] ?? (RETRY_SAFETY[code] === 'useless' ? 400 : 503);
}

export function refuse(
  response: ServerResponse,
  { status, ...body }: Refusal & Pick<Refused, 'problems'>,
  code: ErrorCode,
): void {
  // Close the connection, because the request body may not have been read in full.
  sendJson(response, status, { ...body, code } satisfies Refused, { connection: 'close' });
}

export function sendJson(
  response: ServerResponse,
  status: number,
  body: object,
  more: Readonly<Record<string, string>> = {},
): void {
  const content = Buffer.from(JSON.stringify(body));
  const headers = { 'content-type': 'application/json', 'content-length': content.length, 'cache-control': 'no-store' };
  response.writeHead(status, { ...HEADERS, ...headers, ...more }).end(content);
}
