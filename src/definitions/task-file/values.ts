/** Reads single values of a task file, and adds what is wrong with them to a list of problems. */
import type { YamlEntries, YamlEntry, YamlValue } from '../agents/yaml.ts';
import { type Problem, quoted, suggestion, whileFew } from './problems.ts';

export interface Placed {
  readonly text: string;
  readonly at: number;
}

export const MAX_NAME_CHARS = 128;

/** Undefined if nothing usable is left of the value. `siblings` are all entries of its map. */
export type Reader<Value> = (entry: YamlEntry, problems: Problem[], siblings: YamlEntries) => Value | undefined;

interface MapKeys {
  /** The map, in messages. */
  readonly what: string;
  readonly keys: readonly string[];
  /** A more specific message about a key that is not among `keys`. */
  explain?(key: string): string | undefined;
}

export function entriesOf(
  value: YamlValue,
  { explain, keys, what }: MapKeys,
  problems: Problem[],
): YamlEntries | undefined {
  if (value.kind !== 'map') {
    return reject(value, `${what} must be a map of \`key: value\` pairs, got ${kindName(value)}`, problems);
  }
  for (const { key, keyAt } of whileFew(problems, value.entries.values())) {
    if (keys.includes(key)) continue;
    const message = explain?.(key) ?? `unknown key ${quoted(key)} in ${what}; ${suggestion(key, keys)}`;
    problems.push({ at: keyAt, message });
  }
  return value.entries;
}

/** Adds a problem, for a reader that then has no value to return. */
export function reject({ at }: Pick<Placed, 'at'>, message: string, problems: Problem[]): undefined {
  problems.push({ at, message });
}

export function listOf(value: YamlValue, what: string, problems: Problem[]): readonly YamlValue[] | undefined {
  if (value.kind === 'list') return value.items;
  return reject(value, `${what} must be a list, got ${kindName(value)}; start each item with \`- \``, problems);
}

export function readText({ key, keyAt, value }: YamlEntry, max: number, problems: Problem[]): string | undefined {
  if (value.kind !== 'scalar' || value.text.trim() === '') {
    const came = value.kind === 'scalar' ? 'only whitespace' : kindName(value);
    problems.push({
      at: keyAt,
      message: `\`${key}\` must be a string, got ${came}; write it after the colon, or use \`${key}: |\` for multiple lines`,
      ...(value.kind === 'scalar' ? { onlyInFiles: true } : {}),
    });
    return value.kind === 'scalar' ? value.text : undefined;
  }
  checkText(value, { key, max }, problems);
  return value.text;
}

export function limitedList({ key, keyAt, value }: YamlEntry, max: number, problems: Problem[]): readonly YamlValue[] {
  const items = listOf(value, `\`${key}\``, problems) ?? [];
  if (items.length > max)
    problems.push({ at: keyAt, message: `\`${key}\` has ${items.length} items, the maximum is ${max}` });
  return items;
}

/** The distinct items of a list of strings. */
export function readNames(
  entry: YamlEntry,
  { max, maxChars = MAX_NAME_CHARS }: { readonly max: number; readonly maxChars?: number },
  problems: Problem[],
): readonly Placed[] {
  const names = new Map<string, Placed>();
  for (const item of whileFew(problems, limitedList(entry, max, problems))) {
    const isName = item.kind === 'scalar' && item.text.trim() !== '' && item.text.length <= maxChars;
    const message = `\`${entry.key}\` must list names of 1 to ${maxChars} characters, got ${kindName(item)}`;
    if (isName) names.set(item.text, { text: item.text, at: item.at });
    else problems.push({ at: item.at, message });
  }
  return [...names.values()];
}

export function checkText(
  { at, text }: Placed,
  { key, max }: { readonly key: string; readonly max: number },
  problems: Problem[],
): void {
  if (text.includes('\0')) {
    problems.push({ at, message: `\`${key}\` contains a NUL character, which commands do not support; remove it` });
  } else if (text.length > max) {
    const message = `\`${key}\` has ${text.length} characters, the maximum is ${max}; move the text to a file and reference it`;
    problems.push({ at, message });
  }
}

/** Templates and other programs put numbers in quotes. */
export const QUOTED_NUMBER = String.raw`^\d+(\.\d+)?$`;

/** The number that `value` is, with or without quotes. */
export function numberOf(value: YamlValue): number | undefined {
  if (value.kind !== 'scalar') return undefined;
  if (typeof value.value === 'number') return value.value;
  return new RegExp(QUOTED_NUMBER).test(value.text) ? Number(value.text) : undefined;
}

export function kindName(value: YamlValue): string {
  if (value.kind === 'scalar') return quoted(value.text);
  return { empty: 'an empty value', list: 'a list', map: 'a map' }[value.kind];
}
