import type { DiagnosticCode, Finding } from './diagnostic.ts';
import type { ReadFrontmatter } from './repair.ts';
import type { YamlEntries, YamlEntry, YamlValue } from './yaml.ts';
import { type Slip, slipsIn } from './yaml-slips.ts';

/** The keys of one file as plain values that know their places, and a way to report findings about them. */
export interface Fields {
  readonly values: Readonly<Record<string, unknown>>;
  /** Place of the value at `path`, of its key when it is empty, or of the nearest thing above it. */
  readonly valueAt: (...path: readonly (string | number)[]) => number;
  /** Place of the key at `path`, or of the nearest one above it. */
  readonly keyAt: (...path: readonly string[]) => number;
  /** What follows the key's colon on its line, comments included; empty when there is no such key. */
  readonly restOfLine: (key: string) => string;
  readonly report: (finding: Finding) => void;
  /** Reports where the script or the scripts at `path` are not what their author sees. */
  readonly checkScripts: (...path: readonly string[]) => void;
}

const SLIP_CODES: Readonly<Record<Slip['kind'], DiagnosticCode>> = {
  lost: 'dropped-text',
  emptied: 'comment-value',
  cut: 'comment-value',
  joined: 'joined-lines',
  invisible: 'invisible-character',
};

/** Keys that have a meaning in JavaScript objects. No agent needs one. */
const UNSAFE_KEYS: ReadonlySet<string> = new Set(['__proto__', 'constructor', 'prototype']);

/** Top-level keys whose value is text even if YAML would make it a number: `model: 4.10` is not 4.1. */
const TEXT_KEYS: ReadonlySet<string> = new Set(['name', 'type', 'color', 'description', 'priority', 'model']);

/** Reports repeated and unsafe keys, and tags. */
export function toFields(
  { document, source }: ReadFrontmatter,
  entries: YamlEntries,
  report: Fields['report'],
): Fields {
  const warn = (at: number, finding: Omit<Finding, 'at'>): void => report({ at: source.origin(at), ...finding });
  for (const { at, message } of document.warnings) {
    const told = `${message}; the tag is ignored`;
    warn(at, { code: 'yaml-tag', message: told, hint: 'remove it, or quote a value that starts with `!`' });
  }
  for (const { at, key } of document.repeatedKeys) {
    const message = `duplicate key \`${key}\`; the last value is used`;
    const hint = 'remove the duplicate: other tools may use the first value or reject the file';
    warn(at, { code: 'duplicate-key', message, hint });
  }
  const toPlain = (value: YamlValue): unknown => {
    if (value.kind === 'scalar') return value.value;
    if (value.kind === 'list') return value.items.map(toPlain);
    return value.kind === 'map' ? toObject(value.entries) : null;
  };
  const toObject = (map: YamlEntries): Record<string, unknown> => {
    for (const { key, keyAt } of map.values()) {
      if (!UNSAFE_KEYS.has(key)) continue;
      const message = `the key \`${key}\` is not allowed because it has a special meaning in JavaScript`;
      warn(keyAt, { code: 'unsafe-key', message, hint: 'rename or remove it' });
    }
    // fromEntries defines each key as the object's own, so none reaches a prototype.
    return Object.fromEntries([...map.values()].map(({ key, value }) => [key, toPlain(value)]));
  };
  const texts = [...entries.values()].flatMap(({ key, value }) =>
    value.kind === 'scalar' && TEXT_KEYS.has(key) ? [[key, value.text]] : [],
  );
  return {
    values: { ...toObject(entries), ...Object.fromEntries(texts) },
    valueAt: (...path) => source.origin(find(entries, path).valueAt),
    keyAt: (...path) => source.origin(find(entries, path).keyAt),
    restOfLine: (key) => {
      const at = entries.get(key)?.keyAt;
      return at === undefined ? '' : (/:(.*)/.exec(source.text.slice(at + key.length))?.[1]?.trim() ?? '');
    },
    report,
    checkScripts: (...path) => {
      const { keyAt, value } = find(entries, path);
      const scripts = value.kind === 'list' ? value.items.map((item) => ({ value: item })) : [{ keyAt, value }];
      const name = `\`${path.join('.')}\``;
      const slips = scripts.flatMap((script) => slipsIn(source.text, { name, use: 'command', ...script }));
      for (const { at, hint, kind, message } of slips) warn(at, { code: SLIP_CODES[kind], message, hint });
    },
  };
}

/** What is at `path` with its places, or the nearest thing above it. */
function find(
  entries: YamlEntries,
  path: readonly (string | number)[],
): { readonly keyAt: number; readonly valueAt: number; readonly value: YamlValue } {
  let parent: YamlValue = { kind: 'map', at: 0, entries };
  let found = { keyAt: 0, valueAt: 0 };
  for (const step of path) {
    const child = childOf(parent, step);
    if (child === undefined) break;
    const { keyAt, value } = child;
    found = { keyAt, valueAt: value.kind === 'empty' ? keyAt : value.at };
    parent = value;
  }
  return { ...found, value: parent };
}

function childOf(parent: YamlValue, step: string | number): Omit<YamlEntry, 'key'> | undefined {
  if (parent.kind === 'map') return parent.entries.get(String(step));
  const item = parent.kind === 'list' ? parent.items[Number(step)] : undefined;
  return item === undefined ? undefined : { keyAt: item.at, value: item };
}
