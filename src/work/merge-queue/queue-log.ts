/** Access to a merge queue in the log: through the state machine of an instance, or through a client. */
import { pause, systemClock } from '#base/time/clock.ts';
import type { Millis } from '#base/values/ids.ts';
import type { TaskEvent } from '#domain/machine/change.ts';
import type { TaskMachine } from '#domain/machine/machine.ts';
import type { QueueView } from '#domain/queue/queue-view.ts';
import type { CommandLog, QueueLog, QueueReading } from './port.ts';

const POLL_INTERVAL_MS: Millis = 100;

interface QueueClient extends CommandLog {
  query(query: { readonly kind: 'queue'; readonly name: string }): Promise<QueueView | null>;
}

/** Returns access to a queue through a client, which polls for changes. */
export function remoteQueueLog(swarm: QueueClient, name: string): QueueLog {
  return {
    name,
    execute: (command, options) => swarm.execute(command, options),
    read: async () => ({
      view: (await swarm.query({ kind: 'queue', name })) ?? undefined,
      changed: (signal) => pause(systemClock, POLL_INTERVAL_MS, signal),
    }),
  };
}

const QUEUE_EVENTS: ReadonlySet<TaskEvent['type']> = new Set([
  'task',
  'phase',
  'queue',
  'reservation',
  'instance',
  'run',
]);

/** True if one of the events may have changed a queue. */
export function concernsQueues(events: readonly TaskEvent[]): boolean {
  return events.some(({ type }) => QUEUE_EVENTS.has(type));
}

/** The queues in the state machine of an instance. All readers share one view until the next change. */
export class LocalQueues {
  readonly #machine: Pick<TaskMachine, 'viewOfQueue'>;
  readonly #session: CommandLog;
  #readings = new Map<string, QueueReading>();
  readonly #waiting = new Set<() => void>();

  constructor(machine: Pick<TaskMachine, 'viewOfQueue'>, session: CommandLog) {
    this.#machine = machine;
    this.#session = session;
  }

  logOf(name: string): QueueLog {
    return {
      name,
      execute: (command, options) => this.#session.execute(command, options),
      read: async () => this.read(name),
    };
  }

  read(name: string): QueueReading {
    const readings = this.#readings;
    return readings.getOrInsertComputed(name, () => ({
      view: this.#machine.viewOfQueue(name),
      changed: async (signal: AbortSignal) => (readings === this.#readings ? this.#nextChange(signal) : undefined),
    }));
  }

  /** Discards the shared views, and wakes their readers. Must be called when a queue may have changed. */
  onChanged(): void {
    if (this.#readings.size > 0) this.#readings = new Map();
    for (const wake of [...this.#waiting]) wake();
  }

  #nextChange(signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      if (signal.aborted) return resolve();
      const wake = (): void => {
        this.#waiting.delete(wake);
        signal.removeEventListener('abort', wake);
        resolve();
      };
      this.#waiting.add(wake);
      signal.addEventListener('abort', wake);
    });
  }
}
