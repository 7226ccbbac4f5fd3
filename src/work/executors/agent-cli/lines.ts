import { shortened } from '#base/values/text.ts';

/** Maximum length of a line, in UTF-16 code units. Only images in tool results are longer. */
const MAX_LINE_CHARS = 2 * 1024 * 1024;

/** Splits a stream of text into lines. A line that is too long loses its end, to limit memory. */
export class Lines {
  readonly #maxChars: number;
  #partial = '';
  #isTooLong = false;

  constructor(maxChars = MAX_LINE_CHARS) {
    this.#maxChars = maxChars;
  }

  /** Returns the lines that `text` completes, without line endings. Buffers an incomplete last line. */
  add(text: string): readonly string[] {
    const lines: string[] = [];
    let from = 0;
    for (let end = text.indexOf('\n'); end >= 0; end = text.indexOf('\n', from)) {
      this.#extend(text.slice(from, end));
      lines.push(this.#partial);
      this.#partial = '';
      this.#isTooLong = false;
      from = end + 1;
    }
    this.#extend(text.slice(from));
    return lines;
  }

  /** Whether the incomplete last line has lost its end. */
  get isTooLong(): boolean {
    return this.#isTooLong;
  }

  /** The incomplete last line; empty when there is none. */
  rest(): string {
    return this.#partial;
  }

  #extend(piece: string): void {
    if (this.#isTooLong) return;
    this.#isTooLong = this.#partial.length + piece.length > this.#maxChars;
    this.#partial = shortened(this.#partial + piece, this.#maxChars);
  }
}
