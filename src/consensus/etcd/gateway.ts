import { Agent as HttpAgent, request as httpRequest, type IncomingMessage } from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https';
import { text as readText } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { type ErrorCode, externalError, SwarmError } from '#base/errors/errors.ts';
import { BUSY_RETRY_AFTER_MS } from '#base/limits/log.ts';
import type { Millis } from '#base/values/ids.ts';
import type { EtcdAccess } from './engine.ts';

/** Longer than etcd itself waits for a majority: 5 s and two election timeouts (`ReqTimeout` in its source). */
const REQUEST_TIMEOUT_MS: Millis = 8_000;
/** The time limit for connecting a stream and receiving its first byte, which etcd sends at once. */
const STREAM_TIMEOUT_MS: Millis = 5_000;
const MAX_SOCKETS = 8;
/** A member may refuse a new token until it has heard of it from the others (etcd issue 18437). */
const TOKEN_TRIES = 5;
const TOKEN_PAUSE_MS: Millis = 100;
/** A member that loses its majority ends the stream then, instead of keeping it silent. */
const REQUIRE_LEADER = { 'grpc-metadata-hasleader': 'true' };

/** Codes of gRPC after which a request may have been carried out: CANCELLED, DEADLINE_EXCEEDED, UNAVAILABLE. */
const UNSURE: readonly unknown[] = [1, 4, 14];

/** The texts in an error's `details.reason` by which callers tell etcd's refusals apart. */
export const REASON = {
  commonName: 'CommonName of client sending a request against gateway',
  compacted: 'required revision has been compacted',
  denied: 'permission denied',
  noLease: 'requested lease not found',
} as const;

/** True if etcd has refused a request for this reason. */
export function isRefusal(error: unknown, reason: string): boolean {
  return error instanceof SwarmError && String(error.details.reason).includes(reason);
}

/** Makes a `catch` handler that returns undefined if etcd has refused for `reason`, and rethrows other errors. */
export function unless(reason: string): (error: unknown) => undefined {
  return (error) => {
    if (!isRefusal(error, reason)) throw error;
    return undefined;
  };
}

interface Refusal {
  readonly code?: number;
  readonly message?: string;
  readonly error?: string | { readonly grpc_code?: number; readonly message?: string };
}

interface Sending {
  readonly token: string | undefined;
  readonly signal: AbortSignal;
  readonly isStream?: boolean;
  /** Default: POST. */
  readonly method?: 'GET';
}

/**
 * The JSON gateway of etcd 3.4 and later: any member that answers.
 *
 * Errors: `NOT_RUNNING` if no member was reached, so that nothing was done; `OUTCOME_UNKNOWN` if the request may have been
 * carried out; `UNAUTHORIZED`, `DISK_FULL`, `BUSY`, `PROPOSAL_TOO_LARGE`; `BAD_INPUT` for everything else that etcd refuses.
 */
export class EtcdGateway {
  readonly #access: EtcdAccess;
  readonly #agent: HttpAgent | HttpsAgent;
  /** The member that is asked first. Instances begin with different ones, which spreads their streams. */
  #first: number;
  #token: Promise<string | undefined> | undefined;
  #hasAnswered = false;

  constructor(access: EtcdAccess, random: () => number = Math.random) {
    this.#access = access;
    this.#first = Math.floor(random() * access.urls.length);
    const options = { keepAlive: true, maxSockets: MAX_SOCKETS };
    this.#agent = access.urls[0]?.startsWith('https:') ? new HttpsAgent(options) : new HttpAgent(options);
  }

  /** Names this etcd and its URLs in messages. */
  get place(): string {
    return `etcd at ${this.#access.urls.join(', ')}`;
  }

  get access(): EtcdAccess {
    return this.#access;
  }

  /** The text of a member's `/metrics`; empty if it is not served, as behind some proxies. */
  async metrics(): Promise<string> {
    const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
    const response = await this.#send('metrics', '', { token: undefined, signal, method: 'GET' });
    const text = await this.#textOf(response);
    return response.statusCode === 200 ? text : '';
  }

