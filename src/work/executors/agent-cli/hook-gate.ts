/**
 * Lets a hook's shell tell this process when the hook begins and ends, and wait for the answer. It uses named pipes,
 * because sandboxes forbid sockets, and because a pipe in a read-only directory can be written.
 */

import { closeSync, constants, writeSync } from 'node:fs';
import { Socket } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { mkdir, openSync, rm, writeFile } from '#base/shell/files.ts';
import { failureOf, runProgram } from '#base/shell/program.ts';
import { shellWord } from '#base/values/shell-word.ts';
import { settingsError } from '../results/causes.ts';

/** What happens at a gate. Calls do not overlap. */
export interface GateListener {
  /** Called before each hook. */
  onEnter(): Promise<void>;
  /** Called when no hook is running any more. A hook that is killed counts as running. */
  onEmpty(): Promise<void>;
}

const MKFIFO_TIMEOUT_MS = 60_000;

/** The shell command that passes the gate in `directory`, and then runs `command`. If the gate is closed, it blocks. */
export function behindGate(directory: string, command: string): string {
  return `. ${shellWord(join(directory, 'gate'))} || exit 2; ( ${command}\n)`;
}

/**
 * Opens a gate in `directory`, which no task may write, and returns the function that closes it. If `listener` throws,
 * all further hooks are refused, and that function throws the error.
 *
 * @throws SwarmError BAD_INPUT if the pipes cannot be created.
 */
export async function openGate(directory: string, listener: GateListener): Promise<() => Promise<void>> {
  await rm(directory, { recursive: true, force: true });
  await mkdir(directory, { recursive: true, mode: 0o700 });
  await writeFile(join(directory, 'gate'), gateScript(directory));
  const run = { program: 'mkfifo', args: ['requests', 'enter', 'leave'], cwd: directory, timeoutMs: MKFIFO_TIMEOUT_MS };
  const { end, stderr } = await runProgram({
    ...run,
    signal: new AbortController().signal,
    environment: { PATH: process.env.PATH ?? '' },
  });
  const failure = failureOf(end, MKFIFO_TIMEOUT_MS);
  if (failure !== undefined) {
    const problem = `cannot protect your hooks: mkfifo failed in ${directory} (${stderr.trim() || failure.reason})`;
    throw settingsError({ problem, remedy: 'move the repository to a file system that has named pipes' });
  }
  const openPipe = (name: string): number => openSync(join(directory, name), constants.O_RDWR | constants.O_NONBLOCK);
  const requests = new Socket({ fd: openPipe('requests'), writable: false });
  const answers = { enter: openPipe('enter'), leave: openPipe('leave') };
  const lines = createInterface({ input: requests });
  const serve = async (): Promise<void> => {
    let running = 0;
    for await (const request of lines) {
      running = Math.max(0, running + (request === 'enter' ? 1 : -1));
      if (request === 'enter') await listener.onEnter();
      else if (running === 0) await listener.onEmpty();
      writeSync(request === 'enter' ? answers.enter : answers.leave, '\n');
    }
  };
  const served = serve().finally(() => {
    requests.destroy();
    for (const pipe of Object.values(answers)) closeSync(pipe);
  });
  // The returned function rethrows the error.
  served.catch(() => undefined);
  return async () => {
    lines.close();
    await served.finally(() => rm(directory, { recursive: true, force: true }));
  };
}

/**
 * The script that a hook's shell reads first. Opening a pipe for both directions never waits. The shell then keeps only
 * the reading end of the answers, so that `read` fails at once if this process is gone.
 */
function gateScript(directory: string): string {
  const pipes = shellWord(directory);
  return `raft_manager_ask() (
  exec 3<>${pipes}/"$1" 4<${pipes}/"$1" 3>&-
  echo "$1" 1<>${pipes}/requests
  read -r answer <&4 || { echo 'raft-manager could not prepare the scripts of this hook' >&2; exit 1; }
)
raft_manager_ask enter && trap 'raft_manager_ask leave || :' EXIT
`;
}
