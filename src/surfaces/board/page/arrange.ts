/** Orders and groups cards, files and output lines. This module does not depend on the DOM. */
import type { ChangedFile, OutputLine, OutputPage } from '../task-wire.ts';
import type { Card, Column, Priority } from '../wire.ts';

export const COLUMNS: readonly { readonly id: Column; readonly name: string; readonly empty: string }[] = [
  { id: 'needs-you', name: 'Needs review', empty: 'No tasks need review.' },
  { id: 'ready', name: 'Queued', empty: 'No tasks are queued.' },
  { id: 'at-work', name: 'Running', empty: 'No tasks are running.' },
  { id: 'merging', name: 'Merge queue', empty: 'The queue is empty.' },
  { id: 'done', name: 'Done', empty: 'No finished tasks yet.' },
];

/** Highest priority first. */
export const PRIORITIES: readonly Priority[] = ['critical', 'high', 'medium', 'low'];

export type Columns = Readonly<Record<Column, readonly Card[]>>;

/**
 * Groups the cards that match every word of `filter` into sorted columns. A column that is unchanged from `before`
 * keeps its array identity. `places` has the positions of the tasks that wait in a merge queue.
 */
export function arrange(
  cards: Iterable<Card>,
  filter: string,
  before?: Columns,
  places: ReadonlyMap<string, number> = new Map(),
): Columns {
  // The cards may be ahead of the queue.
  const placeOf = ({ id, phase }: Card): number =>
    phase === 'queued-for-merge' ? (places.get(id) ?? Number.MAX_SAFE_INTEGER) : 0;
  const order = { ...ORDER, merging: (a: Card, b: Card) => placeOf(a) - placeOf(b) || oldestFirst(a, b) };
  const matches = matcherOf(filter);
  const columns: Record<Column, Card[]> = { 'needs-you': [], ready: [], 'at-work': [], merging: [], done: [] };
  for (const card of cards) if (filter === '' || matches(textOf(card))) columns[card.column].push(card);
  const arranged = COLUMNS.map(({ id }) => {
    const [list, previous] = [columns[id].sort(order[id]), before?.[id]];
    return [id, previous?.length === list.length && previous.every((card, at) => card === list[at]) ? previous : list];
  });
  return Object.fromEntries(arranged) as Columns;
}

/** Returns a test of whether a text in lower case has all words of `filter`. */
export function matcherOf(filter: string): (text: string) => boolean {
  const words = filter.toLowerCase().split(/\s+/);
  return (text) => words.every((word) => text.includes(word));
}

const texts = new WeakMap<Card, string>();

/** The text that the filter searches. It can be cached because cards are immutable. */
function textOf(card: Card): string {
  const known = texts.get(card);
  if (known !== undefined) return known;
  const { agent, branch, code, id, phase, priority, reason, state, title } = card;
  const text = [id, title, agent, branch, code, reason, state, phase, priority].join('\n').toLowerCase();
  texts.set(card, text);
  return text;
}

type Order = (a: Card, b: Card) => number;

const byPriority: Order = (a, b) => PRIORITIES.indexOf(a.priority) - PRIORITIES.indexOf(b.priority);
/** Equal cards keep the order of their submission. */
const bySince: Order = (a, b) => (a.since ?? 0) - (b.since ?? 0);
const oldestFirst: Order = (a, b) => bySince(a, b) || compareIds(a, b);
const compareIds: Order = (a, b) => (a.id < b.id ? -1 : Number(a.id > b.id));

/** Running cards keep their order until they leave the column. */
const ORDER: Readonly<Record<Exclude<Column, 'merging'>, Order>> = {
  'needs-you': (a, b) => byPriority(a, b) || oldestFirst(a, b),
  // The order in which the coordinator assigns tasks; those with unfinished dependencies come last.
  ready: (a, b) => Number(a.waitsFor.length > 0) - Number(b.waitsFor.length > 0) || byPriority(a, b) || bySince(a, b),
  'at-work': oldestFirst,
  done: (a, b) => oldestFirst(b, a),
};

/** Consecutive cards of a column. `name` is empty if they have no heading. */
export interface Group {
  readonly name: string;
  readonly start: number;
  readonly size: number;
}

