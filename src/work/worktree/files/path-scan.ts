/** Lists the files of a worktree, and tells whether one has changed. */
import { createHash } from 'node:crypto';
import { type BigIntStats, lstatSync, readFileSync, readlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ifCode, orElse } from '#base/errors/errors.ts';
import { runGit } from '#base/shell/git.ts';
import type { Worktree } from '../../git/place.ts';
import { DEPENDENCY_PATTERNS, isInOneOf, markedFolders } from './dependency-folders.ts';

export interface Listed {
  /** The path in the worktree. The path of a nested repository ends with `/`. */
  readonly path: string;
  /** The path as git prints and reads it. Unlike `path`, it is exact for a name that is not UTF-8. */
  readonly quoted: string;
  /** `hidden`: tracked, with the assume-unchanged bit. `skipped`: tracked, with the skip-worktree bit. */
  readonly state: 'untracked' | 'tracked' | 'hidden' | 'skipped';
}

interface ListOptions {
  /** The options of `git ls-files` that select the untracked files to leave out. */
  readonly excludes: readonly string[];
  readonly signal?: AbortSignal | undefined;
}

/** The largest file whose content is read. Larger files are compared by their metadata only. */
const MAX_HASHED_BYTES = 1024 * 1024;
/** How many leading bytes tell text from binary. Git looks at the same number. */
const SNIFFED_BYTES = 8000;

/** The state of a file by its tag in `git ls-files -v`. */
const STATES: Readonly<Record<string, Listed['state']>> = { '?': 'untracked', h: 'hidden', S: 'skipped', s: 'skipped' };

const ESCAPES: Readonly<Record<string, string>> = { a: '\x07', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v' };

/** Lists the tracked and untracked files of a worktree. @throws SwarmError as `runGit` does. */
export async function listFiles(
  { path: cwd }: Pick<Worktree, 'path'>,
  { excludes, signal }: ListOptions,
): Promise<readonly Listed[]> {
  const args = ['ls-files', '-v', '--cached', '--others', ...excludes];
  // `gitIn` is not used, because its exclude file hides whole directories of `setup`.
  const run = {
    cwd,
    signal,
    settings: ['core.quotePath=true'],
    environment: { GIT_CEILING_DIRECTORIES: dirname(cwd) },
  };
  const lines = (await runGit(args, run)).stdout.split('\n').slice(0, -1);
  return lines.map((line) => {
    const quoted = line.slice(2);
    const state = STATES[line.charAt(0)] ?? 'tracked';
    return { path: unquote(quoted), quoted, state };
  });
}

/** Reverses the C-style quoting that git applies to unusual names. */
export function unquote(name: string): string {
  if (!name.startsWith('"')) return name;
  const bytes = name
    .slice(1, -1)
    .replace(/\\([0-7]{3}|.)/g, (_, code: string) =>
      code.length === 3 ? String.fromCharCode(Number.parseInt(code, 8)) : (ESCAPES[code] ?? code),
    );
  return Buffer.from(bytes, 'latin1').toString();
}

/**
 * Lists the paths of a worktree by state. `untracked` includes ignored files, and has nothing from dependency and cache
 * directories. `skipped` has the tracked files with the skip-worktree bit.
 */
export async function scanFiles(
  worktree: Pick<Worktree, 'path'>,
): Promise<Record<'skipped' | 'tracked' | 'untracked', readonly string[]>> {
  const all = await listFiles(worktree, { excludes: DEPENDENCY_PATTERNS.map((one) => `--exclude=${one}`) });
  const tracked = all.filter(({ state }) => state !== 'untracked').map(({ path }) => path);
  const untracked = all.filter(({ state }) => state === 'untracked').map(({ path }) => path);
  const skipped = all.filter(({ state }) => state === 'skipped').map(({ path }) => path);
  const marked = markedFolders(untracked, tracked);
  return { skipped, tracked, untracked: untracked.filter((path) => !isInOneOf(marked, path)) };
}

/** The state of one file. Its content is read only on demand. */
export class FileState {
  readonly #file: string;
  readonly #isHidden: boolean;
  readonly #stats: BigIntStats | undefined;

  constructor(worktree: Pick<Worktree, 'path'>, path: string) {
    this.#file = join(worktree.path, path);
    this.#isHidden = /(?:^|\/)\./.test(path);
    this.#stats = unlessUnreadable(() => lstatSync(this.#file, { bigint: true }));
  }

  get exists(): boolean {
    return this.#stats !== undefined;
  }

  /** When the file was last written or renamed, as wall clock in ms; 0 if it cannot be read. */
  get changedAt(): number {
    return Number(this.#stats?.ctimeMs ?? 0);
  }

  /** When the file's content was last written, as wall clock in ms. Unlike `changedAt`, a copy can preserve it. */
  get writtenAt(): number {
    return Number(this.#stats?.mtimeMs ?? 0);
  }

  /** A value that changes whenever the file is written. It is constant for a directory, which is another repository. */
  get stamp(): string {
    const stats = this.#stats;
    return stats === undefined || stats.isDirectory() ? '' : `${stats.size}:${stats.mtimeNs}:${stats.ctimeNs}`;
  }

  /** `stamp` without the change time, so that a new mode or the hard link of an archive does not alter it. */
  get writeStamp(): string {
    return this.stamp.replace(/:\d+$/, '');
  }

  /**
   * Whether this is the empty, read-only file that a sandbox leaves after mounting over a protected path that did not
   * exist. Most placeholders are hidden files. A rule can name any other file, which counts only if it has had its mode
   * from the start.
   */
  get isPlaceholder(): boolean {
    const stats = this.#stats;
    const isEmptyOnPurpose = /\/(?:\.gitkeep|\.keep|__init__\.py|py\.typed)$/.test(this.#file);
    if (stats?.isFile() !== true || stats.size !== 0n || (stats.mode & 0o222n) !== 0n || isEmptyOnPurpose) return false;
    return this.#isHidden || stats.ctimeNs === stats.mtimeNs;
  }

  get size(): number {
    return Number(this.#stats?.size ?? 0);
  }

  /** The hash of the content, or of its first `bytes`. Undefined for a file that is large or unreadable. */
  hash(bytes?: number): string | undefined {
    const content = this.#read()?.subarray(0, bytes);
    return content && createHash('sha256').update(content).digest('base64url').slice(0, 22);
  }

  /** Whether the file is text, by git's test for NUL bytes. False for a large file. */
  isText(): boolean {
    return this.#read()?.subarray(0, SNIFFED_BYTES).includes(0) === false;
  }

  /** Whether the file contains `text`. False for a large file. */
  includes(text: string): boolean {
    return this.#read()?.includes(text) === true;
  }

  #read(): Buffer | undefined {
    const stats = this.#stats;
    if (stats?.isSymbolicLink()) return unlessUnreadable(() => readlinkSync(this.#file, 'buffer'));
    const isSmall = stats?.isFile() === true && stats.size <= MAX_HASHED_BYTES;
    return isSmall ? unlessUnreadable(() => readFileSync(this.#file)) : undefined;
  }
}

function unlessUnreadable<T>(read: () => T): T | undefined {
  return orElse(read, ifCode('ENOENT', 'ENOTDIR', 'EACCES', 'ENAMETOOLONG'));
}
