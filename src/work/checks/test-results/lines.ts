import { withoutSequences } from '#base/values/terminal-sequences.ts';

/** The most characters of a line that are passed on together. */
const MAX_LINE_CHARS = 4096;
const MAX_WORD_CHARS = 32;

/** A copy of `text` that can be kept. A substring would keep the whole chunk of output in memory. */
export function copyString(text: string): string {
  return Buffer.from(text).toString();
}

/** Splits a stream into lines as a terminal would show them, without colours and trailing space. */
export class LineSplitter {
  readonly #onLine: (line: string) => void;
  readonly #longLines: 'cut' | 'wrap';
  #pending = '';

  /** Creates a splitter. `longLines` says whether the rest of a long line is discarded, or becomes further lines. */
  constructor(onLine: (line: string) => void, longLines: 'cut' | 'wrap' = 'cut') {
    this.#longLines = longLines;
    this.#onLine = onLine;
  }

  write(text: string): void {
    let start = 0;
    for (let end = text.indexOf('\n'); end !== -1; end = text.indexOf('\n', start)) {
      this.#append(text, start, end);
      this.#flush();
      start = end + 1;
    }
    this.#append(text, start, text.length);
  }

  end(): void {
    if (this.#pending !== '') this.#flush();
  }

  #append(text: string, start: number, end: number): void {
    for (let at = start; at < end;) {
      const part = text.slice(at, Math.min(end, at + MAX_LINE_CHARS - this.#pending.length));
      this.#pending += part;
      at += part.length;
      if (at === end || this.#longLines === 'cut') return;
      // The last word moves to the next line, so that a pattern still finds it.
      const word = /\w*$/.exec(this.#pending.slice(-MAX_WORD_CHARS))?.[0] ?? '';
      this.#pending = this.#pending.slice(0, MAX_LINE_CHARS - word.length);
      this.#flush();
      this.#pending = word;
    }
  }

  #flush(): void {
    const line = (this.#pending.includes('\u001B') ? withoutSequences(this.#pending) : this.#pending).trimEnd();
    this.#pending = '';
    // V8 searches forwards much faster than backwards.
    this.#onLine(line.includes('\r') ? line.slice(line.lastIndexOf('\r') + 1) : line);
  }
}
