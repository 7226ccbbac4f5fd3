/**
 * Cheap type checks for data from the log. It was validated before it was proposed, so limits are not checked again,
 * only that each field has a type that the machine can handle.
 */
export type Shape<T> = (value: unknown) => value is T;

export const text: Shape<string> = (value) => typeof value === 'string';

/** An integer that a double represents exactly. */
export const integer: Shape<number> = (value): value is number => Number.isSafeInteger(value);

export const truth: Shape<boolean> = (value) => typeof value === 'boolean';

export const isTrue: Shape<true> = (value): value is true => value === true;

export const natural: Shape<number> = (value): value is number => integer(value) && value >= 0;

/** Accepts an integer of at least 1: a log index, or a count that cannot be zero. */
export const positive: Shape<number> = (value): value is number => integer(value) && value >= 1;

export const binary: Shape<Uint8Array> = (value): value is Uint8Array => value instanceof Uint8Array;

export function orNull<T>(shape: Shape<T>): Shape<T | null> {
  return (value): value is T | null => value === null || shape(value);
}

export function oneOf<const T extends string>(...words: readonly T[]): Shape<T> {
  const known: ReadonlySet<unknown> = new Set(words);
  return (value): value is T => known.has(value);
}

export function list<T>(item: Shape<T>): Shape<readonly T[]> {
  return (value): value is readonly T[] => Array.isArray(value) && value.every(item);
}

export function textMap(value: unknown): value is Readonly<Record<string, string>> {
  return isObject(value) && Object.values(value).every(text);
}

type RequiredKeys<T> = { [K in keyof T]-?: object extends Pick<T, K> ? never : K }[keyof T];
type OptionalKeys<T> = Exclude<keyof T, RequiredKeys<T>>;
type Shapes<T> = { readonly [K in keyof T]-?: Shape<T[K]> };

/** The required fields, and the optional ones if there are any. */
export type FieldShapes<T> = readonly [
  required: Pick<Shapes<T>, RequiredKeys<T>>,
  ...([OptionalKeys<T>] extends [never] ? [] : [optional: Pick<Shapes<T>, OptionalKeys<T>>]),
];

/** An object with all `required` fields, any of the `optional` ones, and no others. */
export function record<T extends object>(...[required, optional]: FieldShapes<T>): Shape<T> {
  const needed = Object.entries(required) as [string, Shape<unknown>][];
  const extra = new Map(Object.entries(optional ?? {})) as Map<string, Shape<unknown>>;
  return (value): value is T => {
    if (!isObject(value)) return false;
    let known = 0;
    for (const [name, shape] of needed) {
      if (!shape(value[name])) return false;
      known++;
    }
    for (const name of Object.keys(value)) {
      const shape = extra.get(name);
      if (shape === undefined) continue;
      if (!shape(value[name])) return false;
      known++;
    }
    return known === Object.keys(value).length;
  };
}

export function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
