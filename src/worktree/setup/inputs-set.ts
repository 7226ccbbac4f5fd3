/** Collects the inferred inputs of `setup`. All paths are relative to the top of the checkout. */
import { readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { type Table, tableAt } from '../../protocol/table.ts';
import { mayMean } from '../../tasks/machine/glob.ts';

/** The command may read any file. The message says why. */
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

  /** `paths`: all files of the checkout at `root`. */
  constructor(root: string, paths: readonly string[]) {
    this.#root = root;
    this.#paths = paths;
    this.addMatching(TOOL_FILES);
  }

  addMatching(pattern: RegExp): void {
    for (const path of this.#paths) if (pattern.test(path)) this.files.add(path);
  }

  /** The file `path`, or the files in that directory. */
  list(path: string): readonly string[] {
    const prefix = path === '.' ? '' : `${path}/`;
    return this.#paths.filter((file) => file === path || file.startsWith(prefix));
  }

  add(path: string): void {
    for (const file of this.list(path)) this.files.add(file);
  }

  has(directory: string, name: string): boolean {
    return this.#paths.includes(posix.join(directory, name));
  }

  /** @throws UnknownInputs unless `reference` leads from `directory` to files of the checkout. */
  resolve(directory: string, reference: string): string {
    const path = posix.join(directory, reference, '.');
    if (!posix.isAbsolute(reference) && this.list(path).length > 0) return path;
    throw new UnknownInputs(`${reference} is not in the repository`);
  }

  /** Adds the file too. Empty if it is missing. */
  read(directory: string, name: string): string {
    if (!this.has(directory, name)) return '';
    this.files.add(posix.join(directory, name));
    return readFileSync(join(this.#root, directory, name), 'utf8').replace(/^\uFEFF/, '');
  }

  /** As `read`. @throws UnknownInputs if `parse` throws. */
  readTable(directory: string, name: string, parse: (text: string) => unknown): Table {
    const text = this.read(directory, name);
    try {
      return tableAt(text && parse(text)) ?? {};
    } catch (cause) {
      throw new UnknownInputs(`${posix.join(directory, name)} is invalid`, { cause });
    }
  }

  /** The directories with a `manifest` that the `patterns` of a workspace may match. Exclusions are ignored. */
  members(directory: string, { manifest, patterns }: { manifest: string; patterns: readonly string[] }): string[] {
    const globs = patterns.filter((one) => !one.startsWith('!')).map((one) => posix.join(directory, one, manifest));
    if (globs.length === 0) return [];
    if (globs.some((glob) => glob.startsWith('../'))) throw new UnknownInputs('a workspace is outside the repository');
    const manifests = this.#paths.filter((path) => posix.basename(path) === manifest);
    return manifests.filter((path) => globs.some((glob) => mayMean(glob, path))).map((path) => posix.dirname(path));
  }
}

/** For a message. */
export function projectName(directory: string): string {
  return directory === '.' ? 'the project' : directory;
}

/** `value` and everything that is nested in it. */
export function nestedValues(value: unknown): readonly unknown[] {
  return [value, ...(typeof value === 'object' && value !== null ? Object.values(value).flatMap(nestedValues) : [])];
}
