/** The output of `task diff` in a terminal. */
import { printable } from '../exit.ts';
import { noColours, type Paint, type Style } from './table.ts';

/** The style of a line of a patch, by its first character. */
const STYLES: Readonly<Record<string, Style>> = { '+': 'green', '-': 'red', '@': 'cyan' };

/** Adds colours. Control characters are escaped rather than removed, because they are part of the change. */
export function patchForTerminal(patch: string, paint: Paint = noColours): string {
  return printable(patch, []).replace(/^.+/gm, (line) => {
    const style = STYLES[line.charAt(0)];
    return style === undefined ? line : paint(style, line);
  });
}
