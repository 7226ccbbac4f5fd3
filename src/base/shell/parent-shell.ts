import { accessSync, constants as files, realpathSync, statSync } from 'node:fs';
import { Socket } from 'node:net';
import { resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { ifSystemError, invariant, isCode, isSystemError, orElse } from '../errors/errors.ts';
import { shellWord } from '../values/shell-word.ts';
import { openSync } from './files.ts';
import { reportSession } from './processes.ts';
import { type SpawnError, type Spawned, spawnPlain } from './spawn.ts';
import { couldNotStart, type Exit, killedBy, type NotStarted, type Start, type Started } from './started.ts';

/**
 * Builds the script of the parent shell. On Linux each program that may run a script is the only child of a bash,
 * which does two things that Node cannot:
 *
 * - It creates pipes. Node's "pipes" are sockets, and Linux cannot open a socket as `/dev/stdout`. This process opens the
 *   other ends through /proc, so no output passes through the shell or the disk.
 * - It sees real-time signals, after which Node reports exit code 0.
 *
 * macOS needs neither: it opens `/dev/stdout` by duplicating the descriptor, and has no real-time signals.
 *
 * The arguments are the program's name, its path and its own arguments. The shell prints `pid N`, starts the program when
 * it has read a line, and finally prints `status N`. The script works with bash 4.4 to 5.2.
 */
function scriptFor({ environment, input }: Start): string {
  const { POSIXLY_CORRECT: posix } = environment;
  const restore = posix === undefined ? '' : `export POSIXLY_CORRECT=${shellWord(posix)};`;
  return [
    // In POSIX mode, `wait` returns a status only once, and old releases lack `<(…)`. This unsets POSIXLY_CORRECT.
    'set +o posix',
    // Without input there is no pipe: programs such as ripgrep would read it instead of their files.
    `exec 2>&1 3< ${input === undefined ? '/dev/null' : '<(:)'} 4> >(:) 5> >(:) || exit`,
    // Job control gives the program its own process group, and makes bash report how it has ended.
    'set -m',
    // No terminal could continue a program that these signals stop.
    `{ trap '' TSTP TTIN TTOU; ${restore} read -r _ && exec -a "$0" "$@" <&3 >&4 2>&5 3<&- 4>&- 5>&-; } &`,
    'exec 3<&- 4>&- 5>&-; LC_ALL=C; echo "pid $!"',
    // `wait` also returns while the program is stopped. `read` is the pause, and fails with 1 when this process is gone.
    'while wait $!; kill -0 $! 2>&-; do read -r -t 0.1 _ || (($? > 128)) || kill -s KILL -- -$!; done',
    'wait $!; echo "status $?"',
  ].join('\n');
}

/** Where `execvp` looks without a `PATH`. */
const DEFAULT_PATH = '/bin:/usr/bin';

/** The bash that is the parent of programs. Undefined on macOS, and on a Linux without bash or without its own /proc. */
export function findParentShell(): string | undefined {
  if (process.platform !== 'linux' || !hasDescriptorFiles()) return undefined;
  const folders = `${DEFAULT_PATH}:${process.env.PATH}`.split(':').filter((folder) => folder.startsWith('/'));
  return folders.map((folder) => `${folder}/bash`).find((file) => accessOf(file) === 'executable');
}

function hasDescriptorFiles(): boolean {
  return orElse(() => realpathSync.native('/dev/fd'), ifSystemError) === `/proc/${process.pid}/fd`;
}

/** Starts a program as the child of `shell`, a result of `findParentShell`. */
export async function startUnderShell(start: Start, shell: string): Promise<Started | NotStarted> {
  const { args, cwd, environment, program } = start;
  const found = findProgram(start);
  if ('code' in found) return couldNotStart(start, found);
  // `-p` ignores BASH_ENV, SHELLOPTS and exported functions. `--norc`: bash reads ~/.bashrc when its input is a socket.
  const command = [shell, '--norc', '-p', '-c', scriptFor(start), program, found.path, ...args];
  const spawned = spawnPlain(command, { cwd, environment, stdio: ['pipe', 'pipe', 'ignore'] });
  if (spawned.kind === 'failed') {
    const { code, message } = await spawned.error;
    return couldNotStart(start, { code, message: message.replace(`spawn ${shell}`, `spawn ${program}`) });
  }
  const parent = follow(spawned);
  const pid = await parent.pid;
  if (pid === undefined) {
    return couldNotStart(start, { code: 'ECHILD', message: `${shell} exited early: ${(await parent.exited).printed}` });
  }
  const pipes = start.signal.aborted ? ({ kind: 'cancelled' } as const) : openPipes(start, pid);
  if ('kind' in pipes) {
    parent.dismiss();
    await parent.exited;
    return pipes;
  }
  const session = spawned.pid;
  reportSession(session, 'begun', start.graceMs);
  parent.proceed();
  const closed = Promise.all(
    [pipes.stdout, pipes.stderr].map((pipe) => new Promise((done) => pipe.once('close', done))),
  );
  return { kind: 'started', pid, session, ...pipes, exited: parent.exited.then(({ exit }) => exit), closed };
}

/** Searches as `execvp` does. The shell would report a missing program like one that exits with 127. */
export function findProgram({
  cwd,
  environment,
  program,
}: Pick<Start, 'cwd' | 'environment' | 'program'>): { readonly path: string } | SpawnError {
  const folders = program.includes('/') ? [''] : (environment.PATH ?? DEFAULT_PATH).split(':');
  let code = 'ENOENT';
  for (const path of folders.map((folder) => resolve(cwd, folder, program))) {
    const access = accessOf(path);
    if (access === 'executable') return { path };
    if (access === 'denied') code = 'EACCES';
  }
  return { code, message: `spawn ${program} ${code}` };
}

function accessOf(path: string): 'executable' | 'denied' | 'missing' {
  try {
    if (statSync(path, { throwIfNoEntry: false }) === undefined) return 'missing';
    accessSync(path, files.X_OK);
    return statSync(path).isFile() ? 'executable' : 'denied';
  } catch (error) {
    if (!isSystemError(error)) throw error;
    return isCode(error, 'EACCES') ? 'denied' : 'missing';
  }
}

/** Opens the other ends of the pipes that the waiting process `pid` holds. */
function openPipes(start: Start, pid: number): Pick<Started, 'stdin' | 'stdout' | 'stderr'> | NotStarted {
  const opened: Socket[] = [];
  const open = (descriptor: number, flag: number): Socket => {
    const fd = openSync(`/proc/${pid}/fd/${descriptor}`, flag | files.O_NONBLOCK);
    const pipe = new Socket({ fd, readable: flag === files.O_RDONLY, writable: flag === files.O_WRONLY });
    opened.push(pipe);
    return pipe;
  };
  try {
    const stdin = start.input === undefined ? undefined : open(3, files.O_WRONLY);
    return { stdin, stdout: open(4, files.O_RDONLY), stderr: open(5, files.O_RDONLY) };
  } catch (error) {
    for (const pipe of opened) pipe.destroy();
    if (!isSystemError(error)) throw error;
    return couldNotStart(start, { code: (error as NodeJS.ErrnoException).code ?? 'EIO', message: error.message });
  }
}

interface ParentShell {
  /** The pid of the process that waits to become the program; undefined if the shell has exited without one. */
  readonly pid: Promise<number | undefined>;
  /** Resolves when the shell has exited. `printed`: its last message. */
  readonly exited: Promise<{ readonly exit: Exit; readonly printed: string }>;
  /** Starts the program. */
  proceed(): void;
  /** Lets the shell exit without starting the program. */
  dismiss(): void;
}

function follow({ child, closed }: Extract<Spawned, { kind: 'running' }>): ParentShell {
  const { stdin, stdout } = child;
  invariant(stdin !== null && stdout !== null, 'the shell must have stdin and stdout pipes');
  // The shell may have been killed, which `exited` reports.
  stdin.on('error', () => undefined);
  const lines = createInterface({ input: stdout });
  let status: number | undefined;
  let printed = '';
  const pid = new Promise<number | undefined>((done) => {
    lines.on('line', (line) => {
      const [, word, number] = /^(pid|status) (\d+)$/.exec(line) ?? [];
      if (word === 'pid') done(Number(number));
      else if (word === 'status') status = Number(number);
      else printed = line;
    });
    void closed.then(() => done(undefined));
  });
  const exited = Promise.resolve(closed).then(() => {
    const killed = { kind: 'signalled', signal: child.signalCode ?? 'a signal' } as const;
    return { exit: status === undefined ? killed : exitOf(status, printed), printed };
  });
  return { pid, exited, proceed: () => stdin.write('\n'), dismiss: () => stdin.end() };
}

/** The status of a process that signal n has killed is 128 + n. Only bash's report of the job tells it from `exit 137`. */
function exitOf(status: number, report: string): Exit {
  const isKilled = status > 128 && report.includes(' { trap ') && !/^\S+ +(Exit \d+|Done|Stopped)/.test(report);
  return isKilled ? killedBy(status - 128) : { kind: 'exited', exitCode: status };
}
