import { constants } from 'node:os';
import type { Readable, Writable } from 'node:stream';
import { shellWord } from '../values/shell-word.ts';
import type { SpawnError } from './spawn.ts';

/** What a program is started with. */
export interface Start {
  readonly program: string;
  readonly args: readonly string[];
  /** Written to standard input, which is closed then; absent: standard input is empty. */
  readonly input?: string;
  /** The whole environment of the process. On Linux its parent shell sets `PWD` and `SHLVL`, too. */
  readonly environment: Readonly<Record<string, string>>;
  readonly cwd: string;
  /** Aborting kills the process group. */
  readonly signal: AbortSignal;
  /** Time between SIGTERM and SIGKILL. Default: 500 ms. */
  readonly graceMs?: number;
}

export type Exit =
  { readonly kind: 'exited'; readonly exitCode: number } | { readonly kind: 'signalled'; readonly signal: string };

/** The end of a program that the signal with this number has killed. Real-time signals have no name. */
export function killedBy(number: number): Exit {
  const [signal = `signal ${number}`] = Object.entries(constants.signals).find(([, known]) => known === number) ?? [];
  return { kind: 'signalled', signal };
}

export type NotStarted =
  | { readonly kind: 'cancelled' }
  | { readonly kind: 'could-not-start'; readonly code: SpawnError['code']; readonly reason: string };

/** A program in a process group of its own. */
export interface Started {
  readonly kind: 'started';
  /** The pid of the leader of the process group. */
  readonly pid: number;
  /** The pid that was passed to `reportSession`, whose end the caller reports. Absent for a reused shell. */
  readonly session?: number;
  /** Undefined without input. */
  readonly stdin: Writable | undefined;
  readonly stdout: Readable;
  readonly stderr: Readable;
  readonly exited: Promise<Exit | NotStarted>;
  /** Resolves when both output streams are closed. */
  readonly closed: PromiseLike<unknown>;
  readonly parent?: ReusedParent;
}

/** A shell that leads the group of a program, and outlives it. */
export interface ReusedParent {
  /** Resolves when the program and all that it started have ended. False if the shell has ended, too. */
  readonly isAlone: Promise<boolean>;
  /** Ends the output, and resolves when that has been read. A shell that is `alone` may then start another program. */
  release(state: 'alone' | 'killed'): Promise<unknown>;
}

/** The reason names the command and the error code. */
export function couldNotStart({ args, program }: Start, { code, message }: SpawnError): NotStarted {
  const command = [program, ...args].map(shellWord).join(' ');
  return { kind: 'could-not-start', code, reason: `Command failed with ${code}: ${command}\n${message}` };
}
