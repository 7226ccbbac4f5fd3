import type { Writable } from 'node:stream';
import { StringDecoder } from 'node:string_decoder';
import { invariant, SwarmError } from '../errors/errors.ts';
import { exitReason } from '../errors/reasons.ts';
import type { Millis } from '../values/ids.ts';
import { afterAwake } from './awake-timer.ts';
import { OutputTail } from './output.ts';
import { hideEnvironment } from './own-environment.ts';
import { findParentShell, startUnderShell } from './parent-shell.ts';
import { killAfter, reportSession, signalGroup } from './processes.ts';
import { Redactor, redactionsFor } from './redaction.ts';
import { dismissIdleShells, startInReusedShell } from './reused-shell.ts';
import { spawnPlain } from './spawn.ts';
import { couldNotStart, type Exit, type NotStarted, type Start, type Started } from './started.ts';

export interface ProgramRun extends Start {
  /** Excludes time during which the machine is suspended. */
  readonly timeoutMs: Millis;
  /** False: it starts no script of the user, so that `startInReusedShell` suffices. Default: true. */
  readonly runsScripts?: boolean;
  /** Receives the output of both streams. */
  onOutput?(text: string): void;
  /** Receives standard output only. */
  onStdout?(text: string): void;
  /** Receives standard output that is data, such as a file. Only here are passwords not redacted. */
  onData?(text: string): void;
  /** Receives standard error only. */
  onStderr?(text: string): void;
  /** Receives standard input after `input` is written. It then stays open until the caller ends it or the program exits. */
  onInput?(stdin: Writable): void;
}

export type ProgramEnd = Exit | NotStarted | { readonly kind: 'timed-out' };

export interface ProgramResult {
  readonly end: ProgramEnd;
  readonly stdout: string;
  readonly stderr: string;
  /** Both streams, interleaved in order of arrival. */
  readonly output: string;
  readonly durationMs: Millis;
}

/** `PATH` without relative entries, which would run programs of the current directory. */
export function absolutePath(path: string | undefined): string {
  const entries = (path ?? '').split(':').filter((entry) => entry.startsWith('/'));
  return entries.length > 0 ? entries.join(':') : '/usr/local/bin:/usr/bin:/bin';
}

/** Leaders of the running process groups. */
const groups = new Set<number>();

// Groups are detached so that they can be killed as a whole. Therefore they would also outlive this process.
process.on('exit', () => {
  for (const pid of groups) signalGroup(pid, 'SIGKILL');
  dismissIdleShells();
});

/** Default time between SIGTERM and SIGKILL for the whole group, in which `git` removes its lock files. */
const KILL_GRACE_MS = 500;
/**
 * The time that processes get to finish if they still run when the script has ended, such as the `tee` of `exec > >(tee
 * log)`. With 100 ms the last line is lost once in 300 runs on a busy machine (four busy loops on two cores).
 */
const LEFTOVER_GRACE_MS = 500;
/** The pipes are closed after this time without output, because a daemon can hold them open for ever. */
const QUIET_MS = 100;
/** Limits how long the output of such a daemon is read, in units of `QUIET_MS`. */
const MAX_DRAIN_ROUNDS = 20;

/**
 * Runs a program in its own process group. Background processes of the group are killed when the program has ended.
 *
 * @throws SwarmError BAD_INPUT when the environment cannot be given to any process.
 */
export async function runProgram(run: ProgramRun): Promise<ProgramResult> {
  checkEnvironment(run.environment);
  hideEnvironment();
  const child = await (run.runsScripts === false ? startInReusedShell(run) : startInNewProcess(run));
  if (child.kind !== 'started') return neverStarted(child);
  const startedAt = performance.now();
  // A program may exit without reading its input.
  const stdin = child.stdin?.on('error', () => undefined);
  if (stdin === undefined || run.onInput === undefined) stdin?.end(run.input);
  else {
    stdin.write(run.input);
    run.onInput(stdin);
  }
  const reader = readOutput(child, run);
  const end = await settle(run, child, reader);
  return { end, ...reader.all(), durationMs: Math.round(performance.now() - startedAt) };
}

