/**
 * The types of the values in a task file.
 *
 * The reader of a type is authoritative. Its schema accepts everything that the reader does, and rejects what it can.
 */

import {
  MAX_ENV_CHARS,
  MAX_ENV_VARIABLES,
  MAX_LINE_CHARS,
  MAX_PATTERN_CHARS,
  MAX_TASK_FILES,
  MAX_TASKS_PER_SUBMISSION,
  MAX_TIMEOUT_MS,
  MAX_USAGE,
  MAX_WORK_CHARS,
} from '#base/limits/tasks.ts';
import { parseDuration } from '#base/values/duration.ts';
import { ID_PATTERN, isId } from '#base/values/ids.ts';
import { normalisePattern } from '#domain/machine/glob.ts';
import { parseDirectory } from '#domain/task/directory.ts';
import {
  isSandboxHost,
  MAX_SANDBOX_HOSTS,
  MAX_SANDBOX_PATHS,
  SANDBOX_HOST_RULE,
  SANDBOX_PATH,
  SANDBOX_PATH_RULE,
} from '#domain/task/sandbox.ts';
import { microsOf, usdOf } from '#domain/task/usage.ts';
import type { YamlEntry, YamlValue } from '../agents/yaml.ts';
import { mayBeSet } from '../hooks/environment.ts';
import { parseFileSize } from './file-size.ts';
import { isNotifyTarget, notifyVariableOf } from './notify-target.ts';
import { type Problem, quoted, suggestion, whileFew } from './problems.ts';
import {
  checkText,
  kindName,
  listOf,
  MAX_NAME_CHARS,
  numberOf,
  type Placed,
  QUOTED_NUMBER,
  type Reader,
  readNames,
  readText,
  reject,
} from './values.ts';

/** A part of a JSON Schema, draft-07. Editors show the extension `patternErrorMessage` in place of the pattern. */
export type JsonSchema = Readonly<Record<string, unknown>>;

/** The shape of a value outside a file, from which each surface builds its flag or schema. */
export type Form =
  | { readonly kind: 'text'; readonly max?: number }
  | { readonly kind: 'integer'; readonly min?: number; readonly max?: number }
  | { readonly kind: 'choice'; readonly choices: readonly string[] }
  | { readonly kind: 'hosts' | 'list' | 'list-or-off' | 'variables' }
  | { readonly kind: 'boolean' | 'dollars' | 'duration' | 'report' | 'review' | 'size' };

/** A user writes it as `Written`, and it is read as `Value`. */
export interface ValueType<Value = unknown, Written = Value> {
  /** The type and its limits, in Markdown. */
  readonly name: string;
  readonly schema: JsonSchema;
  readonly form: Form;
  readonly read: Reader<Value>;
  /** The inverse of `read`, if that changes the unit. */
  write?(value: Value): Written;
}

/** The parser reads any scalar as its text, so `id: 1` and `run: true` are valid. */
const SCALAR = ['string', 'number', 'boolean'];

const DURATION_RULE = 'seconds (`90`) or a number with ms, s, m or h (`5m`), above 0 and at most 7 days';

const NOT_BLANK = { type: SCALAR, pattern: '\\S' };

/** An integer as `16,000`. This runs while modules load, where initializing `Intl` would delay most commands. */
function grouped(number: number): string {
  return String(number).replace(/\B(?=(\d{3})+$)/g, ',');
}

export function codeList(words: readonly string[]): string {
  return words.map((word) => `\`${word}\``).join(', ');
}

export function text(max: number): ValueType<string> {
  return {
    name: `string, up to ${grouped(max)} characters`,
    schema: { ...NOT_BLANK, maxLength: max },
    form: { kind: 'text', max },
    read: (entry, problems) => readText(entry, max, problems),
  };
}

export const NAME = text(MAX_NAME_CHARS);
export const LINE = text(MAX_LINE_CHARS);
export const WORK = text(MAX_WORK_CHARS);

export function integer(min: number, max: number): ValueType<number> {
  return {
    name: `integer, ${min} to ${grouped(max)}`,
    schema: { type: ['integer', 'string'], pattern: QUOTED_NUMBER, minimum: min, maximum: max },
    form: { kind: 'integer', min, max },
    read({ key, value }, problems) {
      const count = numberOf(value);
      if (count !== undefined && Number.isInteger(count) && count >= min && count <= max) return count;
      return reject(value, `\`${key}\` must be an integer from ${min} to ${max}, got ${kindName(value)}`, problems);
    },
  };
}

