/** Decides from two runs of `verify` whether the tests of each item prove its change. */

import { posix } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { TestProof } from '#domain/item/item.ts';
import { testFileKind } from '../../worktree/files/test-files.ts';
import { type TestResults, totalOf } from '../test-results/results.ts';
import { mayHaveTests } from '../weakened/test-cases.ts';
import { type DeclaredTest, hasLiteralTitle, type RunCase, RunIndex } from './run-index.ts';

/** A test that an item has added or changed. `isDoubtful`: its file is new, or it may skip itself. */
export interface ChangedTest extends DeclaredTest {
  readonly isNew: boolean;
  readonly isDoubtful: boolean;
  /** Whether it is inside the source in such a way that the older source does not get it. */
  readonly isLeft: boolean;
}

/** What the commits of an item change among the tests. `files` also has fixtures and helpers. */
export interface ItemTests {
  readonly commits: readonly string[];
  readonly files: readonly string[];
  /** The files in which it has changed code that any test may run, such as a hook. */
  readonly shared: readonly string[];
  /** The contents of `files` in the result, without the largest. */
  readonly texts: readonly string[];
  readonly tests: readonly ChangedTest[];
}

/** The tests of items, by their ids. */
export type BacklogTests = ReadonlyMap<string, ItemTests>;

/** The tests that `verify` has not run on the result: `certain` ones, and `possible` ones if names cannot tell. */
export type UnrunTests = Readonly<Record<'certain' | 'possible', ReadonlySet<ChangedTest>>>;

/** Finds the tests of `backlog` that are missing from the `result`. The counts of the `base`, if known, stand in for names. */
export function findUnrunTests(
  backlog: BacklogTests,
  { base, result }: { readonly base: TestResults | undefined; readonly result: TestResults },
): UnrunTests {
  const index = new RunIndex(result);
  const tests = [...backlog.values()].flatMap((item) => item.tests);
  const isNamed = namesAllTests(result);
  const unnamed = tests.filter((test) => isNamed && hasLiteralTitle(test) && index.casesOf(test).length === 0);
  const skipped = tests.filter((test) => {
    const cases = index.casesOf(test);
    return cases.length > 0 && cases.every(({ status }) => status === 'skipped');
  });
  const certain = [...skipped, ...unnamed.filter((test) => !index.resembles(test))];
  const added = tests.filter(({ isNew }) => isNew);
  const isShort = !isNamed && (base === undefined || result.counts.passed - base.counts.passed < added.length);
  const possible = isShort ? added.filter(({ isDoubtful }) => isDoubtful) : unnamed;
  return { certain: new Set(certain), possible: new Set(possible) };
}

/** The results of a run of `verify`, and whether the command has passed. */
export interface ProofRun extends TestResults {
  readonly hasPassed: boolean;
}

/** What is known of the runs of `verify`. `without` is that on the older source; undefined if it has given no results. */
interface Runs {
  readonly result: ProofRun | undefined;
  readonly unrun: UnrunTests | undefined;
  readonly without: ProofRun | undefined;
}

/** The proof of each item of `backlog`, by its id. The backlog has all items whose tests `without` has added to its source. */
export function judgeProofs(backlog: BacklogTests, { result, unrun, without }: Runs): ReadonlyMap<string, TestProof> {
  const comparison = result && without && new Comparison([...backlog.values()], { result, without });
  const judge = (item: ItemTests): TestProof => {
    const missing = item.tests.filter((test) => unrun?.certain.has(test));
    const as = (outcome: TestProof['outcome']): TestProof => ({ outcome, names: missing.map(({ name }) => name) });
    if (item.files.length === 0) return as('absent');
    const ran = item.tests.filter((test) => !missing.includes(test));
    if (missing.length > 0 && ran.length === 0) return as('not-run');
    const names = comparison?.listOwnFailures(item) ?? [];
    if (names.length > 0) return { outcome: 'fail-without', names };
    const hasPassed = (test: ChangedTest): boolean =>
      comparison?.hasPassed(test, unrun?.possible.has(test) ? 'name' : 'name-or-count') === true;
    // If the whole suite has passed, a test without a result is one that `verify` does not collect.
    const isRestUnrun = comparison?.hasWholeSuitePassed && ran.some(hasPassed) && !ran.some(({ isLeft }) => isLeft);
    return as(comparison?.isClearOf(item) && (isRestUnrun || ran.every(hasPassed)) ? 'pass-without' : 'inconclusive');
  };
  return new Map([...backlog].map(([id, item]) => [id, judge(item)]));
}

/** A failure on the older source that may be an item's, with the name of the item's test or file. */
type Claim = readonly [failure: RunCase, name: string];

/** Compares the run on the older source with that on the result, and attributes the new failures to items. */
class Comparison {
  readonly #runs: Readonly<Record<'result' | 'without', ProofRun>>;
  readonly #result: RunIndex;
  readonly #without: RunIndex;
  readonly #claims = new Map<ItemTests, readonly Claim[]>();
  /** The changes that each failure may belong to. */
  readonly #owners = new Map<RunCase, Set<string>>();
  /** The new failures that are neither a changed test nor a changed file. */
  readonly #unclaimed: readonly RunCase[];
  readonly #isAlone: boolean;

