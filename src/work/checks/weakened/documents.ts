/** Parses settings files into plain data. A file with syntax errors yields undefined, or the part that is readable. */

import { parse as parseJsonc } from 'jsonc-parser';
import { parse as parseToml, TomlError } from 'smol-toml';
import { parseDocument } from 'yaml';
import { isObject } from '#domain/commands/shape.ts';

export type Table = Readonly<Record<string, unknown>>;

/** The value at a path of keys, or undefined. */
export function valueAt(document: unknown, keys: readonly string[]): unknown {
  return keys.reduce((value, key) => (isObject(value) && Object.hasOwn(value, key) ? value[key] : undefined), document);
}

/** The strings in a value that is a string or a list. */
export function stringsOf(value: unknown): readonly string[] {
  return [value].flat().filter((one) => typeof one === 'string');
}

/** Parses a settings file. The name of the file decides the format. */
export async function parseSettings(path: string, text: string): Promise<unknown> {
  try {
    // The JavaScript parser is large, so it is loaded only when such a file is compared.
    if (/\.[cm]?[jt]s$/.test(path)) return (await import('./script-settings.ts')).readScriptSettings(text);
    if (/\.toml$|\.cargo\/config$/.test(path)) return parseToml(text);
    if (/\.(?:ini|cfg)$|(?:\.flake8|pylintrc|\.coveragerc)$/.test(path)) return parseIni(text);
    if (path.endsWith('ignore'))
      return { ignorePatterns: text.split('\n').filter((line) => !/^\s*(?:#|$)/.test(line)) };
    if (/\.json[c5]?$/.test(path) || /^\s*[{/]/.test(text)) return parseJsonc(text);
    return parseDocument(text, { merge: true, logLevel: 'silent', prettyErrors: false, uniqueKeys: false }).toJS();
  } catch (error) {
    // RangeError: nested too deeply. ReferenceError: an unknown YAML alias, or too many.
    if ([TomlError, SyntaxError, RangeError, ReferenceError].some((kind) => error instanceof kind)) return undefined;
    throw error;
  }
}

/**
 * Parses INI in the dialect of Python's `configparser`, whose indented continuation lines the INI packages of npm do
 * not read. The sections `[mypy-PATTERN]` become `mypy.overrides`, and `[coverage:NAME]` becomes `coverage.NAME`, as in
 * pyproject.toml.
 */
function parseIni(text: string): Table {
  const sections = new Map<string, Map<string, string>>();
  let section = new Map<string, string>();
  let key = '';
  for (const line of text.split('\n').filter((one) => !/^\s*(?:[#;]|$)/.test(one))) {
    const content = line.replace(/\s[#;].*/, '').trim();
    const name = /^\[(.+)\]$/.exec(content)?.[1];
    if (/^\s/.test(line) && section.has(key)) section.set(key, `${section.get(key)}\n${content}`.trimStart());
    else if (name === undefined) {
      key = content.replace(/[=:].*/, '').trim();
      section.set(key, content.replace(/^[^=:]*[=:]?/, '').trim());
    } else {
      section = new Map();
      sections.set(name, section);
    }
  }
  const tables = [...sections].map(([name, values]) => [name, Object.fromEntries(values)] as const);
  const named = (prefix: string) =>
    tables
      .filter(([name]) => name.startsWith(prefix))
      .map(([name, table]) => [name.slice(prefix.length), table] as const);
  const all = Object.fromEntries(tables);
  const overrides = named('mypy-').map(([module, table]) => ({ ...table, module: module.split(',') }));
  return {
    ...all,
    ...((all.mypy !== undefined || overrides.length > 0) && { mypy: { ...all.mypy, overrides } }),
    ...(named('coverage:').length > 0 && { coverage: Object.fromEntries(named('coverage:')) }),
  };
}
