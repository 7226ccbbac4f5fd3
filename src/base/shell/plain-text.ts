/** Makes untrusted text safe to print. */
import { withoutSequences } from '../values/terminal-sequences.ts';

/** Emoji, Persian and Indic scripts need the joiners, and Arabic number signs are visible. */
const INVISIBLE = /(?![\u0600-\u0605\u06DD\u200C]|\u200D)[\p{Cc}\p{Cf}]/gu;
/** They separate words, so they become spaces. */
const SEPARATORS = /[\t\v\f\u0085\u2028\u2029]/g;
/** Most lines are, and a transcript can have a million. */
const PRINTABLE_ASCII = /^[ -~]*$/;

/**
 * `text` as one line without escape sequences, control characters or bidirectional marks. Of a line that carriage returns
 * overwrite, only the final state is kept.
 */
export function plain(text: string): string {
  if (PRINTABLE_ASCII.test(text)) return text;
  return withoutSequences(text)
    .split('\n')
    .map(finalState)
    .join(' ')
    .replace(SEPARATORS, ' ')
    .replace(INVISIBLE, '')
    .toWellFormed();
}

/** What remains of a line that carriage returns overwrite. */
export function finalState(line: string): string {
  return line.split('\r').findLast((state) => state !== '') ?? '';
}

/** The last of `plainLines`, or the empty string. */
export function lastPlainLine(text: string): string {
  const trimmed = text.trimEnd();
  return plain(trimmed.slice(trimmed.lastIndexOf('\n') + 1));
}

/** The lines of an output, each `plain`, without blank ones at the end. */
export function plainLines(text: string): readonly string[] {
  return text.trimEnd() === '' ? [] : text.trimEnd().split('\n').map(plain);
}