async function startInNewProcess(start: Start): Promise<Started | NotStarted> {
  if (start.signal.aborted) return { kind: 'cancelled' };
  const shell = findParentShell();
  return shell === undefined ? startDirectly(start) : startUnderShell(start, shell);
}

function neverStarted(end: ProgramEnd): ProgramResult {
  return { end, stdout: '', stderr: '', output: '', durationMs: 0 };
}

function checkEnvironment(environment: ProgramRun['environment']): void {
  for (const [name, value] of Object.entries(environment)) {
    // `BASH_ENV=/some/file` as a name would set a different variable.
    if (name === '' || name.includes('=')) {
      throw new SwarmError('BAD_INPUT', `invalid environment variable name "${name}"; use letters, digits and "_"`);
    }
    if (name.includes('\0') || value.includes('\0')) {
      throw new SwarmError(
        'BAD_INPUT',
        `${name} contains a NUL character, which is not allowed in environment variables; remove it`,
      );
    }
  }
}

/** libuv reads up to 32 chunks of this size in a row, which would delay heartbeats and lease renewals by seconds. */
const FULL_CHUNK_BYTES = 64 * 1024;

interface OutputReader {
  readonly chunks: number;
  all(): Pick<ProgramResult, 'stdout' | 'stderr' | 'output'>;
}

function readOutput({ exited, stdout, stderr }: Started, run: ProgramRun): OutputReader {
  const both = new OutputTail();
  const redactions = redactionsFor(run.environment);
  let chunks = 0;
  let isRunning = true;
  void exited.then(() => {
    isRunning = false;
  });
  const readStream = (stream: Started['stdout'], onText?: (text: string) => void): { all(): string } => {
    // One decoder per stream, because a character can be split between chunks.
    const decoder = new StringDecoder('utf8');
    const redactor = new Redactor(redactions);
    const tail = new OutputTail();
    const redact = (text: string): string => {
      if (stream === stdout) run.onData?.(text);
      return redactor.write(text);
    };
    const take = (text: string): void => {
      if (text === '') return;
      tail.add(text);
      both.add(text);
      onText?.(text);
      run.onOutput?.(text);
    };
    stream.on('data', (chunk: Buffer) => {
      chunks += 1;
      take(redact(decoder.write(chunk)));
      // What remains after the exit is read without a pause, because `drain` waits only for a limited time.
      if (chunk.length < FULL_CHUNK_BYTES || !isRunning) return;
      stream.pause();
      setImmediate(() => stream.resume());
    });
    return {
      all: () => {
        take(redact(decoder.end()) + redactor.end());
        return tail.text;
      },
    };
  };
  const [out, err] = [readStream(stdout, run.onStdout), readStream(stderr, run.onStderr)];
  return {
    get chunks() {
      return chunks;
    },
    all: () => ({ stdout: out.all(), stderr: err.all(), output: both.text }),
  };
}

async function settle(run: ProgramRun, child: Started, reader: OutputReader): Promise<ProgramEnd> {
  const { parent, pid, session } = child;
  const { graceMs = KILL_GRACE_MS } = run;
  groups.add(pid);
  let stopped: { readonly kind: 'timed-out' | 'cancelled'; readonly at: Millis } | undefined;
  let killer: NodeJS.Timeout | undefined;
  const stop = (kind: 'timed-out' | 'cancelled'): void => {
    if (stopped !== undefined) return;
    stopped = { kind, at: performance.now() };
    signalGroup(pid, 'SIGTERM');
    killer = setTimeout(() => signalGroup(pid, 'SIGKILL'), graceMs);
  };
  const onAbort = (): void => stop('cancelled');
  const cancelTimeout = afterAwake(run.timeoutMs, () => stop('timed-out'));
  run.signal.addEventListener('abort', onAbort);
  if (run.signal.aborted) onAbort();

  const exit = await child.exited;
  cancelTimeout();
  clearTimeout(killer);
  run.signal.removeEventListener('abort', onAbort);
  // The program has ended; other processes of its group may still be cleaning up.
  const killAt = stopped === undefined ? performance.now() + LEFTOVER_GRACE_MS : stopped.at + graceMs;
  const isAlone = stopped === undefined && parent !== undefined && (await within(LEFTOVER_GRACE_MS, parent.isAlone));
  if (!isAlone) await killAfter(pid, killAt - performance.now());
  groups.delete(pid);
  if (session !== undefined) reportSession(session, 'ended');
  // A daemon may hold the input open without reading it.
  child.stdin?.destroy();
  await drain(child, reader);
  if (parent === undefined) for (const pipe of [child.stdout, child.stderr]) pipe.destroy();
  else await parent.release(isAlone ? 'alone' : 'killed');
  return stopped === undefined ? exit : { kind: stopped.kind };
}

