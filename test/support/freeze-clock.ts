import { onTestFinished, vi } from 'vitest';

/**
 * Stops `performance.now()`, so that a short deadline cannot expire on a busy machine. The clock resumes when the
 * returned function is called, or at the end of the test.
 */
export function freezeClock(): () => void {
  // A whole number keeps differences exact.
  const clock = vi.spyOn(performance, 'now').mockReturnValue(Math.ceil(performance.now()));
  const resume = (): void => clock.mockRestore();
  onTestFinished(resume);
  return resume;
}
