import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { InvalidArgumentError, Option } from 'commander';
import { accountNames, holdWords } from '../../cli/view/status.ts';
import { plain } from '../../cli/view/table.ts';
import { messageOf, orElse } from '../../protocol/errors.ts';
import { present } from '../../protocol/present.ts';
import { absolutePath, failureOf, runProgram } from '../../shell/program.ts';
import type { AccountHold } from '../../tasks/command.ts';
import { waitsForPerson } from '../../tasks/decision.ts';
import type { TaskJson } from '../../tasks/task.ts';

/** Something that a person may want to act on. */
export type News =
  | {
      readonly type: 'task-waits';
      readonly task: string;
      readonly title: string;
      readonly code: string | null;
      readonly reason: string;
    }
  | ({ readonly type: 'account-waits'; readonly account: string } & AccountHold)
  | { readonly type: 'run-ended'; readonly summary: string };

export interface Message {
  readonly title: string;
  /** A line for each piece of news. */
  readonly text: string;
  readonly events: readonly News[];
}

/** Delivers a message. Rejects with the reason when it cannot. */
export type Send = (message: Message) => Promise<void>;

export const notifyOption = (): Option =>
  new Option(
    '--notify <where>',
    'tell when a task or an account waits, and when the run ends: desktop, or a URL',
  ).argParser(parseTarget);

function parseTarget(text: string): string {
  if (text === 'desktop') return text;
  const url = orElse(
    () => new URL(text),
    () => undefined,
  );
  const isWeb = url?.protocol === 'http:' || url?.protocol === 'https:';
  if (isWeb && url.username === '' && url.password === '') return text;
  throw new InvalidArgumentError(
    'expected "desktop" or a URL that begins with http:// or https://, without a password',
  );
}

const TIMEOUT_MS = 5_000;
/** What happens within this time is told at once. */
const BUNDLE_MS = 2_000;
const MAX_TOLD = 5;

/** Tells a person what matters in a run: each change once, and several that come together as one. */
export class Notifier {
  readonly #run: string;
  readonly #send: Send;
  readonly #warn: (line: string) => void;
  readonly #begunAt: number;
  readonly #told = new Set<string>();
  readonly #holds = new Map<string, AccountHold>();
  #pending: News[] = [];
  #timer: NodeJS.Timeout | undefined;
  #sending: Promise<void> = Promise.resolve();
  #hasFailed = false;

  /** `begunAt`: wall clock in ms. What happened earlier was told by another process. */
  constructor(options: {
    /** Its name, for people. */
    readonly run: string;
    readonly begunAt: number;
    readonly send: Send;
    warn(line: string): void;
  }) {
    this.#run = options.run;
    this.#begunAt = options.begunAt;
    this.#send = options.send;
    this.#warn = options.warn;
  }

  /** Tasks in their latest state. The same ones may come again. */
  onTasks(tasks: readonly TaskJson[]): void {
    for (const task of tasks) {
      const { attempts, code, endedAt, id, reason, title } = task;
      if (!waitsForPerson(task, 'run') || (endedAt ?? 0) < this.#begunAt) continue;
      const key = `${id} ${attempts}`;
      if (this.#told.has(key)) continue;
      this.#told.add(key);
      this.#add({ type: 'task-waits', task: id, title, code, reason });
    }
  }

  /** `hold` undefined: the account may work again. */
  onAccount(account: string, hold: AccountHold | undefined): void {
    const known = this.#holds.get(account);
    if (hold === undefined) this.#holds.delete(account);
    else this.#holds.set(account, hold);
    if (hold === undefined || (known !== undefined && isSame(known, hold))) return;
    this.#add({ type: 'account-waits', account, ...hold });
  }

  /** Resolves when all is sent. Without a `summary` the end is no news, and neither is what was not sent yet. */
  async end(summary: string | undefined): Promise<void> {
    clearTimeout(this.#timer);
    if (summary !== undefined) {
      this.#pending.push({ type: 'run-ended', summary });
      this.#flush();
    }
    await this.#sending;
  }

  #add(news: News): void {
    this.#pending.push(news);
    this.#timer ??= setTimeout(() => this.#flush(), BUNDLE_MS);
  }

  #flush(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    const events = this.#pending;
    this.#pending = [];
    const message = messageFor(this.#run, events, Date.now());
    this.#sending = this.#sending
      .then(() => this.#send(message))
      .catch((error: unknown) => {
        if (!this.#hasFailed) this.#warn(`--notify does not work: ${messageOf(error)}`);
        this.#hasFailed = true;
      });
  }
}

/** `target`: as given to `--notify`. `warn`: tells the user once if it does not work. */
export function openNotifier(
  target: string,
  { run, warn }: { readonly run: string; warn(line: string): void },
): Notifier | undefined {
  const send = senderTo(target);
  if (typeof send !== 'string') return new Notifier({ run, warn, send, begunAt: Date.now() });
  warn(send);
  return undefined;
}

/** Agents of one account report the same limit with slightly different times, and a login is tried again and again. */
function isSame(known: AccountHold, hold: AccountHold): boolean {
  return known.code === hold.code && (hold.code === 'LOGIN' || Math.abs(known.until - hold.until) < 10 * 60_000);
}

function messageFor(run: string, events: readonly News[], now: number): Message {
  const names = accountNames(events.flatMap((news) => (news.type === 'account-waits' ? news.account : [])));
  const lines = events.map((news) => {
    if (news.type === 'account-waits') return holdWords(names(news.account), news, now);
    if (news.type === 'run-ended') return `the run has ended: ${news.summary}`;
    return `${news.task} waits for you: ${plain(news.reason)}`;
  });
  const more = lines.length - MAX_TOLD;
  // The end of the run is the last, and always told.
  const shown = more > 0 ? [...lines.slice(0, MAX_TOLD - 1), `… ${more} more`, ...lines.slice(-1)] : lines;
  return { title: `raft-manager: ${run}`, text: shown.join('\n'), events };
}

/** How to reach the person; or why that is not possible on this machine. */
export function senderTo(target: string, path = process.env.PATH): Send | string {
  if (target !== 'desktop') return (message) => post(target, message);
  const programs = process.platform === 'darwin' ? ['osascript'] : ['notify-send'];
  const program = programs.find((name) =>
    absolutePath(path)
      .split(':')
      .some((folder) => existsSync(join(folder, name))),
  );
  if (program === undefined) {
    return `there will be no notifications: ${programs[0]} was not found. Install it, or give --notify a URL`;
  }
  return (message) => show(program, message);
}

async function post(url: string, message: Message): Promise<void> {
  const response = await fetch(url, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(message),
    // It would be sent to another place than the person has named.
    redirect: 'manual',
    signal: AbortSignal.timeout(TIMEOUT_MS),
  });
  await response.body?.cancel();
  // The rest of the URL is often a secret.
  if (!response.ok) throw new Error(`${new URL(url).host} answers ${response.status}`);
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
