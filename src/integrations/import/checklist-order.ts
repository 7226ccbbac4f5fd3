import { type Problem, quoted } from '../../swarm/task-file/problems.ts';
import type { Box } from './checklist.ts';

/**
 * The items that each one waits for.
 *
 * In an ordered list an item begins after the one before it, one marked `[P]` together with its neighbours that are
 * marked so, and a section after the section before it. Without an order all begin at once. The parts of an item always
 * come before it.
 */
export function orderOf(
  roots: readonly Box[],
  { areStoriesParallel, isOrdered }: { readonly areStoriesParallel: boolean; readonly isOrdered: boolean },
): ReadonlyMap<Box, readonly Box[]> {
  const order = new Map<Box, readonly Box[]>();
  const areBeside = (box: Box, last: Box | undefined): boolean =>
    box.isParallel && last?.isParallel === true && box.section === last.section;
  const beginsStep = (box: Box, last: Box | undefined): boolean =>
    isOrdered && (!areBeside(box, last) || (areStoriesParallel && box.story !== last?.story));
  /** Returns what an item behind these ones waits for. */
  const walk = (boxes: readonly Box[], start: readonly Box[]): readonly Box[] => {
    const row = new Row(start);
    for (const [at, box] of boxes.entries()) {
      if (beginsStep(box, boxes[at - 1])) row.nextStep();
      if (areStoriesParallel) row.tell(box.story);
      const parts = walk(box.children, row.before);
      order.set(box, parts);
      if (box.state !== 'done') row.beside.push(box);
      else if (parts !== row.before) row.beside.push(...parts);
    }
    return row.nextStep();
  };
  walk(roots, []);
  return order;
}

/** A row of items in steps. Those of one step may be done at the same time. */
class Row {
  /** The step before, for which this one waits. */
  before: readonly Box[];
  beside: Box[] = [];

  /** What all stories wait for, and where those so far have ended. */
  #start: readonly Box[] = [];
  #ends: readonly Box[] = [];
  #story: string | undefined;

  constructor(start: readonly Box[]) {
    this.before = start;
  }

  /** Says to which story the next item belongs. Stories begin together, and what is behind them waits for all. */
  tell(story: string | undefined): void {
    if (story === this.#story) return;
    if (this.#story === undefined) this.#start = this.before;
    else this.#ends = [...this.#ends, ...this.before];
    this.before = story === undefined ? this.#ends : this.#start;
    if (story === undefined) this.#ends = [];
    this.#story = story;
  }

  /** Returns what the next step waits for. */
  nextStep(): readonly Box[] {
    if (this.beside.length > 0) this.before = this.beside;
    this.beside = [];
    return this.before;
  }
}

const ID = String.raw`(?:T\d{2,6}[a-z]?(?:\.\d+)*|\d{1,6}(?:\.\d{1,6}){1,5}[a-z]?)`;
const STATED = new RegExp(
  `\\b(?:depends? on|blocked by|after|requires):? +(${ID}(?:(?:,? +(?:and|&) +|, *| *[-–] *)${ID})*)`,
  'gi',
);
const STATED_IDS = new RegExp(`(${ID})(?: *[-–] *(${ID}))?`, 'gi');

/** The items that have a label, in the order of the file, and the position of each lowercase label among them. */
interface Labelled {
  readonly boxes: readonly Box[];
  readonly positions: ReadonlyMap<string, number>;
}

export function labelledOf(all: readonly Box[]): Labelled {
  const boxes = all.filter(({ label }) => label !== undefined);
  // Reversed, so that the first of two labels that differ only in case wins.
  return { boxes, positions: new Map(boxes.map(({ label = '' }, at) => [label.toLowerCase(), at] as const).reverse()) };
}

/** The unfinished items that the text of `box` lists, as in `(depends on T010, T012-T014)`. */
export function statedDependencies(box: Box, { boxes, positions }: Labelled, problems: Problem[]): readonly Box[] {
  const place = (id: string): number => positions.get(id.toLowerCase()) ?? -1;
  const found: Box[] = [];
  for (const [, list = ''] of box.text.matchAll(STATED)) {
    for (const [, first = '', last = first] of list.matchAll(STATED_IDS)) {
      const [from, to] = [place(first), place(last)];
      const unknown = from === -1 ? first : last;
      if (from !== -1 && to !== -1) found.push(...boxes.slice(from, to + 1));
      // "requires 3.11" may speak of anything.
      else if (/^T/i.test(unknown)) {
        const message = `${quoted(box.label ?? box.text)} depends on ${quoted(unknown)}, which is not in this file; correct or remove it`;
        problems.push({ at: box.at, message });
      }
    }
  }
  return found.filter(({ state }) => state !== 'done');
}
