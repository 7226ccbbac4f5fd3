import { isatty } from 'node:tty';
import { ignoreHangup } from '#base/shell/hangup.ts';
import { takeEnvironment } from '#base/shell/own-environment.ts';
import { reportError } from './exit.ts';

/** Runs the main function of a process: receives its environment first, and turns an error into a message and an exit code. */
export async function start(main: () => Promise<unknown>): Promise<void> {
  // As under `nohup`. This cannot wait for the signal, because a terminal that has hung up no longer counts as one.
  if (![0, 1, 2].some(isatty)) ignoreHangup();
  takeEnvironment();
  try {
    await main();
  } catch (error) {
    reportError(error);
  }
}
