/** Reads test results from the output of a command, which may run several runners in several packages. */

import type { Format, FormatContext } from './format.ts';
import { LineSplitter } from './lines.ts';
import { NodeSpecFormat } from './node-test.ts';
import { type TestResults, Totals } from './results.ts';
import { SummaryFormat } from './summaries.ts';
import { TapFormat } from './tap.ts';

const FORMATS = [TapFormat, NodeSpecFormat, SummaryFormat];

export class TestOutputReader {
  readonly #totals = new Totals();
  readonly #lines = new LineSplitter((line) => this.#read(line));
  readonly #formats: Format[];
  readonly #root: string;
  #previous = '';

  constructor(root: string) {
    const context: FormatContext = { emit: (runner, run) => this.#totals.add(runner, run), isTestScript: () => false };
    this.#formats = FORMATS.map((Reader) => new Reader(context));
    this.#root = root;
  }

  write(text: string): void {
    this.#lines.write(text);
  }

  /** Undefined if the output is not that of a known runner. */
  end(): TestResults | undefined {
    this.#lines.end();
    for (const format of this.#formats) format.end?.();
    return this.#totals.results;
  }

  #read(raw: string): void {
    const line = raw.replaceAll(`${this.#root}/`, '');
    this.#formats.some((format) => format.read(line, this.#previous));
    this.#previous = line;
  }
}
