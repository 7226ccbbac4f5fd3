/**
 * Starts programs from a few `sh` processes that are kept for the next call. A fork of this process copies its page tables
 * and then faults on every page that it writes, which costs more than most git commands.
 */
import { randomUUID } from 'node:crypto';
import type { Socket } from 'node:net';
import { resolve } from 'node:path';
import { PassThrough, type Readable } from 'node:stream';
import type { Millis } from '../values/ids.ts';
import { isAssignable, shellWord } from '../values/shell-word.ts';
import { findProgram } from './parent-shell.ts';
import { reportSession } from './processes.ts';
import { type Spawned, spawnPlain } from './spawn.ts';
import {
  couldNotStart,
  type Exit,
  killedBy,
  type NotStarted,
  type ReusedParent,
  type Start,
  type Started,
} from './started.ts';

/** Spans the pauses between the git commands of one step. */
const IDLE_MS: Millis = 2_000;

/** Input up to this length is part of the command. Longer input would be slow there, because bash reads commands by the byte. */
const MAX_INLINE_CHARS = 4_096;

/** A shell reports signal n as 128 + n. SIGHUP is left out, because git exits with 129 for a usage error. */
const SIGNAL_STATUSES = { first: 130, last: 192 };

/**
 * The shell reads commands from descriptor 0 and writes statuses to 3; programs read long input from 4. `run DIRECTORY MARK`
 * calls the function `job`, and ends both output streams with the mark.
 *
 * The program inherits the pipe of the command substitution as descriptor 6. So the marks wait for the processes that it
 * leaves behind, whose output would otherwise become part of the next program's.
 */
const DEFINITIONS = `exec 5>&1
run() {
  ignored=$(if cd -P -- "$1"; then job 6>&1 >&5 3>&- 5>&-; echo $? >&3; else echo cd >&3; fi) || exit
  printf %s "$2"; printf %s "$2" >&2
}
`;

type Running = Extract<Spawned, { kind: 'running' }>;
type FiveSockets = readonly [Socket, Socket, Socket, Socket, Socket];
type Pipes = Readonly<Record<'commands' | 'stdout' | 'stderr' | 'statuses' | 'input', Socket>>;

/** The most recently used is last. */
const idle: Shell[] = [];

/**
 * Starts a program that runs no script. A killed program is never taken for a successful one. But on Linux it cannot open
 * `/dev/stdout` or `/dev/stderr`, as scripts do, and an exit code from 130 to 192 is taken for a signal.
 */
export async function startInReusedShell(start: Start): Promise<Started | NotStarted> {
  if (start.signal.aborted) return { kind: 'cancelled' };
  const found = findProgram(start);
  if ('code' in found) return couldNotStart(start, found);
  // A shell would drop it silently.
  if ([start.cwd, ...start.args].some((text) => text.includes('\0'))) {
    return couldNotStart(start, { code: 'EINVAL', message: 'an argument contains a NUL character' });
  }
  const reused = idle.pop();
  if (reused !== undefined) return reused.start(start, found.path);
  const spawned = spawnPlain(['/bin/sh'], { cwd: '/', environment: {}, stdio: Array(5).fill('pipe') });
  if (spawned.kind === 'failed') return couldNotStart(start, await spawned.error);
  return new Shell(spawned).start(start, found.path);
}

/** Ends the shells that run no program, so that the supervisor need not look for them after this process has exited. */
export function dismissIdleShells(): void {
  for (const shell of [...idle]) shell.dismiss();
}

/**
 * Leads a session, and shares its process group with the one program that it runs. Exits when this process is gone. It reports
 * its session once for all programs, because each report wakes the supervisor.
 */
class Shell {
  readonly #process: Running;
  readonly #pipes: Pipes;
  #hasExited = false;
  #idleTimer: NodeJS.Timeout | undefined;
  /** Receives the status of the current program, or how the shell has ended. */
  #onEnd: (end: string | Exit) => void = () => undefined;

