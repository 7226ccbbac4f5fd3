import { isDeepStrictEqual } from 'node:util';
import { isObject, type Json, type JsonDocument, type JsonPath } from './json-document.ts';

/** Reasons why a file or entry is left unchanged. */
export const NOT_OWNED = 'already exists and was not created by init; use --force to overwrite';
export const EDITED = 'was modified or removed after init; use --force to restore it';

/** One entry in a file that the user owns. */
export interface Entry {
  /** The path of the property, or of the array that contains the item. */
  readonly path: readonly string[];
  readonly as: 'property' | 'item';
  readonly value: Json;
}

export interface Merge {
  readonly wanted: readonly Entry[];
  /** The entries that an earlier `init` wrote. */
  readonly written: readonly Entry[];
  /** The objects and arrays that were created to hold the `written` entries. */
  readonly made: readonly (readonly string[])[];
  /** Whether `item` is a version of `entry` that the user modified or wrote manually. */
  isSimilar(item: Json, entry: Entry): boolean;
  /** Restores what the user has changed or removed. */
  readonly force: boolean;
}

interface Merged {
  readonly document: JsonDocument;
  /** The entries in the document that `init` owns. */
  readonly entries: readonly Entry[];
  /** The objects and arrays that the merge created. */
  readonly made: readonly (readonly string[])[];
  readonly kept: readonly string[];
}

/**
 * Merges the wanted entries into a document. Entries that the user wrote or modified are overwritten only with `force`.
 * Entries that were written earlier and are no longer wanted are removed.
 *
 * @throws SwarmError BAD_INPUT when a value that must be an object or an array has another type.
 */
export function mergeEntries(original: JsonDocument, merge: Merge): Merged {
  const { wanted, written } = merge;
  const owned: Entry[] = [];
  const kept: string[] = [];
  const obsolete = written.filter((entry) => !wanted.some((one) => isSameSlot(one, entry)));
  let document = removeEntries(original, {
    entries: obsolete,
    made: obsolete.length === 0 ? [] : merge.made,
  });
  for (const entry of wanted) {
    expectContainers(document, entry);
    const before = written.find((one) => isSameSlot(one, entry));
    const place = entry.as === 'property' ? mergeProperty : mergeItem;
    const outcome = place(document, entry, { ...merge, before });
    document = outcome.document;
    if (outcome.isOurs) owned.push(entry);
    // Stays in the manifest as written, so that an entry which the user removed is not added again.
    else if (before !== undefined) owned.push(before);
    if (outcome.kept !== undefined) kept.push(outcome.kept);
  }
  return { document, entries: owned, made: createdContainers(original, owned), kept };
}

/** Removes the entries that are unmodified, and the containers created for them that are now empty. */
export function removeEntries(
  original: JsonDocument,
  { entries, made }: Pick<Merged, 'entries' | 'made'>,
): JsonDocument {
  let document = original;
  for (const entry of entries) {
    const place = pathOf(document, entry);
    if (place !== undefined) document = document.without(place);
  }
  const deepestFirst = [...made].sort((left, right) => right.length - left.length);
  for (const path of deepestFirst) if (isEmpty(document.at(path))) document = document.without(path);
  return document;
}

interface Step extends Merge {
  readonly before: Entry | undefined;
}

interface Outcome {
  readonly document: JsonDocument;
  readonly isOurs: boolean;
  readonly kept?: string;
}

function mergeProperty(document: JsonDocument, { path, value }: Entry, { before, force }: Step): Outcome {
  const current = document.at(path);
  if (isDeepStrictEqual(current, value)) return { document, isOurs: before !== undefined };
  const isFree = current === undefined && before === undefined;
  const isUnmodified = before !== undefined && isDeepStrictEqual(current, before.value);
  if (isFree || isUnmodified || force) return { document: document.with(path, value), isOurs: true };
  return { document, isOurs: false, kept: `${path.join('.')} ${before === undefined ? NOT_OWNED : EDITED}` };
}

function mergeItem(document: JsonDocument, entry: Entry, { before, force, isSimilar }: Step): Outcome {
  const { path, value } = entry;
  const list = itemsAt(document, path);
  if (list.some((item) => isDeepStrictEqual(item, value))) return { document, isOurs: before !== undefined };
  const old = before === undefined ? -1 : list.findIndex((item) => isDeepStrictEqual(item, before.value));
  if (old >= 0) return { document: document.with([...path, old], value), isOurs: true };
  const similar = list.findIndex((item) => isSimilar(item, entry));
  if (before === undefined && similar < 0) return { document: document.withItem(path, value), isOurs: true };
  if (!force)
    return { document, isOurs: false, kept: `${path.join('.')} ${before === undefined ? NOT_OWNED : EDITED}` };
  const forced = similar < 0 ? document.withItem(path, value) : document.with([...path, similar], value);
  return { document: forced, isOurs: true };
}

function expectContainers(document: JsonDocument, { path, as }: Entry): void {
  for (let depth = 1; depth < path.length; depth++) document.expect(path.slice(0, depth), 'object');
  if (as === 'item') document.expect(path, 'array');
}

function pathOf(document: JsonDocument, { path, as, value }: Entry): JsonPath | undefined {
  if (as === 'property') return isDeepStrictEqual(document.at(path), value) ? path : undefined;
  const at = itemsAt(document, path).findIndex((item) => isDeepStrictEqual(item, value));
  return at < 0 ? undefined : [...path, at];
}

function itemsAt(document: JsonDocument, path: JsonPath): readonly Json[] {
  const list = document.at(path);
  return Array.isArray(list) ? list : [];
}

/** Items of the same array are identified by their matcher. */
function isSameSlot(left: Entry, right: Entry): boolean {
  const isSamePath = left.as === right.as && isDeepStrictEqual(left.path, right.path);
  return isSamePath && (left.as === 'property' || matcherOf(left.value) === matcherOf(right.value));
}

/** The matcher of an item of `hooks.EVENT`; undefined if the item matches everything. */
export function matcherOf(item: Json): Json | undefined {
  return isObject(item) ? item.matcher : undefined;
}

function createdContainers(original: JsonDocument, entries: readonly Entry[]): readonly (readonly string[])[] {
  const made = new Map<string, readonly string[]>();
  for (const { path, as } of entries) {
    const containers = as === 'item' ? path.length : path.length - 1;
    for (let depth = 1; depth <= containers; depth++) {
      const container = path.slice(0, depth);
      if (original.at(container) === undefined) made.set(container.join('\n'), container);
    }
  }
  return [...made.values()];
}

function isEmpty(value: Json | undefined): boolean {
  if (Array.isArray(value)) return value.length === 0;
  return isObject(value) && Object.keys(value).length === 0;
}
