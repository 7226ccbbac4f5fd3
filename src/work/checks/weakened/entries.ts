/** Loads the settings of a tool as a flat list, including the files that they extend. */

import { posix } from 'node:path';
import { isObject } from '#domain/commands/shape.ts';
import { parseSettings, stringsOf, type Table, valueAt } from './documents.ts';
import type { Direction, Tool } from './tools.ts';
import type { Tree } from './trees.ts';

/** One value of a setting. A list has one entry for each item. */
export interface Entry {
  /** The key of the setting, in the form that `Tool.settings` matches. */
  readonly key: string;
  /** The key with its underscores, for messages. */
  readonly label: string;
  readonly direction: Direction;
  /** The files or modules that the setting is limited to. Empty if it applies to all. */
  readonly scope: string;
  readonly value: string;
  readonly file: string;
  /** The keys that lead to the value, as the file spells them. */
  readonly keys: readonly string[];
}

/** The value of an empty list of included files. */
export const NO_FILES = 'no files';

const MAX_FILES = 20;
const MAX_DEPTH = 20;
const MAX_ENTRIES = 10_000;
const MAX_ITEMS = 2000;
const MAX_SCOPES = 100;

/**
 * The settings in `source`, a path with an optional `#SECTION`. Later entries override earlier ones. Undefined if the file
 * or the section does not exist or is unreadable.
 */
export async function readEntries(
  tree: Tree,
  tool: Tool,
  source: string,
  seen = new Set<string>(),
): Promise<readonly Entry[] | undefined> {
  const [file = '', section] = source.split(/#(?=[\w.:]+$)/);
  const text = seen.has(file) || seen.size > MAX_FILES ? undefined : await tree.read(file);
  if (text === undefined) return undefined;
  seen.add(file);
  const keys = section?.split('.') ?? [];
  const document = valueAt(await parseSettings(file, text), keys);
  if (document === undefined || document === null) return undefined;
  let inherited: Entry[] = [];
  for (const parent of parentsOf(document)) {
    const paths = await tree.paths();
    const path = ['', '.json', '.js', '.ts']
      .map((suffix) => posix.join(posix.dirname(file), parent + suffix))
      .find((one) => paths.has(one));
    if (path !== undefined) inherited.push(...((await readEntries(tree, tool, withSection(tool, path), seen)) ?? []));
  }
  const own = new Flattener(tool, file, keys).run(document);
  if (tool.name === 'tsc') {
    // In a tsconfig file, a list replaces that of the extended file.
    inherited = inherited.filter(({ key }) => key === 'extends' || valueAt(document, [key]) === undefined);
  }
  return [...inherited, ...own];
}

/** Adds the section that has the settings of `tool` in a file of this name or format. */
export function withSection({ files }: Tool, path: string): string {
  const isIni = (name: string): boolean => /\.(?:ini|cfg)(?:#|$)/.test(name);
  const usual =
    files.find((one) => one.split('#')[0] === posix.basename(path)) ?? files.find((one) => isIni(one) && isIni(path));
  return `${path}${/#.*/.exec(usual ?? '')?.[0] ?? ''}`;
}

function parentsOf(document: unknown): readonly string[] {
  return [document].flat(2).flatMap((one) => stringsOf(valueAt(one, ['extends']) ?? valueAt(one, ['extend'])));
}

class Flattener {
  readonly #entries: Entry[] = [];
  readonly #tool: Tool;
  readonly #file: string;
  readonly #section: readonly string[];

  constructor(tool: Tool, file: string, section: readonly string[]) {
    this.#tool = tool;
    this.#file = file;
    this.#section = section;
  }

  run(document: unknown): readonly Entry[] {
    this.#visit(document, [], ['']);
    return this.#entries;
  }

  #visit(value: unknown, keys: readonly string[], scopes: readonly string[]): void {
    if (keys.length > MAX_DEPTH || this.#entries.length > MAX_ENTRIES) return;
    if (isObject(value)) return this.#table(value, keys, scopes);
    const key = keys
      .join('.')
      .replaceAll('_', '-')
      .replace(this.#tool.prefix ?? /^/, '');
    const direction = this.#tool.settings.find(([pattern]) => pattern.test(key))?.[1];
    const items = [value].flat(MAX_DEPTH);
    for (const item of items.filter(isObject)) {
      const own = (this.#tool.scopes ?? []).flatMap((name) => stringsOf([item[name]].flat(2))).slice(0, MAX_SCOPES);
      this.#table(item, keys, own.length > 0 ? own : scopes);
    }
    if (direction === undefined) return;
    const label = keys.join('.').slice(keys.join('.').length - key.length);
    const common = {
      key: key.replace(/\.level$/, ''),
      label,
      direction,
      file: this.#file,
      keys: [...this.#section, ...keys],
    };
    for (const one of this.#values(items, direction).slice(0, MAX_ITEMS)) {
      // A local file that is extended counts by its contents.
      if (key === 'extends' && one.startsWith('.')) continue;
      for (const scope of scopes) this.#entries.push({ ...common, scope, value: one });
    }
  }

  #table(table: Table, keys: readonly string[], scopes: readonly string[]): void {
    for (const [name, value] of Object.entries(table)) this.#visit(value, [...keys, name], scopes);
  }

  #values(items: readonly unknown[], direction: Direction): readonly string[] {
    const values = items.filter((one) => !isObject(one) && one !== undefined && one !== null).map(String);
    if (direction === 'included' && values.length === 0) return [NO_FILES];
    if (direction === 'options') return [values.join(' ')];
    if (direction === 'level') return values.slice(0, 1);
    if (/\.(?:json[c5]?|ya?ml|[cm]?[jt]s)$/.test(this.#file)) return values;
    // Python's tools also accept a list as one string.
    const split = values
      .flatMap((one) => one.split(/,(?![^{]{0,200}\})|\n/))
      .map((one) => one.trim())
      .filter((one) => one !== '');
    if (this.#tool.name !== 'flake8') return split;
    let files = '';
    return split
      .flatMap((one) => one.split(/\s+/))
      .flatMap((one) => {
        files = /^.*:/.exec(one)?.[0] ?? files;
        const code = one.replace(/^.*:/, '');
        return code === '' ? [] : [`${files}${code}`];
      });
  }
}
