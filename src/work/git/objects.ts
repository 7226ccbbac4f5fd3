/** Reads trees and blobs in bulk, as git stores them: no filter or diff driver runs. */
import { randomUUID } from 'node:crypto';
import { asLines } from '#base/values/text.ts';
import { checkNoneMissing } from './blobs.ts';
import { factAbout } from './known-facts.ts';
import { excludingOmitted } from './omitted-paths.ts';
import { gitAt, type RunPlace } from './place.ts';

export const LINK_MODE = '120000';
export const GITLINK_MODE = '160000';

export interface Entry {
  readonly path: string;
  readonly mode: string;
  readonly id: string;
}

/** The entry of a changed path after the change. `mode` is `000000` for a deleted path. */
export interface Change extends Entry {
  /** The path's entries in the parents that have it. */
  readonly before: readonly Entry[];
}

/** The maximum total size of the blobs that one git process prints, unless a single blob is larger. */
const BATCH_BYTES = 8 * 1024 * 1024;

export function isFile({ mode }: Entry): boolean {
  return mode.startsWith('100');
}

/** Makes the ASCII characters of UTF-16 text readable. */
export function withoutNul(text: string): string {
  return text.replaceAll('\0', '');
}

/**
 * The text of a blob as parsers expect it: with LF line endings and no byte order mark. The output of git is decoded as a
 * whole, so each blob still has its mark. That of UTF-16 has become two U+FFFD.
 */
export function normalizeBlobText(text: string): string {
  return text.replace(/^(?:\uFEFF|\uFFFD{2})/, '').replace(/\r\n?/g, '\n');
}

export class Objects {
  readonly #place: Pick<RunPlace, 'repository'>;
  readonly #signal: AbortSignal | undefined;
  readonly #sizes = new Map<string, number>();
  readonly #trees = new Map<string, readonly Entry[]>();

  constructor(place: Pick<RunPlace, 'repository'>, signal: AbortSignal | undefined) {
    this.#place = place;
    this.#signal = signal;
  }

  async changes(from: string, to: string): Promise<readonly Change[]> {
    const about = { repository: this.#place.repository, question: 'changes', commits: [from, to] };
    return parseRaw(await factAbout(about, () => this.#git(['diff-tree', ...RAW, from, to]))).get('') ?? [];
  }

  /** The changes between two trees, in which a renamed file is one change, whose `before` has the former path. */
  async changesWithRenames(from: string, to: string): Promise<readonly Change[]> {
    return parseRaw(await this.#git(['diff-tree', ...RAW, '-M', from, to])).get('') ?? [];
  }

  /** What each commit adds to all of its parents. */
  async changesOf(commits: readonly string[]): Promise<ReadonlyMap<string, readonly Change[]>> {
    return parseRaw(await this.#git(['diff-tree', ...RAW, '-c', '--root', '--stdin'], commits));
  }

  /** All entries of a commit. */
  async tree(commit: string): Promise<readonly Entry[]> {
    const known = this.#trees.get(commit);
    if (known !== undefined) return known;
    const listed = (await this.#git(['ls-tree', '-r', '-z', '--full-tree', commit])).matchAll(
      /(\d+) \w+ (\w+)\t([^\0]+)\0/g,
    );
    const entries = Array.from(listed, ([, mode = '', id = '', path = '']) => ({ mode, id, path }));
    this.#trees.set(commit, entries);
    return entries;
  }

  /** Reads the sizes of these blobs, and returns a function from an id to its size in bytes. */
  async sizes(ids: readonly string[]): Promise<(id: string) => number> {
    const unknown = [...new Set(ids)].filter((id) => !this.#sizes.has(id));
    const listed = unknown.length === 0 ? '' : await this.#git(['cat-file', '--batch-check'], unknown);
    checkNoneMissing(listed);
    for (const [, id = '', size] of listed.matchAll(/^(\w+) blob (\d+)$/gm)) this.#sizes.set(id, Number(size));
    return (id) => this.#sizes.get(id) ?? 0;
  }

  /** Each distinct blob of at most `maxBytes`, decoded as UTF-8 and without NUL characters. */
  async *texts(ids: readonly string[], maxBytes: number): AsyncGenerator<readonly [id: string, text: string]> {
    const sizeOf = await this.sizes(ids);
    const batches: string[][] = [];
    let bytes = Number.POSITIVE_INFINITY;
    for (const id of new Set(ids.filter((one) => sizeOf(one) <= maxBytes))) {
      if (bytes + sizeOf(id) > BATCH_BYTES) {
        batches.push([]);
        bytes = 0;
      }
      batches.at(-1)?.push(id);
      bytes += sizeOf(id);
    }
    // Decoding changes the length of binary data, so the sizes cannot separate the blobs.
    const mark = randomUUID();
    for (const batch of batches) {
      for (const part of (await this.#git(['cat-file', `--batch=${mark}%(objectname)`], batch)).split(mark).slice(1)) {
        const end = part.indexOf('\n');
        yield [part.slice(0, end), withoutNul(part.slice(end + 1, -1))];
      }
    }
  }

  /** The single-line `values` that occur in a file of one of the commits. Omitted paths are not searched. */
  async occurring(values: readonly string[], commits: readonly string[]): Promise<ReadonlySet<string>> {
    const options = ['--text', '--fixed-strings', '--only-matching', '-h', '--no-line-number', '--no-column'];
    const pathspecs = await excludingOmitted(this.#place.repository);
    const found = await this.#git(
      ['grep', ...options, '--no-color', '-f', '-', ...commits, '--', ...pathspecs],
      values,
      [1],
    );
    return new Set(found.split('\n'));
  }

  async #git(args: readonly string[], lines: readonly string[] = [], exitCodes: readonly number[] = []) {
    const input = asLines(lines);
    // A push sends the real objects, whatever `git replace` shows in their place.
    const environment = { GIT_NO_REPLACE_OBJECTS: '1' };
    return (await gitAt(this.#place, args, { environment, exitCodes, input, signal: this.#signal })).stdout;
  }
}

const RAW = ['-r', '-z', '--raw', '--no-abbrev', '--no-renames', '--ignore-submodules=none'];

/** Parses the output of `diff-tree` into the changes of each commit. A comparison of two trees has the key `''`. */
function parseRaw(output: string): ReadonlyMap<string, readonly Change[]> {
  const commits = new Map<string, Change[]>([['', []]]);
  const fields = output.split('\0').values();
  let commit = '';
  for (const field of fields) {
    if (!field.startsWith(':')) {
      if (field !== '') commits.set(field, []);
      commit = field;
      continue;
    }
    const path = fields.next().value ?? '';
    // The modes of the parents and of the result, their ids, and a status.
    const words = field.replace(/^:+/, '').split(' ');
    const count = (words.length - 1) / 2;
    const entries = words.slice(0, count).map((mode, at) => ({ path, mode, id: words[count + at] ?? '' }));
    const after = entries.pop();
    const newPath = words.at(-1)?.startsWith('R') ? (fields.next().value ?? '') : path;
    if (after !== undefined) commits.get(commit)?.push({ ...after, path: newPath, before: entries.filter(isPresent) });
  }
  return commits;
}

export function isPresent({ mode }: Entry): boolean {
  return mode !== '000000';
}
