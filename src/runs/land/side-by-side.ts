/** Runs the trials of several items at a time, unless a server of one could answer the tests of another. */

import { hasCode } from '#base/errors/errors.ts';
import { sleep } from '#base/time/abortable-wait.ts';
import type { Millis } from '#base/values/ids.ts';
import type { RunPlace } from '#work/git/place.ts';
import { hasCheckOnFixedPort } from '#work/worktree/steps/held-ports.ts';

const SAMPLE_INTERVAL_MS: Millis = 250;

/**
 * Calls `run` for each of `subjects`, `jobs` at a time. When a check is seen to listen on a fixed port, the calls in
 * progress are aborted, and no further one starts.
 *
 * @throws the first error of a call, other than that of being aborted, after the others have ended.
 */
export async function runSideBySide<Subject>(
  subjects: readonly Subject[],
  { jobs, place }: { readonly jobs: number; readonly place: RunPlace },
  run: (subject: Subject, at: number, stop: AbortSignal) => Promise<void>,
): Promise<void> {
  const stop = new AbortController();
  const [waiting, errors] = [subjects.entries(), [] as unknown[]];
  const onError = (error: unknown): void => {
    if (!stop.signal.aborted || !hasCode(error, 'STOPPED')) errors.push(error);
    stop.abort();
  };
  const work = async (): Promise<void> => {
    for (const [at, subject] of waiting) if (!stop.signal.aborted) await run(subject, at, stop.signal);
  };
  const watch = async (): Promise<void> => {
    while (!stop.signal.aborted && !(await hasCheckOnFixedPort(place))) await sleep(SAMPLE_INTERVAL_MS, stop.signal);
    stop.abort();
  };
  const watching = watch().catch(onError);
  await Promise.all(Array.from({ length: jobs }, () => work().catch(onError)));
  stop.abort();
  await watching;
  if (errors.length > 0) throw errors[0];
}
