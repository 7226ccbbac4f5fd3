/** Delivers notifications to the desktop or a webhook. */
import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { externalError } from '#base/errors/errors.ts';
import { isConnectionError, isTransientStatus, kindOfStatus } from '#base/errors/retry.ts';
import { absolutePath, failureOf, runProgram } from '#base/shell/program.ts';
import { fetchWithProxy } from '#base/shell/proxy.ts';
import {
  type Attempted,
  type RetryOptions,
  requestFailureOf,
  retryAfterMs,
  retrying,
} from '#base/time/service-retry.ts';
import { present } from '#base/values/present.ts';
import { forWebhook, type Message } from './message.ts';

/** Delivers a message, or rejects with the cause. Only a webhook is retried. */
export type Send = (message: Message, retry?: RetryOptions) => Promise<void>;

const TIMEOUT_MS = 5_000;

/** The sender for a valid target, or the reason why it is not available on this machine. */
export function senderTo(target: string, path = process.env.PATH): Send | string {
  if (target !== 'desktop') return (message, retry) => post(target, message, retry);
  const programs = process.platform === 'darwin' ? ['osascript'] : ['notify-send'];
  const program = programs.find((name) =>
    absolutePath(path)
      .split(':')
      .some((directory) => existsSync(join(directory, name))),
  );
  if (program === undefined) {
    return `notifications are disabled: ${programs[0]} was not found; install it, or pass a URL to --notify`;
  }
  return (message) => show(program, message);
}

/** A lost notification is worse than a duplicate, so a request is repeated even if it may have arrived. */
function post(url: string, message: Message, retry?: RetryOptions): Promise<void> {
  const request: RequestInit = {
    method: 'POST',
    // The key lets the receiver recognize a repeated request.
    headers: { 'content-type': 'application/json', 'idempotency-key': `"${randomUUID()}"` },
    body: JSON.stringify(forWebhook(message)),
    // A redirect would send the message to a host that the user did not name.
    redirect: 'manual',
  };
  // The rest of the URL is often a secret.
  const { host } = new URL(url);
  return retrying(async (): Promise<Attempted<void>> => {
    let response: Response;
    try {
      response = await fetchWithProxy(url, { ...request, signal: AbortSignal.timeout(TIMEOUT_MS) }, process.env);
      await response.body?.cancel();
    } catch (cause) {
      const error = externalError('unavailable', `${host}: ${requestFailureOf(cause)}`);
      if (!isConnectionError(cause)) throw error;
      return { kind: 'transient', error };
    }
    if (response.ok) return { kind: 'done', value: undefined };
    const error = externalError(kindOfStatus(response.status), `${host} returned HTTP ${response.status}`);
    if (!isTransientStatus(response.status)) throw error;
    return { kind: 'transient', error, requestedMs: retryAfterMs(response.headers.get('retry-after'), Date.now()) };
  }, retry);
}

async function show(program: string, { text, title }: Message): Promise<void> {
  const script = ['on run argv', 'display notification (item 2 of argv) with title (item 1 of argv)', 'end run'];
  // notify-send expands C escapes, and then markup.
  const escaped = text
    .replaceAll('\\', '\\\\')
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;');
  const args =
    program === 'osascript'
      ? [...script.flatMap((line) => ['-e', line]), title, text]
      : ['--app-name=raft-manager', '--', title, escaped];
  const { end, stderr } = await runProgram({
    program,
    args,
    environment: present({ ...process.env, PATH: absolutePath(process.env.PATH) }) as Record<string, string>,
    cwd: '/',
    timeoutMs: TIMEOUT_MS,
    signal: new AbortController().signal,
  });
  const failure = failureOf(end, TIMEOUT_MS);
  if (failure !== undefined) throw new Error(`${program}: ${stderr.trim().split('\n')[0] || failure.reason}`);
}
