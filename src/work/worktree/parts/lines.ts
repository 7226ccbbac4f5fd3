/**
 * Divides a change by its lines. Every changed line has a number, and belongs to one part. A file at part k has its unchanged
 * lines, the added lines of the parts up to k, and the removed lines of later parts, so parts cannot conflict. An added line
 * of a later part is there too if a part up to k has a draft of it. Texts are bytes, decoded as Latin-1.
 */

import { createHash } from 'node:crypto';
import type { PlannedPart } from '#domain/item/division.ts';
import { findHeadings } from '../conflicts/headings.ts';

/** A line of a diff. `text` has its line ending, unless the file ends without one. */
export interface DiffLine {
  readonly sign: ' ' | '+' | '-';
  readonly text: string;
}

/** A changed file, before its lines are numbered. */
export interface FileDiff {
  readonly path: string;
  /** The former path of a renamed file. */
  readonly from?: string;
  /** `MODE OBJECT` before and after the change. Undefined where the file does not exist. */
  readonly before: string | undefined;
  readonly after: string | undefined;
  /** All lines of both versions. Absent if the file has one number, and so belongs to one part. */
  readonly lines?: readonly DiffLine[];
}

/** A changed file whose changes have the numbers from `first` to `last`. */
export interface NumberedFile extends FileDiff {
  readonly first: number;
  readonly last: number;
}

/** The numbered files of a change. */
export interface NumberedChange {
  readonly files: readonly NumberedFile[];
  /** The highest number. */
  readonly count: number;
  /** The SHA-256 of the paths and the changed lines. It does not depend on the unchanged ones. */
  readonly digest: string;
}

/** Numbers the changed lines of `diffs`, from 1. */
export function numberLines(diffs: readonly FileDiff[]): NumberedChange {
  const hash = createHash('sha256');
  let count = 0;
  const files = diffs.map((file) => {
    const changed = file.lines?.filter(({ sign }) => sign !== ' ');
    hash.update(JSON.stringify([file.path, changed]));
    const first = count + 1;
    count += changed?.length ?? 1;
    return { ...file, first, last: count };
  });
  return { files, count, digest: hash.digest('hex') };
}

/** The numbers in a text such as `1-40,77`. Undefined if it is malformed, or has more than `max` or a higher one. */
export function parseRanges(text: string, max: number): readonly number[] | undefined {
  const numbers: number[] = [];
  for (const range of text.trim() === '' ? [] : text.split(',')) {
    const [, from, to = from] = /^\s*(\d+)(?:\s*-\s*(\d+))?\s*$/.exec(range) ?? [];
    const [first, last] = [Number(from), Number(to)];
    if (!(first >= 1 && first <= last && last <= max) || numbers.length + last - first >= max) return undefined;
    for (let number = first; number <= last; number++) numbers.push(number);
  }
  return numbers;
}

/** Ascending `numbers` as a text such as `1-40,77`. */
export function formatRanges(numbers: readonly number[]): string {
  const firsts = numbers.filter((number, at) => numbers[at - 1] !== number - 1);
  const lasts = numbers.filter((number, at) => numbers[at + 1] !== number + 1);
  return firsts.map((first, at) => (first === lasts[at] ? first : `${first}-${lasts[at]}`)).join(',');
}

/** Which part changes each numbered line. Parts are given by their indexes. */
export interface Assignment {
  /** The part of each number. Entry 0 is unused. */
  readonly parts: readonly number[];
  /** The earlier forms of added lines by their numbers, in the order of the parts. */
  readonly drafts: ReadonlyMap<number, readonly { readonly part: number; readonly text: string }[]>;
}

type LinesOfPart = Pick<PlannedPart, 'drafts' | 'lines'>;

/** Assigns the numbers of `change` to `parts`. Returns the error unless every number is in exactly one, and each draft fits. */
export function assignLines(parts: readonly LinesOfPart[], change: NumberedChange): Assignment | string {
  const owners = findOwners(parts, change.count);
  if (typeof owners === 'string') return owners;
  const signs = change.files.flatMap(({ lines }) => lines?.flatMap(({ sign }) => (sign === ' ' ? [] : sign)) ?? '*');
  const drafts = new Map<number, { part: number; text: string }[]>();
  for (const [part, own] of parts.entries()) {
    for (const { line, text } of own.drafts ?? []) {
      if (signs[line - 1] !== '+' || (owners[line] ?? 0) <= part)
        return `commit ${part + 1} has a draft of ${line}, which is no added line of a later commit`;
      drafts.set(line, [...(drafts.get(line) ?? []), { part, text: Buffer.from(text).toString('latin1') }]);
    }
  }
  return { parts: owners, drafts };
}

