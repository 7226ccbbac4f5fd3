/** Delivers notifications to the desktop or a webhook. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { present } from '../../protocol/present.ts';
import { absolutePath, failureOf, runProgram } from '../../shell/program.ts';
import type { Message } from './message.ts';

/** Delivers a message, or rejects with the cause. */
export type Send = (message: Message) => Promise<void>;

const TIMEOUT_MS = 5_000;

/** Whether `text` is `desktop`, or an HTTP or HTTPS URL without credentials. */
export function isNotifyTarget(text: string): boolean {
  if (text === 'desktop') return true;
  if (!URL.canParse(text)) return false;
  const { password, protocol, username } = new URL(text);
  return (protocol === 'http:' || protocol === 'https:') && username === '' && password === '';
}

/** The sender for a valid target, or the reason why it is not available on this machine. */
export function senderTo(target: string, path = process.env.PATH): Send | string {
  if (target !== 'desktop') return (message) => post(target, message);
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

async function post(url: string, message: Message): Promise<void> {
  const response = await fetch(url, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(message),
    // A redirect would send the message to a host that the user did not name.
    redirect: 'manual',
    signal: AbortSignal.timeout(TIMEOUT_MS),
  });
  await response.body?.cancel();
  // The rest of the URL is often a secret.
  if (!response.ok) throw new Error(`${new URL(url).host} returned HTTP ${response.status}`);
}

async function show(program: string, { text, title }: Message): Promise<void> {
  const script = ['on run argv', 'display notification (item 2 of argv) with title (item 1 of argv)', 'end run'];
  const escaped = text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');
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
