/** A three-way merge of text that can join changes to neighbouring lines, which conflict for git. */

import { diffArrays } from 'diff';

/** The most added and removed lines of one side. The time of a comparison grows with their square. */
const MAX_CHANGED_LINES = 2_000;

/** The versions of a file in a three-way merge. */
export type Texts = Readonly<Record<'base' | 'ours' | 'theirs', string>>;

/** The lines from `start` up to `end` of a version that has `lines`. */
export interface Block {
  readonly lines: readonly string[];
  readonly start: number;
  readonly end: number;
}

/** One change of a side: a block of the base, and the block of the side that replaces it. Either may be empty. */
export type Hunk = Readonly<Record<'added' | 'removed', Block>>;

/** The lines of the base from `start` up to `end`, and those that replace them. */
interface Edit {
  readonly start: number;
  readonly end: number;
  readonly added: readonly string[];
}

/**
 * Applies the change from `base` to `theirs` to `ours`. Lines that both add at one place follow each other, ours first.
 * Undefined if `ours` has changed a line that `theirs` changes too, or if one side adds lines among those that the other changes.
 * Changes with no unchanged line between them conflict too, unless they `mayTouch`.
 */
export function mergeLines(texts: Texts, mayTouch: (ours: Hunk, theirs: Hunk) => boolean): string | undefined {
  const [base, ours, theirs] = [splitLines(texts.base), splitLines(texts.ours), splitLines(texts.theirs)];
  const [own, other] = [findEdits(base, ours), findEdits(base, theirs)];
  if (own === undefined || other === undefined) return undefined;
  const [ourHunks, theirHunks] = [toHunks(own, { base, side: ours }), toHunks(other, { base, side: theirs })];
  const touch = (our: Block, their: Block): boolean => our.start <= their.end && our.end >= their.start;
  if (ourHunks.some((our) => theirHunks.some((their) => touch(our.removed, their.removed) && !mayTouch(our, their))))
    return undefined;
  separateEdits(base, { upper: own, lower: other });
  separateEdits(base, { upper: other, lower: own });
  const pieces: (readonly string[])[] = [];
  let next = 0;
  for (const edit of other) {
    const at = locate(edit, { base, ours, own });
    if (at === undefined || at < next) return undefined;
    pieces.push(ours.slice(next, at), edit.added);
    next = at + edit.end - edit.start;
  }
  const lines = [...pieces, ours.slice(next)].flat();
  // The last line of a side may lack its line ending, and would run into the next.
  return lines.slice(0, -1).every((line) => line.endsWith('\n')) ? lines.join('') : undefined;
}

/** The lines of a text, with their line endings. */
export function splitLines(text: string): string[] {
  return text.match(/[^\n]*\n|[^\n]+/g) ?? [];
}

function findEdits(base: string[], side: string[]): Edit[] | undefined {
  const changes = diffArrays(base, side, { maxEditLength: MAX_CHANGED_LINES });
  const edits: Edit[] = [];
  let at = 0;
  for (const { added, count, removed, value } of changes ?? []) {
    const start = at;
    if (!added) at += count;
    if (!added && !removed) continue;
    const open = edits.at(-1)?.end === start ? edits.pop() : undefined;
    edits.push({ start: open?.start ?? start, end: at, added: added ? value : (open?.added ?? []) });
  }
  return changes && edits;
}

function toHunks(edits: readonly Edit[], { base, side }: Record<'base' | 'side', readonly string[]>): readonly Hunk[] {
  let shift = 0;
  return edits.map((edit) => {
    const added = { lines: side, start: edit.start + shift, end: edit.start + shift + edit.added.length };
    shift += growthOf(edit);
    return { removed: { lines: base, start: edit.start, end: edit.end }, added };
  });
}

function growthOf({ added, end, start }: Edit): number {
  return added.length - (end - start);
}

/**
 * Moves up each addition or removal of `upper` that reaches into a removal of `lower` only because two blocks begin alike, as
 * with a blank line. The text that the edits of `upper` lead to stays the same.
 */
function separateEdits(
  base: readonly string[],
  { lower, upper }: { readonly lower: readonly Edit[]; readonly upper: Edit[] },
): void {
  for (const [at, { added, end, start }] of upper.entries()) {
    const removal = lower.find((other) => other.added.length === 0 && other.start < end && other.end > end);
    if (removal === undefined || (start < end && (added.length > 0 || removal.start <= start))) continue;
    const first = start - (end - removal.start);
    const lines = [...base.slice(first, start), ...added];
    const isSame = lines.slice(added.length).join('') === base.slice(removal.start, end).join('');
    if (isSame && first >= (upper[at - 1]?.end ?? 0))
      upper[at] = { start: first, end: removal.start, added: lines.slice(0, added.length) };
  }
}

interface OwnSide {
  readonly base: readonly string[];
  readonly ours: readonly string[];
  /** The edits that lead from `base` to `ours`. */
  readonly own: readonly Edit[];
}

/** The index in `ours` at which `edit` applies; undefined if it conflicts. */
function locate({ added, end, start }: Edit, { base, ours, own }: OwnSide): number | undefined {
  const first = own.reduce((at, edit) => at + (edit.end <= start ? growthOf(edit) : 0), start);
  const within = own.filter((edit) => edit.end > start && edit.start < end);
  if (within.some((edit) => edit.end > edit.start)) return undefined;
  // Both sides may have made the same change, or one a part of the other's.
  const isRepeated = own.some((edit) => edit.end === start && edit.added.join('').includes(added.join('')));
  if (start === end) return isRepeated ? undefined : first;
  // Blocks often begin or end with equal lines, so a comparison may place one that we have added inside its neighbour.
  const places = [first];
  for (const edit of within) places.push((places.at(-1) ?? first) + growthOf(edit));
  return places.find((at) => base.slice(start, end).every((line, offset) => ours[at + offset] === line));
}
