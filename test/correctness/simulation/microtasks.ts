/**
 * Runs all promise callbacks that are due, as the event loop does after each callback. So what one event starts ends
 * before the next event, and a run of many events is one turn of the real event loop.
 *
 * Does nothing when it is called from a promise callback itself. Node has no documented function for this.
 */
export const runMicrotasks = (process as unknown as { readonly _tickCallback: () => void })._tickCallback;
