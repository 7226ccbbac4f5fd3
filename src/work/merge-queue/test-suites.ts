/**
 * Relates the tests that tasks declare to the count of a runner that prints no names. Pure.
 *
 * If fewer new tests pass than a batch declares, either one task has lost tests, or `verify` does not run the new ones. Test
 * files are grouped into suites, so that the second cause is established once for many files.
 */

import { posix } from 'node:path';
import { isTestDirectory } from '../worktree/files/test-files.ts';

/** The number of test declarations that one task adds, for each suite. It is negative if the task removes more than it adds. */
export type DeclaredTests = ReadonlyMap<string, number>;

/** What is known about the suites of a commit. */
export interface KnownSuites {
  /** The suites without which `verify` reports the same counts. */
  readonly uncounted: readonly string[];
  /** The suites without which it fails, or reports other counts. */
  readonly counted: readonly string[];
}

export const NO_SUITES: KnownSuites = { uncounted: [], counted: [] };

/**
 * The suite of a test file, as a pattern for people. Projects select tests by a directory right below that of all tests, such
 * as `test/e2e`, or by the endings of their names, such as `.slow.test.ts`.
 */
export function suiteOf(path: string): string {
  const directories = posix.dirname(path).split('/');
  const ending = /\..*/.exec(posix.basename(path))?.[0] ?? '';
  const top = directories.findIndex(isTestDirectory);
  if (top === -1) return `**/*${ending}`;
  const files = top === directories.length - 1 ? '*' : '**/*';
  return `${directories.slice(0, top + 2).join('/')}/${files}${ending}`;
}

/** How many more tests pass if these tasks lose none. A removal is not subtracted, because it is such a loss. */
export function expectedGain(declared: readonly DeclaredTests[], { uncounted }: KnownSuites): number {
  return sumOf([...growthOf(declared)].filter(([suite]) => !uncounted.includes(suite)).map(([, count]) => count));
}

/**
 * What still holds of a parent's suites after work under which `gain` more tests pass. Any difference from the expected gain
 * may mean that `verify` now runs another suite.
 */
export function inherit(parent: KnownSuites, declared: readonly DeclaredTests[], gain: number): KnownSuites {
  return gain === expectedGain(declared, parent) ? parent : { ...parent, uncounted: [] };
}

/** The unknown suite whose new tests best explain why only `gain` more tests pass. Undefined if none is needed or left. */
export function suiteToTry(known: KnownSuites, declared: readonly DeclaredTests[], gain: number): string | undefined {
  const missing = expectedGain(declared, known) - gain;
  if (missing <= 0) return undefined;
  const unknown = [...growthOf(declared)].filter(([suite]) => ![...known.counted, ...known.uncounted].includes(suite));
  return unknown.sort(([, one], [, other]) => Math.abs(one - missing) - Math.abs(other - missing))[0]?.[0];
}

function growthOf(declared: readonly DeclaredTests[]): DeclaredTests {
  const growth = new Map<string, number>();
  for (const [suite, count] of declared.flatMap((one) => [...one])) {
    if (count > 0) growth.set(suite, (growth.get(suite) ?? 0) + count);
  }
  return growth;
}

function sumOf(counts: readonly number[]): number {
  return counts.reduce((sum, count) => sum + count, 0);
}
