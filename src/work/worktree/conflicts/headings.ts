/**
 * Finds the line that each line of a file stands below: the heading of a document, the section of a settings file, or the
 * nearest line with less indentation. It matches single lines instead of parsing, because folding a history compares hundreds
 * of versions of a changelog, and the time of our Markdown parser grows with the square of their lists.
 */

import { PROSE } from './documents.ts';

/** The rank of a line without indentation. That of a heading is its level, which is smaller. */
const TEXT_RANK = 100;
/** The marker of a list item or a table row. It counts as indentation, so that a list stands below the line before it. */
const INDENTATION = /^\s*(?:[-*+|](?=\s))?/;

/** The marks before a heading, the line below one, and the fence of a block of code. */
const MARKDOWN = { prefix: /^ {0,3}(#{1,6})\s/, underline: /^ {0,3}([=-])\1*\s*$/, fence: /^\s*(`{3,}(?!.*`)|~{3,})/ };
/** The same for reStructuredText and AsciiDoc, in which any punctuation can underline. */
const OTHER_MARKUP = { prefix: /^(#{1,6}|={1,6})\s/, underline: /^([!-/:-@[-`{-~])\1+\s*$/, fence: undefined };

/** For each of `lines`, the index of its heading. Undefined if it has none, or is only punctuation. */
export function findHeadings(path: string, lines: readonly string[]): readonly (number | undefined)[] {
  const levels = PROSE.test(path) ? readLevels(path, lines) : lines.map((line) => (/^\[.*\]/.test(line) ? 1 : 0));
  const open: { readonly at: number; readonly rank: number }[] = [];
  return lines.map((line, at) => {
    if (!hasWords(line)) return undefined;
    const rank = levels[at] || TEXT_RANK + (INDENTATION.exec(line)?.[0].length ?? 0);
    while ((open.at(-1)?.rank ?? 0) >= rank) open.pop();
    open.push({ at, rank });
    return open.at(-2)?.at;
  });
}

/** Whether the line has more than punctuation and space. */
export function hasWords(line: string): boolean {
  return /[\p{L}\p{N}]/u.test(line);
}

/** The level of each line of a document that is a heading, and 0 for the others. */
function readLevels(path: string, lines: readonly string[]): readonly number[] {
  const syntax = /\.(?:md|markdown)$/i.test(path) ? MARKDOWN : OTHER_MARKUP;
  // Outside Markdown, the kinds of underline get their levels in the order of their first use.
  const underlines = new Set(syntax === MARKDOWN ? '=-' : '');
  let fence = '';
  return lines.map((line, at) => {
    const marks = syntax.fence?.exec(line)?.[1];
    if (marks?.startsWith(fence)) fence = fence === '' ? marks : '';
    if (fence !== '' || !hasWords(line)) return 0;
    const [prefix, underline] = [syntax.prefix.exec(line)?.[1], syntax.underline.exec(lines[at + 1] ?? '')?.[1]];
    return prefix?.length ?? (underline === undefined ? 0 : [...underlines.add(underline)].indexOf(underline) + 1);
  });
}
