import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { clip } from '#base/values/text.ts';
import { type Problem, quoted } from '#definitions/task-file/problems.ts';
import { type Box, type Checklist, isClosed, type ReadOptions, readChecklist } from './checklist.ts';
import { withHeadingTasks } from './checklist-headings.ts';
import { hashOf, slugOf } from './source.ts';

/** A Markdown text with the tasks that are written as headings among its items. */
export interface KeyedList extends Checklist {
  /** The items by key, in the order of the text. */
  readonly boxes: ReadonlyMap<string, Box>;
}

export function readKeyed(text: string, options: ReadOptions): KeyedList {
  const list = readChecklist(text, options);
  const roots = withHeadingTasks(list);
  const problems = [...list.problems];
  return { ...list, roots, boxes: keysOf(roots, problems), problems };
}

/** The title of the task of an item. */
export function titleOf({ text }: Box, key: string): string {
  return clip(text === '' ? key : text, MAX_LINE_CHARS);
}

/**
 * Assigns each item a key that is stable when lines move: its label, or a name derived from its text and its parent's
 * key. If the same text occurs in several sections, the key includes a hash of the section.
 */
function keysOf(roots: readonly Box[], problems: Problem[]): ReadonlyMap<string, Box> {
  const keys = new Map<string, Box>();
  const add = (box: Box, key: string): void => {
    const earlier = keys.get(key);
    if (earlier === undefined) keys.set(key, box);
    else if (!isClosed(earlier) || !isClosed(box)) {
      const remedy =
        box.label === undefined ? 'reword it, or add an id: `<!-- id: NAME -->`' : 'give each item a unique id';
      const message = `duplicate item ${quoted(box.label ?? box.text)}, also on line ${earlier.index + 1}; ${remedy}`;
      problems.push({ at: box.at, message });
    }
  };
  const wanted: [Box, string][] = [];
  const walk = (boxes: readonly Box[], prefix: string): void => {
    const names = namesOf(boxes);
    // A recurring item, such as "update the packages", gets a different key from its checked occurrences.
    const doneCounts = new Map<string, number>();
    const inOrder = [...boxes].sort((a, b) => Number(isClosed(b)) - Number(isClosed(a)) || a.at - b.at);
    for (const box of inOrder) {
      const name = names.get(box) ?? '';
      const count = (doneCounts.get(name) ?? 0) + 1;
      if (isClosed(box)) doneCounts.set(name, count);
      const key = box.label ?? `${prefix}${name}${count > 1 ? `-${count}` : ''}`;
      wanted.push([box, key]);
      walk(box.children, `${key.length > MAX_PARENT_KEY_CHARS ? hashOf(key) : key}.`);
    }
  };
  walk(roots, '');
  for (const [box, key] of wanted) if (!box.isOptional) add(box, key);
  // An optional item is usually not imported, so a number that it repeats is no reason to reject the file.
  const optional = wanted.filter(([box]) => box.isOptional).sort(([a], [b]) => a.at - b.at);
  for (const [box, key] of optional) add(box, keys.has(key) ? `${key}-optional` : key);
  return new Map([...keys].sort(([, a], [, b]) => a.at - b.at));
}

/** The names of sibling items. If the same text occurs in several sections, its name includes a hash of the section. */
function namesOf(boxes: readonly Box[]): ReadonlyMap<Box, string> {
  const namesakes = new Map<string, Box[]>();
  for (const box of boxes) {
    namesakes.getOrInsert(nameOf(box.text), []).push(box);
  }
  const names = new Map<Box, string>();
  for (const [name, same] of namesakes) {
    const hashes = same.length === 1 ? [] : same.map(({ context }) => hashOf(context.join('\n'), 16));
    const isAmbiguous = new Set(hashes).size > 1;
    for (const [at, box] of same.entries()) names.set(box, isAmbiguous ? `${name}-${hashes[at]?.slice(0, 4)}` : name);
  }
  return names;
}

const MAX_NAME_CHARS = 40;
const MAX_PARENT_KEY_CHARS = 18;

/** A short name for a text, with a hash if the name loses part of the text. */
function nameOf(text: string): string {
  const slug = slugOf(text);
  const isLatinOnly = !/[^\P{L}A-Za-z]/u.test(text.normalize('NFKD'));
  if (isLatinOnly && slug !== '' && slug.length <= MAX_NAME_CHARS) return slug;
  const short = slug.length <= MAX_NAME_CHARS ? slug : slug.slice(0, slug.lastIndexOf('-', MAX_NAME_CHARS));
  return `${short || 'item'}-${hashOf(text.replace(/\s+/g, ' '), 4)}`;
}
