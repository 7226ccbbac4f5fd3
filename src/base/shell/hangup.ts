/** What SIGHUP means to this process. `nohup` ignores the signal, but Node restores its default action when it starts. */

const ignore = (): void => undefined;

/** Ignores SIGHUP until the process exits. The exit hooks of libraries leave a signal alone that has another listener. */
export function ignoreHangup(): void {
  process.on('SIGHUP', ignore);
}

export function isHangupIgnored(): boolean {
  return process.listeners('SIGHUP').includes(ignore);
}

/** The signals that ask this process to stop. */
export function stopSignals(): readonly NodeJS.Signals[] {
  return isHangupIgnored() ? ['SIGINT', 'SIGTERM'] : ['SIGINT', 'SIGTERM', 'SIGHUP'];
}
