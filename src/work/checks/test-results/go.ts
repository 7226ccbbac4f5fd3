/**
 * Reads the output of `go test`. Without `-v` or `-json` it reports only packages and failures, so a package that
 * passes counts as one test.
 */

import { parseJson } from '#base/protocol/stored-format.ts';
import { parentsOf } from '#base/values/relative-path.ts';
import { tableAt } from '#base/values/table.ts';
import type { Format, FormatContext } from './format.ts';
import { SEPARATOR, Tally, type TestRun, type TestStatus, totalOf } from './results.ts';

const STATUS: ReadonlyMap<unknown, TestStatus> = new Map([
  ['pass', 'passed'],
  ['fail', 'failed'],
  ['skip', 'skipped'],
]);
/** The result of one test. It may start anywhere in a line, because a test's output may lack its last line end. */
const RESULT = /--- (PASS|FAIL|SKIP): (\S+) \([\d.]+s\)$/;
const PACKAGE = /^(ok {2}|FAIL|\? {3})\t(\S+)(?:\t(?:[\d.]+s|\(cached\))|[\t ]\[[a-z ]+\])/;
/** The line for a package without tests, as printed with `-cover` since Go 1.22. */
const PACKAGE_WITHOUT_TESTS = /^\t\S+\t+coverage: 0\.0% of statements/;
/** The most packages whose tests are collected at the same time. */
const MAX_OPEN_PACKAGES = 1000;

export class GoFormat implements Format {
  readonly #context: FormatContext;
  /**
   * The tests that are not yet reported, by package. Text output names the package after its tests, which are kept
   * under the empty name until then.
   */
  readonly #open = new Map<string, Tally>();
  #isRunning = false;

  constructor(context: FormatContext) {
    this.#context = context;
  }

  read(line: string): boolean {
    if (line.startsWith('{"') && line.includes('"Action":"')) return this.#readEvent(line);
    const [, outcome, test] = RESULT.exec(line) ?? [];
    const [, verdict, name] = PACKAGE.exec(line) ?? [];
    if (line.startsWith('=== RUN ')) this.#isRunning = true;
    else if (line === 'PASS' || line === 'FAIL') this.#isRunning = false;
    else if (test !== undefined) this.#add('', STATUS.get(outcome?.toLowerCase()), test);
    else if (name !== undefined) this.#readPackage(name, verdict?.trim(), line);
    else if (PACKAGE_WITHOUT_TESTS.test(line)) this.#context.emit('go test', new Tally());
    return this.#isRunning;
  }

  end(): void {
    for (const name of this.#open.keys()) this.#context.emit('go test', qualified(name, this.#take(name)));
  }

  #readPackage(name: string, verdict: string | undefined, line: string): void {
    const tests = this.#take('');
    this.#isRunning = false;
    if (verdict === 'ok' && totalOf(tests.counts) === 0 && !line.includes('[no tests to run]')) {
      tests.add('passed', name);
      this.#context.emit('go test (packages)', { counts: { ...tests.counts, packages: 1 }, tests: tests.tests });
    } else this.#finish(name, tests, verdict === 'FAIL' ? 'failed' : 'passed');
  }

  /**
   * Reads one event of `go test -json`; see `go doc test2json`. Actions other than pass, fail and skip, and other
   * programs' JSON, are left to the other formats.
   */
  #readEvent(line: string): boolean {
    const event = /"Action":"(?:pass|fail|skip)"/.test(line) ? tableAt(parseJson(line)) : undefined;
    const status = STATUS.get(event?.Action);
    if (status === undefined || typeof event?.Package !== 'string') return false;
    if (typeof event.Test === 'string') this.#add(event.Package, status, event.Test);
    else this.#finish(event.Package, this.#take(event.Package), status);
    return true;
  }

  #add(name: string, status: TestStatus | undefined, test: string): void {
    if (this.#open.size > MAX_OPEN_PACKAGES) this.end();
    const tests = this.#open.getOrInsertComputed(name, () => new Tally());
    if (status !== undefined) tests.add(status, test);
  }

  #take(name: string): Tally {
    const tests = this.#open.get(name) ?? new Tally();
    this.#open.delete(name);
    return tests;
  }

  #finish(name: string, tests: Tally, status: TestStatus): void {
    const run = qualified(name, tests);
    this.#context.emit('go test', run);
    if (status !== 'failed' || run.counts.failed > 0) return;
    // The package failed without a failed test, so it did not compile, or it crashed.
    const failure = new Tally();
    failure.add('failed', name);
    this.#context.emit('go test', failure);
  }
}

/** Puts the package before each name. Go passes a test whose subtests were all skipped; here it is skipped. */
function qualified(name: string, { counts, tests }: Tally): TestRun {
  const parents = new Set(tests.flatMap((test) => parentsOf(test.name)));
  const leaves = tests.filter((test) => test.status !== 'skipped' && !parents.has(test.name));
  const exercised = new Set(leaves.flatMap((test) => parentsOf(test.name)));
  const all = { ...counts };
  const named = tests.map((test) => {
    const isSkipped = test.status === 'passed' && parents.has(test.name) && !exercised.has(test.name);
    all.passed -= Number(isSkipped);
    all.skipped += Number(isSkipped);
    return {
      status: isSkipped ? 'skipped' : test.status,
      name: name === '' ? test.name : name + SEPARATOR + test.name,
    };
  });
  return { counts: all, tests: named };
}