export function choice<const Choice extends string>(choices: readonly Choice[]): ValueType<Choice> {
  return {
    name: codeList(choices),
    schema: { enum: choices },
    form: { kind: 'choice', choices },
    read({ key, value }, problems) {
      const word = value.kind === 'scalar' ? value.text : '';
      const chosen = choices.find((name) => name === word);
      return chosen ?? reject(value, `unknown ${key} ${quoted(word)}; ${suggestion(word, choices)}`, problems);
    },
  };
}

/** `hold` is the default. It exists so that a task can override `allow` in its plan. */
export const WAIVER = choice(['allow', 'hold']);

/** A list of at most `max` of `what`. Repeated items count once. */
export function list(what: string, max: number, items: JsonSchema = NAME.schema): ValueType<readonly string[]> {
  return {
    name: `list of up to ${grouped(max)} ${what}`,
    schema: { type: 'array', maxItems: max, items },
    form: { kind: 'list' },
    read: (entry, problems) => readNames(entry, { max }, problems).map((name) => name.text),
  };
}

/** The items are read later, with the defaults of the file. */
export const TASKS: ValueType<readonly YamlValue[]> = {
  name: `list of 1 to ${grouped(MAX_TASKS_PER_SUBMISSION)} tasks`,
  schema: {
    type: 'array',
    minItems: 1,
    maxItems: MAX_TASKS_PER_SUBMISSION,
    items: { $ref: '#/definitions/task' },
  },
  form: { kind: 'list' },
  read({ keyAt: at, value }, problems) {
    const items = listOf(value, '`tasks`', problems);
    if (items?.length === 0) problems.push({ at, message: '`tasks` is empty; list at least one task' });
    if (items === undefined || items.length <= MAX_TASKS_PER_SUBMISSION) return items;
    const message = `too many tasks in one file (${items.length}); the maximum is ${MAX_TASKS_PER_SUBMISSION}`;
    return reject({ at }, message, problems);
  },
};

export const SENTENCES: ValueType<readonly string[]> = {
  name: 'list of strings',
  schema: { type: 'array', items: NOT_BLANK },
  form: { kind: 'list' },
  read({ key, value }, problems) {
    const sentences: string[] = [];
    for (const item of whileFew(problems, listOf(value, `\`${key}\``, problems) ?? [])) {
      if (item.kind === 'scalar' && item.text.trim() !== '') sentences.push(item.text.trim());
      else
        reject(item, `\`${key}\` must list sentences, got ${kindName(item)}; quote one that contains ": "`, problems);
    }
    return sentences;
  },
};

/** A value that is not a scalar counts as a missing id. */
export const ID: ValueType<string> = {
  name: '1 to 64 of `A-Z a-z 0-9 . _ -`',
  schema: { type: SCALAR, pattern: ID_PATTERN.source, patternErrorMessage: 'Use 1 to 64 of A-Z a-z 0-9 . _ -' },
  form: { kind: 'text' },
  read({ value }, problems) {
    if (value.kind !== 'scalar') return undefined;
    const id = value.text;
    if (!isId(id)) reject(value, `invalid id ${quoted(id)}; use 1 to 64 characters from A-Z a-z 0-9 . _ -`, problems);
    return id;
  },
};

/** The start of a name that git accepts for a branch, and a shell without quotes. See git-check-ref-format(1). */
const BRANCH_START = /^(?!refs\/|.*(?:\.\.|\/\/|\/\.|\.lock\/))\w[\w./-]{0,99}$/;

export const BRANCH_PREFIX: ValueType<string> = {
  name: 'the start of a branch name, up to 100 of `A-Z a-z 0-9 . _ - /`',
  schema: { type: SCALAR, pattern: BRANCH_START.source, patternErrorMessage: 'Expected the start of a branch name.' },
  form: { kind: 'text' },
  read({ key, value }, problems) {
    if (value.kind === 'scalar' && BRANCH_START.test(value.text)) return value.text;
    const rule = 'the start of a branch name, such as "feature/", from A-Z a-z 0-9 . _ - /';
    return reject(value, `\`${key}\` must be ${rule}, got ${kindName(value)}`, problems);
  },
};

