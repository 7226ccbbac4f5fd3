import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { placesIn } from '../../agents/diagnostic.ts';
import { isCode, messageOf, SwarmError } from '../../protocol/errors.ts';
import { isId } from '../../protocol/ids.ts';
import { MAX_IMPORT_BYTES } from '../../protocol/limits.ts';
import type { Problem } from '../../swarm/task-file/problems.ts';
import type { Priority } from '../../tasks/command.ts';

/** What was read from a source. */
export interface Reading {
  /** With `#` and the key of an item it is the `source` of a task: `specs/001-albums/tasks.md`, `owner/repository`. */
  readonly origin: string;
  /** Goes before the ids of its tasks if those of another source have them: `001-albums`. */
  readonly shortName: string;
  readonly items: readonly Item[];
  readonly leftOut: readonly LeftOut[];
  /** Keys of items that are done. */
  readonly done: ReadonlySet<string>;
  /** Keys of open items that were not asked for. */
  readonly others: ReadonlySet<string>;
  readonly warnings: readonly string[];
}

/** A piece of work at its source that is still to do. */
export interface Item {
  /** Unique in its source, and the same at the next import: `T012`, `12`, `bd-a1b2`. */
  readonly key: string;
  /** The id that its task gets, unless a task of another source has it. */
  readonly taskId: string;
  readonly title: string;
  /** The work, a blank line, and a last paragraph that says where the item is from. */
  readonly prompt: string;
  readonly priority: Priority;
  /** Keys of the items that must be done first. */
  readonly after: readonly string[];
}

/** An open item of which no task is made. A task that it has from an earlier import stays as it is. */
export interface LeftOut {
  readonly key: string;
  readonly why: string;
  /** The command that imports it, or makes that possible. */
  readonly remedy?: string;
}

/** A source without items. */
export function nothing(origin: string, shortName = origin): Reading {
  return { origin, shortName, items: [], leftOut: [], done: new Set(), others: new Set(), warnings: [] };
}

/** The keys of all items that are open at the source, whether or not they are imported. */
export function openKeys({ items, leftOut, others }: Reading): ReadonlySet<string> {
  return new Set([...[...items, ...leftOut].map(({ key }) => key), ...others]);
}

export function sourceOf(origin: string, key: string): string {
  return `${origin}#${key}`;
}

/** The key of the item that a task was made of; undefined for tasks of other sources. */
export function keyIn(origin: string, source: string | null | undefined): string | undefined {
  return source?.startsWith(`${origin}#`) ? source.slice(origin.length + 1) : undefined;
}

export function hashOf(text: string, digits = 6): string {
  return createHash('sha256').update(text).digest('hex').slice(0, digits);
}

const MAX_ID_CHARS = 64;

/** `text` itself if it is a valid id. Otherwise a readable one that only this text has. */
export function idFrom(text: string): string {
  if (isId(text)) return text;
  return `${slugOf(text).slice(0, MAX_ID_CHARS - 7) || 'item'}-${hashOf(text)}`;
}

/** `Add the CSV export!` is `add-the-csv-export`. Other scripts than Latin are left out. */
export function slugOf(text: string): string {
  const latin = text.normalize('NFKD').replace(/\p{M}/gu, '').toLowerCase();
  return latin.replace(/[^a-z0-9]+/g, '-').replace(/^-|-$/g, '');
}

/** The text of a file without its byte order mark, and where its characters are in the file. */
export interface SourceText {
  readonly text: string;
  /** Place of the byte that holds the ASCII character at this offset into `text`. */
  byteAt(offset: number): number;
}

/**
 * Reads the file at `path`, which is absolute or relative to `cwd`.
 *
 * @throws SwarmError BAD_INPUT when it cannot be read, is too large, or is not text
 */
export function readSource(path: string, cwd: string): SourceText {
  return decode(path, readBytes(path, cwd));
}

function readBytes(path: string, cwd: string): Buffer {
  try {
    return readFileSync(resolve(cwd, path));
  } catch (error) {
    const isGone = isCode(error, 'ENOENT', 'ENOTDIR');
    throw new SwarmError('BAD_INPUT', `${path}: ${isGone ? 'no such file' : messageOf(error)}`, { file: path });
  }
}

/** @throws SwarmError BAD_INPUT */
export function decode(path: string, bytes: Buffer): SourceText {
  const refuse = (reason: string): SwarmError => new SwarmError('BAD_INPUT', `${path}: ${reason}`, { file: path });
  if (bytes.length > MAX_IMPORT_BYTES) throw refuse(`file exceeds the limit of ${MAX_IMPORT_BYTES} bytes`);
  const { encoding, mark } = encodingOf(bytes);
  let text: string;
  try {
    text = new TextDecoder(encoding, { fatal: true, ignoreBOM: true }).decode(bytes.subarray(mark));
  } catch {
    throw refuse('invalid UTF-8; save the file as UTF-8');
  }
  if (text.includes('\0'))
    throw refuse(
      'contains NUL characters (a binary file, or UTF-16 without a byte order mark); save the file as UTF-8',
    );
  const byteAt = (offset: number): number => {
    if (encoding === 'utf-8') return mark + Buffer.byteLength(text.slice(0, offset));
    return mark + 2 * offset + (encoding === 'utf-16be' ? 1 : 0);
  };
  return { text, byteAt };
}

function encodingOf([first, second, third]: Buffer): { readonly encoding: string; readonly mark: number } {
  if (first === 0xff && second === 0xfe) return { encoding: 'utf-16le', mark: 2 };
  if (first === 0xfe && second === 0xff) return { encoding: 'utf-16be', mark: 2 };
  return { encoding: 'utf-8', mark: first === 0xef && second === 0xbb && third === 0xbf ? 3 : 0 };
}

/** In one message. */
const MAX_PROBLEMS = 20;

/** @throws SwarmError BAD_INPUT with a line `file:line:column: problem; remedy` for each, if there are any */
export function refuseProblems(path: string, text: string, problems: readonly Problem[]): void {
  if (problems.length === 0) return;
  const placeOf = placesIn(text);
  const placed = [...problems].sort((a, b) => a.at - b.at).map(({ at, message }) => ({ ...placeOf(at), message }));
  const lines = placed
    .slice(0, MAX_PROBLEMS)
    .map(({ line, column, message }) => `${path}:${line}:${column}: ${message}`);
  if (placed.length > MAX_PROBLEMS) lines.push(`${path}: and ${placed.length - MAX_PROBLEMS} more errors`);
  throw new SwarmError('BAD_INPUT', lines.join('\n'), { file: path, problems: placed });
}
