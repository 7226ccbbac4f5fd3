/** Makes untrusted text safe to print. */
import { stripVTControlCharacters } from 'node:util';

/** The joiner inside emoji is the one format character that people see. */
const INVISIBLE = /(?!\u200D)[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;
/** Most lines are, and a transcript can have a million. */
const PRINTABLE_ASCII = /^[ -~]*$/;

/**
 * `text` as one line without escape sequences, control characters or bidirectional marks. Of a line that carriage returns
 * overwrite, only the final state is kept.
 */
export function plain(text: string): string {
  if (PRINTABLE_ASCII.test(text)) return text;
  const lastStates = text.split('\n').map(finalState);
  return stripVTControlCharacters(lastStates.join(' '))
    .replace(/\t/g, ' ')
    .replace(INVISIBLE, '')
    .replace(/\p{Cs}/gu, '\uFFFD');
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