  async ask<Answer>(path: string, request: unknown, timeoutMs: Millis = REQUEST_TIMEOUT_MS): Promise<Answer> {
    const body = JSON.stringify(request);
    return this.#authorized(async (token) => {
      const response = await this.#send(`v3/${path}`, body, {
        token,
        signal: AbortSignal.timeout(Math.ceil(timeoutMs)),
      });
      return this.#answerIn(response) as Answer;
    });
  }

  /** The messages of a stream, until `signal` is aborted. `requests` are sent one after the other. */
  async *stream<Message>(path: string, requests: readonly unknown[], signal: AbortSignal): AsyncGenerator<Message> {
    const body = requests.map((request) => JSON.stringify(request)).join('\n');
    const response = await this.#authorized(async (token) => {
      const opened = await this.#send(`v3/${path}`, body, { token, signal, isStream: true });
      // Throws the refusal, which is plain text if the request did not get as far as the gateway.
      if (opened.statusCode !== 200) await this.#answerIn(opened);
      return opened;
    });
    try {
      for await (const line of responseLines(response)) {
        const message = JSON.parse(line) as Refusal & { readonly result?: Message };
        if (message.result === undefined) throw this.#refused(message);
        yield message.result;
      }
    } catch (error) {
      throw error instanceof SwarmError ? error : this.#lost(error);
    } finally {
      response.destroy();
    }
  }

  /** Another member is asked first from now on, with a new token. */
  turnAway(): void {
    this.#first += 1;
    this.#token = undefined;
  }

  close(): void {
    this.#agent.destroy();
  }

  /** Tokens expire, and end when users or roles change. */
  async #authorized<T>(work: (token: string | undefined) => Promise<T>): Promise<T> {
    for (let tries = 1; ; tries++) {
      this.#token ??= this.#authenticate();
      const asked = this.#token;
      try {
        return await work(await asked);
      } catch (error) {
        if (this.#token === asked) this.#token = undefined;
        const isOld = error instanceof SwarmError && error.details.isOldToken === true;
        if (!isOld || tries === TOKEN_TRIES) throw error;
        await delay(TOKEN_PAUSE_MS * (tries - 1));
      }
    }
  }

  async #authenticate(): Promise<string | undefined> {
    const { user } = this.#access;
    if (user === undefined) return undefined;
    const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
    const response = await this.#send('v3/auth/authenticate', JSON.stringify(user), { token: undefined, signal });
    try {
      return ((await this.#answerIn(response)) as { readonly token: string }).token;
    } catch (error) {
      // A cluster without users takes every request.
      if (isRefusal(error, 'authentication is not enabled')) return undefined;
      throw error;
    }
  }

  #textOf(response: IncomingMessage): Promise<string> {
    return readText(response).catch((error: unknown) => {
      throw this.#lost(error);
    });
  }

  async #answerIn(response: IncomingMessage): Promise<unknown> {
    const text = await this.#textOf(response);
    let answer: unknown;
    try {
      answer = JSON.parse(text);
    } catch {
      throw this.#refused({ message: text.trim() });
    }
    this.#hasAnswered = true;
    if (response.statusCode !== 200) throw this.#refused(answer as Refusal);
    return answer;
  }

  async #send(path: string, body: string, how: Sending): Promise<IncomingMessage> {
    const { urls } = this.#access;
    let failure: unknown;
    for (let tries = 0; tries < urls.length; tries++) {
      const url = `${urls[this.#first % urls.length]}/${path}`;
      const sent = await this.#sendTo(url, body, how);
      if ('response' in sent) return sent.response;
      this.#first += 1;
      if (sent.isUnsure) throw this.#lost(sent.error);
      failure = sent.error;
      if (how.signal.aborted) break;
    }
    throw this.#unreached(failure);
  }

  #sendTo(url: string, body: string, { isStream, method, signal, token }: Sending): Promise<Sent> {
    const { ca, cert, key } = this.#access;
    const isSecured = url.startsWith('https:');
    const headers = {
      'content-type': 'application/json',
      'content-length': Buffer.byteLength(body),
      ...(isStream ? REQUIRE_LEADER : {}),
      ...(token === undefined ? {} : { authorization: token }),
    };
    // A stream has a connection of its own, as it would keep one from the requests for ever.
    const options = { method: method ?? 'POST', agent: isStream ? false : this.#agent, headers, signal, ca, cert, key };
    return new Promise((resolve) => {
      let isUnsure = false;
      const request = (isSecured ? httpsRequest : httpRequest)(url, options, (response) => resolve({ response }));
      request.once('socket', (socket) => {
        isUnsure = !socket.connecting;
        if (isUnsure) return;
        socket.once(isSecured ? 'secureConnect' : 'connect', () => {
          isUnsure = true;
        });
      });
      const late = isStream && setTimeout(() => request.destroy(new Error('request timed out')), STREAM_TIMEOUT_MS);
      for (const event of ['response', 'close']) request.once(event, () => clearTimeout(late || undefined));
      request.on('error', (error) => resolve({ error, isUnsure: isUnsure && !isAboutCertificates(error) }));
      request.end(body);
    });
  }

  #lost(cause: unknown): SwarmError {
    // A member that expects TLS only closes the connection.
    const isPlain = !this.#hasAnswered && this.#access.urls[0]?.startsWith('http:');
    const advice = isPlain ? '; if it requires TLS, use etcds:// instead of etcd://' : '';
    return new SwarmError('OUTCOME_UNKNOWN', `${this.place} did not respond: ${reasonOf(cause)}${advice}`);
  }

  #unreached(cause: unknown): SwarmError {
    const reason = reasonOf(cause);
    if (/alert/i.test(reason)) {
      const message = `${this.place} rejected the client certificate (${reason}); set ETCDCTL_CERT and ETCDCTL_KEY`;
      return new SwarmError('UNAUTHORIZED', message);
    }
    if (isAboutCertificates(cause)) {
      // After a semicolon, Node recommends a flag of its own.
      const message = `the certificate of ${this.place} is not trusted (${reason.split(';')[0]}); set ETCDCTL_CACERT to its CA certificate`;
      return new SwarmError('UNAUTHORIZED', message);
    }
    return new SwarmError(
      'NOT_RUNNING',
      `${this.place} is unreachable (${reason}); check that it is running and that the address is correct`,
    );
  }

  #refused({ code, error, message }: Refusal): SwarmError {
    const inner = typeof error === 'string' ? { message: error } : error;
    const response = message ?? inner?.message ?? 'no reason given';
    const reason = response.replace(/^etcdserver: /, '');
    const who = this.#access.user?.name ?? 'an anonymous client';
    for (const [pattern, refusal, advice] of REFUSALS) {
      if (!pattern.test(reason)) continue;
      const pause = refusal === 'UNAUTHORIZED' ? {} : { retryAfterMs: BUSY_RETRY_AFTER_MS };
      const details = { reason, isOldToken: pattern === OLD_TOKEN, ...pause };
      return new SwarmError(refusal, `${this.place} ${advice.replace('{user}', who)} (${reason})`, details);
    }
    const grpc = code ?? inner?.grpc_code;
    const isUnsure = grpc === undefined || UNSURE.includes(grpc);
    const text = `${this.place}: ${reason}`;
    return isUnsure ? new SwarmError('OUTCOME_UNKNOWN', text, { reason }) : externalError('service', text, { reason });
  }
}