function findOwners(parts: readonly LinesOfPart[], count: number): Assignment['parts'] | string {
  const assignment = new Array<number>(count + 1).fill(-1);
  const repeated = new Set<number>();
  for (const [at, { lines }] of parts.entries()) {
    const numbers = parseRanges(lines, count);
    if (!numbers?.length) return `the lines of commit ${at + 1} are not ranges of the numbers 1 to ${count}`;
    for (const number of numbers) {
      if (assignment[number] !== -1) repeated.add(number);
      assignment[number] = at;
    }
  }
  if (repeated.size > 0)
    return `these numbers are assigned twice: ${formatRanges([...repeated].sort((a, b) => a - b))}`;
  const missing = assignment.flatMap((part, number) => (part === -1 && number > 0 ? number : []));
  return missing.length === 0 ? assignment : `these numbers are not assigned: ${formatRanges(missing)}`;
}

/**
 * The error if a part adds a line below a new heading, section or block that only a later part adds. In its own commit, and
 * after a revert of the later one, the line would stand below another.
 */
export function findEarlyLine({ files }: NumberedChange, { drafts, parts }: Assignment): string | undefined {
  const partOf = (number: number): number => drafts.get(number)?.[0]?.part ?? parts[number] ?? -1;
  for (const { first, lines = [], path } of files) {
    let [next, isReplacing] = [first, false];
    const after = lines.flatMap(({ sign, text }) => {
      isReplacing = sign === '-' || (sign === '+' && isReplacing);
      const number = sign === ' ' ? 0 : next++;
      return sign === '-' ? [] : { text, number, isNew: sign === '+' && !isReplacing };
    });
    const headings = findHeadings(
      path,
      after.map(({ text }) => text),
    );
    for (const [at, { number }] of after.entries()) {
      const heading = after[headings[at] ?? -1];
      if (number > 0 && heading?.isNew && partOf(heading.number) > partOf(number))
        return `line ${number} stands below line ${heading.number}, which a later commit adds; assign ${heading.number} to the first commit that needs it`;
    }
  }
  return undefined;
}

/** A file after the part with the index `upTo`: one of its two versions, or a text between them. */
export function fileAtPart(
  { first, last, lines = [] }: NumberedFile,
  assignment: Assignment,
  upTo: number,
): 'after' | 'before' | { readonly text: string } {
  const parts = assignment.parts.slice(first, last + 1);
  if (parts.every((part) => part <= upTo)) return 'after';
  let number = first;
  const assigned = lines.map((line) =>
    line.sign === ' ' ? { ...line, part: -1 } : lineAtPart(line, { assignment, number: number++, upTo }),
  );
  if (assigned.every(({ part, sign }) => sign === ' ' || part > upTo)) return 'before';
  const kept = pairReplacements(assigned).filter(({ part, sign }) => (sign === '-' ? part > upTo : part <= upTo));
  // The last line of a version may lack its line ending, and need not be the last one here.
  const texts = kept.map(({ text }, at) => (text.endsWith('\n') || at === kept.length - 1 ? text : `${text}\n`));
  return { text: texts.join('') };
}

interface AssignedLine extends DiffLine {
  readonly part: number;
}

/** A changed line with the text that it has after the part `upTo`, and the first part that writes or removes it. */
function lineAtPart(
  line: DiffLine,
  { assignment, number, upTo }: { readonly assignment: Assignment; readonly number: number; readonly upTo: number },
): AssignedLine {
  const [owner = -1, drafts = []] = [assignment.parts[number], assignment.drafts.get(number)];
  const draft = owner <= upTo ? undefined : drafts.findLast(({ part }) => part <= upTo);
  const ending = /\r?\n$/.exec(line.text)?.[0];
  const text = draft && [draft.text.replace(/\r?\n$/, '').replace(/\r?\n/g, ending ?? '\n'), ending].join('');
  return { sign: line.sign, text: text ?? line.text, part: drafts[0]?.part ?? owner };
}

/**
 * Moves added lines up to the removed lines of their part. A diff has all removed lines of a block first, so that a part
 * which replaces the first of two neighbouring lines would otherwise swap them.
 */
function pairReplacements(lines: readonly AssignedLine[]): readonly AssignedLine[] {
  const runs: AssignedLine[][] = [];
  for (const line of lines) {
    const run = runs.at(-1);
    if (run?.[0]?.sign === line.sign && run[0].part === line.part) run.push(line);
    else runs.push([line]);
  }
  const removed: AssignedLine[][] = [];
  const paired = runs.flatMap((run) => {
    if (run[0]?.sign === '-') {
      removed.push(run);
      return [];
    }
    const end = run[0]?.sign === ' ' ? removed.length : removed.findIndex(([line]) => line?.part === run[0]?.part) + 1;
    return [...removed.splice(0, end), run];
  });
  return [...paired, ...removed].flat();
}
