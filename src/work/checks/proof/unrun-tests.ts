/** Finds the changed tests that `verify` has skipped or not collected on the result. */

import type { TestResults } from '../test-results/results.ts';
import type { BacklogTests, ChangedTest } from './item-tests.ts';
import { hasLiteralTitle, RunIndex } from './run-index.ts';

/** The tests that `verify` has not run on the result: `certain` ones, and `possible` ones if names cannot tell. */
export type UnrunTests = Readonly<Record<'certain' | 'possible', ReadonlySet<ChangedTest>>>;

/** Finds the tests of `backlog` that are missing from the `result`. The counts of the `base`, if known, stand in for names. */
export function findUnrunTests(
  backlog: BacklogTests,
  { base, result }: { readonly base: TestResults | undefined; readonly result: TestResults },
): UnrunTests {
  const index = new RunIndex(result);
  const tests = [...backlog.values()].flatMap((item) => item.tests);
  const isNamed = index.hasAllNames;
  const unnamed = tests.filter((test) => isNamed && hasLiteralTitle(test) && index.casesOf(test).length === 0);
  const skipped = tests.filter((test) => {
    const cases = index.casesOf(test);
    return cases.length > 0 && cases.every(({ status }) => status === 'skipped');
  });
  const certain = [...skipped, ...unnamed.filter((test) => !index.resembles(test))];
  const added = tests.filter(({ isNew }) => isNew);
  // Without names, a count that has grown by less than the number of new tests shows that some did not run.
  const isShort = !isNamed && (base === undefined || result.counts.passed - base.counts.passed < added.length);
  const possible = isShort ? added.filter(({ isDoubtful }) => isDoubtful) : unnamed;
  return { certain: new Set(certain), possible: new Set(possible) };
}
