/** Wraps lines between words, where a terminal would break them at its edge. */
import { width } from './table.ts';

/** The indentation of a line, and then its bullet or all of its cells but the last. */
const LEAD = /^ *(?:- |(?:\S+ {2,})*)/;

/** A word, or a quoted command of this program or code in backticks, which must stay on one line to be copied. */
const WORD = /(?<=^| )(?:"raft-manager [^"]*"|`[^`]{1,100}`|[^ ])*/g;

/** Keeps a continuation from passing for a line of its own. */
const MIN_INDENT = 2;

/**
 * Each line as rows of at most `columns`, which continue below its text. A break replaces one space, and nothing else is
 * removed, so a word that is longer than a row stays whole. Without `columns`, nothing is wrapped.
 */
export function wrapLines(lines: readonly string[], columns = Number.POSITIVE_INFINITY): readonly string[] {
  return lines.flatMap((line) => (width(line) <= columns ? line : wrap(line, columns)));
}

function wrap(line: string, columns: number): readonly string[] {
  const lead = LEAD.exec(line)?.[0] ?? '';
  const indent = ' '.repeat(Math.max(MIN_INDENT, Math.min(width(lead), Math.floor(columns / 2))));
  const [first = '', ...words] = line.slice(lead.length).match(WORD) ?? [];
  const rows = [lead + first];
  for (const word of words) {
    const longer = `${rows.at(-1)} ${word}`;
    if (width(longer) <= columns) rows[rows.length - 1] = longer;
    else rows.push(indent + word);
  }
  return rows;
}
