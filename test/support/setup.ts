// Runs before every test file: seeds the property tests, chooses the temporary directory, and adds to each failure what is
// needed to investigate it.
import { configureGlobal } from 'fast-check';
import { afterEach, beforeEach, expect } from 'vitest';
import './byte-equality.ts';
import { IS_SAMPLE, SEED } from './seed.ts';
import { chooseTemporaryDirectory } from './temporary-directory.ts';
import { forgetWaits, pendingWaits } from './waits.ts';

configureGlobal({ seed: SEED });

chooseTemporaryDirectory(expect.getState().testPath ?? '');

beforeEach(forgetWaits);

// Precedes `onTestFinished`, which ends the processes that the test waits for.
afterEach(({ task: { file, result } }) => {
  const [error] = result?.errors ?? [];
  if (error === undefined) return;
  const waits = error.message.startsWith('Test timed out') ? pendingWaits() : [];
  const variables = `TEST_SEED=${SEED}${IS_SAMPLE ? ' TEST_SAMPLE=1' : ''}`;
  error.message = [
    error.message,
    ...waits.map((what) => `still waiting for: ${what}`),
    `repeat with: ${variables} npx vitest run --project ${file.projectName} ${file.name}`,
  ].join('\n');
  // The JSON report has only the stack, and that of a timeout does not start with its message.
  const frames = (error.stack ?? '').split('\n').filter((line) => /^\s+at /.test(line));
  error.stack = [`${error.name}: ${error.message}`, ...frames].join('\n');
});