/** Read as milliseconds. */
export const DURATION: ValueType<number, number | string> = {
  name: `seconds, or a number with \`ms\`, \`s\`, \`m\` or \`h\`; up to ${MAX_TIMEOUT_MS / 86_400_000} days`,
  schema: {
    type: ['string', 'number'],
    pattern: `${QUOTED_NUMBER}|^\\s*\\d{1,9}(\\.\\d{1,3})? ?(ms|s|m|h)\\s*$`,
    patternErrorMessage: 'Expected seconds, or a number with ms, s, m or h.',
    exclusiveMinimum: 0,
    maximum: MAX_TIMEOUT_MS / 1_000,
  },
  form: { kind: 'duration' },
  read({ key, value }, problems) {
    const millis = value.kind === 'scalar' ? parseDuration(numberOf(value) ?? value.value) : undefined;
    if (millis !== undefined && millis >= 1 && millis <= MAX_TIMEOUT_MS) return millis;
    return reject(value, `\`${key}\` must be ${DURATION_RULE}, got ${kindName(value)}`, problems);
  },
  write: (millis) => `${millis / 1_000}s`,
};

export const BOOLEAN: ValueType<boolean> = {
  name: '`true` or `false`',
  schema: { type: 'boolean' },
  form: { kind: 'boolean' },
  read({ key, value }, problems) {
    const scalar = scalarOf(value);
    if (typeof scalar === 'boolean') return scalar;
    return reject(value, `\`${key}\` must be ${BOOLEAN.name}, got ${kindName(value)}`, problems);
  },
};

export const NOTIFY_TARGET: ValueType<string | false> = {
  name: '`desktop`, `$VARIABLE`, an HTTP or HTTPS URL without credentials, or `false`',
  schema: { anyOf: [{ type: 'string', pattern: '^desktop$|^\\$\\w+$|:' }, { const: false }] },
  form: { kind: 'text' },
  read({ key, value }, problems) {
    const target = scalarOf(value);
    if (target === false) return false;
    if (typeof target === 'string' && (isNotifyTarget(target) || notifyVariableOf(target))) return target;
    // The value may be a secret.
    return reject(value, `\`${key}\` must be ${NOTIFY_TARGET.name}`, problems);
  },
};

const OFF = ['off', false];

/** `off` is read as 0. */
export const DURATION_OR_OFF: ValueType<number, number | string> = {
  name: `${DURATION.name}; or \`off\``,
  schema: { anyOf: [DURATION.schema, { enum: OFF }] },
  form: DURATION.form,
  read(entry, problems, entries) {
    const { key, value } = entry;
    if (OFF.some((word) => word === scalarOf(value))) return 0;
    const message = `\`${key}\` must be \`off\`, or ${DURATION_RULE}, got ${kindName(value)}`;
    return DURATION.read(entry, [], entries) ?? reject(value, message, problems);
  },
  write: (millis) => (millis === 0 ? 'off' : `${millis / 1_000}s`),
};

/** Read as bytes. */
export const FILE_SIZE: ValueType<number, number | string> = {
  name: 'bytes, or a number with `kB`, `MB`, `GB`, `KiB`, `MiB` or `GiB`',
  schema: {
    type: ['string', 'number'],
    pattern: '^\\s*\\d{1,15}(\\.\\d{1,15})? ?([kKmMgG][iI]?[bB]|[bB])?\\s*$',
    patternErrorMessage: 'Expected bytes, or a number with kB, MB, GB, KiB, MiB or GiB.',
    minimum: 1,
  },
  form: { kind: 'size' },
  read({ key, value }, problems) {
    const bytes = value.kind === 'scalar' ? parseFileSize(value.text) : undefined;
    const expected = 'bytes or a number with kB, MB, GB, KiB, MiB or GiB (`40MiB`), above 0';
    return bytes ?? reject(value, `\`${key}\` must be ${expected}, got ${kindName(value)}`, problems);
  },
};

/** Read as millionths of a dollar. */
export const DOLLARS: ValueType<number> = {
  name: `number above 0, up to ${grouped(usdOf(MAX_USAGE))}`,
  schema: { type: ['number', 'string'], pattern: QUOTED_NUMBER, exclusiveMinimum: 0, maximum: usdOf(MAX_USAGE) },
  form: { kind: 'dollars' },
  read({ key, value }, problems) {
    const usd = numberOf(value) ?? 0;
    const micros = usd > 0 && Number.isFinite(usd) ? microsOf(usd) : 0;
    if (micros >= 1 && micros <= MAX_USAGE) return micros;
    return reject(value, `\`${key}\` must be a dollar amount such as \`0.5\`, got ${kindName(value)}`, problems);
  },
  write: usdOf,
};

