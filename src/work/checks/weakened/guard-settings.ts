/** Reads the hooks and deny rules in a client's settings file or agent file. */
import { type ParseError, parse as parseJsonc } from 'jsonc-parser';
import { splitFrontmatter } from '#definitions/agents/frontmatter.ts';
import { readFrontmatter } from '#definitions/agents/repair.ts';
import { toFields } from '#definitions/agents/yaml-fields.ts';
import { isObject } from '#domain/commands/shape.ts';
import type { GuardFile } from '../../clients/descriptor.ts';
import { parseSettings } from './documents.ts';

/** The guards in one version of a file. Settings are written as `GuardFile` describes, so their formatting does not count. */
export interface GuardSettings {
  /** The value of each setting about hooks, by its text. */
  readonly hooks: ReadonlyMap<string, unknown>;
  readonly denyRules: ReadonlySet<string>;
  /** Whether the client would accept the file. If not, the other fields have what is readable. */
  readonly isValid: boolean;
}

const TOOL_RULE = /[^\s,(]+(?:\([^)]*\))?/g;

/** Reads the file at `path`. Undefined if no part of `text` is readable. */
export async function readGuardSettings(
  kind: GuardFile,
  { path, text }: Readonly<Record<'path' | 'text', string>>,
): Promise<GuardSettings | undefined> {
  if (path.endsWith('.rules')) {
    const rules = text.match(kind.denyRules ?? /$^/)?.map((rule) => rule.replace(/\s|,(?=\s*[)\]])/g, ''));
    return { hooks: new Map(), denyRules: new Set(rules), isValid: true };
  }
  const document = path.endsWith('.md') ? parseFrontmatter(text) : text.trim() ? await parseSettings(path, text) : {};
  if (!isObject(document)) return undefined;
  const errors: ParseError[] = [];
  if (/\.jsonc?$/.test(path))
    parseJsonc(text, errors, { allowEmptyContent: true, disallowComments: true, ...kind.json });
  const settings = flatten(document, []);
  return {
    hooks: new Map(settings.filter(([setting]) => kind.hooks?.test(setting))),
    denyRules: new Set(settings.map(([setting]) => setting).filter((setting) => kind.denyRules?.test(setting))),
    isValid: errors.length === 0,
  };
}

function parseFrontmatter(text: string): unknown {
  const split = splitFrontmatter(text);
  const read = split.kind === 'split' ? readFrontmatter(split.frontmatter) : undefined;
  const root = read?.document.errors.length === 0 ? read.document.root : undefined;
  // Many of these files are prose, or have invalid YAML that has nothing to do with guards.
  if (read === undefined || root?.kind !== 'map') {
    return split.kind !== 'not-an-agent' && /^hooks *:/m.test(read?.source.text ?? text) ? undefined : {};
  }
  const { values } = toFields(read, root.entries, () => undefined);
  // One string may list several denied tools.
  return Object.fromEntries(
    Object.entries(values).map(([key, value]) => [
      key,
      /^disallowed/.test(key) ? (String(value ?? '').match(TOOL_RULE) ?? []) : value,
    ]),
  );
}

function flatten(value: unknown, keys: readonly string[]): readonly (readonly [setting: string, value: unknown])[] {
  if (isObject(value)) return Object.entries(value).flatMap(([key, inner]) => flatten(inner, [...keys, key]));
  return [value ?? []].flat().map((item) => [`${keys.join('.')}=${JSON.stringify(item, withSortedKeys)}`, item]);
}

function withSortedKeys(_key: string, value: unknown): unknown {
  return isObject(value) ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1))) : value;
}
