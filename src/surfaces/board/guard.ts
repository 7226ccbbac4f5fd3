import { createHash, randomBytes, timingSafeEqual } from 'node:crypto';
import type { IncomingMessage } from 'node:http';

/** The addresses of the board, and the token that grants access to it. */
export interface Access {
  readonly scheme: 'http' | 'https';
  /** The allowed values of the `Host` header, in lower case: `127.0.0.1:4321`. */
  readonly hosts: ReadonlySet<string>;
  readonly token: string;
}

export interface Refusal {
  readonly status: number;
  readonly error: string;
}

/**
 * Returns why a request is rejected, if it is; this check precedes all others. Binding to loopback is not enough: any
 * web page can send requests to it, and read the responses through DNS rebinding. Browsers report the host name in
 * `Host`, and the requesting page in `Origin` and `Sec-Fetch-Site`.
 */
export function refusalOf(
  request: Pick<IncomingMessage, 'headers' | 'rawHeaders'>,
  access: Access,
): Refusal | undefined {
  const { host = '', origin, 'sec-fetch-site': site = 'none' } = request.headers;
  const hostHeaders = request.rawHeaders.filter((name, at) => at % 2 === 0 && name.toLowerCase() === 'host');
  if (hostHeaders.length !== 1 || !access.hosts.has(host.toLowerCase())) {
    return { status: 421, error: 'the Host header does not match the address of the board' };
  }
  if (origin !== undefined && origin !== `${access.scheme}://${host}`) {
    return { status: 403, error: 'cross-origin requests are not allowed' };
  }
  if (site === 'same-origin' || site === 'none' || isNavigation(request)) return undefined;
  return { status: 403, error: 'cross-origin requests are not allowed' };
}

/** Cross-site navigation is safe: the other site has no token, and the board cannot be framed. */
function isNavigation({ headers }: Pick<IncomingMessage, 'headers'>): boolean {
  return headers['sec-fetch-mode'] === 'navigate' && headers['sec-fetch-dest'] === 'document';
}

/**
 * Returns why an API request is unauthorized, if it is. The token is never stored in a cookie, because the browser
 * would send that to every server on this machine.
 */
export function tokenRefusalOf(
  { headers }: Pick<IncomingMessage, 'headers'>,
  { token }: Pick<Access, 'token'>,
): Refusal | undefined {
  if (constantTimeEqual(headers.authorization ?? '', `Bearer ${token}`)) return undefined;
  return { status: 401, error: 'missing or invalid access token; use the link printed by "raft-manager board"' };
}

/** A code that can be exchanged for the token once. */
export class OneTimeCode {
  readonly text = randomBytes(24).toString('base64url');
  #isRedeemed = false;

  /** Returns true only for the first call with the correct code. */
  redeem(given: string): boolean {
    if (this.#isRedeemed || !constantTimeEqual(given, this.text)) return false;
    this.#isRedeemed = true;
    return true;
  }
}

/** Compares two strings in constant time. */
function constantTimeEqual(given: string, expected: string): boolean {
  const [one, other] = [given, expected].map((text) => createHash('sha256').update(text).digest());
  return one !== undefined && other !== undefined && timingSafeEqual(one, other);
}
