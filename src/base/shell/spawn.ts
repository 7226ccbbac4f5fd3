import { type ChildProcess, type SpawnSyncOptions, spawn, spawnSync as spawnAndWait } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import type { Writable } from 'node:stream';
import type { Options } from 'execa';
import { isSystemError } from '../errors/errors.ts';
import { isHangupIgnored } from './hangup.ts';

// Every process is started through this file; the architecture test checks that.

/**
 * A new process is in our process group until it calls setsid(2). A hangup at that moment kills it before its program has
 * started, so it is started again, up to this many times in all.
 */
const MAX_STARTS = 10;

/**
 * Runs a program synchronously, for short queries such as `git rev-parse` and `ps`. `status` is null after any signal,
 * real-time ones included.
 *
 * It cannot use execa: `execaSync` 10.2 throws a TypeError when a real-time signal kills the process, and needs a static
 * import, which would add some 30 ms of CPU time to every command and to every hook of Claude Code.
 */
export const spawnSync = ((program: string, args: readonly string[], options: SpawnSyncOptions) => {
  // A query can be repeated even if it had started. A pager or an editor, which gets our input, cannot.
  const isInteractive = options.stdio === 'inherit' || options.stdio?.[0] === 0;
  if (!isHangupIgnored() || isInteractive) return spawnAndWait(program, args, options);
  const inNewSession = { ...options, detached: true };
  for (let starts = 1; ; starts += 1) {
    const result = spawnAndWait(program, args, inNewSession);
    if (result.signal !== 'SIGHUP' || starts === MAX_STARTS) return result;
  }
}) as typeof spawnAndWait;

/** A file descriptor of the new process. A `pipe` is a Unix socket. A number is a descriptor of this process; bytes are input. Only `spawnPlain` takes `ipc`. */
type Descriptor = 'ignore' | 'pipe' | 'ipc' | number | Uint8Array;

interface SpawnOptions {
  readonly cwd: string;
  /** The whole environment of the process. */
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly stdio: readonly Descriptor[];
  /** `inherited`: it stays in the session and process group of this process. Default: `new`. */
  readonly session?: 'new' | 'inherited';
}

/** Why a process could not be started. */
export interface SpawnError {
  /** The name of the error in errno(3), such as `ENOENT`. */
  readonly code: string;
  readonly message: string;
}

export type Spawned =
  | {
      readonly kind: 'running';
      readonly pid: number;
      /** Reports exit code 0 after a real-time signal, for which Node has no name. */
      readonly child: ChildProcess;
      /** Resolves when the process has exited and its pipes are closed. Never rejects. */
      readonly closed: PromiseLike<unknown>;
    }
  | { readonly kind: 'failed'; readonly error: Promise<SpawnError> };

/** Starts a program with its arguments in a new session, where signals from the terminal do not reach it. */
export type Spawn = (command: readonly string[], options: SpawnOptions) => Spawned;

/** Starts a process without execa, which costs more CPU time than a short git command. */
export const spawnPlain: Spawn = survivingHangup(
  ([program = '', ...args], { cwd, environment, session = 'new', stdio }) => {
    // Node blames the program for a missing directory.
    const asSpawnError = ({ code = 'EINVAL', message }: NodeJS.ErrnoException): SpawnError => ({
      code,
      message: existsSync(`${cwd}/.`) ? message : `cannot enter ${cwd}`,
    });
    try {
      const child = spawn(program, args, {
        cwd,
        env: environment,
        stdio: stdio.map((descriptor) => (descriptor instanceof Uint8Array ? 'pipe' : descriptor)),
        detached: session === 'new',
      });
      const error = new Promise<Error>((done) => child.on('error', done)).then(asSpawnError);
      if (child.pid === undefined) return { kind: 'failed', error };
      writeInputs(child, stdio);
      return { kind: 'running', pid: child.pid, child, closed: new Promise((done) => child.once('close', done)) };
    } catch (error) {
      // Node emits a few errors, such as ENOENT, and throws the others.
      return { kind: 'failed', error: Promise.resolve(asSpawnError(error as Error)) };
    }
  },
);

function writeInputs(child: ChildProcess, stdio: readonly Descriptor[]): void {
  for (const [number, descriptor] of stdio.entries()) {
    // The process may exit without reading its input, which its exit reports.
    if (descriptor instanceof Uint8Array)
      (child.stdio[number] as Writable).on('error', () => undefined).end(descriptor);
  }
}

/** Loads execa on first use, because it would delay the start of an instance more than any other module. */
export async function loadSpawn(): Promise<Spawn> {
  const { execa } = await import('execa');
  return survivingHangup(([program = '', ...args], { cwd, environment, session = 'new', stdio }) => {
    const child = execa(program, args, {
      cwd,
      env: environment,
      extendEnv: false,
      stdio: stdio as NonNullable<Extract<Options, { encoding?: 'utf8' | 'utf16le' }>['stdio']>,
      detached: session === 'new',
      buffer: false,
      reject: false,
    });
    const { pid } = child;
    if (pid !== undefined) return { kind: 'running', pid, child: child.nodeChildProcess, closed: child };
    const error = child.then(({ code = 'EINVAL', originalMessage = '' }) => ({ code, message: originalMessage }));
    return { kind: 'failed', error };
  });
}

function survivingHangup(start: Spawn): Spawn {
  return (command, options) => {
    for (let starts = 1; ; starts += 1) {
      const spawned = start(command, options);
      const wasKilled = spawned.kind === 'running' && isHangupIgnored() && diedBeforeExec(spawned.pid);
      if (!wasKilled || starts === MAX_STARTS) return spawned;
    }
  };
}

/** The bit in the flags of proc_pid_stat(5) that marks a process that has not called exec. */
const PF_FORKNOEXEC = 0x40;

/** Node's `spawn` returns when the child has called exec or has died. False without proc(5). */
function diedBeforeExec(pid: number): boolean {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
    const [, parent, , , , , flags] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    // In a sandbox, /proc may show another PID namespace.
    return Number(parent) === process.pid && (Number(flags) & PF_FORKNOEXEC) !== 0;
  } catch (error) {
    if (isSystemError(error)) return false;
    throw error;
  }
}
