/** Reads the `default`, `verbose` and `dot` reporters of vitest. Only `verbose` names the tests that passed. */

import { countsIn, type Format, type FormatContext } from './format.ts';
import { summarised, Tally } from './results.ts';

const WORDS = { passed: 'passed', failed: 'failed', skipped: 'skipped', todo: 'skipped', expected: 'skipped' } as const;
const RESULT = /^ ([✓↓□]|FAIL) +(\S.* > .*)$/;
const DETAILS = /(?: \d+ms)?(?: \(retry x\d+\))?(?: \(repeat x\d+\))?(?: \d+ MB heap used)?$/;

export class VitestFormat implements Format {
  readonly #context: FormatContext;
  #seen = new Tally();
  /** The name of the last failed test. A test with several errors is listed once for each. */
  #lastFailure: string | undefined;
  #isInTestOutput = false;
  /**
   * The number of failures that the last summary has counted, and that are still to be named. vitest lists failures on standard
   * error and the summary on standard output. Node queues each stream while their pipe is full, so the summary can overtake the list.
   */
  #awaited = 0;

  constructor(context: FormatContext) {
    this.#context = context;
  }

  read(line: string, previous: string): boolean {
    if (/^std(?:out|err) \| /.test(line)) this.#isInTestOutput = true;
    else if (line === '' || /^ (?:[✓❯↓×] |Test Files )/.test(line)) this.#isInTestOutput = false;
    if (this.#isInTestOutput) return true;
    const [, mark, name = ''] = RESULT.exec(line) ?? [];
    if (mark === 'FAIL') this.#addFailure(name);
    else if (mark !== undefined) this.#seen.add(mark === '✓' ? 'passed' : 'skipped', name.replace(DETAILS, ''));
    else if (/^ +Tests {2}/.test(line) && /^ +Test Files {2}/.test(previous)) {
      const counts = countsIn(line, WORDS);
      this.#context.emit('vitest', summarised(counts, this.#seen));
      this.#awaited = counts.failed - this.#seen.counts.failed;
      this.#seen = new Tally();
    } else if (line.startsWith(' RUN ')) this.forget();
    return false;
  }

  forget(): void {
    this.#seen = new Tally();
    this.#lastFailure = undefined;
    this.#awaited = 0;
  }

  #addFailure(name: string): void {
    if (name === this.#lastFailure) return;
    this.#lastFailure = name;
    if (this.#awaited <= 0) return this.#seen.add('failed', name);
    this.#awaited -= 1;
    const late = new Tally();
    late.add('failed', name);
    this.#context.emit('vitest', { ...summarised({}), tests: late.tests });
  }
}
