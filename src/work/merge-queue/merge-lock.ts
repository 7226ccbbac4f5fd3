import { setTimeout as delay } from 'node:timers/promises';
import { hasCode } from '#base/errors/errors.ts';
import type { Millis } from '#base/values/ids.ts';
import { MERGE, mayMean } from '#consensus/tasks/machine/glob.ts';
import type { HeldPaths, SwarmTools } from '../executors/port.ts';

interface MergeLockOptions {
  /** The instance or claimant that works on the task. */
  readonly holder: string;
  readonly swarm: Pick<SwarmTools, 'reserve' | 'release'>;
  reservations(): Promise<readonly HeldPaths[]>;
}

/** Interval for polling the reservations. */
const POLL_INTERVAL_MS = 100;

/** The reservations that delay a merge: those of its files and, below log level 6, the swarm-wide lock `merge`. */
export class MergeLock {
  readonly #options: MergeLockOptions;

  constructor(options: MergeLockOptions) {
    this.#options = options;
  }

  /**
   * Waits for the lock, or for another with the name `path`, and acquires it. It is held until `release` is called or the
   * task's lease ends. `onWait` is called if another task holds it.
   *
   * @throws SwarmError STALE_FENCE; the reason of `signal`.
   */
  async take(
    signal: AbortSignal,
    { onWait, path = MERGE }: { readonly path?: string; onWait?(): Promise<void> } = {},
  ): Promise<{ release(): Promise<void> }> {
    const { reservations, swarm } = this.#options;
    const isFree = async (): Promise<boolean> => !(await reservations()).some(({ paths }) => paths.includes(path));
    for (;;) {
      if (onWait !== undefined && !(await isFree())) await onWait();
      await waitUntil(isFree, signal);
      try {
        const id = await swarm.reserve([path], 'exclusive');
        return { release: () => swarm.release(id) };
      } catch (error) {
        // RESERVED means that another task acquired the lock first.
        if (!hasCode(error, 'RESERVED')) throw error;
        await delay(POLL_INTERVAL_MS, undefined, { signal });
      }
    }
  }

  /**
   * Waits until no other instance has reserved any of the listed files, for at most `timeoutMs`. Returns a conflicting
   * reservation if one remains.
   */
  async waitForFiles(
    list: () => Promise<readonly string[]>,
    { signal, timeoutMs }: { readonly signal: AbortSignal; readonly timeoutMs: Millis },
  ): Promise<HeldPaths | undefined> {
    const deadline = performance.now() + timeoutMs;
    let listed: Promise<readonly string[]> | undefined;
    const find = async (): Promise<HeldPaths | undefined> => {
      const all = await this.#options.reservations();
      const others = all.filter(({ holder, mode }) => holder !== this.#options.holder && mode !== 'shared');
      if (others.length === 0) return undefined;
      listed ??= list();
      const files = await listed;
      return others.find(({ paths }) => paths.some((pattern) => files.some((file) => mayMean(pattern, file))));
    };
    await waitUntil(async () => (await find()) === undefined || performance.now() > deadline, signal);
    return find();
  }
}

async function waitUntil(isTrue: () => Promise<boolean>, signal: AbortSignal): Promise<void> {
  signal.throwIfAborted();
  while (!(await isTrue())) await delay(POLL_INTERVAL_MS, undefined, { signal });
}