/** Rejects a path with a `..` segment. */
const PATH = { type: SCALAR, pattern: '^(?!([\\s\\S]*/)?\\.\\.(/|$))\\s*\\S' };

/** The top of the repository is read as `TOP_DIRECTORY`. */
export const DIRECTORY: ValueType<string> = {
  name: 'path without `..`',
  schema: { ...PATH, maxLength: MAX_WORK_CHARS },
  form: { kind: 'text' },
  read(entry, problems) {
    const path = readText(entry, MAX_WORK_CHARS, problems);
    if (path === undefined) return undefined;
    const directory = path.trim() === '' ? undefined : parseDirectory(path);
    const remedy = 'write a path from the top of the repository without ".." or ".git", such as `packages/web`';
    return directory ?? reject(entry.value, `invalid directory ${quoted(path)}; ${remedy}`, problems);
  },
};

/** Read in canonical form. An empty list counts as absent. */
export const PATTERNS: ValueType<readonly string[]> = {
  ...list('paths or globs', MAX_TASK_FILES, { ...PATH, maxLength: MAX_PATTERN_CHARS }),
  read(entry, problems) {
    const paths = readNames(entry, { max: MAX_TASK_FILES, maxChars: MAX_PATTERN_CHARS }, problems);
    const remedy = 'write a path or glob from the top of the repository, without ".."';
    const patterns = new Set<string>();
    for (const path of whileFew(problems, paths)) {
      const pattern = normalisePattern(path.text);
      if (pattern !== undefined) patterns.add(pattern);
      else reject(path, `invalid path ${quoted(path.text)} in \`${entry.key}\`; ${remedy}`, problems);
    }
    return patterns.size === 0 ? undefined : [...patterns];
  },
};

