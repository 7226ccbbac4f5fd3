/** Decides from two runs of `verify` whether the tests of each item prove its change. */

import type { TestProof } from '#domain/item/item.ts';
import { type TestResults, totalOf } from '../test-results/results.ts';
import { type DeclaredTest, hasLiteralTitle, RunIndex } from './run-index.ts';

/** A test that an item has added or changed. `isDoubtful`: its file is new, or it may skip itself. */
export interface ChangedTest extends DeclaredTest {
  readonly isNew: boolean;
  readonly isDoubtful: boolean;
}

/** What the commits of an item change among the tests. `files` also has fixtures and helpers. */
export interface ItemTests {
  readonly files: readonly string[];
  readonly tests: readonly ChangedTest[];
}

type Backlog = ReadonlyMap<string, ItemTests>;

/** The tests that `verify` has not run on the result: `certain` ones, and `possible` ones if the runner names no passed test. */
export type UnrunTests = Readonly<Record<'certain' | 'possible', ReadonlySet<ChangedTest>>>;

/** Finds the tests of `backlog` that are missing from the `result`. The counts of the `base`, if known, stand in for names. */
export function findUnrunTests(
  backlog: Backlog,
  { base, result }: { readonly base: TestResults | undefined; readonly result: TestResults },
): UnrunTests {
  const index = new RunIndex(result);
  const tests = [...backlog.values()].flatMap((item) => item.tests);
  const isNamed = result.isNamed && result.counts.packages === undefined;
  const certain = tests.filter((test) => {
    const statuses = index.statusesOf(test);
    return statuses.size === 0 ? isNamed && hasLiteralTitle(test) : statuses.size === 1 && statuses.has('skipped');
  });
  const added = tests.filter(({ isNew }) => isNew);
  const isShort = !isNamed && (base === undefined || result.counts.passed - base.counts.passed < added.length);
  const possible = isShort ? added.filter(({ isDoubtful }) => isDoubtful) : [];
  return { certain: new Set(certain), possible: new Set(possible) };
}

/** What is known of the runs of `verify`. `without` is that on the base's source; undefined if it has given no results. */
interface Runs {
  readonly result: TestResults | undefined;
  readonly unrun: UnrunTests | undefined;
  readonly without: TestResults | undefined;
}

/** The proof of each item of `backlog`, by its id. */
export function judgeProofs(backlog: Backlog, { result, unrun, without }: Runs): ReadonlyMap<string, TestProof> {
  const [index, own] = [without && new RunIndex(without), result && new RunIndex(result)];
  const owners = countOwners(backlog);
  const isComplete = without !== undefined && result !== undefined && totalOf(without.counts) >= totalOf(result.counts);
  const isExplained = index?.failsOnlyIn([...backlog.values()].flatMap(({ tests }) => tests)) === true;
  const judge = ({ files, tests }: ItemTests): TestProof => {
    const missing = tests.filter((test) => unrun?.certain.has(test));
    const as = (outcome: TestProof['outcome']): TestProof => ({ outcome, names: missing.map(({ name }) => name) });
    if (files.length === 0) return as('absent');
    if (tests.length > 0 && missing.length === tests.length) return as('not-run');
    if (index === undefined || without === undefined) return as('inconclusive');
    const ran = tests.filter((test) => !missing.includes(test));
    const failing = ran.filter((test) => index.statusesOf(test).has('failed') && !own?.statusesOf(test).has('failed'));
    const unloaded = files.filter((path) => index.hasFailedFile(path));
    // What several items have changed may fail for the lack of any of them, and a runner may not tell equal titles apart.
    const isOwn = (test: ChangedTest): boolean =>
      owners.get(keyOf(test)) === 1 &&
      (owners.get(keyOf({ ...test, path: '' })) === 1 || index.statusesOf(test).size === 1);
    const names = [
      ...failing.flatMap((test) => (isOwn(test) ? test.name : [])),
      ...unloaded.filter((path) => owners.get(unitOf(path)) === 1),
    ];
    if (names.length > 0) return { outcome: 'fail-without', names };
    if (failing.length + unloaded.length > 0 || ran.some((test) => unrun?.possible.has(test)))
      return as('inconclusive');
    return as(
      haveAllPassed({ files, tests }, { ran, index, isComplete, isExplained, without })
        ? 'pass-without'
        : 'inconclusive',
    );
  };
  return new Map([...backlog].map(([id, item]) => [id, judge(item)]));
}

interface BaseRun {
  readonly without: TestResults;
  readonly index: RunIndex;
  /** Whether it has as many tests as the result. A runner may stop at its first failure, or leave out a file that does not load. */
  readonly isComplete: boolean;
  /** Whether each named failure is a changed test of some item. Another may be the item's, under a title that was not recognised. */
  readonly isExplained: boolean;
  /** The tests of the item that run on the result. */
  readonly ran: readonly ChangedTest[];
}

/** Whether the tests of an item, of which none is named as failed, are known to have passed on the base's source. */
function haveAllPassed(
  { files, tests }: ItemTests,
  { index, isComplete, isExplained, ran, without }: BaseRun,
): boolean {
  const { counts, names } = without;
  if (isComplete && counts.failed === 0) return true;
  // Any test may read a changed fixture.
  if (!files.every((path) => tests.some((test) => test.path === path))) return false;
  const hasAllNames = isComplete && isExplained && (names?.failed.length ?? 0) >= counts.failed;
  return ran.every((test) => index.statusesOf(test).has('passed') || (hasAllNames && hasLiteralTitle(test)));
}

/** The number of items that have changed each test, each title in any file, and each unit of files that loads or fails together. */
function countOwners(backlog: Backlog): ReadonlyMap<string, number> {
  const owners = new Map<string, number>();
  for (const { files, tests } of backlog.values())
    for (const key of new Set([
      ...files.map(unitOf),
      ...tests.flatMap((test) => [keyOf(test), keyOf({ ...test, path: '' })]),
    ]))
      owners.set(key, (owners.get(key) ?? 0) + 1);
  return owners;
}

function keyOf({ name, path }: DeclaredTest): string {
  return `${path}\0${name}`;
}

/** Go compiles the tests of a directory together. */
function unitOf(path: string): string {
  return path.replace(/[^/]*\.go$/, '*.go');
}
