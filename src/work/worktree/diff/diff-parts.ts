import { readFile } from 'node:fs/promises';
import { writeFile } from '#base/shell/files.ts';
import type { DiffExcerpt } from '#prompts/reviewer.ts';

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

/** The line that starts the diff of a file, with its path or else its new path. */
const FILE_HEADER = /^diff --git (?:a\/(.*) b\/\1|.* "?b\/(.*?)"?)$/;

/** One line in the parts of a diff. */
export interface PartLine {
  /** The path of the part. */
  readonly part: string;
  /** The number of the line in that part, from 1. */
  readonly number: number;
  /** The changed file to whose diff the line belongs. */
  readonly file: string;
  readonly text: string;
}

/** Reads the files that `DiffParts` has written. */
export async function readPartLines({ count, prefix }: DiffExcerpt['parts']): Promise<readonly PartLine[]> {
  const lines: PartLine[] = [];
  let file = '';
  for (const part of Array.from({ length: count }, (_, at) => `${prefix}-${at + 1}.txt`)) {
    for (const [at, text] of (await readFile(part, 'utf8')).split('\n').entries()) {
      const [, same, renamed] = FILE_HEADER.exec(text) ?? [];
      file = (same ?? renamed)?.replaceAll('\\@', '@') ?? file;
      lines.push({ part, number: at + 1, file, text });
    }
  }
  return lines;
}
