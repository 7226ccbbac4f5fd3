/** The blocks of Markdown in a description, and the room that their lists share. */

import type { Markup } from '#views/markup.ts';
import type { ClosingRow } from '#views/task-rows.ts';
import { keyIn } from '../import/source.ts';
import { markdownCode, markdownText } from './text.ts';

/** The markup of a pull request in the repository `path`. Without `path`, it refers to no issue. */
export function markdownIn(path: string | undefined): Markup {
  return {
    text: (words) => markdownText(words),
    code: markdownCode,
    command: markdownCode,
    strong: (words) => `**${words}**`,
    issue(source) {
      const key = path === undefined ? undefined : keyIn(path, source);
      return key !== undefined && /^\d+$/.test(key) ? `#${key}` : undefined;
    },
  };
}

/** A block of lines below a heading; none if there are no lines. */
export function headedBlock(heading: string, lines: readonly string[]): readonly string[] {
  const title = heading.replace(/^./, (first) => first.toUpperCase());
  return lines.length === 0 ? [] : [`### ${title}\n${lines.join('\n')}`];
}

/** A block of lines that the reader can expand; none if there are no lines. */
export function foldedBlock(summary: string, lines: readonly string[]): readonly string[] {
  return lines.length === 0 ? [] : [`<details><summary>${summary}</summary>\n\n${lines.join('\n')}\n\n</details>`];
}

/** The characters that remain for the lists of a description. A line is counted in UTF-16 code units, which is never less. */
export class Room {
  #chars: number;

  constructor(chars: number) {
    this.#chars = chars;
  }

  /** The first lines that fit in a `share` (0 to 1) of what remains, and a line that counts the others. */
  take(lines: readonly string[], share: number, more = 'more'): readonly string[] {
    const reserved = this.#chars * (1 - share);
    const taken: string[] = [];
    for (const line of lines) {
      if (this.#chars - line.length - 1 < reserved) break;
      this.#chars -= line.length + 1;
      taken.push(line);
    }
    const omitted = lines.length - taken.length;
    return omitted === 0 ? taken : [...taken, `- … and ${omitted} ${more}; see \`raft-manager runs show\``];
  }

  /** `take` for the items of a list. */
  list(rows: readonly string[], share: number): readonly string[] {
    return this.take(
      rows.map((row) => `- ${row}`),
      share,
    );
  }

  /** `take` for lines that may close issues. One that is omitted still closes its issue. */
  takeClosing(rows: readonly ClosingRow[], share: number): readonly string[] {
    const taken = this.take(
      rows.map(({ text }) => text),
      share,
    );
    const rest = rows.flatMap(({ closes, text }, at) => (closes && taken[at] !== text ? `- Closes ${closes}` : []));
    return [...taken, ...this.take(rest, 0.9, 'more issues, which this pull request does not close')];
  }
}
