/**
 * The types of the values in a task file, for the reference and for editors.
 *
 * The parser is authoritative. A schema accepts everything that the parser does, and rejects what it can.
 */
import { ID_PATTERN } from '../../protocol/ids.ts';
import * as limits from '../../protocol/limits.ts';
import { MAX_SANDBOX_HOSTS } from '../../tasks/sandbox.ts';

/** A part of a JSON Schema, draft-07. Editors show the extension `patternErrorMessage` in place of the pattern. */
export type JsonSchema = Readonly<Record<string, unknown>>;

export interface ValueType {
  /** The type and its limits, in Markdown. */
  readonly name: string;
  readonly schema: JsonSchema;
}

/** The parser reads any scalar as its text, so `id: 1` and `run: true` are valid. */
const SCALAR = ['string', 'number', 'boolean'];

const NOT_BLANK = { type: SCALAR, pattern: '\\S' };

/** An integer as `16,000`. This runs while modules load, where initializing `Intl` would delay most commands. */
export function grouped(number: number): string {
  return String(number).replace(/\B(?=(\d{3})+$)/g, ',');
}

function codeList(words: readonly string[]): string {
  return words.map((word) => `\`${word}\``).join(', ');
}

export function text(max: number): ValueType {
  return { name: `string, up to ${grouped(max)} characters`, schema: { ...NOT_BLANK, maxLength: max } };
}

export function integer(min: number, max: number): ValueType {
  return { name: `integer, ${min} to ${grouped(max)}`, schema: { type: 'integer', minimum: min, maximum: max } };
}

export function choice(choices: readonly string[]): ValueType {
  return { name: codeList(choices), schema: { enum: choices } };
}

/** A list of at most `max` of `what`. */
export function list(what: string, max: number, item: ValueType): ValueType {
  return {
    name: `list of up to ${grouped(max)} ${what}`,
    schema: { type: 'array', maxItems: max, items: item.schema },
  };
}

export function executor(names: readonly string[]): ValueType {
  return {
    name: codeList([...names, 'exec: COMMAND']),
    schema: { anyOf: [{ enum: names }, { type: 'string', pattern: '^exec:' }] },
  };
}

export const SENTENCES: ValueType = { name: 'list of strings', schema: { type: 'array', items: NOT_BLANK } };

export const ID: ValueType = {
  name: '1 to 64 of `A-Z a-z 0-9 . _ -`',
  schema: { type: SCALAR, pattern: ID_PATTERN.source, patternErrorMessage: 'Use 1 to 64 of A-Z a-z 0-9 . _ -' },
};

export const DURATION: ValueType = {
  name: `seconds, or a number with \`ms\`, \`s\`, \`m\` or \`h\`; up to ${limits.MAX_TIMEOUT_MS / 86_400_000} days`,
  schema: {
    type: ['string', 'number'],
    pattern: '^\\s*\\d{1,9}(\\.\\d{1,3})? ?(ms|s|m|h)\\s*$',
    patternErrorMessage: 'Expected seconds, or a number with ms, s, m or h.',
    exclusiveMinimum: 0,
    maximum: limits.MAX_TIMEOUT_MS / 1_000,
  },
};

export const FILE_SIZE: ValueType = {
  name: 'bytes, or a number with `kB`, `MB`, `GB`, `KiB`, `MiB` or `GiB`',
  schema: {
    type: ['string', 'number'],
    pattern: '^\\s*\\d{1,15}(\\.\\d{1,15})? ?([kKmMgG][iI]?[bB]|[bB])?\\s*$',
    patternErrorMessage: 'Expected bytes, or a number with kB, MB, GB, KiB, MiB or GiB.',
    minimum: 1,
  },
};

const MAX_USD = limits.MAX_USAGE / 1_000_000;

export const DOLLARS: ValueType = {
  name: `number above 0, up to ${grouped(MAX_USD)}`,
  schema: { type: 'number', exclusiveMinimum: 0, maximum: MAX_USD },
};

/** Rejects a path with a `..` segment. */
const STAYS_INSIDE = '^(?!([\\s\\S]*/)?\\.\\.(/|$))\\s*\\S';

export function path(maxChars: number): ValueType {
  return { name: 'path without `..`', schema: { type: SCALAR, pattern: STAYS_INSIDE, maxLength: maxChars } };
}

export const REPORT_PATH: ValueType = {
  name: 'path or glob without `..`, or `false`',
  schema: { anyOf: [{ ...path(limits.MAX_LINE_CHARS).schema, type: ['string', 'number'] }, { const: false }] },
};

export const VARIABLE_NAME: ValueType = {
  name: 'variable name',
  schema: { type: ['string', 'boolean'], pattern: '^[A-Za-z_][A-Za-z0-9_]{0,127}$' },
};

export const VARIABLES: ValueType = {
  name: `map of up to ${limits.MAX_ENV_VARIABLES} variables, each up to ${grouped(limits.MAX_ENV_CHARS)} characters`,
  schema: {
    type: 'object',
    maxProperties: limits.MAX_ENV_VARIABLES,
    propertyNames: { pattern: VARIABLE_NAME.schema.pattern },
    additionalProperties: { type: SCALAR, maxLength: limits.MAX_ENV_CHARS },
  },
};

export const HOSTS = list('hosts', MAX_SANDBOX_HOSTS, {
  name: 'host',
  schema: { type: ['string', 'number'], pattern: '^(\\*\\.)?[A-Za-z0-9_.-]+(:\\d{1,5})?$' },
});
