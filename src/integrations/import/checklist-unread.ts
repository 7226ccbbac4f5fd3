import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { clip } from '#base/values/text.ts';
import { quoted } from '#definitions/task-file/problems.ts';
import { type Box, type Checklist, flatten, isClosed } from './checklist.ts';
import { idOf, plain, TASK_ID } from './checklist-text.ts';
import type { SkippedItem } from './source.ts';

const BULLET = String.raw`(?:[-*+•]|\d{1,9}[.)])`;
const OPEN_BOX = String.raw`(?:\\?\[\s{1,3}\\?\](?!\()|[☐⬜🔲□])`;
const OPEN_ITEM = new RegExp(String.raw`^${BULLET}\s*\[\s\]`, 'u');

/** Forms of open work that are not read as items, with the reason. The first match counts. */
const FORMS: readonly (readonly [RegExp, string])[] = [
  [new RegExp(String.raw`^>[>\s]*${BULLET}\s*${OPEN_BOX}`, 'u'), 'is in a block quote'],
  [
    new RegExp(String.raw`^\|(?:.*\|)?[\s*\x60-]*(?:${OPEN_BOX}|(?:to ?do|not started)[\s*\x60]*\|)`, 'iu'),
    'is a table row; write it as `- [ ] text`',
  ],
  [
    new RegExp(
      String.raw`^${BULLET}\s*\[(?:[a-oq-wyz]|\s+x\s*|x\s+|[^\]\w\s]{2,4}|wip|todo|blocked|in.progress)\]\s`,
      'iu',
    ),
    'has a mark that is neither open `[ ]` nor done `[x]`',
  ],
  [
    new RegExp(
      String.raw`^(?:${BULLET}\s*){0,3}[*_\x60~]{0,2}(?:${OPEN_BOX}|TODO\b:?\s)|^<.*type="checkbox"(?!.*checked)`,
      'u',
    ),
    'is not written as `- [ ] text`',
  ],
];

/** A list item, table row, paragraph or heading without a space that starts with a task id. */
const NAMED = new RegExp(
  String.raw`^(?:${BULLET}\s|\||#{1,6}(?=T)|(?=\*\*|T\d{3}))[\s*_\x60[]{0,6}(${TASK_ID})(?![\w'’-])`,
  'u',
);
const DONE = /[✅✓✔☑]|\[x\]|~~|\|[\s*]*(?:done|completed?)\b/iu;

/**
 * The lines that look like open work, but are neither an item nor in the prompt of one. Their keys are `L` and the line
 * number. A code block or comment is reported once.
 */
export function unreadLines({ blocks, lines, roots }: Checklist): readonly SkippedItem[] {
  const boxes = flatten(roots);
  const ids = new Set(boxes.map(({ id }) => id));
  const owners = new Array<Box | undefined>(lines.length);
  for (const box of boxes) for (const index of [box.index, ...box.body]) owners[index] = box;
  const reportedBlocks = new Set<number>();
  const reasonFor = (text: string, index: number): string | undefined => {
    const [owner, block] = [owners[index], blocks[index]];
    const hiddenIn = HIDING_BLOCKS[block?.kind ?? 'text'];
    if (owner !== undefined) return owner.index === index || hiddenIn ? undefined : reasonBelow(owner, text);
    if (block === undefined || hiddenIn === undefined) return reasonOutside(text, ids);
    if (reportedBlocks.has(block.start) || !OPEN_ITEM.test(text)) return undefined;
    reportedBlocks.add(block.start);
    return `is in a ${hiddenIn}, whose items are not read`;
  };
  return lines.flatMap((line, index) => {
    const text = line.trim().slice(0, 2 * MAX_LINE_CHARS);
    const why = text === '' ? undefined : reasonFor(text, index);
    if (why === undefined) return [];
    return [{ key: `L${index + 1}`, why, title: clip(plain(text), MAX_LINE_CHARS), line: index + 1 }];
  });
}

const HIDING_BLOCKS: Readonly<Record<string, string>> = { code: 'code block', comment: 'comment' };

function reasonBelow(owner: Box, text: string): string | undefined {
  if (!isClosed(owner) || !FORMS.some(([form]) => form.test(text))) return undefined;
  return `belongs to ${quoted(owner.id ?? owner.text)}, which is marked as done`;
}

/** `ids` has the ids of the items and of the lines that were reported, and is updated. */
function reasonOutside(text: string, ids: Set<string | undefined>): string | undefined {
  const why = FORMS.find(([form]) => form.test(text))?.[1];
  const [, name] = NAMED.exec(text) ?? [];
  if (name === undefined) return why;
  if (ids.has(idOf(name)) || DONE.test(text)) return undefined;
  ids.add(idOf(name));
  return why ?? 'has a task id but no checkbox; write it as `- [ ] text`';
}
