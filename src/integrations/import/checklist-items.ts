import { basename, dirname, extname } from 'node:path';
import { placesIn } from '../../agents/diagnostic.ts';
import { MAX_DEPENDENCIES, MAX_LINE_CHARS, MAX_TASKS_PER_SUBMISSION } from '../../protocol/limits.ts';
import { type Problem, quoted } from '../../swarm/task-file/problems.ts';
import { clip } from '../../tasks/text.ts';
import { type Box, readChecklist } from './checklist.ts';
import { labelledOf, orderOf, statedDependencies } from './checklist-order.ts';
import type { outlineOf } from './markdown-blocks.ts';
import { emptySource, hashOf, type Item, idFrom, type ParsedSource, slugOf } from './source.ts';

/** The items of a Markdown text by key, in document order. */
interface KeyedList {
  readonly boxes: ReadonlyMap<string, Box>;
  readonly roots: readonly Box[];
  readonly problems: readonly Problem[];
}

export function readKeyed(text: string, outline?: typeof outlineOf): KeyedList {
  const { roots, problems } = readChecklist(text, outline);
  const repeated: Problem[] = [];
  return { roots, boxes: keysOf(roots, placesIn(text), repeated), problems: [...problems, ...repeated] };
}

export interface ListOptions {
  /** The path of the file in its repository. */
  readonly origin: string;
  /** Whether spec-kit user stories are independent of each other. */
  readonly areStoriesParallel?: boolean;
}

export function itemsOfChecklist(
  text: string,
  { areStoriesParallel = false, origin }: ListOptions,
): ParsedSource & { readonly problems: readonly Problem[] } {
  const { boxes, roots, problems: found } = readKeyed(text);
  const problems = [...found];
  if (boxes.size === 0 && found.length === 0) {
    problems.push({ at: 0, message: 'no checklist items found; write items as `- [ ] text`' });
  }
  const keys = new Map([...boxes].map(([key, box]) => [box, key]));
  const isOrdered = [...boxes.values()].some(({ isParallel, label }) => isParallel || isNumber(label));
  const order = orderOf(roots, { isOrdered, areStoriesParallel });
  const open = [...boxes].filter(([, { state }]) => state === 'open');
  if (open.length > MAX_TASKS_PER_SUBMISSION) {
    const message = `${open.length} open items exceed the limit of ${MAX_TASKS_PER_SUBMISSION}; split the file`;
    return { ...emptySource(origin), problems: [{ at: 0, message }] };
  }
  const labelled = labelledOf([...boxes.values()]);
  const items = open.map(([key, box]): Item => {
    const after = [...(order.get(box) ?? []), ...statedDependencies(box, labelled, problems)];
    const dependencies = [...new Set(after.map((other) => keys.get(other) ?? ''))].filter((other) => other !== key);
    if (dependencies.length > MAX_DEPENDENCIES) {
      const message = `has ${dependencies.length} dependencies, more than the limit of ${MAX_DEPENDENCIES}; add an intermediate item`;
      problems.push({ at: box.at, message: `${quoted(key)} ${message}` });
    }
    const title = clip(box.text === '' ? key : box.text, MAX_LINE_CHARS);
    const prompt = promptOf(box, { origin, isOrdered });
    return { key, taskId: idFrom(key), title, prompt, priority: 'normal', after: dependencies };
  });
  const inState = (wanted: Box['state']) => [...boxes].flatMap(([key, { state }]) => (state === wanted ? [key] : []));
  return {
    origin,
    shortName: slugOf(`${basename(dirname(origin))} ${basename(origin, extname(origin))}`).replace(/-tasks$/, ''),
    items,
    leftOut: inState('other').map((key) => ({ key, why: 'is marked as neither open `[ ]` nor done `[x]`' })),
    done: new Set(inState('done')),
    others: new Set(),
    warnings: [],
    problems,
  };
}

/** True for labels such as `T012` and `1.1`, as opposed to names from id comments. */
function isNumber(label: string | undefined): boolean {
  return label !== undefined && /^T?\d/.test(label);
}

function promptOf(
  { children, context, details, label, text }: Box,
  list: { origin: string; isOrdered: boolean },
): string {
  const location = context.length === 0 ? '' : `, under "${context.join(' / ')}"`;
  const sentences = [
    `This is ${label === undefined ? 'an item' : `item ${label}`} of ${list.origin}${location}.`,
    ...(list.isOrdered ? ['Other files in the same directory may provide more context.'] : []),
    ...(children.length > 0 ? [SUBTASKS_NOTE] : []),
    'Work only on this item, and do not edit the checklist.',
  ];
  return `${`${text}\n${details}`.trim()}\n\n${sentences.join(' ')}`;
}

/** Added to the prompt of an item that has subitems. */
export const SUBTASKS_NOTE =
  'Its subtasks were completed as separate tasks: verify that they work together, and finish anything that is missing.';

/**
 * Assigns each item a key that is stable when lines move: its label, or a name derived from its text and its parent's
 * key. If the same text occurs in several sections, the key includes a hash of the section.
 */
function keysOf(
  roots: readonly Box[],
  positionOf: ReturnType<typeof placesIn>,
  problems: Problem[],
): ReadonlyMap<string, Box> {
  const keys = new Map<string, Box>();
  const add = (box: Box, key: string): void => {
    const earlier = keys.get(key);
    if (earlier === undefined) keys.set(key, box);
    else {
      const remedy =
        box.label === undefined ? 'reword it, or add an id: `<!-- id: NAME -->`' : 'give each item a unique id';
      const message = `duplicate item ${quoted(box.label ?? box.text)}, also on line ${positionOf(earlier.at).line}; ${remedy}`;
      problems.push({ at: box.at, message });
    }
  };
  const walk = (boxes: readonly Box[], prefix: string): void => {
    const names = namesOf(boxes);
    // A recurring item, such as "update the packages", gets a different key from its checked occurrences.
    const doneCounts = new Map<string, number>();
    const inOrder = [...boxes].sort((a, b) => Number(a.state !== 'done') - Number(b.state !== 'done') || a.at - b.at);
    for (const box of inOrder) {
      const name = names.get(box) ?? '';
      const count = (doneCounts.get(name) ?? 0) + 1;
      if (box.state === 'done') doneCounts.set(name, count);
      const key = box.label ?? `${prefix}${name}${count > 1 ? `-${count}` : ''}`;
      add(box, key);
      walk(box.children, `${key.length > MAX_PARENT_KEY_CHARS ? hashOf(key) : key}.`);
    }
  };
  walk(roots, '');
  return new Map([...keys].sort(([, a], [, b]) => a.at - b.at));
}

/** The names of sibling items. If the same text occurs in several sections, its name includes a hash of the section. */
function namesOf(boxes: readonly Box[]): ReadonlyMap<Box, string> {
  const sections = new Map<string, Set<string>>();
  const sectionOf = ({ context }: Box): string => context.join('\n');
  for (const box of boxes) {
    const name = nameOf(box.text);
    sections.set(name, (sections.get(name) ?? new Set()).add(sectionOf(box)));
  }
  return new Map(
    boxes.map((box) => {
      const name = nameOf(box.text);
      return [box, sections.get(name)?.size === 1 ? name : `${name}-${hashOf(sectionOf(box), 4)}`];
    }),
  );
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
