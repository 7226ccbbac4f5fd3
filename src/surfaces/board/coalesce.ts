/**
 * Wraps `work` so that it never runs concurrently. Calls during a run share one further run, because the one in progress
 * may have read its data before them.
 */
export function coalesce(work: () => Promise<void>): () => Promise<void> {
  let running: Promise<void> | undefined;
  let queued: Promise<void> | undefined;
  const again = (): Promise<void> => {
    queued = undefined;
    return call();
  };
  const call = (): Promise<void> => {
    if (running === undefined) {
      running = work().finally(() => {
        running = undefined;
      });
      return running;
    }
    queued ??= running.then(again, again);
    return queued;
  };
  return call;
}
