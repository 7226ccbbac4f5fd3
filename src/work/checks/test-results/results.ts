/** What a run of `verify` says about its tests. */

import type { TestCounts } from '#domain/task/evidence.ts';
import { copyString } from './lines.ts';

export type TestStatus = Exclude<keyof TestCounts, 'packages'>;

const STATUSES: readonly TestStatus[] = ['passed', 'failed', 'skipped'];

export interface TestResults {
  /**
   * The sums over all runners. Tests that are marked as to do or expected to fail count as skipped, and errors count as
   * failures.
   */
  readonly counts: TestCounts;
  /**
   * The names of the runners, such as `vitest`, in alphabetical order. Those that found no test are listed only if none
   * found any.
   */
  readonly runners: readonly string[];
  /**
   * The names of the tests by status, in order of appearance, which can differ between runs. A list may be partial, and
   * has a name once for every test with that name. Absent if no test is named.
   */
  readonly names?: Readonly<Record<TestStatus, readonly string[]>>;
  /** The packages of a workspace that are the first part of names. Absent if there are none. */
  readonly scopes?: readonly string[];
  /** True if `names` has every passed test. */
  readonly isNamed: boolean;
  /** Set if the output of some tests was hidden, so the counts cannot be compared with those of another run. */
  readonly isPartial?: true;
}

interface NamedTest {
  readonly status: TestStatus;
  readonly name: string;
}

/** Separates package, file, suite and test in a name. */
export const SEPARATOR = ' > ';

/** The most test names that are kept. Further tests are only counted. */
const MAX_NAMES = 100_000;
const MAX_NAME_CHARS = 500;

export function totalOf({ passed, failed, skipped }: TestCounts): number {
  return passed + failed + skipped;
}

/** Counts tests, and keeps a bounded number of their names. */
export class Tally {
  readonly counts: Record<TestStatus, number> = { passed: 0, failed: 0, skipped: 0 };
  readonly tests: NamedTest[] = [];

  add(status: TestStatus, name: string): void {
    this.counts[status] += 1;
    if (this.tests.length < MAX_NAMES) this.tests.push({ status, name: copyString(name.slice(0, MAX_NAME_CHARS)) });
  }

  /** Adds the counts and names of `other`, and puts `prefix` before each name. */
  addAll(other: TestRun, prefix = ''): void {
    for (const status of STATUSES) this.counts[status] += other.counts[status];
    for (const { status, name } of other.tests.slice(0, MAX_NAMES - this.tests.length)) {
      this.tests.push({ status, name: prefix + name });
    }
  }
}

/** One invocation of a runner. */
export interface TestRun {
  readonly counts: TestCounts;
  readonly tests: readonly NamedTest[];
}

/**
 * A run with the counts of a runner's summary and the names in `seen`. If a status has more names than the summary
 * counts, its names are dropped, because some of them are output of the tests.
 */
export function summarised(counts: Partial<TestCounts>, seen = new Tally()): TestRun {
  const all = { passed: 0, failed: 0, skipped: 0, ...counts };
  return { counts: all, tests: seen.tests.filter(({ status }) => seen.counts[status] <= all[status]) };
}

/** Adds up the runs of one `verify`. */
export class Totals {
  readonly #tally = new Tally();
  readonly #runners = new Set<string>();
  readonly #emptyRunners = new Set<string>();
  readonly #scopes = new Set<string>();
  #packages = 0;

  /** Adds one run. `scope` is the package that qualifies the names, or empty. */
  add(runner: string, run: TestRun, scope = ''): void {
    (totalOf(run.counts) > 0 ? this.#runners : this.#emptyRunners).add(runner);
    if (scope !== '' && run.tests.length > 0) this.#scopes.add(scope);
    this.#packages += run.counts.packages ?? 0;
    this.#tally.addAll(run, scope === '' ? '' : scope + SEPARATOR);
  }

  /** The results of all runs together. Undefined if no run was added. */
  get results(): TestResults | undefined {
    const runners = [...(this.#runners.size > 0 ? this.#runners : this.#emptyRunners)].sort();
    if (runners.length === 0) return undefined;
    const { counts, tests } = this.#tally;
    const named = (wanted: TestStatus) => tests.filter(({ status }) => status === wanted).map(({ name }) => name);
    const names = { passed: named('passed'), failed: named('failed'), skipped: named('skipped') };
    const isNamed = names.passed.length === counts.passed;
    const packages = this.#packages;
    return {
      counts: { ...counts, ...(packages > 0 && { packages }) },
      runners,
      isNamed,
      ...(tests.length > 0 && { names }),
      ...(this.#scopes.size > 0 && { scopes: [...this.#scopes] }),
    };
  }
}
