import { messageOf } from '#base/errors/errors.ts';
import { ShutdownDeadline } from '#base/time/service-retry.ts';
import type { AccountHold } from '#domain/commands/command.ts';
import type { FollowStatus } from '#domain/run/follow.ts';
import { waitsForPerson } from '#domain/task/decision.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { followSummary, isFollowSettled } from '#views/follow.ts';
import { type NamedItems, withItemNamesIn } from '#views/item-names.ts';
import type { FilterSource } from '#work/checks/held/filter.ts';
import { messageFor, type Notification, type RunEnd } from './message.ts';
import { type Send, senderTo } from './senders.ts';

/** Events within this interval are sent as one message. */
const BATCH_MS = 2_000;

/** Time after the end of a run within which a retry may still start. */
const LAST_RETRY_MS = 10_000;

/** Notifies the user of the events of a run, each once, in batches. */
export class Notifier {
  readonly #run: string;
  readonly #items: NamedItems | undefined;
  readonly #send: Send;
  readonly #openFilter: FilterSource;
  readonly #warn: (line: string) => void;
  readonly #startedAt: number;
  readonly #reported = new Set<string>();
  readonly #baseFailures = new Set<string>();
  readonly #holds = new Map<string, AccountHold>();
  readonly #stopRetries = new AbortController();
  readonly #deadline = new ShutdownDeadline();
  #pending: Notification[] = [];
  #timer: NodeJS.Timeout | undefined;
  #sending: Promise<void> = Promise.resolve();
  #hasFailed = false;

  /** `startedAt`: wall clock in ms. Earlier events were reported by another process. */
  constructor(options: {
    /** The display name of the run. */
    readonly run: string;
    readonly items?: NamedItems;
    readonly startedAt: number;
    readonly send: Send;
    readonly openFilter: FilterSource;
    warn(line: string): void;
  }) {
    this.#run = options.run;
    this.#items = options.items;
    this.#startedAt = options.startedAt;
    this.#send = options.send;
    this.#openFilter = options.openFilter;
    this.#warn = options.warn;
  }

  /** Tasks in their latest state. Duplicates are ignored. */
  onTasks(tasks: readonly TaskJson[]): void {
    for (const task of tasks) {
      const { attempts, code, endedAt, id, reason, title } = task;
      if (!waitsForPerson(task, 'run') || (endedAt ?? 0) < this.#startedAt) continue;
      const key = `${id} ${attempts}`;
      if (this.#reported.has(key)) continue;
      this.#reported.add(key);
      this.#add({ type: 'task-waits', task: id, title, code, reason });
    }
  }

  /** `hold` undefined: the account is available again. */
  onAccount(account: string, hold: AccountHold | undefined): void {
    const known = this.#holds.get(account);
    if (hold === undefined) this.#holds.delete(account);
    else this.#holds.set(account, hold);
    if (hold === undefined || (known !== undefined && isSame(known, hold))) return;
    this.#add({ type: 'account-waits', account, ...hold });
  }

  /** Each reason is reported once. */
  onBaseFailure(reason: string): void {
    if (this.#baseFailures.has(reason)) return;
    this.#baseFailures.add(reason);
    this.#add({ type: 'base-fails', reason });
  }

  /** Reports each state in which nothing is under way. The reason is left out, because it may have the output of a hook. */
  onPullRequest(status: FollowStatus): void {
    const { head, state, url } = status;
    const summary = followSummary(status);
    const key = `${head} ${summary}`;
    if (!isFollowSettled(status) || this.#reported.has(key)) return;
    this.#reported.add(key);
    this.#add({ type: 'pull-request', url, head, state, summary });
  }

  /** Sends the pending events. Resolves when all messages are sent or have failed. */
  async close(): Promise<void> {
    this.#flush();
    this.#deadline.setIn(LAST_RETRY_MS);
    await this.#sending;
  }

  /** Reports the end of the run, and closes the notifier. Without an `end`, pending events and retries are discarded. */
  async end(end: RunEnd | undefined): Promise<void> {
    if (end === undefined) {
      this.#pending = [];
      this.#stopRetries.abort();
    } else this.#pending.push({ type: 'run-ended', ...end });
    await this.close();
  }

  #add(event: Notification): void {
    this.#pending.push(event);
    this.#timer ??= setTimeout(() => this.#flush(), BATCH_MS);
  }

  #flush(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#sending = this.#sending.then(() => this.#sendPending());
  }

  /** Events that occurred while the previous message was being retried are sent together. */
  async #sendPending(): Promise<void> {
    const events = this.#pending.splice(0);
    if (events.length === 0) return;
    try {
      const retry = { deadline: this.#deadline, signal: this.#stopRetries.signal };
      const filtered = (await this.#openFilter())(events);
      const message = messageFor(this.#run, withItemNamesIn(filtered, this.#items), Date.now());
      // Programs read the events, and know items by their ids.
      await this.#send({ ...message, events: filtered }, retry);
      this.#hasFailed = false;
    } catch (error) {
      if (!this.#hasFailed) this.#warn(`failed to send a notification: ${messageOf(error)}`);
      this.#hasFailed = true;
    }
  }
}

/** `target`: `desktop` or a URL. Undefined if it is not available. `warn` is called for the first of consecutive failures. */
export function openNotifier(
  target: string,
  options: Omit<ConstructorParameters<typeof Notifier>[0], 'send' | 'startedAt'>,
): Notifier | undefined {
  const send = senderTo(target);
  if (typeof send !== 'string') return new Notifier({ ...options, send, startedAt: Date.now() });
  options.warn(send);
  return undefined;
}

/** Agents of one account report the same limit with slightly different times, and an expired login is retried repeatedly. */
function isSame(known: AccountHold, hold: AccountHold): boolean {
  return known.code === hold.code && (hold.code === 'LOGIN' || Math.abs(known.until - hold.until) < 10 * 60_000);
}
