import { MAX_OUTPUT_CHARS, MAX_PROGRESS_CHARS } from '../limits/tasks.ts';
import { lastChars } from '../values/text.ts';

/** Space reserved for the truncation notice. */
const NOTICE_CHARS = 64;

/** The end of a stream of text. Adding copies nothing, so its cost does not depend on how much is kept. */
class RecentText {
  readonly #minChars: number;
  #older = '';
  #newer = '';

  constructor(minChars: number) {
    this.#minChars = minChars;
  }

  add(text: string): void {
    this.#newer += text;
    if (this.#newer.length < this.#minChars) return;
    this.#older = this.#newer;
    this.#newer = '';
  }

  /** All that was added, or at least its last `minChars` code units. */
  get text(): string {
    return this.#older + this.#newer;
  }

  clear(): void {
    this.#older = '';
    this.#newer = '';
  }
}

/**
 * Keeps the last `maxChars` UTF-16 code units of a process's output, because errors are usually at the end.
 * A first line reports how many were discarded.
 */
export class OutputTail {
  readonly #maxChars: number;
  readonly #recent: RecentText;
  #totalChars = 0;

  constructor(maxChars = MAX_OUTPUT_CHARS) {
    this.#maxChars = maxChars;
    this.#recent = new RecentText(maxChars);
  }

  add(text: string): void {
    this.#recent.add(text);
    this.#totalChars += text.length;
  }

  get text(): string {
    if (this.#totalChars <= this.#maxChars) return this.#recent.text;
    const kept = lastChars(this.#recent.text, this.#maxChars - NOTICE_CHARS);
    return discardedLine(this.#totalChars - kept.length) + kept;
  }
}

/** Output that watchers have not been sent yet. */
export class PendingOutput {
  /** One more character tells whether the text starts at a line boundary. */
  readonly #recent = new RecentText(MAX_PROGRESS_CHARS + 1);

  get isEmpty(): boolean {
    return this.#recent.text === '';
  }

  add(text: string): void {
    this.#recent.add(text);
  }

  /**
   * Removes all output and returns its end, at most `MAX_PROGRESS_CHARS` long. That starts at a line boundary unless the
   * last line is too long.
   */
  take(): string {
    const { text } = this.#recent;
    this.#recent.clear();
    if (text.length <= MAX_PROGRESS_CHARS) return text;
    const lineStart = text.indexOf('\n', text.length - MAX_PROGRESS_CHARS - 1) + 1;
    const lines = text.slice(lineStart);
    return lineStart > 0 && lines.trim() !== '' ? lines : lastChars(text, MAX_PROGRESS_CHARS);
  }
}

/** The line that replaces `count` characters of output. */
export function discardedLine(count: number): string {
  return `[${count} earlier characters discarded]\n`;
}

/** The count in the `discardedLine` with which `text` starts; undefined if there is none. */
export function discardedIn(text: string): number | undefined {
  const count = /^\[(\d{1,15}) earlier characters discarded\](?:\n|$)/.exec(text)?.[1];
  return count === undefined ? undefined : Number(count);
}

/** True for output whose beginning was discarded. */
export function isTruncated(output: string): boolean {
  return discardedIn(output) !== undefined;
}
