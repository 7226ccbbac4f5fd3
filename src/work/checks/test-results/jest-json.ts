/** Reads the report of `jest --json`. */

import * as z from 'zod';
import type { Checkout } from './checkout.ts';
import { SEPARATOR, Tally, type TestRun } from './results.ts';

const test = z.object({ ancestorTitles: z.array(z.string()), status: z.string(), title: z.string() });
const report = z.object({
  testResults: z.array(z.object({ assertionResults: z.array(test), name: z.string(), status: z.string() })),
});

/** The tests of a report. A file that has failed without a failed test counts as one. @throws if the text is no such report. */
export function parseJestReport(text: string, checkout: Checkout): TestRun {
  const tally = new Tally();
  for (const { assertionResults: tests, name, status } of report.parse(JSON.parse(text)).testResults) {
    const file = checkout.relative(name);
    for (const { ancestorTitles, status: own, title } of tests)
      tally.add(
        own === 'passed' || own === 'failed' ? own : 'skipped',
        [file, ...ancestorTitles, title].join(SEPARATOR),
      );
    if (status === 'failed' && !tests.some((one) => one.status === 'failed')) tally.add('failed', file);
  }
  return tally;
}
