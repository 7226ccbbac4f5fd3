import { createHash, randomBytes, timingSafeEqual } from 'node:crypto';
import type { IncomingMessage } from 'node:http';

/** Where the board is served, and who may use it. */
export interface Access {
  readonly scheme: 'http' | 'https';
  /** The only values of the header `Host`, in lower case: `127.0.0.1:4321`. */
  readonly hosts: ReadonlySet<string>;
  readonly token: string;
}

export interface Refusal {
  readonly status: number;
  readonly error: string;
}

/**
 * Why a request is refused before anything else is looked at. Loopback alone protects nothing: every web page can send requests
 * to it, and read the answers through a rebound DNS name. Browsers tell the name in `Host`, and the page in `Origin` and
 * `Sec-Fetch-Site`.
 */
export function refusalOf(
  request: Pick<IncomingMessage, 'headers' | 'rawHeaders'>,
  access: Access,
): Refusal | undefined {
  const { host = '', origin, 'sec-fetch-site': site = 'none' } = request.headers;
  const named = request.rawHeaders.filter((name, at) => at % 2 === 0 && name.toLowerCase() === 'host');
  if (named.length !== 1 || !access.hosts.has(host.toLowerCase())) {
    return { status: 421, error: 'the Host header does not match the address of the board' };
  }
  if (origin !== undefined && origin !== `${access.scheme}://${host}`) {
    return { status: 403, error: 'cross-origin requests are not allowed' };
  }
  if (site === 'same-origin' || site === 'none' || isNavigation(request)) return undefined;
  return { status: 403, error: 'cross-origin requests are not allowed' };
}

/** A link on another page may open the board: it has no token there, and cannot be framed. */
function isNavigation({ headers }: Pick<IncomingMessage, 'headers'>): boolean {
  return headers['sec-fetch-mode'] === 'navigate' && headers['sec-fetch-dest'] === 'document';
}

/** Why a request for data is refused. The token is never in a cookie, which every server on this machine would get. */
export function tokenRefusalOf(
  { headers }: Pick<IncomingMessage, 'headers'>,
  { token }: Pick<Access, 'token'>,
): Refusal | undefined {
  if (isSame(headers.authorization ?? '', `Bearer ${token}`)) return undefined;
  return { status: 401, error: 'missing or invalid access token; use the link printed by "raft-manager board"' };
}

/** A code that can be exchanged for the token once. */
export class OneTimeCode {
  readonly text = randomBytes(24).toString('base64url');
  #isTaken = false;

  /** True for the first that has it. */
  take(given: string): boolean {
    if (this.#isTaken || !isSame(given, this.text)) return false;
    this.#isTaken = true;
    return true;
  }
}

/** Takes the same time wherever two texts differ. */
function isSame(given: string, expected: string): boolean {
  const [one, other] = [given, expected].map((text) => createHash('sha256').update(text).digest());
  return one !== undefined && other !== undefined && timingSafeEqual(one, other);
}
