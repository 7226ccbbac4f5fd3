/** Output of real test runners, from test/fixtures/runners. */

import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { Checkout } from '#work/checks/test-results/checkout.ts';
import { TestOutputReader } from '#work/checks/test-results/output.ts';
import type { TestResults } from '#work/checks/test-results/results.ts';

const OUTPUT = fileURLToPath(new URL('../../../../fixtures/runners/output/', import.meta.url));

export function recorded(name: string): string {
  const [runner] = name.split(/[^a-z]/);
  return readFileSync(`${OUTPUT}${runner}/${name}.txt`, 'utf8');
}

/** The checkout of the recordings, with the files that node:test reports in place of tests. */
export class RecordedCheckout extends Checkout {
  constructor() {
    super('/checkout');
  }

  override read(path: string): string | undefined {
    if (path === 'test/blank.test.js') return '// Nothing yet.\n';
    return /^test\/(?:math|text)\.test\.js$/.test(path) ? "const { it } = require('node:test');\n" : undefined;
  }
}

export function resultsOf(output: string, chunkChars = output.length): TestResults | undefined {
  const reader = new TestOutputReader(new RecordedCheckout());
  for (let start = 0; start < output.length; start += chunkChars) reader.write(output.slice(start, start + chunkChars));
  return reader.end();
}

/** The names of all recordings of a runner's output. */
export const NAMES = readdirSync(OUTPUT)
  .flatMap((runner) => readdirSync(`${OUTPUT}${runner}`))
  .map((file) => file.replace(/\.txt$/, ''))
  .filter((name) => !name.startsWith('report-'));
