/** Reads the terminal report of pytest at every verbosity. The report names the tests that passed with `-v`. */

import { countsIn, type Format, type FormatContext } from './format.ts';
import { summarised, Tally, type TestRun, type TestStatus, totalOf } from './results.ts';

const WORDS: Readonly<Record<string, TestStatus>> = {
  passed: 'passed',
  xpassed: 'passed',
  failed: 'failed',
  error: 'failed',
  errors: 'failed',
  skipped: 'skipped',
  xfailed: 'skipped',
};
const OUTCOMES: Readonly<Record<string, TestStatus>> = {
  PASSED: 'passed',
  XPASS: 'passed',
  SKIPPED: 'skipped',
  XFAIL: 'skipped',
};
const LETTERS: Readonly<Record<string, TestStatus>> = { '.': 'passed', X: 'passed', s: 'skipped', x: 'skipped' };

const SUMMARY = /^=+ ((?:\d|no tests ).*) in [\d.]+(?:s| seconds)(?: \([\d:]+\))? =+$/;
const QUIET_SUMMARY =
  /^((?:[1-9]\d* (?:x?passed|x?failed|skipped|deselected|errors?|tests? collected)|no tests ran)\b.*) in \d+\.\d\ds(?: \([\d:]+\))?$/;
const RESULT = /^([^\s:]+::.*) (PASSED|XPASS|SKIPPED|XFAIL)(?: \(.*\))?(?: +\[[ \d%/]+\])?$/;
const XDIST_RESULT = /^\[gw\d+\](?: \[[ \d%/]+\])? (PASSED|XPASS|SKIPPED|XFAIL) (.*)$/;
/** A line of the short summary. A failed subtest has its parameters after `SUBFAILED`, and its test may still be listed as passed. */
const FAILURE = /^(?:FAILED|ERROR|SUBFAILED[[(].*?[\])]) ([^\s:]+::[^\s[]+(?:\[.*?\])?)(?: - .*)?$/;
const PROGRESS = /^([.sxXFE]+) +\[ *(\d+)%\]$/;

export class PytestFormat implements Format {
  readonly #context: FormatContext;
  #seen = new Tally();
  #isRunning = false;
  /** The last summary of the session. Earlier ones were printed by tests. */
  #summary: TestRun | undefined;
  /** The counts from the progress lines. With `-qq` there is only a letter for each test. */
  #letters = { passed: 0, failed: 0, skipped: 0 };
  #hasAllLetters = false;

  constructor(context: FormatContext) {
    this.#context = context;
  }

  read(line: string): boolean {
    if (/^=+ test session starts =+$/.test(line)) {
      this.end();
      this.#isRunning = true;
    } else if (this.#isRunning || this.#summary !== undefined) this.#readSession(line);
    if (!this.#isRunning) this.#readQuiet(line);
    const failure = FAILURE.exec(line)?.[1];
    if (failure !== undefined) this.#seen.add('failed', failure);
    return this.#isRunning;
  }

  end(): void {
    if (this.#summary !== undefined) this.#context.emit('pytest', this.#summary);
    else if (totalOf(this.#letters) > 0) this.#context.emit('pytest', summarised(this.#letters, this.#seen));
    this.#reset();
  }

  #reset(): void {
    this.#seen = new Tally();
    this.#isRunning = false;
    this.#summary = undefined;
    this.#letters = { passed: 0, failed: 0, skipped: 0 };
    this.#hasAllLetters = false;
  }

  #readSession(line: string): void {
    const summary = SUMMARY.exec(line)?.[1];
    if (summary !== undefined) {
      this.#summary = summarised(countsIn(summary, WORDS), this.#seen);
      this.#isRunning = false;
      return;
    }
    const [, outcomeFirst, nameLast] = XDIST_RESULT.exec(line) ?? [];
    const [, name = nameLast, outcome = outcomeFirst] = RESULT.exec(line) ?? [];
    const status = OUTCOMES[outcome ?? ''];
    if (status !== undefined && name !== undefined) this.#seen.add(status, name.replace(/ <- \S+$/, ''));
  }

  #readQuiet(line: string): void {
    const [, letters, percent] = PROGRESS.exec(line) ?? [];
    const summary = QUIET_SUMMARY.exec(line)?.[1];
    if (letters !== undefined) {
      if (this.#hasAllLetters || this.#summary !== undefined) this.end();
      for (const letter of letters) this.#letters[LETTERS[letter] ?? 'failed'] += 1;
      this.#hasAllLetters = percent === '100';
    } else if (summary !== undefined) {
      if (this.#summary !== undefined) this.end();
      this.#summary = summarised(countsIn(summary, WORDS), this.#seen);
      this.end();
    }
  }
}
