import { findNodeAtLocation, getNodeValue, type ParseError, parseTree, printParseErrorCode } from 'jsonc-parser';
// Not `z.locales.en`, for which the bundle would contain all languages.
import { en } from 'zod/locales';
import * as z from 'zod/mini';
import { parseJson } from '#base/protocol/stored-format.ts';

// Every command reads files of the state folder, and zod/mini loads in a third of the time of zod, without messages.
z.config(en());

/** The value of a JSON text, or the place of its first error. Lines and columns count from 1. */
export type JsonText<T> =
  | { readonly ok: true; readonly value: T }
  | { readonly ok: false; readonly line: number; readonly column: number; readonly why: string };

/**
 * Parses JSON and checks it against a schema. `path`: of the stored file that the text is from.
 *
 * @throws SwarmError DATA_FOREIGN when a later release wrote that
 */
export function readJsonText<T>(text: string, schema: z.core.$ZodType<T>, path?: string): JsonText<T> {
  // Sound files are read often, and need no positions.
  const sound = soundJson(text, schema, path);
  return sound === undefined ? readWithPlaces(text, schema) : { ok: true, value: sound };
}

function readWithPlaces<T>(text: string, schema: z.core.$ZodType<T>): JsonText<T> {
  const errors: ParseError[] = [];
  const root = parseTree(text, errors, { disallowComments: true });
  const [first] = errors;
  if (first !== undefined) {
    const what = printParseErrorCode(first.error).replace(/([a-z])([A-Z])/g, '$1 $2');
    return { ok: false, ...placeOf(text, first.offset), why: `invalid JSON: ${what.toLowerCase()}` };
  }
  const parsed = z.safeParse(schema, root && getNodeValue(root));
  if (parsed.success) return { ok: true, value: parsed.data };
  const { message = 'unknown', path = [] } = parsed.error.issues[0] ?? {};
  // A missing value has no position, so the error is at the object that lacks it.
  const keys = path.map((key) => (typeof key === 'number' ? key : String(key)));
  const places = keys.map((_, at) => keys.slice(0, keys.length - at));
  const node = places.map((place) => root && findNodeAtLocation(root, place)).find((one) => one !== undefined);
  return { ok: false, ...placeOf(text, node?.offset ?? 0), why: `${path.join('.')} ${message}`.trim() };
}

function placeOf(text: string, offset: number): { readonly line: number; readonly column: number } {
  const before = text.slice(0, offset).split('\n');
  return { line: before.length, column: (before.at(-1) ?? '').length + 1 };
}

/**
 * Parses JSON and checks it against a schema; undefined for what does not match. A record of the log may be
 * of a later release, or of any client that may write records, and must not stop readers.
 *
 * `path`: of the file that the text is from. @throws SwarmError DATA_FOREIGN when a later release wrote that
 */
export function soundJson<T>(text: string, schema: z.core.$ZodType<T>, path?: string): T | undefined {
  const parsed = z.safeParse(schema, parseJson(text, path));
  return parsed.success ? parsed.data : undefined;
}
