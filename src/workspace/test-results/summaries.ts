/** Runners of which only one line is read: a summary, or the message that they found no test. */

import type { Format, FormatContext } from './format.ts';
import { summarised } from './results.ts';

const NO_TESTS: readonly (readonly [runner: string, message: RegExp])[] = [
  ['vitest', /^No test files found(?:,|$)/],
  ['jest', /^No tests found(?:,| related|$)/],
  ['mocha', /^Error: No test files found/],
  ['playwright', /^Error: No tests found/],
  ['gradle', /^ *> No tests found for given includes/],
  ['phpunit', /^No tests executed!/],
  ['maven', /^\[(?:INFO|ERROR)\] .*No tests (?:to run\.|were executed!)/],
  ['ctest', /^No tests were found/],
  ['dotnet', /^No test (?:is available|matches the given testcase filter)/],
  // The script that `npm init` writes, and none at all.
  ['npm', /^Error: no test specified|^npm (?:error|ERR!) Missing script: "/],
];

export class SummaryFormat implements Format {
  readonly #context: FormatContext;

  constructor(context: FormatContext) {
    this.#context = context;
  }

  read(line: string): boolean {
    const [runner] = NO_TESTS.find(([, message]) => message.test(line)) ?? [];
    if (runner !== undefined) this.#context.emit(runner, summarised({}));
    return false;
  }
}
