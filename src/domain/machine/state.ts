import { DEFAULT_ATTEMPTS, DEFAULT_LEASE_MS, MAX_LIVE_TASKS, MAX_REMEMBERED } from '#base/limits/tasks.ts';
import type { FullId } from '#base/values/ids.ts';
import type { AccountHold } from '../commands/command.ts';
import type { ResultValues, TaskResult } from '../commands/result.ts';
import type { QueueRecord } from '../queue/queue-record.ts';
import type { RunRecord } from '../run/run-record.ts';
import type { WorkerRole } from '../run/sharing.ts';
import type { TaskRecord } from '../task/task.ts';
import type { Usage } from '../task/usage.ts';
import { TaskIndex } from './task-index.ts';

export type Settings = ResultValues['configure'];

/** A registered process that accepts assignments. */
export interface Instance extends WorkerRole {
  readonly id: string;
  readonly agent: string;
  readonly capabilities: readonly string[];
  readonly capacity: number;
  readonly life: string;
  readonly registeredIndex: number;
  readonly account?: string;
  /** Its executor passes users' messages to the model during a turn. */
  readonly steering?: true;
  /** The name of its machine. */
  readonly machine?: string;
  /** See `register`, also for `clone`. */
  readonly executor?: string;
  readonly clone?: string;
  /** The latest tasks that it has failed since their site last completed one. */
  readonly failed?: readonly { readonly site: string; readonly taskId: string }[];
}

export interface Reservation {
  readonly id: string;
  readonly holder: string;
  readonly paths: readonly string[];
  readonly mode: 'exclusive' | 'shared';
  /** The task lease that the reservation belongs to, and ends with. */
  readonly task: { readonly taskId: FullId; readonly fence: number } | undefined;
  readonly fence: number;
  readonly renewedAt: number;
  readonly durationMs: number;
}

/** A node of the cluster, or one about to join. Whether it votes is in Raft's configuration, not in this state. */
export interface Member {
  readonly id: string;
  readonly name: string;
  /** `ws://host:port`; undefined before the first `announce`. */
  readonly url: string | undefined;
}

/** A record of a plugin. `at`: the writer's wall clock. */
export interface StoredRecord {
  readonly namespace: string;
  readonly key: string;
  readonly value: string;
  /** Log index of the command that wrote it. */
  readonly version: number;
  readonly at: number;
}

/** A client's answers, so that repeated commands are applied once. Changed in place, only by `session.ts`. */
export interface Session {
  readonly id: string;
  /** Log index of the command that opened it. Absent for sessions opened below level 5. */
  readonly openedIndex?: number;
  lastIndex: number;
  /** Answers below this sequence have been dropped. */
  ack: number;
  readonly answers: Map<number, TaskResult>;
  /** Highest sequence refused for lack of room, from level 5 on. No new command up to it is applied. */
  refusedUpTo?: number;
}

/** The complete state: plain data in maps, which are in log order, and `index`, which is derived from `tasks`. */
export interface MachineState {
  nextOrder: number;
  /** The reason for the pause; undefined while the swarm is not paused. */
  paused: string | undefined;
  settings: Settings;
  /** Total of all tasks, including removed ones. Absent until the log contains usage. */
  usage?: Usage;
  /** The part of `usage` of runs with a separate budget. It does not count against the budget in `settings`. */
  runUsage?: Usage;
  /** The part of `usage` of all runs, including those that share the budget and those that were removed. */
  allRunUsage?: Usage;
  /** Commands of higher levels are ignored, since some member does not know them. */
  level: number;
  readonly members: Map<string, Member>;
  readonly tasks: Map<FullId, TaskRecord>;
  /** The runs by id, in order of creation. */
  readonly runs: Map<string, RunRecord>;
  /** The merge queues, by name. */
  readonly queues: Map<string, QueueRecord>;
  readonly instances: Map<string, Instance>;
  readonly reservations: Map<string, Reservation>;
  /** The one idle longest is first. */
  readonly sessions: Map<string, Session>;
  /** Ids of closed sessions, oldest first. They cannot be opened again. */
  readonly closedSessions: BoundedMap<true>;
  /** Task ids by idempotency key, oldest first. */
  readonly submissions: BoundedMap<readonly string[]>;
  /** Answers of claims by claimant and request, oldest first. */
  readonly claims: BoundedMap<ResultValues<FullId>['claim']>;
  /** The stored records by `namespace/key`, in order of creation. */
  readonly records: Map<string, StoredRecord>;
  /** The current and recently ended holds. The key is an account, or a site whose workers stand aside. */
  readonly holds: Map<string, AccountHold & { readonly account: string }>;
  /** Total length of all values. */
  recordChars: number;
  readonly index: TaskIndex;
}

/** The level of a new log. */
const FIRST_LEVEL = 1;

export function emptyState(): MachineState {
  const tasks = new Map<FullId, TaskRecord>();
  return {
    nextOrder: 1,
    paused: undefined,
    settings: { maxActive: MAX_LIVE_TASKS, attempts: DEFAULT_ATTEMPTS, leaseMs: DEFAULT_LEASE_MS },
    level: FIRST_LEVEL,
    members: new Map(),
    tasks,
    runs: new Map(),
    queues: new Map(),
    instances: new Map(),
    reservations: new Map(),
    sessions: new Map(),
    closedSessions: new BoundedMap(MAX_REMEMBERED),
    submissions: new BoundedMap(MAX_REMEMBERED),
    claims: new BoundedMap(MAX_REMEMBERED),
    records: new Map(),
    holds: new Map(),
    recordChars: 0,
    index: new TaskIndex(tasks),
  };
}

/**
 * A map of at most `limit` keys in order of first use. A new key replaces the oldest.
 *
 * One iterator stays at the oldest key. A new one would start at the front each time and skip all keys removed since
 * the map was last rehashed: with ten thousand keys that costs more than the rest of a command.
 */
export class BoundedMap<Value> {
  readonly #limit: number;
  readonly #entries = new Map<string, Value>();
  readonly #oldest = this.#entries.keys();

  constructor(limit: number) {
    this.#limit = limit;
  }

  /** False until a key may have been dropped. */
  get isFull(): boolean {
    return this.#entries.size >= this.#limit;
  }

  get(key: string): Value | undefined {
    return this.#entries.get(key);
  }

  has(key: string): boolean {
    return this.#entries.has(key);
  }

  /** An existing key keeps its position. */
  set(key: string, value: Value): void {
    this.#entries.set(key, value);
    if (this.#entries.size <= this.#limit) return;
    const oldest = this.#oldest.next();
    if (oldest.done !== true) this.#entries.delete(oldest.value);
  }

  keys(): Iterable<string> {
    return this.#entries.keys();
  }

  /** Oldest first. */
  [Symbol.iterator](): Iterator<[string, Value]> {
    return this.#entries[Symbol.iterator]();
  }
}