/** A list of at least one pattern in the syntax of git, or `false`. */
export const PATTERNS_OR_OFF: ValueType<readonly string[] | false> = {
  name: `${PATTERNS.name}, or \`false\``,
  schema: { anyOf: [{ ...PATTERNS.schema, minItems: 1 }, { const: false }] },
  form: { kind: 'list-or-off' },
  read(entry, problems, siblings) {
    const { key, value } = entry;
    if (scalarOf(value) === false) return false;
    if (value.kind !== 'list' || value.items.length === 0) {
      const message = `\`${key}\` must be \`false\` or a list of at least one path or glob, such as \`[package.json]\``;
      return reject(value, message, problems);
    }
    const unsupported = value.items.find((item) => item.kind === 'scalar' && /^!|\{.*,/.test(item.text));
    if (unsupported === undefined) return PATTERNS.read(entry, problems, siblings);
    return reject(unsupported, `\`${key}\` supports neither "!" nor "{a,b}"; list each path or glob`, problems);
  },
};

export const REPORT_PATH: ValueType<string | false> = {
  name: 'path or glob without `..`, or `false`',
  schema: { anyOf: [{ ...PATH, type: ['string', 'number'], maxLength: MAX_LINE_CHARS }, { const: false }] },
  form: { kind: 'report' },
  read({ key, value }, problems) {
    if (scalarOf(value) === false) return false;
    const path = value.kind === 'scalar' && value.value !== true ? value.text : '';
    const error = testReportError(path);
    if (error === undefined) return path;
    return reject(value, `invalid \`${key}\`: ${error}, or \`false\`; got ${kindName(value)}`, problems);
  },
};

/** Why `path` cannot name the reports of `verify`; undefined if it can. */
export function testReportError(path: string): string | undefined {
  const example = 'such as `reports/*.xml`';
  if (path.trim() === '' || /\p{Cc}/u.test(path) || path.length > MAX_LINE_CHARS) {
    return `expected one path or glob of at most ${MAX_LINE_CHARS} characters, ${example}`;
  }
  const isOutside = /^(?:\/|~\/)/.test(path) || path.split('/').some((name) => name === '..' || name === '.git');
  return isOutside ? `expected a path from the task's directory without ".." or ".git", ${example}` : undefined;
}

const VARIABLE_NAME = /^[A-Za-z_][A-Za-z0-9_]{0,127}$/;

export const VARIABLES: ValueType<Readonly<Record<string, string>>> = {
  name: `map of up to ${MAX_ENV_VARIABLES} variables, each up to ${grouped(MAX_ENV_CHARS)} characters`,
  schema: {
    type: 'object',
    maxProperties: MAX_ENV_VARIABLES,
    propertyNames: { pattern: VARIABLE_NAME.source },
    additionalProperties: { type: SCALAR, maxLength: MAX_ENV_CHARS },
  },
  form: { kind: 'variables' },
  read({ key, keyAt: at, value }, problems) {
    if (value.kind !== 'map') {
      const message = `\`${key}\` must be a map of variables, got ${kindName(value)}; write \`${key}: { NAME: value }\``;
      return reject({ at }, message, problems);
    }
    const { size } = value.entries;
    if (size > MAX_ENV_VARIABLES) {
      problems.push({ at, message: `\`${key}\` has ${size} variables, the maximum is ${MAX_ENV_VARIABLES}` });
    }
    const variables = whileFew(problems, value.entries.values());
    return Object.fromEntries(Array.from(variables, (variable) => [variable.key, readVariable(variable, problems)]));
  },
};

export const VARIABLE_NAMES: ValueType<readonly string[]> = {
  ...list('variable names', MAX_ENV_VARIABLES, { type: ['string', 'boolean'], pattern: VARIABLE_NAME.source }),
  read(entry, problems, siblings) {
    const env = siblings.get('env')?.value;
    return readNames(entry, { max: MAX_ENV_VARIABLES }, problems).map((name) => {
      checkVariableName(name, problems);
      if (env?.kind === 'map' && env.entries.has(name.text)) {
        const message = `${quoted(name.text)} is in both \`env\` and \`${entry.key}\`; remove it from one of them`;
        problems.push({ at: name.at, message, onlyInFiles: true });
      }
      return name.text;
    });
  },
};

function readVariable({ key, keyAt, value }: YamlEntry, problems: Problem[]): string {
  checkVariableName({ text: key, at: keyAt }, problems);
  if (value.kind !== 'scalar') {
    const message = `variable ${quoted(key)} must be a string, got ${kindName(value)}; quote it, or write ""`;
    problems.push({ at: keyAt, message });
    return '';
  }
  checkText(value, { key, max: MAX_ENV_CHARS }, problems);
  return value.text;
}

function checkVariableName({ text: name, at }: Placed, problems: Problem[]): void {
  if (!VARIABLE_NAME.test(name)) {
    const message = `invalid variable name ${quoted(name)}; use letters, digits and _, and do not start with a digit`;
    problems.push({ at, message });
  } else if (!mayBeSet(name)) {
    problems.push({ at, message: `${quoted(name)} would run code before the task; move that code to \`run\`` });
  }
}

export const HOSTS: ValueType<readonly string[]> = {
  ...list('hosts', MAX_SANDBOX_HOSTS, {
    type: ['string', 'number'],
    pattern: '^(\\*\\.)?[A-Za-z0-9_.-]+(:\\d{1,5})?$',
  }),
  form: { kind: 'hosts' },
  read(entry, problems) {
    const hosts = readNames(entry, { max: MAX_SANDBOX_HOSTS, maxChars: 260 }, problems);
    for (const host of whileFew(problems, hosts)) {
      if (!isSandboxHost(host.text)) reject(host, `invalid host ${quoted(host.text)}; ${SANDBOX_HOST_RULE}`, problems);
    }
    return hosts.map((host) => host.text);
  },
};

export const SANDBOX_PATHS: ValueType<readonly string[]> = {
  ...list('paths', MAX_SANDBOX_PATHS, { type: SCALAR, pattern: '^(?!~(?!/))[^$*?]+$' }),
  read(entry, problems) {
    const paths = readNames(entry, { max: MAX_SANDBOX_PATHS, maxChars: 1_024 }, problems);
    for (const path of whileFew(problems, paths)) {
      if (!SANDBOX_PATH.test(path.text))
        reject(path, `invalid path ${quoted(path.text)}; ${SANDBOX_PATH_RULE}`, problems);
    }
    return paths.map((path) => path.text);
  },
};

function scalarOf(value: YamlValue): string | number | boolean | undefined {
  return value.kind === 'scalar' ? value.value : undefined;
}