type Sent = { readonly response: IncomingMessage } | { readonly error: Error; readonly isUnsure: boolean };

const OLD_TOKEN = /invalid auth token|revision of auth store is old/;

/** Texts of etcd (`rpctypes/error.go` and `embed/serve.go` in its source), what they mean here, and what to do. */
const REFUSALS: readonly (readonly [RegExp, ErrorCode, string])[] = [
  [OLD_TOKEN, 'UNAUTHORIZED', 'no longer accepts the auth token that it issued'],
  [/authentication failed/, 'UNAUTHORIZED', 'failed to authenticate {user}; check ETCDCTL_USER and ETCDCTL_PASSWORD'],
  [
    new RegExp(REASON.commonName),
    'UNAUTHORIZED',
    'rejects client certificates that have a CommonName, because authentication is enabled; set ETCDCTL_CERT and ETCDCTL_KEY to a certificate without one, and log in with ETCDCTL_USER and ETCDCTL_PASSWORD',
  ],
  [/user name is empty/, 'UNAUTHORIZED', 'requires authentication; set ETCDCTL_USER and ETCDCTL_PASSWORD'],
  [/permission denied/, 'UNAUTHORIZED', 'denies {user} read and write access to the key prefix raft-manager/'],
  [
    /space exceeded/,
    'DISK_FULL',
    'is out of space; compact and defragment it, then disarm the alarm, as described in docs/operations/etcd.md',
  ],
  [/too many requests/, 'BUSY', 'is overloaded'],
  [/request is too large/, 'PROPOSAL_TOO_LARGE', 'rejected the request as too large; increase its --max-request-bytes'],
];

function reasonOf(cause: unknown): string {
  if (!(cause instanceof Error)) return String(cause);
  // Of several addresses of one name, each has an error.
  return cause instanceof AggregateError ? reasonOf(cause.errors[0]) : cause.message.split('\n')[0] || cause.name;
}

function isAboutCertificates(error: unknown): boolean {
  return error instanceof Error && 'code' in error && /CERT|SIGNATURE|ISSUER|ALERT/.test(String(error.code));
}

async function* responseLines(response: IncomingMessage): AsyncGenerator<string> {
  let held: Buffer[] = [];
  for await (const part of response) {
    let chunk = part as Buffer;
    for (let end = chunk.indexOf('\n'); end !== -1; end = chunk.indexOf('\n')) {
      held.push(chunk.subarray(0, end));
      const line = Buffer.concat(held).toString();
      held = [];
      chunk = chunk.subarray(end + 1);
      if (line.trim() !== '') yield line;
    }
    if (chunk.length > 0) held.push(chunk);
  }
}
