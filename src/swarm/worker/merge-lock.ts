import { setTimeout as delay } from 'node:timers/promises';
import type { SwarmTools } from '../../executors/port.ts';
import { hasCode } from '../../protocol/errors.ts';
import type { Millis } from '../../protocol/ids.ts';
import { MERGE, mayMean } from '../../tasks/glob.ts';
import type { TaskMachine } from '../../tasks/machine.ts';
import type { Reservation } from '../../tasks/state.ts';

interface MergeRightOptions {
  readonly taskId: string;
  readonly machine: Pick<TaskMachine, 'reservations'>;
  readonly swarm: Pick<SwarmTools, 'reserve' | 'release'>;
  readonly instanceId: string;
}

/** Time between two looks at this node's copy of the reservations. */
const LOOK_INTERVAL_MS = 100;

/** Waiting tasks, by the machine of their instance, which is what its plugins have of it. */
const WAITING = new WeakMap<object, Set<string>>();

/** Tasks of the instance with this machine that are done, and wait until another one is merged. */
export function waitingForMerge(machine: Pick<TaskMachine, 'reservations'>): readonly string[] {
  return [...(WAITING.get(machine) ?? [])];
}

/** The right to merge, which one task of the swarm has at a time, and what others have reserved. */
export class MergeRight {
  readonly #options: MergeRightOptions;

  constructor(options: MergeRightOptions) {
    this.#options = options;
  }

  /**
   * Waits until no other task is merged. The right ends with `release`, at the latest with the lease of the task.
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
        // Another task was faster.
        if (!hasCode(error, 'RESERVED')) throw error;
        await delay(LOOK_INTERVAL_MS, undefined, { signal });
      }
    }
  }

  /**
   * Waits until no other instance has reserved any of these files, for at most `timeoutMs`. Returns a reservation that is
   * left then.
   */
  async waitForFiles(
    files: readonly string[],
    { signal, timeoutMs }: { readonly signal: AbortSignal; readonly timeoutMs: Millis },
  ): Promise<Reservation | undefined> {
    const lastLook = performance.now() + timeoutMs;
    const find = (): Reservation | undefined => {
      return this.#reservations.find(({ holder, mode, paths }) => {
        if (holder === this.#options.instanceId || mode === 'shared') return false;
        return paths.some((pattern) => files.some((file) => mayMean(pattern, file)));
      });
    };
    await waitUntil(() => find() === undefined || performance.now() > lastLook, signal);
    return find();
  }

  get #reservations(): readonly Reservation[] {
    return [...this.#options.machine.reservations.values()];
  }
}

async function waitUntil(isTrue: () => boolean, signal: AbortSignal): Promise<void> {
  signal.throwIfAborted();
  while (!isTrue()) await delay(LOOK_INTERVAL_MS, undefined, { signal });
}
