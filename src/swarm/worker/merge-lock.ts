import { setTimeout as delay } from 'node:timers/promises';
import type { SwarmTools } from '../../executors/port.ts';
import { hasCode } from '../../protocol/errors.ts';
import type { Millis } from '../../protocol/ids.ts';
import { MERGE, mayMean } from '../../tasks/glob.ts';
import type { TaskMachine } from '../../tasks/machine.ts';
import type { Reservation } from '../../tasks/state.ts';

interface MergeLockOptions {
  readonly taskId: string;
  readonly machine: Pick<TaskMachine, 'reservations'>;
  readonly swarm: Pick<SwarmTools, 'reserve' | 'release'>;
  readonly instanceId: string;
}

/** Interval for polling this node's copy of the reservations. */
const POLL_INTERVAL_MS = 100;

/** Waiting tasks, keyed by their instance's state machine, because plugins have access to that. */
const WAITING = new WeakMap<object, Set<string>>();

/** IDs of this instance's tasks that are waiting for the merge lock. */
export function waitingForMerge(machine: Pick<TaskMachine, 'reservations'>): readonly string[] {
  return [...(WAITING.get(machine) ?? [])];
}

/** A swarm-wide lock that serializes merges, implemented as a reservation. */
export class MergeLock {
  readonly #options: MergeLockOptions;

  constructor(options: MergeLockOptions) {
    this.#options = options;
  }

  /**
   * Waits for the lock and acquires it. It is held until `release` is called or the task's lease ends.
   *
   * @throws SwarmError STALE_FENCE; the reason of `signal`.
   */
  async take(signal: AbortSignal): Promise<{ release(): Promise<void> }> {
    const { machine, taskId } = this.#options;
    const waiting = WAITING.get(machine) ?? new Set();
    WAITING.set(machine, waiting.add(taskId));
    return this.#take(signal).finally(() => waiting.delete(taskId));
  }

  async #take(signal: AbortSignal): Promise<{ release(): Promise<void> }> {
    const { swarm } = this.#options;
    const isFree = (): boolean => !this.#reservations.some(({ paths }) => paths.includes(MERGE));
    for (;;) {
      await waitUntil(isFree, signal);
      try {
        const id = await swarm.reserve([MERGE], 'exclusive');
        return { release: () => swarm.release(id) };
      } catch (error) {
        // Another task acquired it first.
        if (!hasCode(error, 'RESERVED')) throw error;
        await delay(POLL_INTERVAL_MS, undefined, { signal });
      }
    }
  }

  /**
   * Waits until no other instance has reserved any of these files, for at most `timeoutMs`. Returns a conflicting
   * reservation if one remains.
   */
  async waitForFiles(
    files: readonly string[],
    { signal, timeoutMs }: { readonly signal: AbortSignal; readonly timeoutMs: Millis },
  ): Promise<Reservation | undefined> {
    const deadline = performance.now() + timeoutMs;
    const find = (): Reservation | undefined => {
      return this.#reservations.find(({ holder, mode, paths }) => {
        if (holder === this.#options.instanceId || mode === 'shared') return false;
        return paths.some((pattern) => files.some((file) => mayMean(pattern, file)));
      });
    };
    await waitUntil(() => find() === undefined || performance.now() > deadline, signal);
    return find();
  }

  get #reservations(): readonly Reservation[] {
    return [...this.#options.machine.reservations.values()];
  }
}

async function waitUntil(isTrue: () => boolean, signal: AbortSignal): Promise<void> {
  signal.throwIfAborted();
  while (!isTrue()) await delay(POLL_INTERVAL_MS, undefined, { signal });
}