  constructor(spawned: Running) {
    const [commands, stdout, stderr, statuses, input] = spawned.child.stdio as unknown as FiveSockets;
    this.#process = spawned;
    this.#pipes = { commands, stdout, stderr, statuses, input };
    // The shell may have been killed, which its exit reports.
    for (const pipe of Object.values(this.#pipes)) pipe.on('error', () => undefined);
    // A status is one short write, so it arrives whole.
    statuses.on('data', (line: Buffer) => this.#onEnd(line.toString().trim()));
    spawned.child.once('exit', (_code, signal) => {
      this.#hasExited = true;
      if (idle.includes(this)) this.dismiss();
      this.#onEnd({ kind: 'signalled', signal: signal ?? 'a signal' });
    });
    reportSession(spawned.pid, 'begun');
    commands.write(DEFINITIONS);
  }

  start(start: Start, path: string): Started {
    const { child, pid } = this.#process;
    const pipes = this.#pipes;
    clearTimeout(this.#idleTimer);
    for (const handle of [child, ...Object.values(pipes)]) handle.ref();
    const mark = randomUUID();
    const [out, err] = [readUntil(mark, pipes.stdout), readUntil(mark, pipes.stderr)];
    const exited = new Promise<Exit | NotStarted>((done) => {
      this.#onEnd = (end) => done(typeof end === 'string' ? endOf(end, start) : end);
    });
    pipes.commands.write(`job() { ${commandOf(start, path)}; }; run ${shellWord(resolve(start.cwd))} ${mark}\n`);
    const stdin = (start.input?.length ?? 0) > MAX_INLINE_CHARS ? pipes.input : undefined;
    const closed = Promise.all([out.closed, err.closed]);
    const parent: ReusedParent = {
      isAlone: Promise.all([out.isMarked, err.isMarked]).then((marks) => marks.every(Boolean)),
      release: (state) => {
        // Input ends when its descriptor is closed, so a shell can pass on only one long input.
        if (state === 'alone' && stdin === undefined && !this.#hasExited) this.#rest();
        else this.dismiss();
        return closed;
      },
    };
    return { kind: 'started', pid, stdin, stdout: out.part, stderr: err.part, exited, closed, parent };
  }

  #rest(): void {
    for (const handle of [this.#process.child, ...Object.values(this.#pipes)]) handle.unref();
    this.#idleTimer = setTimeout(() => this.dismiss(), IDLE_MS).unref();
    idle.push(this);
  }

  dismiss(): void {
    clearTimeout(this.#idleTimer);
    if (idle.includes(this)) idle.splice(idle.indexOf(this), 1);
    for (const pipe of Object.values(this.#pipes)) pipe.destroy();
    reportSession(this.#process.pid, 'ended');
  }
}

function commandOf({ args, environment, input }: Start, path: string): string {
  const variables = Object.entries(environment).filter(([name]) => isAssignable(name));
  const assignments = variables.map(([name, value]) => `${name}=${shellWord(value)}`);
  const command = [...assignments, ...[path, ...args].map(shellWord), '4<&-'].join(' ');
  if (input === undefined) return `</dev/null ${command}`;
  return input.length > MAX_INLINE_CHARS ? `<&4 ${command}` : `printf '${formatOf(input)}' | ${command}`;
}

/** A format for which printf(1) prints `text`, including NUL characters. */
function formatOf(text: string): string {
  const octal = (byte: string): string => `\\${byte.charCodeAt(0).toString(8).padStart(3, '0')}`;
  return Buffer.from(text)
    .toString('latin1')
    .replace(/[^\w ./]/g, octal);
}

function endOf(report: string, start: Start): Exit | NotStarted {
  if (!/^\d+$/.test(report)) return couldNotStart(start, { code: 'ENOENT', message: `cannot enter ${start.cwd}` });
  const status = Number(report);
  const isKilled = status >= SIGNAL_STATUSES.first && status <= SIGNAL_STATUSES.last;
  return isKilled ? killedBy(status - 128) : { kind: 'exited', exitCode: status };
}

interface Output {
  readonly part: Readable;
  /** False if the pipe was closed without the mark. */
  readonly isMarked: Promise<boolean>;
  /** Resolves when `part` has been read to its end. */
  readonly closed: Promise<unknown>;
}

/** What `pipe` delivers before `mark`, which is the last thing written to it. */
function readUntil(mark: string, pipe: Socket): Output {
  const part = new PassThrough().on('drain', () => pipe.resume());
  const isMarked = new Promise<boolean>((done) => {
    let held: Buffer = Buffer.alloc(0);
    const finish = (rest: Buffer | undefined): void => {
      pipe.off('data', onData).off('close', onClose);
      part.end(rest);
      done(rest === undefined);
    };
    const onClose = (): void => finish(held);
    const onData = (chunk: Buffer): void => {
      const bytes = Buffer.concat([held, chunk]);
      held = bytes.subarray(-mark.length);
      const hasRoom = part.write(bytes.subarray(0, -mark.length));
      if (held.toString('latin1') === mark) finish(undefined);
      else if (!hasRoom) pipe.pause();
    };
    pipe.on('data', onData).on('close', onClose).resume();
  });
  return { part, isMarked, closed: new Promise((done) => part.once('close', done)) };
}
