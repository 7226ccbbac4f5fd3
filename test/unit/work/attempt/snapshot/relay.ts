import { execFileSync } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { join } from 'node:path';
import { whenAborted } from '#base/time/abortable-wait.ts';
import { type Clock, systemClock } from '#base/time/clock.ts';
import { SNAPSHOT_INTERVAL_MS } from '#work/attempt/snapshot/pusher.ts';
import type { Execution, ExecutionResult } from '#work/executors/port.ts';
import { type Script, WorktreeSwarm } from '../worktree-swarm.ts';

/** Runs a script in the worktree of a call, and returns its output. */
export function sh({ cwd }: Pick<Execution, 'cwd'>, script: string): string {
  return execFileSync('bash', ['-ec', script], { cwd, encoding: 'utf8', stdio: 'pipe' }).trimEnd();
}

/** Two machines between which the task `one` moves, with a clock on which the test lets snapshots become due. */
export function relay(plan: ConstructorParameters<typeof WorktreeSwarm>[0] = {}) {
  const timers = new EventEmitter();
  const clock: Clock = {
    ...systemClock,
    now: () => 0,
    setTimer(at, callback) {
      const event = at === SNAPSHOT_INTERVAL_MS ? 'due' : `after ${at} ms`;
      timers.once(event, callback).emit('set');
      return () => void timers.off(event, callback);
    },
  };
  const shared = { agents: 2, machines: 'several', isShared: true, pushUnfinished: true } as const;
  const swarm = new WorktreeSwarm({ ...shared, clock, ...plan });
  /** Resolves when the next snapshot has been tried, if one is scheduled. */
  const tick = async (): Promise<unknown> => timers.emit('due') && once(timers, 'set');
  let stopped: Promise<unknown> | undefined;
  let down: string | undefined;
  /** Ends the machine of a call. The machine that has died before returns. */
  const dieAtOnce = async ({ instanceId, signal }: Execution): Promise<Partial<ExecutionResult>> => {
    await stopped;
    if (down !== undefined) await swarm.restart(down);
    [down, stopped] = [instanceId, swarm.stop(instanceId)];
    await whenAborted(signal);
    return { outcome: 'cancelled' };
  };
  /** The same, after the next snapshot. */
  const die: Script = (call) => tick().then(() => dieAtOnce(call));
  /** The script that answers each call with the next of `calls`. */
  const inTurn =
    (...calls: readonly Script[]): Script =>
    (call, round) =>
      calls[round - 1]?.(call, round) ?? 'BLOCKED: one call too many';
  const remote = { cwd: join(swarm.repository.folder, 'origin.git') };
  const seen: string[] = [];
  /** A call that runs `script`, adds its output to `seen`, and then ends in this way. */
  const does =
    (script: string, end: Script = () => 'DONE'): Script =>
    (call, round) => {
      seen.push(sh(call, script));
      return end(call, round);
    };
  return { die, dieAtOnce, does, inTurn, remote, seen, swarm, tick, timers };
}
