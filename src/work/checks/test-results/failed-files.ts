/** Finds the test files that fail as a whole, usually because they do not load or compile. Runners do not count them as tests. */

import type { Checkout } from './checkout.ts';
import { copyString, LineSplitter } from './lines.ts';

const MAX_FILES = 1000;

/** What vitest, pytest and jest print about a test file that they could not load, in two consecutive lines. */
export const UNLOADED_FILE =
  /\n *FAIL .* \[ (\S+) \]$|\nERROR (\S+\.py)(?: - |$)|^ ?FAIL +(\S+).*\n +● Test suite failed to run/;

/** The messages of runners that continue with other files. Each matches two consecutive lines, and captures the file. */
const CONTINUING: readonly RegExp[] = [
  UNLOADED_FILE,
  /\nThis error originated in "([^"]+)" test file/,
  // The compiler of Go gives a column, and a test that fails does not.
  /(?:\n|"Action":"build-output","Output":")(?:\.\/)?([^\s:"]+_test\.go):\d+:\d+: /,
];

/** The messages of rustc, tsc, pytest and Node that end a run before its first test. Later, a test may have printed them. */
const FATAL: readonly RegExp[] = [
  /^error(?:\[E\d+\])?: .*\n +--> (\S+\.rs):\d+/,
  /\n([^\s(]+)\(\d+,\d+\): error TS\d+/,
  /\nImportError while loading conftest '(.+)'/,
  /^Require stack:\n- (\S+)$|\n.*Cannot find module '[^']*' imported from (\S+)$/,
  /\n(?: *Exception during run: )?file:\/\/(\S+):\d+$/,
];

/** Reads the output of a command as it arrives. */
export class FailedFileReader {
  readonly #lines: LineSplitter;
  readonly #continuing = new Set<string>();
  readonly #fatal = new Set<string>();
  #previous = '';

  constructor(checkout: Checkout) {
    this.#lines = new LineSplitter((line) => this.#read(checkout.relative(line)));
  }

  write(text: string): void {
    this.#lines.write(text);
  }

  /** Ends the output of a command that has failed, and returns the files. `tests` is the number of tests that it has reported. */
  end(tests: number): readonly string[] {
    this.#lines.end();
    return [...this.#continuing, ...(tests === 0 ? this.#fatal : [])];
  }

  #read(line: string): void {
    const pair = `${this.#previous}\n${line}`;
    const collect = (files: Set<string>, patterns: readonly RegExp[]): void => {
      const match = patterns.map((pattern) => pattern.exec(pair)).find((found) => found !== null);
      if (match !== undefined && files.size < MAX_FILES) files.add(copyString(match.slice(1).join('')));
    };
    collect(this.#continuing, CONTINUING);
    collect(this.#fatal, FATAL);
    this.#previous = line;
  }
}
