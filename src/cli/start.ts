import { takeEnvironment } from '../shell/own-environment.ts';
import { reportError } from './exit.ts';

/** Runs the main function of a process: receives its environment first, and turns an error into a message and an exit code. */
export async function start(main: () => Promise<unknown>): Promise<void> {
  takeEnvironment();
  try {
    await main();
  } catch (error) {
    reportError(error);
  }
}
