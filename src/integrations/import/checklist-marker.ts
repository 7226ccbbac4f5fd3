import { SwarmError } from '#base/errors/errors.ts';
import { isClosed } from './checklist.ts';
import { readKeyed, titleOf } from './checklist-keys.ts';
import { type Outline, outlineOf } from './markdown-blocks.ts';
import type { Marker } from './source.ts';

/**
 * Marks items of the Markdown file at `path` as done: checks the box of an item or heading, sets a `Status:` line to
 * `Done`, or inserts `[x]` before the text of a heading that has neither.
 */
export function checklistMarker(path: string): Marker {
  // Marking changes no block, so the blocks are found again only after other edits.
  let known: { readonly texts: readonly string[]; readonly outline: Outline } | undefined;
  return (text, { key, title }) => {
    const outline = (lines: readonly string[]): Outline => {
      if (known?.texts.includes(text) !== true) known = { texts: [text], outline: outlineOf(lines) };
      return known.outline;
    };
    const { boxes, problems } = readKeyed(text, { origin: path, outline });
    const [problem] = problems;
    if (problem !== undefined) {
      const line = text.slice(0, problem.at).split(/\r\n?|\n/).length;
      throw new SwarmError('BAD_INPUT', `cannot parse ${path}:${line}: ${problem.message}`);
    }
    const box = boxes.get(key);
    if (box === undefined) throw new SwarmError('BAD_INPUT', `${key} is no longer in ${path}`);
    if (isClosed(box)) return undefined;
    if (box.state !== 'open' || titleOf(box, key) !== title) {
      throw new SwarmError(
        'BAD_INPUT',
        `${key} in ${path} has changed since it was imported; check it off manually, or give it a new id to run it again`,
      );
    }
    const { at, length, text: mark } = box.tick;
    known &&= { ...known, texts: [text, `${text.slice(0, at)}${mark}${text.slice(at + length)}`] };
    return box.tick;
  };
}
