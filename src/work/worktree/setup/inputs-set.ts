/** Collects the inferred inputs of `setup`. All paths are relative to the top of the checkout. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { decodeText } from '#base/shell/encoding.ts';
import { countBefore } from '#base/values/sorted.ts';
import { type Table, tableAt } from '#base/values/table.ts';
import { mayMean } from '#domain/machine/glob.ts';

/** Thrown when the inputs cannot be inferred, so the command may read any file. The message says why. */
export class UnknownInputs extends Error {}

/** Files that choose the version of a tool. */
const TOOL_FILES = /(?:^|\/)(?:\.tool-versions|\.?mise\.toml|\.nvmrc|\.(?:node|python)-version)$/;

export class InputSet {
  /** Inputs whose content matters. */
  readonly files = new Set<string>();
  /** Inputs whose existence matters. */
  readonly names = new Set<string>();
  readonly #root: string;
  readonly #paths: readonly string[];

  /** `paths` must list all files of the checkout at `root`. */
  constructor(root: string, paths: readonly string[]) {
    this.#root = root;
    this.#paths = paths.toSorted();
    this.addMatching(TOOL_FILES);
  }

  addMatching(pattern: RegExp): void {
    for (const path of this.#paths) if (pattern.test(path)) this.files.add(path);
  }

  /** The file `path`, or the files in that directory. */
  list(path: string): readonly string[] {
    if (path === '.') return this.#paths;
    // `0` is the character after `/`.
    return this.isFile(path)
      ? [path]
      : this.#paths.slice(countBefore(this.#paths, `${path}/`), countBefore(this.#paths, `${path}0`));
  }

  isFile(path: string): boolean {
    return this.#paths[countBefore(this.#paths, path)] === path;
  }

  add(path: string): void {
    for (const file of this.list(path)) this.files.add(file);
  }

  /** Whether the checkout has this file. @throws UnknownInputs if an installer finds the file, but git does not. */
  has(directory: string, name: string): boolean {
    const path = posix.join(directory, name);
    if (this.isFile(path)) return true;
    if (existsSync(join(this.#root, path))) throw new UnknownInputs(`${path} is behind a link or in a submodule`);
    return false;
  }

  /** Resolves `reference` from `directory`. @throws UnknownInputs unless it leads to files of the checkout. */
  resolve(directory: string, reference: string): string {
    const path = posix.join(directory, reference, '.');
    if (!posix.isAbsolute(reference) && this.list(path).length > 0) return path;
    throw new UnknownInputs(`${reference} is not in the repository`);
  }

  /** Reads a text file, and adds it to the inputs. Empty if the file is missing. */
  read(directory: string, name: string): string {
    if (!this.has(directory, name)) return '';
    this.files.add(posix.join(directory, name));
    const text = decodeText(readFileSync(join(this.#root, directory, name)));
    if (text.includes('\0')) throw new UnknownInputs(`${posix.join(directory, name)} is not UTF-8`);
    return text;
  }

  /** Reads and adds a file as `read` does, and parses it. @throws UnknownInputs if `parse` throws. */
  readTable(directory: string, name: string, parse: (text: string) => unknown): Table {
    const text = this.read(directory, name);
    try {
      return tableAt(text && parse(text)) ?? {};
    } catch (cause) {
      throw new UnknownInputs(`${posix.join(directory, name)} is invalid`, { cause });
    }
  }

  /** The directories with one of `manifests` that the `patterns` of a workspace may match. Exclusions are ignored. */
  members(directory: string, { manifests, patterns }: Record<'manifests' | 'patterns', readonly string[]>): string[] {
    const globs = patterns.filter((one) => !one.startsWith('!')).map((one) => posix.join(directory, one, '.'));
    if (globs.some((glob) => glob.startsWith('..'))) throw new UnknownInputs('a workspace is outside the repository');
    return globs.flatMap((glob) =>
      this.#candidates('.', glob.split('/')).filter((path) =>
        manifests.some((name) => mayMean(`${glob}/${name}`, `${path}/${name}`) && this.has(path, name)),
      ),
    );
  }

  /**
   * A superset of the directories that match the segments of a glob. It is read from the disk, because installers
   * follow links and enter submodules, unlike git.
   */
  #candidates(directory: string, [segment, ...rest]: readonly string[]): readonly string[] {
    if (segment === undefined) return [directory];
    if (!/[*?[{(\\]/.test(segment)) return this.#candidates(posix.join(directory, segment), rest);
    const absolute = join(this.#root, directory, '/');
    const isDeep = /\*\*|[{(]/.test(segment);
    const below = (existsSync(absolute) ? readdirSync(absolute, { withFileTypes: true }) : [])
      .filter((entry) => !entry.isFile() && !['.git', '.venv', 'node_modules'].includes(entry.name))
      // Links may form a cycle.
      .flatMap((entry) =>
        this.#candidates(posix.join(directory, entry.name), isDeep && entry.isDirectory() ? [segment, ...rest] : rest),
      );
    return isDeep ? [directory, ...below] : below;
  }
}

/** How a message names the project in `directory`. */
export function projectName(directory: string): string {
  return directory === '.' ? 'the project' : directory;
}

/** `value` and everything that is nested in it. */
export function nestedValues(value: unknown): readonly unknown[] {
  return [value, ...(typeof value === 'object' && value !== null ? Object.values(value).flatMap(nestedValues) : [])];
}