const GROUPS: Partial<Record<Column, { readonly names: readonly [string, string]; isLater(card: Card): boolean }>> = {
  ready: { names: ['Ready', 'Waiting for dependencies'], isLater: ({ waitsFor }) => waitsFor.length > 0 },
  merging: { names: ['Current batch', 'Waiting'], isLater: ({ phase }) => phase === 'queued-for-merge' },
};

/** Splits a column that `arrange` has sorted. No group is empty. */
export function groupsOf(column: Column, list: readonly Card[]): readonly Group[] {
  const { isLater = () => false, names = ['', ''] } = GROUPS[column] ?? {};
  const later = list.filter(isLater).length;
  const split = list.length - later;
  return [
    { name: names[0], start: 0, size: split },
    { name: names[1], start: split, size: later },
  ].filter(({ size }) => size > 0);
}

/** The tasks that depend on `id`, directly or transitively. */
export function dependentsOf(id: string, cards: Iterable<Card>): readonly Card[] {
  const waiting = [...cards].filter(({ waitsFor }) => waitsFor.length > 0);
  const found = new Map<string, Card | undefined>([[id, undefined]]);
  // The iterator also visits the keys that the loop adds.
  for (const one of found.keys()) for (const card of waiting) if (card.waitsFor.includes(one)) found.set(card.id, card);
  return [...found.values()].filter((card) => card !== undefined);
}

/** The maximum number of diff lines that are expanded initially. More would delay the first render. */
const MAX_EXPANDED_LINES = 1500;

/** The paths of the initially expanded files: the leading files that fit the limit, and at least one. */
export function initiallyExpanded(files: readonly ChangedFile[]): ReadonlySet<string> {
  const paths = new Set<string>();
  let lines = 0;
  for (const { hunks, path } of files) {
    lines += hunks.reduce((sum, hunk) => sum + hunk.lines.length, 0);
    if (lines > MAX_EXPANDED_LINES && paths.size > 0) break;
    paths.add(path);
  }
  return paths;
}

/** Lines of output in blocks, so that new lines change only the last one. */
export interface Output {
  readonly blocks: readonly (readonly OutputLine[])[];
  readonly hasOlder: boolean;
}

export const NO_OUTPUT: Output = { blocks: [], hasOlder: false };

const BLOCK_LINES = 100;

/**
 * Appends a page from the output stream. `isFirst` marks the first page of a connection, which holds the latest lines:
 * it either overlaps the known lines or follows a gap. Any gap discards the known lines. The oldest lines beyond
 * `maxLines` are dropped. Missing lines can be requested again.
 */
export function appendOutput(
  output: Output,
  page: OutputPage,
  { isFirst, maxLines }: { readonly isFirst: boolean; readonly maxLines: number },
): Output {
  const end = output.blocks.at(-1)?.at(-1)?.n ?? -1;
  const begin = page.lines[0]?.n;
  if (begin === undefined) return output;
  const continues = end >= 0 && (isFirst ? begin <= end : !page.hasOlder);
  const added = continues ? page.lines.filter(({ n }) => n > end) : page.lines;
  const blocks = continues ? [...output.blocks] : [];
  const last = blocks.at(-1) ?? [];
  const room = last.length < BLOCK_LINES ? BLOCK_LINES - last.length : 0;
  if (last.length > 0 && room > 0) blocks[blocks.length - 1] = [...last, ...added.slice(0, room)];
  for (let at = last.length > 0 ? room : 0; at < added.length; at += BLOCK_LINES) {
    blocks.push(added.slice(at, at + BLOCK_LINES));
  }
  const surplus = Math.max(0, blocks.length - Math.ceil(maxLines / BLOCK_LINES));
  const hasOlder = surplus > 0 || (continues ? output.hasOlder : page.hasOlder);
  return { blocks: blocks.slice(surplus), hasOlder };
}

/** Prepends a page of older lines. A page that is already known, as after a double click, changes nothing. */
export function prependOutput(output: Output, { hasOlder, lines }: OutputPage): Output {
  if (lines.length === 0) return { ...output, hasOlder: false };
  const begin = output.blocks[0]?.[0]?.n ?? Number.POSITIVE_INFINITY;
  const older = lines.filter(({ n }) => n < begin);
  return older.length === 0 ? output : { blocks: [older, ...output.blocks], hasOlder };
}
