import { SwarmError } from '#base/errors/errors.ts';
import { MAX_TASKS_PER_SUBMISSION } from '#base/limits/tasks.ts';
import { sha256Of } from '#base/shell/digest.ts';
import { plain } from '#base/shell/plain-text.ts';
import { isId } from '#base/values/ids.ts';
import { placesIn } from '#definitions/agents/diagnostic.ts';
import type { Problem } from '#definitions/task-file/problems.ts';
import type { Priority } from '#domain/commands/command.ts';

/** The items of a source, grouped by state. */
export interface ParsedSource {
  /** Identifies the source: `specs/001-albums/tasks.md`, `owner/repository`. A task's `source` is `ORIGIN#KEY`. */
  readonly origin: string;
  /** The file as the user has named it, for messages. Default: `origin`. */
  readonly file?: string;
  /** The prefix for task ids that collide with those of another source: `001-albums`. */
  readonly shortName: string;
  readonly items: readonly Item[];
  readonly leftOut: readonly SkippedItem[];
  /** Keys of items that are done. */
  readonly done: ReadonlySet<string>;
  /** Keys of open items that were not selected. */
  readonly others: ReadonlySet<string>;
  readonly warnings: readonly string[];
}

/** An open work item of a source. */
export interface Item {
  /** Unique within the source and stable across imports: `T012`, `12`, `bd-a1b2`. */
  readonly key: string;
  /** The id of its task, unless a task of another source already uses it. */
  readonly taskId: string;
  readonly title: string;
  /** The description of the work, followed by a final paragraph that states the origin of the item. */
  readonly prompt: string;
  readonly priority: Priority;
  /** Keys of the items that must be done first. */
  readonly after: readonly string[];
  /** Keys of the subitems that it waits for. It is not marked as done before them. */
  readonly parts?: readonly string[];
  /** The line of the source file on which the item starts, counted from 1. */
  readonly line?: number;
}

/** An open item that is not imported. Its task from an earlier import, if any, is left unchanged unless it `isProposed`. */
export interface SkippedItem {
  readonly key: string;
  readonly why: string;
  /** The command that imports the item, or makes it importable. */
  readonly remedy?: string;
  readonly title?: string;
  /** Present if a pull request has its work. Its task leaves a task file, which would repeat that work. */
  readonly isProposed?: true;
  /** Present if `plan` skips it only because nothing has happened since its last attempt. */
  readonly isWaiting?: true;
  /** The line of the source file on which the item starts, counted from 1. */
  readonly line?: number;
}

/** Why an item is skipped. */
export type Reason = Pick<SkippedItem, 'remedy' | 'why'>;

/** Replaces `length` characters at offset `at` of a text. */
export interface TextEdit {
  readonly at: number;
  readonly length: number;
  readonly text: string;
}

/**
 * Returns the edit that marks an item as done in the text of its file, or undefined if it is already marked. `title` is
 * the title of the item when it was imported.
 *
 * @throws SwarmError BAD_INPUT when the text is invalid, or the item was removed or changed.
 */
export type Marker = (text: string, item: Pick<Item, 'key' | 'title'>) => TextEdit | undefined;

/** A source without items. */
export function emptySource(origin: string, shortName = origin): ParsedSource {
  return { origin, shortName, items: [], leftOut: [], done: new Set(), others: new Set(), warnings: [] };
}

/** The keys of all items that are open at the source, whether or not they are imported. */
export function openKeys({ items, leftOut, others }: ParsedSource): ReadonlySet<string> {
  return new Set([...[...items, ...leftOut].map(({ key }) => key), ...others]);
}

export function sourceOf(origin: string, key: string): string {
  return `${origin}#${key}`;
}

/** The key of the item from which a task was created; undefined for tasks of other sources. */
export function keyIn(origin: string, source: string | null | undefined): string | undefined {
  return source?.startsWith(`${origin}#`) ? source.slice(origin.length + 1) : undefined;
}

export function hashOf(text: string, digits = 6): string {
  return sha256Of(text).slice(0, digits);
}

const MAX_ID_CHARS = 64;

/** Returns `text` if it is a valid id, and otherwise its slug with a hash for uniqueness. */
export function idFrom(text: string): string {
  if (isId(text)) return text;
  return `${slugOf(text).slice(0, MAX_ID_CHARS - 7) || 'item'}-${hashOf(text)}`;
}

/** Converts `Add the CSV export!` to `add-the-csv-export`. Non-Latin characters are dropped. */
export function slugOf(text: string): string {
  const latin = text.normalize('NFKD').replace(/\p{M}/gu, '').toLowerCase();
  return latin.replace(/[^a-z0-9]+/g, '-').replace(/^-|-$/g, '');
}

/** The maximum number of problems listed in one error message. */
const MAX_PROBLEMS = 20;

/** @throws SwarmError BAD_INPUT with one line `file:line:column: problem; remedy` per problem, if there are any. */
export function throwIfProblems(path: string, text: string, problems: readonly Problem[]): void {
  if (problems.length === 0) return;
  const positionOf = placesIn(text.replace(/\r(?!\n)/g, '\n'));
  throw problemsError(
    path,
    problems.toSorted((a, b) => a.at - b.at).map(({ at, message }) => ({ ...positionOf(at), message })),
  );
}

/** A problem in a source. It has no position if the source is not a file. */
export interface LocatedProblem {
  readonly line?: number;
  readonly column?: number;
  readonly message: string;
}

/** The error for the problems of a source, in the format of `throwIfProblems`. */
export function problemsError(path: string, problems: readonly LocatedProblem[]): SwarmError {
  const sorted = problems.toSorted((a, b) => (a.line ?? 0) - (b.line ?? 0));
  const lines = sorted
    .slice(0, MAX_PROBLEMS)
    .map(({ line, column, message }) => `${path}${line === undefined ? '' : `:${line}:${column}`}: ${plain(message)}`);
  if (sorted.length > MAX_PROBLEMS) lines.push(`${path}: and ${sorted.length - MAX_PROBLEMS} more errors`);
  return new SwarmError('BAD_INPUT', lines.join('\n'), { file: path, problems: sorted });
}

/** The message for more open items than one submission can have. `noun` is the plural that the source uses. */
export function excessMessage({ length }: readonly unknown[], noun: string, remedy: string): string | undefined {
  if (length <= MAX_TASKS_PER_SUBMISSION) return undefined;
  return `${length} open ${noun} exceed the limit of ${MAX_TASKS_PER_SUBMISSION}; ${remedy}`;
}
