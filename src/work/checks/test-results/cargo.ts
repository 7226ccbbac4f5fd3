/** Reads the output of Rust's test harness, which `cargo test` runs for each target. It names only failures with `--quiet`. */

import { countsIn, type Format, type FormatContext } from './format.ts';
import { SEPARATOR, summarised, Tally, totalOf } from './results.ts';

const WORDS = { passed: 'passed', measured: 'passed', failed: 'failed', ignored: 'skipped' } as const;
const RESULT = /^test (.+?) \.\.\. (ok|FAILED|ignored)\b/;
const QUIET_FAILURE = /^(.+) --- (FAILED)$/;

export class CargoFormat implements Format {
  readonly #context: FormatContext;
  #seen = new Tally();
  /** The source file of the target, with a separator. Empty for documentation tests, whose names have their file. */
  #prefix = '';
  /** The number of tests that the running target has announced. */
  #announced: number | undefined;

  constructor(context: FormatContext) {
    this.#context = context;
  }

  read(line: string, previous: string): boolean {
    const target = /^ +(?:Running (?:unittests )?(\S+\.rs) \(|Doc-tests \S+$)/.exec(line);
    const announced = /^running (\d+) tests?$/.exec(line)?.[1];
    if (target !== null || line.startsWith('error: test failed')) {
      this.end();
      this.#prefix = target?.[1] === undefined ? '' : target[1] + SEPARATOR;
    } else if (this.#announced !== undefined) this.#readTest(line);
    else if (announced !== undefined && (previous === '' || this.#context.dropsBlankLines)) {
      this.#announced = Number(announced);
    }
    return this.#announced !== undefined;
  }

  /** Reports the tests that were read without a summary, which a target that crashes does not print. */
  end(): void {
    if (totalOf(this.#seen.counts) > 0) this.#context.emit('cargo test', this.#seen);
    this.#seen = new Tally();
    this.#announced = undefined;
  }

  #readTest(line: string): void {
    const [, name, outcome] = RESULT.exec(line) ?? QUIET_FAILURE.exec(line) ?? [];
    if (name !== undefined) {
      const status = outcome === 'ok' ? 'passed' : 'failed';
      // The line of a documentation test changes with every edit above it.
      this.#seen.add(outcome === 'ignored' ? 'skipped' : status, this.#prefix + name.replace(/ \(line \d+\)/, ''));
    } else if (line.startsWith('test result: ')) {
      const counts = countsIn(line, WORDS);
      if (totalOf(counts) !== this.#announced) return;
      this.#context.emit('cargo test', summarised(counts, this.#seen));
      this.#seen = new Tally();
      this.#announced = undefined;
    }
  }
}
