import { useSignal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import type { PlanProblem, Refused } from '../wire.ts';

/** The server sends a heartbeat every 15 s. After a suspend, a dead connection can still appear open. */
const IDLE_TIMEOUT_MS = 30_000;

/** An error response with the server's code and message. The code is `UNREACHABLE` if there was no response. */
export class RequestError extends Error {
  readonly code: string;
  readonly problems: readonly PlanProblem[];

  constructor(code: string, message: string, problems: readonly PlanProblem[] = []) {
    super(message);
    this.code = code;
    this.problems = problems;
  }
}

/** Returns the message of a `RequestError`, and rethrows any other error. */
export function messageOf(error: unknown): string {
  if (error instanceof RequestError) return error.message;
  throw error;
}

/** The session storage key of the token, which is private to this tab and survives a reload. */
const TOKEN = 'token';

export function hasToken(): boolean {
  return sessionStorage.getItem(TOKEN) !== null;
}

export function storeToken(token: string): void {
  sessionStorage.setItem(TOKEN, token);
}

/** Sends a POST request if `body` is given, and a GET request otherwise. */
export async function request<T>(
  path: string,
  { body, signal }: { body?: object; signal?: AbortSignal } = {},
): Promise<T> {
  const sent = methodFor(body);
  const response = await fetchOk(path, signal === undefined ? sent : { ...sent, signal });
  return (await response.json()) as T;
}

function methodFor(body: object | undefined): RequestInit {
  return body === undefined ? {} : { method: 'POST', body: JSON.stringify(body) };
}

/**
 * Yields JSON lines, in batches as they arrive. Returns when the server ends the stream, and throws if the connection
 * is lost. The method is that of `request`.
 */
export async function* stream<T>(path: string, signal: AbortSignal, sent?: object): AsyncGenerator<readonly T[]> {
  const idle = new AbortController();
  const end = (): void => idle.abort(new RequestError('UNREACHABLE', 'timed out waiting for the board server'));
  let timer = setTimeout(end, IDLE_TIMEOUT_MS);
  try {
    const { body } = await fetchOk(path, { ...methodFor(sent), signal: AbortSignal.any([signal, idle.signal]) });
    if (body === null) return;
    const reader = body.pipeThrough(new TextDecoderStream()).getReader();
    const read = () => reader.read().catch(() => throwUnreachable(signal));
    let rest = '';
    for (let part = await read(); !part.done; part = await read()) {
      clearTimeout(timer);
      timer = setTimeout(end, IDLE_TIMEOUT_MS);
      const [first = '', ...others] = part.value.split('\n');
      const lines = [rest + first, ...others];
      rest = lines.pop() ?? '';
      const messages = lines.filter((line) => line !== '').map((line) => JSON.parse(line) as T);
      if (messages.length > 0) yield messages;
    }
  } finally {
    clearTimeout(timer);
    idle.abort();
  }
}

async function fetchOk(path: string, init: RequestInit): Promise<Response> {
  const headers = { authorization: `Bearer ${sessionStorage.getItem(TOKEN)}`, 'content-type': 'application/json' };
  const response = await fetch(path, { ...init, headers, cache: 'no-store', credentials: 'omit' }).catch(() =>
    throwUnreachable(init.signal),
  );
  if (response.ok) return response;
  const refused = (await response.json().catch(() => undefined)) as Refused | undefined;
  throw new RequestError(
    refused?.code ?? String(response.status),
    refused?.error ?? `the board server returned HTTP ${response.status}`,
    refused?.problems,
  );
}

function throwUnreachable(signal: AbortSignal | null | undefined): never {
  if (signal?.aborted === true) throw signal.reason;
  throw new RequestError('UNREACHABLE', 'cannot connect to the board server');
}

export interface FetchState<T> {
  /** The latest successful response; undefined before the first. */
  readonly value?: T;
  /** The error message, if the latest request failed. */
  readonly error?: string;
}

/** Fetches `path` if there is one, and refetches it when `version` changes, at most once per `everyMs`. */
export function useFetch<T extends object>(path: string | undefined, version: unknown, everyMs: number): FetchState<T> {
  const latest = useSignal<FetchState<T> & { readonly path: string }>({ path: '' });
  const lastRequest = useRef({ path: '', at: 0 });
  useEffect(() => {
    if (path === undefined) return;
    const pause = lastRequest.current.path === path ? lastRequest.current.at + everyMs - Date.now() : 0;
    const timer = setTimeout(async () => {
      lastRequest.current = { path, at: Date.now() };
      const known = latest.peek().path === path ? latest.peek() : { path };
      const result = await request<T>(path).then(
        (value) => ({ path, value }),
        (error: unknown) => ({ ...known, error: messageOf(error) }),
      );
      if (lastRequest.current.path === path) latest.value = result;
    }, pause);
    return () => clearTimeout(timer);
  }, [path, version]);
  return latest.value.path === path ? latest.value : {};
}
