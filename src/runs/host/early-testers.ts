/** The part of a run's host that starts testers before the work is merged. See docs/internals/goal-check.md. */

import { ifSwarmError } from '#base/errors/errors.ts';
import { type Clock, pause } from '#base/time/clock.ts';
import type { Millis } from '#base/values/ids.ts';
import { listEarlyAreas } from '#domain/goal/early-start.ts';
import type { PlannedRun } from '../prepare/plan.ts';
import { LONG_TIMEOUT } from '../record/host-wait.ts';
import { type CheckAccess, planTesters } from './goal-checker.ts';

/** The duration of `verify` from which an early start is known to save time. */
const SLOW_VERIFY_MS: Millis = 2_000;
/**
 * How long work may take to come to rest if `verify` is faster, or not timed yet. A tester of merged work is better informed,
 * and is never asked twice.
 */
const MERGE_WAIT_MS: Millis = 15_000;
/** Interval for reading whether `verify` has been timed. */
const POLL_INTERVAL_MS: Millis = 1_000;

interface EarlyStart {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** Reads the log and the plan as they are now. */
  read(): { readonly access: CheckAccess; readonly planned: PlannedRun };
  /** Receives an error that is a bug. */
  onError(error: unknown): void;
}

/**
 * Returns a function to be called whenever a tester may have become ready. It has one look in progress, and looks again if
 * it was called meanwhile. A failure only leaves the tester to its round.
 */
export function watchEarlyTesters(start: EarlyStart): () => void {
  let looks = Promise.resolve();
  let isDue = false;
  return () => {
    if (isDue) return;
    isDue = true;
    const look = (): Promise<void> => {
      isDue = false;
      return startEarlyTesters(start).catch(ifSwarmError);
    };
    looks = looks.then(look).catch(start.onError);
  };
}

async function startEarlyTesters({ clock, read, signal }: EarlyStart): Promise<void> {
  const { access, planned } = read();
  const { client, store } = access;
  if (planned.goal?.tester === undefined || signal.aborted) return;
  const readDue = async () => {
    const [run, tasks] = [await store.run(), await store.tasks()];
    const isOpen = run.state === 'running' && !signal.aborted;
    return { run, tasks, areas: isOpen && run.plannedGoal ? listEarlyAreas(run, run.plannedGoal, tasks) : [] };
  };
  if ((await readDue()).areas.length === 0) return;
  const isSlow = async () => ((await store.queue())?.verifyTime?.durationMs ?? 0) >= SLOW_VERIFY_MS;
  for (let waitedMs = 0; waitedMs < MERGE_WAIT_MS && !signal.aborted && !(await isSlow()); waitedMs += POLL_INTERVAL_MS)
    await pause(clock, POLL_INTERVAL_MS, signal);
  if (signal.aborted) return;
  const { areas, run, tasks } = await readDue();
  if (areas.length === 0) return;
  for (const { role, ...tester } of await planTesters(access, planned, { goal: run.plannedGoal, run, tasks })) {
    if (role === undefined || !areas.includes(role.area)) continue;
    // Every coder that is ready goes first.
    const early = { ...tester, priority: 'low', role: { ...role, isEarly: true } } as const;
    await client.execute({ kind: 'submit', key: `early/${early.id}`, tasks: [early] }, LONG_TIMEOUT);
  }
}