  constructor(items: readonly ItemTests[], runs: Readonly<Record<'result' | 'without', ProofRun>>) {
    this.#runs = runs;
    this.#result = new RunIndex(runs.result);
    this.#without = new RunIndex(runs.without);
    // A file may fail to load because of a helper that it imports.
    const helpers = items.filter((item) => listSupportFiles(item).some(isHelper)).map(changeOf);
    for (const item of items) {
      const claims: Claim[] = [];
      const claim = (failure: RunCase, name: string, others: readonly string[]): void => {
        claims.push([failure, name]);
        this.#owners.set(failure, new Set([...(this.#owners.get(failure) ?? []), changeOf(item), ...others]));
      };
      for (const test of item.tests) {
        const sharers = items.filter(({ shared }) => shared.includes(test.path)).map(changeOf);
        for (const failure of this.#without.casesOf(test).filter(isFailed)) claim(failure, test.name, sharers);
      }
      for (const path of item.files)
        for (const failure of this.#without.failuresOfFile(path)) claim(failure, path, helpers);
      this.#claims.set(item, claims);
    }
    const old = new Set(this.#result.failures.map(titleOf));
    this.#unclaimed = this.#without.failures.filter((one) => !this.#owners.has(one) && !old.has(titleOf(one)));
    this.#isAlone = new Set(items.filter(({ files }) => files.length > 0).map(changeOf)).size === 1;
  }

  /** Whether the older source passes exactly as many tests as the result, and fails none. */
  get hasWholeSuitePassed(): boolean {
    const { result, without } = this.#runs;
    return (
      without.hasPassed && result.counts.packages === undefined && isDeepStrictEqual(without.counts, result.counts)
    );
  }

  /** The names of the item's tests and files that fail only without the change, and that no other item has changed. */
  listOwnFailures(item: ItemTests): readonly string[] {
    const { result } = this.#runs;
    if (result.counts.failed > 0 && !isFullyRead(result)) return [];
    const failsAnyway = (name: string): boolean =>
      item.tests.some((test) => test.name === name && this.#result.casesOf(test).some(isFailed)) ||
      // The run of the result does not list the files that fail as a whole.
      (!result.hasPassed && item.files.includes(name));
    const claims = this.#claims.get(item) ?? [];
    const own = claims.flatMap(([failure, name]) => (this.#owners.get(failure)?.size === 1 ? name : []));
    // A changed table, snapshot or helper fails tests whose own text is unchanged. Other failures may be flaky tests.
    const indirect = this.#isAlone && result.hasPassed ? this.#unclaimed.filter((one) => mentions(item, one)) : [];
    return [...new Set(own.length > 0 ? own : indirect.map(({ name }) => name))].filter((name) => !failsAnyway(name));
  }

  /** Whether every failure has been read, and each is another item's or in another file. */
  isClearOf(item: ItemTests): boolean {
    const { without } = this.#runs;
    const isSuspect = this.#owners.values().some((owners) => owners.has(changeOf(item)));
    const isElsewhere = ({ file }: RunCase): boolean =>
      file !== undefined && !item.files.some((path) => posix.basename(path) === file);
    if (!isFullyRead(without) || !this.#unclaimed.every(isElsewhere) || isSuspect) return false;
    // Any test may read a changed fixture.
    return without.hasPassed || listSupportFiles(item).length === 0;
  }

  /** Whether a test that is not named as failed has run and passed on the older source. */
  hasPassed(test: ChangedTest, basis: 'name' | 'name-or-count'): boolean {
    const { result, without } = this.#runs;
    const [here, there] = [this.#without, this.#result].map((index) => index.casesOf(test));
    const [passed = 0, expected = 0] = [here, there].map(
      (all = []) => all.filter((one) => one.status === 'passed').length,
    );
    if (test.isLeft) return false;
    // A runner may stop at its first failure, after it has passed another test of the same name.
    if (passed > 0) return without.hasPassed || passed >= expected;
    if (basis === 'name' || here?.length !== 0) return false;
    if (hasLiteralTitle(test) ? namesAllTests(without) : !without.hasPassed) return false;
    if (without.counts.skipped > result.counts.skipped) return false;
    // A Go package that fails may have crashed before the test.
    const isComplete = result.counts.packages === undefined && totalOf(without.counts) >= totalOf(result.counts);
    return isComplete || (without.hasPassed && !test.isDoubtful);
  }
}

/** Whether a run has a name for each of its failures. A command that fails without any may have a failure that was not counted. */
function isFullyRead({ counts, hasPassed, isPartial, names }: ProofRun): boolean {
  return !isPartial && (names?.failed.length ?? 0) >= Math.max(counts.failed, hasPassed ? 0 : 1);
}

/** Identifies the change of an item. Items that have the same commits, such as duplicate issues, are one change. */
function changeOf({ commits }: ItemTests): string {
  return commits.join();
}

/** The changed files of an item that have none of its tests. */
function listSupportFiles({ files, tests }: ItemTests): readonly string[] {
  return files.filter((path) => !tests.some((test) => test.path === path));
}

function isHelper(path: string): boolean {
  return testFileKind(path) === 'support' && mayHaveTests(path);
}

function namesAllTests({ counts, isNamed }: TestResults): boolean {
  return isNamed && counts.packages === undefined;
}

function isFailed({ status }: RunCase): boolean {
  return status === 'failed';
}

/** The last part of a case's name, on which the text and the reports of a runner agree. */
function titleOf({ name }: RunCase): string {
  return name.split(/ > |::/).at(-1) ?? name;
}

/** Whether a case is in a file of the item, has its title there, or is named after one of the item's fixtures. */
function mentions({ files, texts }: ItemTests, one: RunCase): boolean {
  const title = titleOf(one).replace(/\[.*|(?<=^Test\w*)\/.*| - should panic$/, '');
  const isNamedAfter = (path: string): boolean =>
    one.file === posix.basename(path) ||
    titleOf(one)
      .split(/[^\w-]+/)
      .includes(posix.parse(path).name);
  return files.some(isNamedAfter) || (title !== '' && texts.some((text) => text.includes(title)));
}
