import { writeFile } from '#base/shell/files.ts';

// Most clients end one read at about 2,000 lines or 40 KB, and cut a line at 2,000 characters.
const MAX_PART_BYTES = 32 * 1024;
const MAX_PART_LINES = 1_500;
const LINE_PIECE = /.{1,900}\n?/gsu;

/** Writes lines to the files `PREFIX-1.txt`, `PREFIX-2.txt` and so on, each short enough for one read by an agent. */
export class DiffParts {
  readonly #prefix: string;
  #lines: string[] = [];
  #bytes = 0;
  /** The number of files so far, including the one that is being filled. */
  count = 0;

  constructor(prefix: string) {
    this.#prefix = prefix;
  }

  /** Adds a line with its ending. A long one is folded, with a backslash at each break. */
  async add(line: string): Promise<void> {
    for (const [piece] of line.matchAll(LINE_PIECE)) {
      if (this.#bytes >= MAX_PART_BYTES || this.#lines.length >= MAX_PART_LINES) await this.flush();
      if (this.#lines.length === 0) this.count += 1;
      this.#lines.push(piece.endsWith('\n') ? piece : `${piece}\\\n`);
      this.#bytes += Buffer.byteLength(piece);
    }
  }

  /** Writes the file that is being filled. */
  async flush(): Promise<void> {
    if (this.#lines.length === 0) return;
    // The name does not end in `.diff`, which many projects ignore: some clients refuse to read ignored files.
    await writeFile(`${this.#prefix}-${this.count}.txt`, this.#lines.join(''));
    [this.#lines, this.#bytes] = [[], 0];
  }
}