/** Reads both pipes to their end, or until only a daemon holds them open. */
async function drain(child: Started, reader: OutputReader): Promise<void> {
  const closed = child.closed.then(() => true);
  for (let round = 0, seen = -1; round < MAX_DRAIN_ROUNDS && seen !== reader.chunks; round += 1) {
    seen = reader.chunks;
    if (await within(QUIET_MS, closed)) return;
  }
}

/** False if `answer`, which waits for pipes, has not resolved after `ms`. */
function within(ms: Millis, answer: PromiseLike<boolean>): Promise<boolean> {
  return new Promise((resolve) => {
    // After a long turn of the event loop the timer fires before the pipes are read.
    const timer = setTimeout(() => setImmediate(resolve, false), ms);
    void answer.then((value) => {
      clearTimeout(timer);
      resolve(value);
    });
  });
}

/** Why a program failed. */
interface Failure {
  readonly outcome: 'failed' | 'timed-out' | 'cancelled';
  /** Undefined when it was killed or did not start. */
  readonly exitCode: number | undefined;
  /** Error message. */
  readonly reason: string;
}

/** Undefined when the program succeeded with exit code 0. `timeoutMs`: its timeout. */
export function failureOf(end: ProgramEnd, timeoutMs: Millis): Failure | undefined {
  switch (end.kind) {
    case 'exited':
      if (end.exitCode === 0) return undefined;
      return { outcome: 'failed', exitCode: end.exitCode, reason: exitReason(end.exitCode) };
    case 'signalled':
      return { outcome: 'failed', exitCode: undefined, reason: `killed by ${end.signal}` };
    case 'timed-out':
      return { outcome: 'timed-out', exitCode: undefined, reason: `timed out after ${timeoutMs} ms` };
    case 'cancelled':
      return {
        outcome: 'cancelled',
        exitCode: undefined,
        reason: 'the task was cancelled or its lease was lost',
      };
    case 'could-not-start':
      return { outcome: 'failed', exitCode: undefined, reason: end.reason };
  }
}

/** Starts a program as a child of this process. On Linux a real-time signal then looks like exit code 0. */
async function startDirectly(start: Start): Promise<Started | NotStarted> {
  const { args, cwd, environment, input, program } = start;
  const stdio = [input === undefined ? 'ignore' : 'pipe', 'pipe', 'pipe'] as const;
  const spawned = spawnPlain([program, ...args], { cwd, environment, stdio });
  if (spawned.kind === 'failed') return couldNotStart(start, await spawned.error);
  const { child, closed, pid } = spawned;
  const { stdin, stdout, stderr } = child;
  invariant(stdout !== null && stderr !== null, 'the program must have stdout and stderr pipes');
  reportSession(pid, 'begun', start.graceMs);
  const exited = new Promise<Exit>((done) => {
    child.once('exit', (code, signal) => {
      if (code !== null) done({ kind: 'exited', exitCode: code });
      else done({ kind: 'signalled', signal: signal ?? 'unknown' });
    });
  });
  return { kind: 'started', pid, session: pid, stdin: stdin ?? undefined, stdout, stderr, exited, closed };
}
