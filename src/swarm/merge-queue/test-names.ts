/** Matches the names of tests in two runs. Names need not be unique, so every list is a multiset. */
import { SEPARATOR } from '../../workspace/test-results/results.ts';

type Names = readonly string[];

/** Parts of a name that differ between two runs of the same test. Small numbers stay, as they tell cases apart. */
const VARYING: readonly RegExp[] = [
  /\/(?:tmp|var\/folders)\/\S+/g,
  /\b\d{4}-\d\d-\d\d(?:[T ][\d:.]+)?|\b\d\d?:\d\d:\d\d/g,
  /\b[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}\b|\b0x[\da-f]{6,}\b|\b[\da-f]{12,}\b/gi,
  /\b\d+(?:\.\d+)? ?ms\b|\d{5,}/g,
  // The name of a Rust documentation test has its line.
  /\(line \d+\)/g,
];

/** The name without timestamps, temporary paths, random ids, ports and durations. */
export function shapeOf(name: string): string {
  return VARYING.reduce((text, pattern) => text.replace(pattern, '*'), name);
}

/** The shape of a name without the package and file that qualify it. */
export function titleOf(name: string): string {
  const parts = name.split(SEPARATOR).flatMap((part) => part.split('::'));
  return shapeOf(parts.slice(parts.slice(0, -1).findLastIndex(isPath) + 1).join(SEPARATOR));
}

/** False for the file that did not load or the hook that threw, which runners report like a failed test. */
export function isTestName(name: string): boolean {
  const last = name.split(SEPARATOR).at(-1) ?? '';
  return !/^[^\s:]+\.(?:[cm]?[jt]sx?|py|rb|php)$|^"(?:before|after) (?:all|each)" hook/.test(last);
}

function isPath(part: string): boolean {
  return !/\s/.test(part) && /\/|\.[a-z]{1,4}$/.test(part);
}

/** Pairs each of `names` with at most one of `others` that has the same key. Both results are in the order of `names`. */
export function pair(
  names: Names,
  others: Names,
  keyOf: (name: string) => string = (name) => name,
): { readonly paired: Names; readonly unpaired: Names } {
  const free = new Map<string, number>();
  for (const key of names.length === 0 ? [] : others.map(keyOf)) free.set(key, (free.get(key) ?? 0) + 1);
  const paired: string[] = [];
  const unpaired: string[] = [];
  for (const name of names) {
    const key = keyOf(name);
    const count = free.get(key) ?? 0;
    free.set(key, Math.max(0, count - 1));
    (count > 0 ? paired : unpaired).push(name);
  }
  return { paired, unpaired };
}
