import { closeSync } from 'node:fs';
import { dirname } from 'node:path';
import * as z from 'zod/mini';
import { isSystemError } from '#base/errors/errors.ts';
import { mkdirSync, openSync } from '#base/shell/files.ts';
import { spawnOwn } from '#base/shell/own-environment.ts';
import { endSession, type Mark, recentSessions } from '#base/shell/processes.ts';

/** Time for the scripts of a dead instance to remove their lock files, before another instance repeats the task. */
const SCRIPT_GRACE_MS = 500;

/** A session that an instance started this shortly before it died may not have been reported. */
const UNREPORTED_MS = 5_000;

/** Messages of an instance's process to its supervisor, over the IPC channel. */
const fromChild = z.discriminatedUnion('type', [
  z.object({ type: z.literal('ready'), url: z.string() }),
  /** It has applied everything that was committed before the present term. */
  z.object({ type: z.literal('caught-up') }),
  z.object({ type: z.literal('withdrawn') }),
  z.object({ type: z.literal('drained') }),
  /** Programs run in sessions of their own, which survive when the instance is killed. `pid`: leader of one. */
  z.object({
    type: z.literal('group'),
    pid: z.int().check(z.minimum(2)),
    change: z.enum(['begun', 'ended']),
    graceMs: z.optional(z.number()),
  }),
  /** Its disk is nearly full; null: it has space again. */
  z.object({ type: z.literal('room'), shortage: z.nullable(z.string()) }),
  /** Whether anything needed its swarm since the last of these messages. */
  z.object({ type: z.literal('needed'), isNeeded: z.boolean() }),
  /** A problem that the user should see, although the instance keeps working. */
  z.object({ type: z.literal('warning'), text: z.string() }),
  /** It cannot work, and a restart would not help. */
  z.object({ type: z.literal('unfit'), code: z.string(), message: z.string() }),
]);
export type ChildWord = z.output<typeof fromChild>;
type SessionMessage = Extract<ChildWord, { readonly type: 'group' }>;
/** Messages for the supervisor. Those on sessions are handled here. */
export type ChildMessage =
  | Exclude<ChildWord, SessionMessage>
  /** Its output is lost, because the log file cannot be written. */
  | { readonly type: 'no-log'; readonly reason: string };

/**
 * Orders to an instance's process. When the whole swarm stops: first `withdraw` (accept no more tasks), then `drain` (hand
 * tasks back while there is still a quorum), then `stop`. `halt`: end at once together with the processes of its tasks, which
 * SIGKILL would leave behind.
 */
export type ChildOrder = { readonly type: 'withdraw' | 'drain' | 'stop' | 'halt' };

export interface ChildExit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

/** Describes an exit of one of our own processes that nobody has ordered. */
export function describeExit({ code, signal }: ChildExit): string {
  if (signal !== null) return `signal ${signal}`;
  // Node cannot tell them apart.
  return code === 0 && process.platform === 'linux' ? 'exit code 0 or a real-time signal' : `exit code ${code}`;
}

export interface ChildOptions {
  /** Default: that of this process. */
  readonly environment?: NodeJS.ProcessEnv | undefined;
  /** Variables that the tasks and hooks of this instance have, and those of no other instance. */
  readonly mark: Mark;
  onMessage(message: ChildMessage): void;
  onExit(exit: ChildExit): void;
}

/** Opens a log file for a process. Without one it works all the same. */
export function openLog(path: string, flags: 'a' | 'w', onFailure: (reason: string) => void): number | 'ignore' {
  try {
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
    return openSync(path, flags, 0o600);
  } catch (error) {
    if (!isSystemError(error)) throw error;
    onFailure(error.message);
    return 'ignore';
  }
}

/** One instance's process. */
export interface Child {
  readonly pid: number | undefined;
  order(order: ChildOrder): void;
  kill(): void;
}

/**
 * Starts a process whose output goes to `logFile`, or nowhere if that cannot be written. It ends by itself when this
 * process is gone.
 */
export function startChild(command: readonly string[], logFile: string, options: ChildOptions): Child {
  const log = openLog(logFile, 'a', (reason) => options.onMessage({ type: 'no-log', reason }));
  const spawned = spawnOwn(command, log, options.environment);
  if (log !== 'ignore') closeSync(log);
  if (spawned.kind === 'failed') {
    void spawned.error.then(({ message }) => {
      options.onMessage({ type: 'unfit', code: 'BAD_INPUT', message: `cannot start ${command[0]}: ${message}` });
      options.onExit({ code: null, signal: null });
    });
    return { pid: undefined, order: () => undefined, kill: () => undefined };
  }
  const { child } = spawned;
  /** The grace period of each. */
  const sessions = new Map<number, number>();
  let ended = false;
  let wasStopped = false;
  const onExit = async (exit: ChildExit): Promise<void> => {
    ended = true;
    // Exit code 0 alone proves nothing: Node reports it after a real-time signal, too.
    const unreported = wasStopped && exit.code === 0 ? [] : await recentSessions(options.mark, UNREPORTED_MS);
    await Promise.all(
      [...new Set([...sessions.keys(), ...unreported])].map((pid) =>
        endSession(pid, sessions.get(pid) ?? SCRIPT_GRACE_MS),
      ),
    );
    options.onExit(exit);
  };
  const onSession = ({ pid, change, graceMs = SCRIPT_GRACE_MS }: SessionMessage): void => {
    if (change === 'ended') sessions.delete(pid);
    // A message may arrive after the exit of the process.
    else if (ended) void endSession(pid, graceMs);
    else sessions.set(pid, graceMs);
  };
  child.on('message', (message) => {
    const parsed = fromChild.safeParse(message);
    if (!parsed.success) return;
    if (parsed.data.type === 'group') onSession(parsed.data);
    else options.onMessage(parsed.data);
  });
  child.on('exit', (code, signal) => void onExit({ code, signal }));
  return {
    pid: child.pid,
    order(order) {
      wasStopped ||= order.type === 'stop';
      // A disconnected child is about to exit.
      if (child.connected) child.send(order, () => undefined);
    },
    kill() {
      child.kill('SIGKILL');
    },
  };
}
