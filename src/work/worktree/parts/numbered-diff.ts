/** Formats a change with the numbers of its lines, for a model. */

import { shortened } from '#base/values/text.ts';
import { quotedPath, withEscapes } from '#prompts/blocks.ts';
import type { NumberedChange, NumberedFile } from './lines.ts';

const CONTEXT_LINES = 2;
/** The longest part of a line that is shown. It holds a row of a Markdown table, whose change may be at its end. */
const MAX_SHOWN_CHARS = 2_000;

/** The diff with two lines of context. Of a file that has one number, it has only the name. */
export function formatNumberedDiff({ files }: NumberedChange): string {
  return withEscapes(files.flatMap(formatFile).join('\n'));
}

function formatFile({ after, before, first, from, lines, path }: NumberedFile): readonly string[] {
  const edit = before === undefined ? 'new' : after === undefined ? 'deleted' : 'edited';
  const heading = `### ${quotedPath(path)} (${from === undefined ? edit : `renamed from ${quotedPath(from)}`})`;
  if (lines === undefined) return [heading, `${first} * the whole file`];
  const isShown = (at: number): boolean =>
    lines.slice(Math.max(0, at - CONTEXT_LINES), at + CONTEXT_LINES + 1).some(({ sign }) => sign !== ' ');
  let number = first;
  const shown = lines.flatMap(({ sign, text }, at) => {
    if (!isShown(at)) return [];
    const decoded = shortened(Buffer.from(text, 'latin1').toString().trimEnd(), MAX_SHOWN_CHARS);
    const gap = at === 0 || isShown(at - 1) ? [] : ['...'];
    return [...gap, `${sign === ' ' ? '' : number++} ${sign}${decoded}`];
  });
  return [heading, ...shown];
}
