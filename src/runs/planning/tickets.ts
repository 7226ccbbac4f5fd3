/**
 * Identifies the tickets of a file by their text. A file has no fixed format, so it is divided in every usual way, and the items
 * of its plan tell which division is the right one: the planner writes one item for each ticket.
 */

import type { Nodes } from 'mdast';
import { fromMarkdown } from 'mdast-util-from-markdown';
import { sha256Of } from '#base/shell/digest.ts';

/** A part of a file that may be a ticket. `start` and `end` are offsets in its text. */
export interface Passage {
  readonly kind: 'entry' | 'line' | 'paragraph' | 'section';
  readonly start: number;
  readonly end: number;
  readonly text: string;
  /** A hash of its kind and words. It ignores its number, check box and spacing, and tells repetitions apart by their order. */
  readonly digest: string;
}

/** One way to divide a file into tickets. */
export type TicketDivision = readonly Passage[];

/** The marks of a heading or a list entry, with a number or a check box. */
const MARKER = /^\s*(?:(?:#+|[-*+]|\d+[.):]|\[[ xX]\])\s+)+/;

/** The divisions of a Markdown or plain text, the coarsest first. */
export function listDivisions(text: string): readonly TicketDivision[] {
  const { children: blocks } = fromMarkdown(text);
  const rangeOf = ({ position }: Nodes) => ({ start: position?.start.offset ?? 0, end: position?.end.offset ?? 0 });
  const divide = (kind: Passage['kind'], ranges: readonly Pick<Passage, 'end' | 'start'>[]): TicketDivision => {
    const counts = new Map<string, number>();
    return ranges.map(({ end, start }) => {
      const digest = digestOf(kind, text.slice(start, end).replace(MARKER, ''));
      counts.set(digest, (counts.get(digest) ?? 0) + 1);
      return { kind, start, end, text: text.slice(start, end), digest: `${digest}-${counts.get(digest)}` };
    });
  };
  const headings = blocks.filter((block) => block.type === 'heading');
  const sections = headings.map((heading, at) => {
    const next = headings.slice(at + 1).find(({ depth }) => depth <= heading.depth);
    return { ...rangeOf(heading), depth: heading.depth, end: next === undefined ? text.length : rangeOf(next).start };
  });
  const entries = divide(
    'entry',
    blocks.flatMap((block) => (block.type === 'list' ? block.children.map(rangeOf) : [])),
  );
  const paragraphs = blocks.filter(({ type }) => type === 'paragraph').map(rangeOf);
  const lines = paragraphs.flatMap(({ end, start }) =>
    [...text.slice(start, end).matchAll(/.+/g)].map(({ 0: line, index }) => ({
      start: start + index,
      end: start + index + line.length,
    })),
  );
  return [
    ...Map.groupBy(sections, ({ depth }) => depth)
      .values()
      .map((ranges) => divide('section', ranges)),
    divide('paragraph', paragraphs),
    divide('line', lines),
    // A list of conventions may precede numbered tickets, and a planner may pass over those that are checked.
    ...[/^\d/, /^(?!\S+\s+\[x\])/i, /^/].map((form) => entries.filter((entry) => form.test(entry.text))),
  ];
}

/**
 * The ticket of each of the `titles`, from a division that has one for each. Among several, it is the one that matches the most
 * titles, and then the coarsest. A single ticket gets the finest, because any passage around it changes when a second one is added.
 */
export function chooseDivision(
  divisions: readonly TicketDivision[],
  titles: readonly string[],
): TicketDivision | undefined {
  const scoreOf = (division: TicketDivision): number =>
    division.filter(({ text }, at) => !wordsOf(text).isDisjointFrom(wordsOf(titles[at] ?? ''))).length;
  const fitting = divisions.filter(({ length }) => length === titles.length).map((one) => inOrderOf(titles, one));
  return (titles.length === 1 ? fitting.reverse() : fitting).sort((one, other) => scoreOf(other) - scoreOf(one))[0];
}

/**
 * The passages in the order of the `titles`, which a planner may have sorted differently. Titles and passages are paired by the
 * number of words that occur in no other passage, the best pair first. Where that decides nothing, their positions do.
 */
function inOrderOf(titles: readonly string[], division: TicketDivision): TicketDivision {
  const words = division.map(({ text }) => wordsOf(text));
  const pairs = titles.flatMap((title, at) => {
    const owners = [...wordsOf(title)]
      .map((word) => words.flatMap((own, passage) => (own.has(word) ? passage : [])))
      .flatMap((passages) => (passages.length === 1 ? passages : []));
    return division.map((_, passage) => ({ at, passage, score: owners.filter((one) => one === passage).length }));
  });
  const distanceOf = ({ at, passage }: (typeof pairs)[number]): number => Math.abs(at - passage);
  pairs.sort((one, other) => other.score - one.score || distanceOf(one) - distanceOf(other));
  const [order, taken] = [new Map<number, number>(), new Set<number>()];
  for (const { at, passage } of pairs) {
    if (order.has(at) || taken.has(passage)) continue;
    order.set(at, passage);
    taken.add(passage);
  }
  return titles.flatMap((_, at) => division[order.get(at) ?? at] ?? []);
}

function wordsOf(text: string): ReadonlySet<string> {
  return new Set(text.toLowerCase().match(/\p{L}{4,}|\d{3,}/gu));
}

/** A hash of `text` that ignores its spacing and its Unicode normalization form. */
export function digestOf(kind: Passage['kind'] | 'rest', text: string): string {
  return sha256Of(`${kind} ${text.normalize().trim().replaceAll(/\s+/g, ' ')}`).slice(0, 16);
}

/** `text` without the `passages`, which may overlap. */
export function withoutPassages(text: string, passages: readonly Passage[]): string {
  let [rest, from] = ['', 0];
  for (const { end, start } of passages.toSorted((one, other) => one.start - other.start)) {
    rest += text.slice(from, Math.max(from, start));
    from = Math.max(from, text[end] === '\n' ? end + 1 : end);
  }
  return `${rest}${text.slice(from)}`.trim();
}
