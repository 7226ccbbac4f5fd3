/** Starts a host or a follower in this clone for a shared run that needs one. `successionOf` decides; this keeps the time. */

import { ifSwarmError, messageOf } from '#base/errors/errors.ts';
import { pause } from '#base/time/clock.ts';
import type { Millis } from '#base/values/ids.ts';
import type { TaskEvent } from '#domain/machine/change.ts';
import type { RunRecord } from '#domain/run/run-record.ts';
import { type Candidate, type Succession, successionOf } from '#domain/run/succession.ts';
import type { InstancePlugin, PluginHost } from '#swarm/server/instance-plugin.ts';

/**
 * The pause after the first try to take over a run. It doubles, so that a machine that cannot host a run leaves it to
 * the others.
 */
const FIRST_PAUSE_MS: Millis = 5_000;
const MAX_PAUSE_MS: Millis = 300_000;

type Member = Pick<PluginHost, 'clock' | 'id' | 'machine' | 'onTrouble' | 'readBarrier'>;

/** The files and processes of the clone in which an instance works. */
export interface SuccessorClone {
  /** @throws SwarmError if the run's directory or the record of its follower cannot be read. */
  factsOf(run: RunRecord): Omit<Candidate, 'instanceId'>;
  /** Whether a process of this clone has the lock of the run. */
  isHosted(run: RunRecord): boolean;
  /** Starts a detached host or follower. Rejects if that process fails to start. */
  launch(run: RunRecord, takeover: Omit<Succession, 'delayMs'>): Promise<void>;
}

/** What the clone of an instance is to do for a run. @throws as `SuccessorClone.factsOf` */
export function successionIn({ id, machine }: Member, clone: SuccessorClone, run: RunRecord): Succession | undefined {
  return successionOf(machine, run, { ...clone.factsOf(run), instanceId: id });
}

export class Successor implements InstancePlugin {
  readonly #host: Member;
  readonly #clone: SuccessorClone;
  readonly #stopping = new AbortController();
  /** The runs that `#attend` is busy with. */
  readonly #attended = new Set<string>();
  /** How long to wait after the next try, by run id. */
  readonly #pauses = new Map<string, Millis>();

  constructor(host: Member, clone: SuccessorClone) {
    this.#host = host;
    this.#clone = clone;
  }

  start(): void {
    this.onRestored();
  }

  onRestored(): void {
    for (const { id, plan } of this.#host.machine.runs.values()) if (plan.sharing !== undefined) this.#look(id);
  }

  onApplied(_index: number, events: readonly TaskEvent[]): void {
    for (const event of events) {
      if (event.type === 'instance' || event.type === 'resumed') this.onRestored();
      if (event.type === 'run') this.#look(event.runId);
    }
  }

  /** Stops taking over runs. A host that has already started continues by itself. */
  async stop(): Promise<void> {
    this.#stopping.abort();
  }

  #look(runId: string): void {
    if (this.#host.machine.runs.get(runId)?.plan.sharing === undefined) this.#pauses.delete(runId);
    else if (!this.#attended.has(runId)) this.#attend(runId).catch(this.#host.onTrouble);
  }

  #successionOf(runId: string): Succession | undefined {
    const run = this.#host.machine.runs.get(runId);
    return run === undefined || this.#stopping.signal.aborted ? undefined : successionIn(this.#host, this.#clone, run);
  }

  async #attend(runId: string): Promise<void> {
    const { clock } = this.#host;
    const { signal } = this.#stopping;
    this.#attended.add(runId);
    try {
      for (let due = this.#successionOf(runId); due !== undefined; due = this.#successionOf(runId)) {
        await pause(clock, due.delayMs, signal);
        const pauseMs = this.#pauses.get(runId) ?? FIRST_PAUSE_MS;
        const hasTried = await this.#try(runId, due);
        if (hasTried) this.#pauses.set(runId, Math.min(2 * pauseMs, MAX_PAUSE_MS));
        await pause(clock, hasTried ? pauseMs : FIRST_PAUSE_MS, signal);
      }
    } finally {
      this.#attended.delete(runId);
    }
  }

  /**
   * Tries to start a host or follower for the run. Returns false if there was no try, because the duty has changed or a
   * process of this clone still has the run.
   */
  async #try(runId: string, { duty, fence }: Succession): Promise<boolean> {
    // An instance that replays its log, or is cut off, sees hosts that were lost long ago.
    const isCurrent = await this.#host.readBarrier().then(() => true, ifSwarmError);
    const [run, due] = [this.#host.machine.runs.get(runId), this.#successionOf(runId)];
    if (!isCurrent || run === undefined || due?.fence !== fence || due.duty !== duty) return false;
    if (this.#clone.isHosted(run)) return false;
    await this.#clone.launch(run, { duty, fence }).catch((error: unknown) => {
      this.#host.onTrouble(new Error(`this machine does not take over run ${runId}: ${messageOf(error)}`));
    });
    return true;
  }
}
