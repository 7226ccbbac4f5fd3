import { type Problem, quoted } from '../../swarm/task-file/problems.ts';
import type { Box } from './checklist.ts';

/**
 * The dependencies that each item has because of its position.
 *
 * In an ordered list, each item depends on the previous one and each section on the previous section, but adjacent
 * items marked `[P]` run concurrently. In an unordered list all items run concurrently. An item always depends on its
 * subitems.
 */
export function orderOf(
  roots: readonly Box[],
  { areStoriesParallel, isOrdered }: { readonly areStoriesParallel: boolean; readonly isOrdered: boolean },
): ReadonlyMap<Box, readonly Box[]> {
  const order = new Map<Box, readonly Box[]>();
  const areConcurrent = (box: Box, last: Box | undefined): boolean =>
    box.isParallel && last?.isParallel === true && box.section === last.section;
  const startsStep = (box: Box, last: Box | undefined): boolean =>
    isOrdered && (!areConcurrent(box, last) || (areStoriesParallel && box.story !== last?.story));
  /** Returns the dependencies of an item that follows `boxes`. */
  const walk = (boxes: readonly Box[], start: readonly Box[]): readonly Box[] => {
    const steps = new Steps(start);
    for (const [at, box] of boxes.entries()) {
      if (startsStep(box, boxes[at - 1])) steps.nextStep();
      if (areStoriesParallel) steps.enterStory(box.story);
      const parts = walk(box.children, steps.before);
      order.set(box, parts);
      if (box.state !== 'done') steps.current.push(box);
      else if (parts !== steps.before) steps.current.push(...parts);
    }
    return steps.nextStep();
  };
  walk(roots, []);
  return order;
}

/** A sequence of steps. The items of one step may run concurrently. */
class Steps {
  /** The previous step, on which the current one depends. */
  before: readonly Box[];
  current: Box[] = [];

  /** The dependencies of all stories, and the last items of the stories so far. */
  #start: readonly Box[] = [];
  #ends: readonly Box[] = [];
  #story: string | undefined;

  constructor(start: readonly Box[]) {
    this.before = start;
  }

  /** Sets the story of the next item. Stories start together, and later items depend on all of them. */
  enterStory(story: string | undefined): void {
    if (story === this.#story) return;
    if (this.#story === undefined) this.#start = this.before;
    else this.#ends = [...this.#ends, ...this.before];
    this.before = story === undefined ? this.#ends : this.#start;
    if (story === undefined) this.#ends = [];
    this.#story = story;
  }

  /** Returns the dependencies of the next step. */
  nextStep(): readonly Box[] {
    if (this.current.length > 0) this.before = this.current;
    this.current = [];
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
  const positionOf = (id: string): number => positions.get(id.toLowerCase()) ?? -1;
  const found: Box[] = [];
  for (const [, list = ''] of box.text.matchAll(STATED)) {
    for (const [, first = '', last = first] of list.matchAll(STATED_IDS)) {
      const [from, to] = [positionOf(first), positionOf(last)];
      const unknown = from === -1 ? first : last;
      if (from !== -1 && to !== -1) found.push(...boxes.slice(from, to + 1));
      // "requires 3.11" may refer to a version.
      else if (/^T/i.test(unknown)) {
        const message = `${quoted(box.label ?? box.text)} depends on ${quoted(unknown)}, which is not in this file; correct or remove it`;
        problems.push({ at: box.at, message });
      }
    }
  }
  return found.filter(({ state }) => state !== 'done');
}
