/** Decides from two runs of `verify` whether the tests of each item prove its change. */

import { posix } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { TestProof } from '#domain/item/item.ts';
import { type TestResults, totalOf } from '../test-results/results.ts';
import { FailureOwners, listSupportFiles } from './failure-owners.ts';
import type { BacklogTests, ChangedTest, ItemTests } from './item-tests.ts';
import { hasLiteralTitle, type RunCase, RunIndex } from './run-index.ts';
import type { UnrunTests } from './unrun-tests.ts';

/** The results of a run of `verify`, and whether the command has passed. */
export interface ProofRun extends TestResults {
  readonly hasPassed: boolean;
}

/** The runs of `verify` on the result and on the older source, and the tests that did not run on the result. */
interface Runs {
  readonly result: ProofRun;
  readonly unrun: UnrunTests;
  readonly without: ProofRun;
  /** Whether `without` has the tests of the result, and not those of an earlier commit. Only then can their totals be compared. */
  readonly hasSameTests: boolean;
}

/** `Runs`, in which a run that has given no results is undefined. */
type KnownRuns = Pick<Runs, 'hasSameTests'> & {
  readonly [Key in 'result' | 'unrun' | 'without']: Runs[Key] | undefined;
};

/** The proof of each item, by its id. `backlog` has all items whose tests the older source got. */
export function judgeProofs(
  backlog: BacklogTests,
  { hasSameTests, result, unrun, without }: KnownRuns,
): ReadonlyMap<string, TestProof> {
  const runs = result && unrun && without && { result, unrun, without, hasSameTests };
  const comparison = runs && new Comparison([...backlog.values()], runs);
  const judge = (item: ItemTests): TestProof => {
    if (item.files.length === 0) return { outcome: 'absent', names: [] };
    const ran = item.tests.filter((test) => !unrun?.certain.has(test));
    const missing = item.tests.filter((test) => unrun?.certain.has(test)).map(({ name }) => name);
    if (missing.length > 0 && ran.length === 0) return { outcome: 'not-run', names: missing };
    const failed = comparison?.listFailures(item) ?? [];
    if (failed.length > 0) return { outcome: 'fail-without', names: [...new Set(failed)] };
    const hasPassed = comparison?.isClearOf(item) && comparison.haveAllPassed(ran);
    return { outcome: hasPassed ? 'pass-without' : 'inconclusive', names: missing };
  };
  return new Map([...backlog].map(([id, item]) => [id, judge(item)]));
}

/** Compares the run on the older source with that on the result. */
class Comparison {
  readonly #runs: Runs;
  readonly #result: RunIndex;
  readonly #without: RunIndex;
  readonly #owners: FailureOwners;
  /** The titles of the tests that fail on the result too. */
  readonly #failing: ReadonlySet<string>;

  constructor(items: readonly ItemTests[], runs: Runs) {
    this.#runs = runs;
    this.#result = new RunIndex(runs.result);
    this.#without = new RunIndex(runs.without);
    this.#owners = new FailureOwners(items, this.#without);
    this.#failing = new Set(this.#result.failures.map(titleOf));
  }

