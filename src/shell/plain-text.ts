/** Makes untrusted text safe to print. */
import { stripVTControlCharacters } from 'node:util';

/** The joiner inside emoji is the one format character that people see. */
const INVISIBLE = /(?!\u200D)[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;

/**
 * `text` as one line without escape sequences, control characters or bidirectional marks. Of a line that carriage returns
 * overwrite, only the final state is kept.
 */
export function plain(text: string): string {
  const lastStates = text.split('\n').map((line) => line.replace(/\r+$/, '').split('\r').at(-1));
  return stripVTControlCharacters(lastStates.join(' '))
    .replace(/\t/g, ' ')
    .replace(INVISIBLE, '')
    .replace(/\p{Cs}/gu, '\uFFFD');
}

/** The lines of an output, each `plain`, without blank ones at the end. */
export function plainLines(text: string): readonly string[] {
  return text.trimEnd() === '' ? [] : text.trimEnd().split('\n').map(plain);
}
