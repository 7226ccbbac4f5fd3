import { MAX_PROGRESS_CHARS } from '#base/limits/tasks.ts';
import { PendingOutput } from '#base/shell/output.ts';
import type { Clock } from '#base/time/clock.ts';
import { systemClock } from '#base/time/clock.ts';
import { tolerate } from '#base/time/request-retry.ts';
import type { Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { lastChars } from '#base/values/text.ts';
import type { CommandFields, TaskFence } from '#domain/commands/command.ts';
import type { CommandLog } from '../../merge-queue/port.ts';

export type OutputSource = CommandFields['progress']['source'];

interface Part {
  readonly text: string;
  readonly source: OutputSource;
}

interface ProgressFeedOptions {
  readonly session: CommandLog;
  /** Minimum time between two progress commands. Default 1 s. */
  readonly intervalMs?: Millis;
  /** The clock for timers. Default: the system clock. */
  readonly clock?: Clock | undefined;
}

interface WorkEnd {
  /** If this signal is aborted, the rest of the output is dropped. */
  readonly signal: AbortSignal;
  /** Output that the task's record will contain. */
  readonly output: string;
}

const DEFAULT_INTERVAL_MS = 1_000;
const PROGRESS_TIMEOUT_MS = 5_000;
/** The timeout for the last output. It is short, because the end of the attempt waits for it and only watchers need it. */
const LAST_PROGRESS_TIMEOUT_MS = 1_000;

/**
 * Sends the output of an executor to watchers, through the log. Output is collected for a while and sent in whole lines where
 * possible; only the latest part of a flood is kept. No task depends on it.
 */
export class ProgressFeed {
  readonly #options: ProgressFeedOptions;
  readonly #task: TaskFence;
  readonly #pending = new PendingOutput();
  #source: OutputSource;
  /** Unsent output of the sources before `#source`. */
  readonly #earlier: Part[] = [];
  /** Unsent output of the `pre` hook. */
  #pre = '';
  #cancel: (() => void) | undefined;
  #sending: Promise<void> | undefined;
  #closed = false;

  constructor(options: ProgressFeedOptions, task: TaskFence) {
    this.#options = options;
    this.#task = task;
  }

  /**
   * Queues output for sending. `pre` output is in the task's record too, so it is sent only when other output would
   * overtake it.
   */
  add(text: string, source?: OutputSource): void {
    if (source === 'pre') {
      this.#pre = text.trim() === '' ? '' : lastChars(text, MAX_PROGRESS_CHARS);
      return;
    }
    if (this.#closed || text === '') return;
    if (source !== this.#source || source === 'failure')
      this.#earlier.push({ text: this.#pending.take(), source: this.#source });
    this.#source = source;
    this.#pending.add(text);
    this.#schedule();
  }

  /** Sends what is pending now, so that it precedes the caller's next command. */
  async sendPending(): Promise<void> {
    await this.#sending;
    await this.#send(this.#pending.take(), LAST_PROGRESS_TIMEOUT_MS);
  }

  /** Closes the feed, and sends the remaining output unless the task's record will contain it. */
  async close({ signal, output }: WorkEnd): Promise<void> {
    this.#closed = true;
    this.#cancel?.();
    if (signal.aborted) return;
    await this.#sending;
    const rest = this.#pending.take();
    await this.#send(this.#source === undefined && output.includes(rest.trim()) ? '' : rest, LAST_PROGRESS_TIMEOUT_MS);
  }

  #schedule(): void {
    if (this.#cancel !== undefined || this.#sending !== undefined || this.#closed) return;
    const { clock = systemClock, intervalMs = DEFAULT_INTERVAL_MS } = this.#options;
    this.#cancel = clock.setTimer(clock.now() + intervalMs, () => {
      this.#cancel = undefined;
      void this.#flush();
    });
  }

  async #flush(): Promise<void> {
    this.#sending = this.#send(this.#take(), PROGRESS_TIMEOUT_MS);
    await this.#sending;
    this.#sending = undefined;
    if (!this.#pending.isEmpty) this.#schedule();
  }

  /** Sends the unsent output of earlier sources, and then `text`, the output of the current source. */
  async #send(text: string, timeoutMs: Millis): Promise<void> {
    const { session } = this.#options;
    const parts = [...this.#earlier.splice(0), { text, source: this.#source }].filter((part) => part.text !== '');
    if (parts.length > 0 && this.#pre !== '') {
      parts.unshift({ text: this.#pre, source: 'pre' });
      this.#pre = '';
    }
    for (const part of parts) {
      const command = {
        kind: 'progress',
        ...this.#task,
        text: part.text,
        ...present({ source: part.source }),
      } as const;
      // The worker learns from its lease whether it is lost. Missing progress does no harm.
      await tolerate(() => session.execute(command, { timeoutMs }));
    }
  }

  /** Removes and returns the complete lines of the pending output, or all of it if no line is complete. */
  #take(): string {
    const text = this.#pending.take();
    const end = text.lastIndexOf('\n') + 1;
    if (end === 0 || this.#source === 'failure') return text;
    this.#pending.add(text.slice(end));
    return text.slice(0, end);
  }
}
