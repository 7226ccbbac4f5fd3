/** Matches the names of tests in two runs. Names need not be unique, so every list is a multiset. */
import { posix } from 'node:path';
import { testFileKind } from '../worktree/files/test-files.ts';
import { SEPARATOR, type TestResults } from './test-results/results.ts';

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

const FILE_OR_HOOK = /^[^\s:]+\.(?:[cm]?[jt]sx?|py|rb|php)$|^"(?:before|after) (?:all|each)" hook/;
/** The label that vitest puts before the files of a project. */
const PROJECT = /^\|[^|]+\| /;
/** The directories before a module or class of tests in a JUnit report, as in `lib.tests.test_a`. */
const DOTTED_DIRECTORIES = /^[\w.-]+\.(?=[\w$]*test[\w$]*$)/i;
const GO_TEST = / > (?:Test|Example|Fuzz)\S*$/;

/** The name without timestamps, temporary paths, random ids, ports and durations. */
export function shapeOf(name: string): string {
  return VARYING.reduce((text, pattern) => text.replace(pattern, '*'), name);
}

/** The shape of a name without the package and file that qualify it. `scopes`: the packages of both runs. */
export function titleOf(name: string, scopes: ReadonlySet<string>): string {
  const parts = name.split(SEPARATOR).flatMap((part) => part.replace(PROJECT, '').split('::'));
  const title = parts.pop() ?? '';
  const suites = parts.slice(parts.findLastIndex(isPath) + 1).map((part) => part.replace(DOTTED_DIRECTORIES, ''));
  // A suite often has the name of its package, and must be treated alike whether or not the package precedes it.
  while (scopes.has(suites[0] ?? '')) suites.shift();
  // node:test names a script without test cases by its path.
  const isScript = isPath(title) && testFileKind(title) === 'test';
  return shapeOf([...suites, isScript ? posix.basename(title) : title].join(SEPARATOR));
}

/** The failed tests of a run, without what runners report like one: a file that does not load, or a hook that throws. */
export function failingTests({ names, runners }: TestResults): Names {
  const { failed = [], passed = [] } = names ?? {};
  // pytest reports a test twice if its teardown fails.
  const repeated = new Set(runners.includes('pytest') ? passed : []);
  return failed.filter((name) => {
    const last = name.split(SEPARATOR).at(-1) ?? '';
    const isPackage = runners.includes('go test') && !GO_TEST.test(name) && !/\s/.test(last);
    return !isPackage && !FILE_OR_HOOK.test(last) && !repeated.has(name);
  });
}

/** Replaces the tests of each Go package with the package. Without `-v`, Go names only the tests that fail. */
export function asGoPackages(names: Names): Names {
  const packages = names.filter((name) => GO_TEST.test(name)).map((name) => name.replace(GO_TEST, ''));
  return [...names.filter((name) => !GO_TEST.test(name)), ...new Set(packages)];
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
