const pending = new Map<Promise<unknown>, () => string>();

/** Returns `event`. If the test times out before it settles, the failure names what the test waited for. */
export function waitFor<T>(describe: () => string, event: Promise<T>): Promise<T> {
  const finish = (): void => void pending.delete(event);
  pending.set(event, describe);
  event.then(finish, finish);
  return event;
}

/** Describes the waits that have not finished, oldest first. */
export function pendingWaits(): readonly string[] {
  return [...pending.values()].map((describe) => describe());
}

/** Waits that an earlier test has left behind say nothing about the next one. */
export function forgetWaits(): void {
  pending.clear();
}
