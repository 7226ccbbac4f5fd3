/** The contract of the readers of each runner's output, and what they share. */

import type { TestCounts } from '#domain/task/evidence.ts';
import type { Checkout } from './checkout.ts';
import { SEPARATOR, type TestRun, type TestStatus } from './results.ts';

export interface FormatContext {
  /** Reports a finished run. */
  emit(runner: string, run: TestRun): void;
  readonly checkout: Checkout;
  /** True if blank lines are missing from the output, as when pnpm passes on the output of a package. */
  readonly dropsBlankLines: boolean;
}

/** Reads the lines of one process, or of several that run one after another. */
export interface Format {
  /**
   * Reads one line. `line` has no colours, line end or checkout path; `previous` is the line before it.
   *
   * @returns true while a run is in progress whose tests may print anything. Other formats do not get those lines.
   */
  read(line: string, previous: string): boolean;
  /** Discards the names read so far, because they belonged to a run of another format. */
  forget?(): void;
  /** Reports what is still pending. */
  end?(): void;
}

/** Sums the items of a summary such as `2 failed, 3 passed` by the status of their word. Other words are ignored. */
export function countsIn(summary: string, words: Readonly<Record<string, TestStatus>>): TestCounts {
  const counts = { passed: 0, failed: 0, skipped: 0 };
  for (const [, count, word = ''] of summary.matchAll(/\b(\d{1,9}) ([a-z]+)/g)) {
    const status = Object.hasOwn(words, word) ? words[word] : undefined;
    if (status !== undefined) counts[status] += Number(count);
  }
  return counts;
}

/** Deeper suites do not appear in names. */
const MAX_DEPTH = 32;

/** The suites around the current line of a report that nests them by indentation. */
export class Outline {
  readonly #titles: { readonly indent: number; readonly title: string }[] = [];

  get isEmpty(): boolean {
    return this.#titles.length === 0;
  }

  /** Starts a suite, and ends those that are indented as far or further. */
  open(indent: number, title: string): void {
    this.close(indent);
    if (this.#titles.length < MAX_DEPTH) this.#titles.push({ indent, title });
  }

  /** Ends the suites that are indented by `indent` or further, and returns the title of the one at `indent`. */
  close(indent: number): string | undefined {
    const first = this.#titles.findIndex((one) => one.indent >= indent);
    const [closed] = first === -1 ? [] : this.#titles.splice(first);
    return closed?.indent === indent ? closed.title : undefined;
  }

  /** The full name of a test that is indented by `indent`. */
  nameOf(indent: number, title: string): string {
    return [...this.#titles.filter((one) => one.indent < indent).map((one) => one.title), title].join(SEPARATOR);
  }
}
