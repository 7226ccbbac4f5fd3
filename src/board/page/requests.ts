import { useSignal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import type { Refused } from '../wire.ts';

/** The server sends an empty line at least every 15 s. A computer that slept has connections that are open and dead. */
const MAX_QUIET_MS = 30_000;

/** The server refused, with its code and its words for people. `UNREACHABLE`: it did not answer. */
export class RequestError extends Error {
  readonly code: string;

  constructor(code: string, message: string) {
    super(message);
    this.code = code;
  }
}

/** For people. Throws every error that is not the server's. */
export function messageOf(error: unknown): string {
  if (error instanceof RequestError) return error.message;
  throw error;
}

/** Kept for this tab alone, so that the page can be loaded again. */
const TOKEN = 'token';

export function hasToken(): boolean {
  return sessionStorage.getItem(TOKEN) !== null;
}

export function keepToken(token: string): void {
  sessionStorage.setItem(TOKEN, token);
}

export function taskPath(id: string, part = ''): string {
  return `/api/tasks/${encodeURIComponent(id)}${part}`;
}

/** With a `body` it is a POST. */
export async function request<T>(
  path: string,
  { body, signal }: { body?: object; signal?: AbortSignal } = {},
): Promise<T> {
  const sent = body === undefined ? {} : { method: 'POST', body: JSON.stringify(body) };
  const response = await answered(path, signal === undefined ? sent : { ...sent, signal });
  return (await response.json()) as T;
}

/** Lines of JSON, all that have arrived together at once. Ends when the server ends it; throws when the connection is lost. */
export async function* stream<T>(path: string, signal: AbortSignal): AsyncGenerator<readonly T[]> {
  const quiet = new AbortController();
  const end = (): void => quiet.abort(new RequestError('UNREACHABLE', 'timed out waiting for the board server'));
  let timer = setTimeout(end, MAX_QUIET_MS);
  try {
    const { body } = await answered(path, { signal: AbortSignal.any([signal, quiet.signal]) });
    if (body === null) return;
    const reader = body.pipeThrough(new TextDecoderStream()).getReader();
    const read = () => reader.read().catch((error: unknown) => lost(error, signal));
    let rest = '';
    for (let part = await read(); !part.done; part = await read()) {
      clearTimeout(timer);
      timer = setTimeout(end, MAX_QUIET_MS);
      const [first = '', ...others] = part.value.split('\n');
      const lines = [rest + first, ...others];
      rest = lines.pop() ?? '';
      const messages = lines.filter((line) => line !== '').map((line) => JSON.parse(line) as T);
      if (messages.length > 0) yield messages;
    }
  } finally {
    clearTimeout(timer);
    quiet.abort();
  }
}

async function answered(path: string, init: RequestInit): Promise<Response> {
  const headers = { authorization: `Bearer ${sessionStorage.getItem(TOKEN)}`, 'content-type': 'application/json' };
  const response = await fetch(path, { ...init, headers, cache: 'no-store', credentials: 'omit' }).catch(
    (error: unknown) => lost(error, init.signal),
  );
  if (response.ok) return response;
  const refused = (await response.json().catch(() => undefined)) as Refused | undefined;
  throw new RequestError(
    refused?.code ?? String(response.status),
    refused?.error ?? `the board server returned HTTP ${response.status}`,
  );
}

function lost(error: unknown, signal: AbortSignal | null | undefined): never {
  if (signal?.aborted === true) throw error;
  throw new RequestError('UNREACHABLE', 'cannot connect to the board server');
}

export interface Answer<T> {
  /** The latest one; undefined at first. */
  readonly value?: T;
  /** Why the latest request failed, for people. */
  readonly error?: string;
}

/** Asks for `path`, and again when `version` has changed, but at most once in `everyMs`. */
export function useAnswer<T extends object>(path: string, version: unknown, everyMs: number): Answer<T> {
  const latest = useSignal<Answer<T> & { readonly path: string }>({ path: '' });
  const asked = useRef({ path: '', at: 0 });
  useEffect(() => {
    const pause = asked.current.path === path ? asked.current.at + everyMs - Date.now() : 0;
    const timer = setTimeout(async () => {
      asked.current = { path, at: Date.now() };
      const known = latest.peek().path === path ? latest.peek() : { path };
      const answer = await request<T>(path).then(
        (value) => ({ path, value }),
        (error: unknown) => ({ ...known, error: messageOf(error) }),
      );
      if (asked.current.path === path) latest.value = answer;
    }, pause);
    return () => clearTimeout(timer);
  }, [path, version]);
  return latest.value.path === path ? latest.value : {};
}
