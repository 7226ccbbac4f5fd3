/** Reads the runners for which one line is enough: a summary, or the message that they found no test. */

import type { TestCounts } from '#domain/task/evidence.ts';
import type { Format, FormatContext } from './format.ts';
import { summarised } from './results.ts';

const NO_TESTS: readonly (readonly [runner: string, message: RegExp])[] = [
  ['vitest', /^No test files found(?:,|$)/],
  ['jest', /^No tests found(?:,| related|$)/],
  ['mocha', /^Error: No test files found/],
  ['playwright', /^Error: No tests found/],
  ['gradle', /^ *> No tests found for given includes/],
  ['phpunit', /^No tests executed!/],
  ['maven', /^No tests to run\.$|^(?:Failed to execute goal .*)?No tests were executed!/],
  ['ctest', /^No tests were found/],
  ['dotnet', /^No test (?:is available|matches the given testcase filter)/],
  // The script that `npm init` writes, and none at all.
  ['npm', /^Error: no test specified|^npm (?:error|ERR!) Missing script: "/],
];

/**
 * The summary line of each runner. Its groups are `total` or `passed`, `failed` and `skipped`. A group whose name ends
 * in 2 is added to its namesake.
 */
const SUMMARIES: readonly (readonly [runner: string, summary: RegExp])[] = [
  ['rspec', /^(?<total>\d+) examples?, (?<failed>\d+) failures?(?:, (?<skipped>\d+) pending)?(?:,|$)/],
  [
    'minitest',
    /^(?<total>\d+) runs, \d+ assertions, (?<failed>\d+) failures, (?<failed2>\d+) errors, (?<skipped>\d+) skips$/,
  ],
  ['phpunit', /^OK \((?<passed>\d+) tests?, \d+ assertions?\)$/],
  [
    'phpunit',
    /^Tests: (?<total>\d+), Assertions: \d+(?:, Errors: (?<failed>\d+))?(?:, Failures: (?<failed2>\d+))?(?:, (?!Skipped|Incomplete)[A-Za-z ]+: \d+)*(?:, Skipped: (?<skipped>\d+))?(?:, Incomplete: (?<skipped2>\d+))?[,.]/,
  ],
  // Maven's line for each class continues with a duration, so only the total matches.
  [
    'maven',
    /^Tests run: (?<total>\d+), Failures: (?<failed>\d+), Errors: (?<failed2>\d+), Skipped: (?<skipped>\d+)(?:, Flakes: \d+)?$/,
  ],
  ['dotnet', /^\w+! +- Failed: +(?<failed>\d+), Passed: +(?<passed>\d+), Skipped: +(?<skipped>\d+), Total:/],
];

/** Rules out all other lines with one search. Groups lose their names, which must be unique. */
const ANY_MESSAGE = new RegExp(
  [...NO_TESTS, ...SUMMARIES].map(([, { source }]) => source.replaceAll(/\(\?<\w+>/g, '(?:')).join('|'),
);

export class SummaryFormat implements Format {
  readonly #context: FormatContext;

  constructor(context: FormatContext) {
    this.#context = context;
  }

  read(line: string): boolean {
    if (!ANY_MESSAGE.test(line)) return false;
    const [runner] = NO_TESTS.find(([, message]) => message.test(line)) ?? [];
    if (runner !== undefined) this.#context.emit(runner, summarised({}));
    for (const [name, summary] of SUMMARIES) {
      const groups = summary.exec(line)?.groups;
      if (groups !== undefined) this.#context.emit(name, summarised(countsOf(groups)));
    }
    return false;
  }
}

function countsOf(groups: Readonly<Record<string, string | undefined>>): TestCounts {
  const sum = (key: string): number => Number(groups[key] ?? 0) + Number(groups[`${key}2`] ?? 0);
  const [failed, skipped] = [sum('failed'), sum('skipped')];
  return { passed: Math.max(sum('passed'), sum('total') - failed - skipped), failed, skipped };
}
