import type { NodeId } from '#base/values/ids.ts';
import type { Chance } from '../../../support/simulation/chance.ts';
import type { VirtualTime } from '../../../support/simulation/virtual-time.ts';
import type { Program, SimulatedSwarm } from '../swarm.ts';

interface CrewsOptions {
  readonly time: VirtualTime;
  readonly chance: Chance;
  readonly swarm: () => SimulatedSwarm<Program & { readonly runKey: string | undefined }>;
}

const STAFF_EVERY_MS = 100;

/**
 * Gives runs their workers. A process works for one run as long as it lives, so a machine changes runs by a restart. A run
 * waits if every machine works for another one.
 */
export class Crews {
  readonly #options: CrewsOptions;
  /** Workers by run key. */
  readonly #wanted = new Map<string, number>();
  readonly #keys = new Map<NodeId, string>();
  #ending: { readonly id: NodeId; readonly process: Program | undefined } | undefined;

  constructor(options: CrewsOptions) {
    this.#options = options;
  }

  /** The run that the next process of a machine works for. */
  keyOf(id: NodeId): string | undefined {
    return this.#keys.get(id);
  }

  hire(key: string, workers: number): void {
    this.#wanted.set(key, workers);
  }

  dismiss(key: string): void {
    this.#wanted.delete(key);
  }

  /** Whether no process works for a run any more. */
  get isSettled(): boolean {
    return this.#ending === undefined && this.#misplaced().length === 0 && this.#keys.size === 0;
  }

  begin(): void {
    const { time } = this.#options;
    this.#bind();
    this.#restart();
    time.schedule({ at: time.now + STAFF_EVERY_MS, owner: undefined, run: () => this.begin() });
  }

  #bind(): void {
    const { ids } = this.#options.swarm();
    for (const [id, key] of this.#keys) if (!this.#wanted.has(key) || !ids.includes(id)) this.#keys.delete(id);
    for (const [key, workers] of this.#wanted) {
      const free = ids.filter((id) => !this.#keys.has(id));
      const bound = [...this.#keys.values()].filter((theirs) => theirs === key).length;
      // Only a first worker takes the last free machine.
      if (bound < workers && free.length > Math.min(bound, 1)) this.#keys.set(this.#options.chance.pick(free), key);
    }
  }

  #misplaced(): readonly NodeId[] {
    const swarm = this.#options.swarm();
    return swarm.running.filter((id) => swarm.server(id)?.runKey !== this.#keys.get(id));
  }

  #restart(): void {
    const { chance, time } = this.#options;
    const swarm = this.#options.swarm();
    // One at a time, as a majority is needed to return tasks.
    if (this.#ending !== undefined) {
      if (swarm.server(this.#ending.id) === this.#ending.process) return;
      swarm.start(this.#ending.id);
    }
    const id = this.#misplaced().find((one) => !time.isPaused(one));
    this.#ending = id === undefined ? undefined : { id, process: swarm.server(id) };
    if (id === undefined) return;
    if (chance.happens(0.3)) swarm.crash(id);
    else swarm.stop(id);
  }
}
