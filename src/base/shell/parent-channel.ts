/** Sends a message to the parent process. Does nothing if there is no IPC channel, or if the parent has exited. */
export function sendToParent(message: object): void {
  // Without a callback, the error of a closed channel would be an uncaught exception.
  process.send?.(message, () => undefined);
}
