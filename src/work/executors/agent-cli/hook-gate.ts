/**
 * Lets a hook's shell tell this process when the hook begins and ends, and wait for the answer. It uses named pipes,
 * because sandboxes forbid sockets, and because a pipe in a read-only directory can be written.
 */

import { closeSync, constants, readSync } from 'node:fs';
import { Socket } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { ifCode, orElse } from '#base/errors/errors.ts';
import { mkdir, openSync, rm, rmSync, writeFile, writeFileSync } from '#base/shell/files.ts';
import { failureOf, runProgram } from '#base/shell/program.ts';
import { shellWord } from '#base/values/shell-word.ts';
import { settingsError } from '../results/causes.ts';

/** What happens at a gate. Calls do not overlap. */
interface GateListener {
  /** Called before each hook. The text that it returns is added to the errors of a hook that fails. */
  onEnter(): Promise<string>;
  /** Called when the last of the running hooks has ended or was killed. */
  onEmpty(): Promise<void>;
}

const MKFIFO_TIMEOUT_MS = 60_000;

/** How often the gate looks for hooks that were killed, and so could not say that they have ended. */
const KILL_CHECK_MS = 50;

/** How often a hook looks for its answer, at intervals of 10 ms. It must give up before the client's timeout of a minute. */
const MAX_POLLS = 3_000;

/**
 * The shell command that passes the gate in `directory`, and then runs `command`. If the gate is closed, it exits with 2,
 * the only code that blocks. A failing `.` or `exec` ends a POSIX shell with a code of its choice, so a trap sets the code
 * until the gate replaces it.
 */
export function behindGate(directory: string, command: string): string {
  return `trap 'exit 2' EXIT; . ${shellWord(join(directory, 'gate'))} || exit 2; ( ${command}\n) 9>&-`;
}

/**
 * Opens a gate in `directory`, which no task may write, and returns the function that closes it. If `listener` throws,
 * all further hooks are refused, and that function throws the error.
 *
 * @throws SwarmError BAD_INPUT if the pipes cannot be created.
 */
export async function openGate(directory: string, listener: GateListener): Promise<() => Promise<void>> {
  await createGateFiles(directory);
  const { O_NONBLOCK, O_RDONLY, O_RDWR } = constants;
  const requests = new Socket({ fd: openSync(join(directory, 'requests'), O_RDWR | O_NONBLOCK) });
  const running = openSync(join(directory, 'running'), O_RDONLY | O_NONBLOCK);
  // Each hook holds this pipe open, so it is at its end only when none is running.
  const isEmpty = (): boolean => orElse(() => readSync(running, Buffer.alloc(1)), ifCode('EAGAIN')) === 0;
  const lines = createInterface({ input: requests });
  let isEntered = false;
  const timer = setInterval(() => isEntered && isEmpty() && lines.emit('line', ''), KILL_CHECK_MS);
  const enter = async (id: string): Promise<void> => {
    const text = await listener.onEnter();
    isEntered = true;
    answer(directory, { id, text, request: 'enter' });
  };
  const leave = async (id: string | undefined): Promise<void> => {
    if (isEntered && isEmpty()) {
      isEntered = false;
      await listener.onEmpty();
    }
    if (id !== undefined) answer(directory, { id, text: '', request: 'leave' });
  };
  const serve = async (): Promise<void> => {
    for await (const line of lines) {
      const [, request, id] = /^(enter|leave)-(\d+)$/.exec(line) ?? [];
      await (request === 'enter' && id !== undefined ? enter(id) : leave(id));
    }
  };
  const served = serve().finally(async () => {
    clearInterval(timer);
    requests.destroy();
    closeSync(running);
    await rm(join(directory, 'gate'), { force: true });
  });
  // The returned function rethrows the error.
  served.catch(() => undefined);
  return async () => {
    lines.close();
    await served.finally(() => rm(directory, { recursive: true, force: true }));
  };
}

/** Answers the request of the process `id`, and removes the previous answer, because a later hook may have the same id. */
function answer(directory: string, { id, request, text }: Record<'id' | 'request' | 'text', string>): void {
  for (const earlier of ['enter', 'leave']) rmSync(join(directory, `${earlier}-${id}`), { force: true });
  writeFileSync(join(directory, `${request}-${id}`), text);
}

async function createGateFiles(directory: string): Promise<void> {
  await rm(directory, { recursive: true, force: true });
  await mkdir(directory, { recursive: true, mode: 0o700 });
  await writeFile(join(directory, 'gate'), gateScript(shellWord(directory)));
  const { end, stderr } = await runProgram({
    program: 'mkfifo',
    args: ['requests', 'running'],
    cwd: directory,
    environment: { PATH: process.env.PATH ?? '' },
    timeoutMs: MKFIFO_TIMEOUT_MS,
    signal: new AbortController().signal,
  });
  const failure = failureOf(end, MKFIFO_TIMEOUT_MS);
  if (failure === undefined) return;
  const problem = `cannot protect your hooks: mkfifo failed in ${directory} (${stderr.trim() || failure.reason})`;
  throw settingsError({ problem, remedy: 'move the repository to a file system that has named pipes' });
}

/**
 * The script that a hook's shell reads first; `gate` is the quoted directory. Opening a pipe for both directions never
 * waits. The answer to a request is a file with its name, so no other hook can take it.
 */
function gateScript(gate: string): string {
  return `raft_manager_ask() (
  echo "$1-$$" 1<>${gate}/requests
  polls=0
  until [ -e ${gate}/"$1-$$" ]; do
    polls=$((polls + 1))
    [ -e ${gate}/gate ] && [ $polls -lt ${MAX_POLLS} ] && sleep 0.01 && continue
    echo 'raft-manager could not prepare the scripts of this hook' >&2
    exit 1
  done
)
raft_manager_leave() {
  [ "$1" = 0 ] || cat ${gate}/"enter-$$" >&2
  exec 9>&-
  raft_manager_ask leave || :
}
exec 9<>${gate}/running
raft_manager_ask enter && trap 'raft_manager_leave $?' EXIT
`;
}