  /** The names of the tests and files that fail only without the change of this item. */
  listFailures(item: ItemTests): readonly string[] {
    const { result } = this.#runs;
    if (result.counts.failed > 0 && !isFullyRead(result)) return [];
    // The run on the result does not name the files that fail as a whole, so it must have passed.
    const own = this.#owners
      .listOwn(item)
      .filter(({ failure, kind }) => (kind === 'file' ? result.hasPassed : !this.#failing.has(titleOf(failure))));
    return (own.length > 0 ? own : this.#listIndirectFailures(item)).map(({ name }) => name);
  }

  /**
   * The unchanged tests that fail because the only item of the run has changed their hook, helper or fixture. A failure that
   * nothing connects with the item may be a flaky test.
   */
  #listIndirectFailures(item: ItemTests): readonly RunCase[] {
    const hasOnlyTests = item.shared.length === 0 && listSupportFiles(item).length === 0;
    if (hasOnlyTests && item.tests.every((test) => this.#hasPassed(test))) return [];
    const { hasOneChange, unowned } = this.#owners;
    return hasOneChange && this.#runs.result.hasPassed ? unowned.filter((one) => isRelated(item, one)) : [];
  }

  /** Whether every failure has been read, and each is another item's, is in another file, or happens on the result too. */
  isClearOf(item: ItemTests): boolean {
    const { without } = this.#runs;
    const isUnrelated = (one: RunCase): boolean =>
      this.#failing.has(titleOf(one)) ||
      (one.file !== undefined && !item.files.some((path) => posix.basename(path) === one.file));
    if (!isFullyRead(without) || this.#owners.ownsAny(item) || !this.#owners.unowned.every(isUnrelated)) return false;
    // Any test that has failed may have read a changed fixture.
    return without.hasPassed || listSupportFiles(item).length === 0;
  }

  /** Whether all of `tests` have passed on the older source, except those that `verify` never collects. */
  haveAllPassed(tests: readonly ChangedTest[]): boolean {
    const { result, without } = this.#runs;
    const passed = tests.filter((test) => this.#hasPassed(test));
    if (passed.length === tests.length) return true;
    // With equal counts, the tests that have no result did not run on the result either.
    const hasSameCounts = this.#canCompareTotals && isDeepStrictEqual(without.counts, result.counts);
    return without.hasPassed && hasSameCounts && passed.length > 0 && !tests.some(({ isLeft }) => isLeft);
  }

  /** Whether a test has passed on the older source, as its name or else the counts show. */
  #hasPassed(test: ChangedTest): boolean {
    if (test.isLeft) return false;
    const cases = this.#without.casesOf(test);
    if (cases.length === 0) return this.#hasPassedUnnamed(test);
    const passed = countPassed(cases);
    // A runner that stops at its first failure may have passed only some rows of a table, or another test of that name.
    return passed > 0 && (this.#runs.without.hasPassed || passed >= countPassed(this.#result.casesOf(test)));
  }

  /** Whether a test that the run does not name has passed. Many runners name only failures. */
  #hasPassedUnnamed(test: ChangedTest): boolean {
    const { result, unrun, without } = this.#runs;
    // A known title would be in a complete list of names, and an unknown one may be that of any failure.
    if (hasLiteralTitle(test) ? this.#without.hasAllNames : !without.hasPassed) return false;
    if (unrun.possible.has(test) || without.counts.skipped > result.counts.skipped) return false;
    const hasRunAll = this.#canCompareTotals && totalOf(without.counts) >= totalOf(result.counts);
    return hasRunAll || (without.hasPassed && !test.isDoubtful);
  }

  /** Whether the counts of both runs are of the same tests. Without `-v`, Go counts packages instead. */
  get #canCompareTotals(): boolean {
    return this.#runs.hasSameTests && this.#runs.result.counts.packages === undefined;
  }
}

/** Whether a run has a name for each of its failures. A command that fails without any may have a failure that was not counted. */
function isFullyRead({ counts, hasPassed, isPartial, names }: ProofRun): boolean {
  return !isPartial && (names?.failed.length ?? 0) >= Math.max(counts.failed, hasPassed ? 0 : 1);
}

function countPassed(cases: readonly RunCase[]): number {
  return cases.filter(({ status }) => status === 'passed').length;
}

/** The last part of a case's name, on which the text and the reports of a runner agree. */
function titleOf({ name }: RunCase): string {
  return name.split(/ > |::/).at(-1) ?? name;
}

/** Whether a case is in a file of the item, has its title there, or is named after one of the item's fixtures. */
function isRelated({ files, texts }: ItemTests, one: RunCase): boolean {
  // The source has the title without pytest's parameters, Go's subtest and cargo's remark.
  const title = titleOf(one).replace(/\[.*|(?<=^Test\w*)\/.*| - should panic$/, '');
  const isNamedAfter = (path: string): boolean =>
    one.file === posix.basename(path) ||
    titleOf(one)
      .split(/[^\w-]+/)
      .includes(posix.parse(path).name);
  return files.some(isNamedAfter) || (title !== '' && texts.some((text) => text.includes(title)));
}
