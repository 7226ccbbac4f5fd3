import { SwarmError } from '#base/errors/errors.ts';
import { MAX_TASK_FILE_PROBLEMS } from '#base/limits/task-files.ts';
import type { Place } from '../agents/diagnostic.ts';

/** An error in a file. `at` is an offset into its text. */
export interface Problem {
  readonly at: number;
  readonly message: string;
  /** A likely slip in a file, but valid in the log, so programs may submit it. */
  readonly onlyInFiles?: true;
}

/** Yields `items` until the maximum number of problems is reached. */
export function* whileFew<T>(problems: readonly Problem[], items: Iterable<T>): Generator<T> {
  for (const item of items) {
    if (problems.length >= MAX_TASK_FILE_PROBLEMS) return;
    yield item;
  }
}

/** Names a plan and the places in it, for messages. */
export interface Positions {
  readonly name: string;
  place(at: number): Place;
}

/** Maximum number of problems in one message. */
export const MAX_TOLD = 20;

/** @throws SwarmError BAD_INPUT if there are any problems. */
export function refuse(origin: Positions, problems: readonly Problem[]): void {
  if (problems.length === 0) return;
  const { lines, placed } = describe(origin, problems);
  throw new SwarmError('BAD_INPUT', lines.join('\n'), { file: origin.name, problems: placed });
}

export function describe(
  origin: Positions,
  problems: readonly Problem[],
): { readonly lines: readonly string[]; readonly placed: readonly (Place & Pick<Problem, 'message'>)[] } {
  const placed = [...problems].sort((a, b) => a.at - b.at).map(({ at, message }) => ({ ...origin.place(at), message }));
  const lines = placed
    .slice(0, MAX_TOLD)
    .map(({ line, column, message }) => `${origin.name}:${line}:${column}: ${message}`);
  const more = placed.length - lines.length;
  const least = placed.length < MAX_TASK_FILE_PROBLEMS ? '' : 'at least ';
  if (more > 0) lines.push(`${origin.name}: and ${least}${more} more problems`);
  return { lines, placed };
}

const MAX_QUOTED_CHARS = 60;

/** Quotes, shortens and escapes `text` for a message. */
export function quoted(text: string): string {
  const shown = text.length > MAX_QUOTED_CHARS ? `${text.slice(0, MAX_QUOTED_CHARS)}…` : text;
  const safe = shown.replace(/[\p{Cc}\p{Cf}]|[^\S ]/gu, (character) => {
    return `\\u${(character.codePointAt(0) ?? 0).toString(16).padStart(4, '0')}`;
  });
  return `\`${safe}\``;
}

/** Suggests the most similar of the `known` words, or lists them. */
export function suggestion(word: string, known: readonly string[]): string {
  const close = nearest(word, known);
  if (close !== undefined) return `did you mean ${quoted(close)}?`;
  if (known.length === 0) return 'none are defined';
  const shown = known.slice(0, MAX_CHOICES).map(quoted).join(', ');
  return known.length > MAX_CHOICES
    ? `valid choices: ${shown} and ${known.length - MAX_CHOICES} more`
    : `valid choices: ${shown}`;
}

const MAX_CHOICES = 16;

/** Longer words are not compared, because the cost is the product of both lengths. */
const MAX_COMPARED_CHARS = 100;
/** Limits the sum of these products for one word. Enough for 2,000 ids of ten characters, in less than a millisecond. */
const MAX_COMPARISONS = 200_000;

/** The most similar of the `known` words; undefined when none is similar enough. */
function nearest(word: string, known: readonly string[]): string | undefined {
  if (word.length > MAX_COMPARED_CHARS) return undefined;
  const bare = bareForm(word);
  let best: string | undefined;
  let bestDistance = Math.max(1, Math.floor(bare.length / 3)) + 1;
  let comparisons = 0;
  for (const candidate of known) {
    if (candidate.length > MAX_COMPARED_CHARS) continue;
    const other = bareForm(candidate);
    // The distance is at least the difference of the lengths.
    if (Math.abs(other.length - bare.length) >= bestDistance) continue;
    comparisons += bare.length * other.length;
    if (comparisons > MAX_COMPARISONS) break;
    const distance = editDistance(...withoutCommonEnds(bare, other));
    if (distance < bestDistance) [best, bestDistance] = [candidate, distance];
  }
  return best;
}

/** Ignores differences such as `depends_on` and `dependsOn`. */
function bareForm(word: string): string {
  return word.toLowerCase().replace(/[-_. ]/g, '');
}

/** A common prefix or suffix, as generated ids have, does not change the distance. */
function withoutCommonEnds(a: string, b: string): readonly [string, string] {
  const shorter = Math.min(a.length, b.length);
  let [start, end] = [0, 0];
  while (start < shorter && a[start] === b[start]) start += 1;
  while (start + end < shorter && a[a.length - end - 1] === b[b.length - end - 1]) end += 1;
  return [a.slice(start, a.length - end), b.slice(start, b.length - end)];
}

/** Damerau-Levenshtein distance: insertions, deletions, replacements and swaps of adjacent characters. */
function editDistance(a: string, b: string): number {
  let [before, last, row] = [0, 0, 0].map(() => new Uint8Array(b.length + 1)) as [Row, Row, Row];
  for (let column = 0; column <= b.length; column++) last[column] = column;
  for (let at = 1; at <= a.length; at++) {
    row[0] = at;
    for (let column = 1; column <= b.length; column++) {
      const replaced = of(last, column - 1) + (a[at - 1] === b[column - 1] ? 0 : 1);
      const isSwap = at > 1 && column > 1 && a[at - 1] === b[column - 2] && a[at - 2] === b[column - 1];
      const swapped = isSwap ? of(before, column - 2) + 1 : replaced;
      row[column] = Math.min(replaced, swapped, of(last, column) + 1, of(row, column - 1) + 1);
    }
    [before, last, row] = [last, row, before];
  }
  return of(last, b.length);
}

type Row = Uint8Array;

function of(row: Row, column: number): number {
  return row[column] ?? 0;
}

/** The part of a problem's message that points to the original of a duplicate. */
export function firstUse(line: number): string {
  return `first used on line ${line}`;
}

/** A problem's message for a reader who has not seen the text. */
export function withoutFirstUse(text: string): string {
  return text.replace(/, first used on line \d+/, '');
}
