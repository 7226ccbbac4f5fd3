import { type RunnerTask, type RunnerTestCase, TestRunner } from 'vitest';

/** Kept on the test itself, because an isolated test file gets another copy of this module than the runner. */
type AbortableTest = RunnerTestCase & { context: { abort?: (error: Error) => void } };

/** Vitest's runner, with tests that can be failed from outside, whatever they are waiting for. */
// biome-ignore lint/style/noDefaultExport: Vitest loads the default export.
export default class AbortingRunner extends TestRunner {
  runTask(task: RunnerTask): Promise<void> {
    const test = task as AbortableTest;
    return new Promise((resolve, reject) => {
      test.context.abort = reject;
      Promise.resolve(TestRunner.getTestFn(test)()).then(resolve, reject);
    });
  }
}

/** Returns a function that fails the current test immediately. It has no effect once that test has ended. */
export function testAborter(): (error: Error) => void {
  const test = TestRunner.getCurrentTest<AbortableTest | undefined>();
  return (error) => test?.context.abort?.(error);
}
