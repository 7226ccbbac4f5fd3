/** The workers of a run whose executor is a function. */
import { setTimeout as delay } from 'node:timers/promises';
import { hasCode, messageOf } from '#base/errors/errors.ts';
import type { Millis, NodeId } from '#base/values/ids.ts';
import { isLeftDown } from '#swarm/data-dir/identity.ts';
import { loadRoster } from '#swarm/data-dir/roster.ts';
import type { EmbeddedLaunch, Instances } from '#swarm/hosting/launch.ts';
import { ORPHAN_TIMEOUT_MS } from '#swarm/hosting/supervisor.ts';
import type { Executor } from '#work/executors/port.ts';
import { type StartedInstance, startNamedInstance } from './instance.ts';

const POLL_MS: Millis = 100;

/** Runs the instances of a data directory in this process. One that stops by itself is not restarted. */
export class EmbeddedInstances implements Instances {
  readonly #options: EmbeddedLaunch & { readonly executor: Executor };
  readonly #instances: StartedInstance[] = [];

  constructor(options: EmbeddedLaunch & { readonly executor: Executor }) {
    this.#options = options;
  }

  /** If one fails to start, the others are stopped. */
  async start(): Promise<void> {
    const { folder } = this.#options;
    const names = loadRoster(folder).nodes.map(({ id }) => id as NodeId);
    const starts = names.filter((name) => !isLeftDown(folder, name)).map((name) => this.#startOne(name));
    const failed = (await Promise.allSettled(starts)).find((outcome) => outcome.status === 'rejected');
    if (failed === undefined) return;
    await this.halt();
    throw failed.reason;
  }

  async #startOne(name: NodeId): Promise<void> {
    const { assignment, executor, folder, onEvent } = this.#options;
    const onStopped = (error: unknown): void => onEvent({ type: 'gave-up', id: name, reason: messageOf(error) });
    const onWarning = (text: string): void => onEvent({ type: 'warning', id: name, text });
    const options = { assignment, executor, folder, name, onStopped, onWarning, onTrouble: undefined };
    for (const deadline = performance.now() + ORPHAN_TIMEOUT_MS; ; await delay(POLL_MS)) {
      try {
        this.#instances.push(await startNamedInstance(options));
        return;
      } catch (error) {
        if (!hasCode(error, 'DATA_LOCKED') || performance.now() > deadline) throw error;
      }
    }
  }

  async withdraw(): Promise<void> {
    await Promise.all(this.#instances.map((instance) => instance.withdraw()));
  }

  async drain(): Promise<void> {
    await this.withdraw();
    await Promise.all(this.#instances.map((instance) => instance.drain()));
  }

  async stop(): Promise<void> {
    await this.drain();
    await this.halt();
  }

  async halt(): Promise<void> {
    await Promise.all(this.#instances.map((instance) => instance.end()));
  }
}
