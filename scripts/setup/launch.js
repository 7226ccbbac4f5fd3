// Decides what a command does while the plugin or checkout is not set up. Hooks and the commit guard must not hold up the
// user's work, so they report that nothing was checked and succeed. Every other command waits for the setup.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { accessSync, constants } from 'node:fs';
import { text } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { root } from '../root.js';
import { isLocked } from './lock.js';
import { failureMessage, hasPackages, isReady, lastFailure, reasonOf, SETUP_COMMAND, SETUP_SCRIPT } from './state.js';

/** How long a hook waits when only the build is missing, which takes a few seconds. Its timeout is 10 s. */
const BUILD_WAIT_MS = 4_000;
const POLL_MS = 100;
/** After a failure, hooks do not start another attempt for this long. */
const RETRY_AFTER_MS = 60_000;

/** Returns true if the command in `args` can run. Otherwise it has printed the reason and set the exit code. */
export async function ensureSetUp(args) {
  const [command] = args;
  const prepare = command === 'hook' || command === 'guard' ? setUpInBackground : setUpAndWait;
  const problem = await prepare().catch((error) => failureMessage(reasonOf(error)));
  if (problem === undefined) return true;
  if (command === 'hook') {
    const systemMessage = `raft-manager: ${await eventName()} is not guarded: ${problem}`;
    console.log(JSON.stringify({ systemMessage }));
  } else if (command === 'guard') {
    console.error(`raft-manager: reservations were not checked: ${problem}`);
    if (args.includes('--json')) console.log(JSON.stringify({ checked: false, refused: [] }));
  } else {
    console.error(`raft-manager: ${problem}`);
    process.exitCode = 1;
  }
  return false;
}

/** Returns why the program cannot run, or undefined if it can. */
async function setUpAndWait() {
  if (isReady()) return undefined;
  accessSync(root, constants.W_OK);
  if (!hasPackages()) console.error(`raft-manager: installing dependencies in ${root}`);
  const startedAt = Date.now();
  await once(startSetup(), 'exit');
  if (isReady()) return undefined;
  const failure = lastFailure();
  return failureMessage(failure !== undefined && failure.at >= startedAt ? failure.reason : 'it was interrupted');
}

/** Returns why the program cannot run yet, or undefined if it can. */
async function setUpInBackground() {
  if (isReady()) return undefined;
  accessSync(root, constants.W_OK);
  const failure = lastFailure();
  const mayRetry = failure === undefined || Date.now() - failure.at > RETRY_AFTER_MS;
  if (mayRetry && !isLocked()) startSetup().unref();
  if (failure !== undefined) return failureMessage(failure.reason);
  // `performance.now()` counts from the start of this process.
  while (performance.now() < BUILD_WAIT_MS && hasPackages() && !isReady()) await delay(POLL_MS);
  return isReady() ? undefined : `setup is still running in the background. To wait for it, run: ${SETUP_COMMAND}`;
}

/** Detached, so that the setup continues when Claude Code stops waiting for a hook or for the MCP server. */
function startSetup() {
  return spawn(process.execPath, [SETUP_SCRIPT], { cwd: root, detached: true, stdio: 'ignore' });
}

async function eventName() {
  return /"hook_event_name"\s*:\s*"(\w+)"/.exec(await text(process.stdin))?.[1] ?? 'this event';
}
