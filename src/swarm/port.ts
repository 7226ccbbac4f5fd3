import type { TaskId } from '#base/values/ids.ts';
import type { NodeStatus } from '#consensus/node/port.ts';
import type { AccountHold, TaskCommand, TaskSpec } from '#domain/commands/command.ts';
import type { ResultValues } from '#domain/commands/result.ts';
import type { TaskEvent } from '#domain/machine/change.ts';
import type { Reservation, StoredRecord } from '#domain/machine/state.ts';
import type { QueueJson, QueueView } from '#domain/queue/queue-view.ts';
import type { RunJson } from '#domain/run/run.ts';
import type { WorkerRole } from '#domain/run/sharing.ts';
import type { TaskDetail, TaskJson } from '#domain/task/task.ts';
import type { Usage } from '#domain/task/usage.ts';
import type { SwarmGlance } from '#work/executors/port.ts';
import type { Brief, BriefQuery } from './brief.ts';

/** Queries. All but `status` are linearizable: the answer includes everything that was acknowledged before. */
export type Query =
  | { readonly kind: 'status' }
  | { readonly kind: 'overview' }
  /** Lists the run `runId`, or by default all runs. */
  | { readonly kind: 'runs'; readonly runId?: string }
  /** Default: all tasks, with and without a run. */
  | { readonly kind: 'tasks'; readonly runId?: string }
  /** `id` may be the bare id of a run's task. Rejected with UNKNOWN_TASK if it is ambiguous. */
  | { readonly kind: 'task'; readonly id: TaskId }
  | { readonly kind: 'spec'; readonly id: TaskId }
  /** Describes one merge queue. */
  | { readonly kind: 'queue'; readonly name: string }
  | { readonly kind: 'reservations' }
  | { readonly kind: 'members' }
  | BriefQuery
  | { readonly kind: 'checkpoint'; readonly index: number }
  | { readonly kind: 'records'; readonly namespace: string }
  /** Reads the log, looking at no more than `limit` entries. `task` selects the commands that name that task alone. */
  | { readonly kind: 'log'; readonly from: number; readonly limit: number; readonly task?: TaskId };

/** The replicated state at one log index, in short. */
export interface Overview extends Pick<SwarmGlance, 'paused' | 'counts' | 'usage'> {
  readonly instances: readonly (SwarmGlance['instances'][number] &
    WorkerRole & {
      /** The name of its machine. Absent if it has registered without one. */
      readonly machine?: string;
    })[];
  /** The part of `usage` that counts against `budget`. */
  readonly usageWithoutRuns: Usage;
  /** The part of `usage` of tasks without a run. */
  readonly defaultRunUsage: Usage;
  readonly budget: {
    readonly maxTokens: number | null;
    readonly maxCostUsd: number | null;
    /** Set if running agents stop at the limits too. */
    readonly hard?: true;
    /** Describes the limit that is reached; no new work starts then. */
    readonly exhausted: string | null;
  };
  /** Accounts of executors that cannot work now: a usage limit, or a login. */
  readonly holds: readonly (AccountHold & { readonly account: string })[];
  /** The merge queues that have a holder, a request or a failing base. */
  readonly queues: readonly QueueJson[];
  /** The reason of an attempt that waits out an outage, if there is one. */
  readonly outage?: string;
  /** The level of the log. */
  readonly level: number;
  readonly appliedIndex: number;
  readonly stateHash: string;
}

export interface ReservationJson<Id extends TaskId = TaskId>
  extends Pick<Reservation, 'id' | 'holder' | 'paths' | 'mode' | 'fence'> {
  /** The task that it was made for; null: none. */
  readonly taskId: Id | null;
}

/** A member and the URL that it has announced; null before that. */
export interface MemberJson {
  readonly id: string;
  readonly name: string;
  readonly url: string | null;
}

/** One entry of the replicated log in readable form. `at` and `command` are null for no-ops. */
export interface LogLine {
  readonly index: number;
  readonly term: number;
  readonly kind: 'noop' | 'command' | 'config';
  readonly at: number | null;
  readonly command: unknown;
}

interface CheckpointJson {
  readonly stateHash: string;
  /** Hash of the last entries up to the checkpoint; null when the log starts later. */
  readonly logHash: string | null;
}

export interface Answers<Id extends TaskId = TaskId> {
  readonly status: NodeStatus;
  readonly overview: Overview;
  /** Oldest first. */
  readonly runs: readonly RunJson[];
  readonly tasks: readonly TaskJson<Id>[];
  readonly task: TaskDetail<Id> | null;
  readonly spec: TaskSpec<Id> | null;
  readonly queue: QueueView | null;
  readonly reservations: readonly ReservationJson<Id>[];
  readonly members: readonly MemberJson[];
  /** Records of one namespace, in the order of their creation. */
  readonly records: readonly Omit<StoredRecord, 'namespace'>[];
  readonly brief: Brief;
  /** Hashes of the node at a checkpoint; null when it has not recorded that index. */
  readonly checkpoint: CheckpointJson | null;
  readonly log: {
    readonly lines: readonly LogLine[];
    readonly commitIndex: number;
    /** Where to go on: behind the entries that were looked at. */
    readonly next: number;
  };
}

/** Notices to watchers, in log order. */
export type Notice<Id extends TaskId = TaskId> =
  | {
      readonly type: 'applied';
      readonly index: number;
      readonly events: readonly TaskEvent<Id>[];
      /** The tasks that the events are about, in their new state. */
      readonly tasks: readonly TaskJson<Id>[];
    }
  | { readonly type: 'role'; readonly status: NodeStatus }
  /** A snapshot replaced the state: anything may have changed without a notice. */
  | { readonly type: 'restored'; readonly index: number };

export interface ExecuteOptions {
  /** Time for all attempts together. Default 10 s. */
  readonly timeoutMs?: number;
}

/** The replicated task log as command line, MCP server and programs use it. */
export interface Swarm {
  /**
   * Executes one command exactly once, through any change of leader or link.
   *
   * @throws SwarmError with the machine's code when it is refused; NO_QUORUM or OUTCOME_UNKNOWN when it
   * could not be settled in time.
   */
  execute<C extends TaskCommand>(command: C, options?: ExecuteOptions): Promise<ResultValues[C['kind']]>;
  query<Q extends Query>(query: Q, options?: ExecuteOptions): Promise<Answers[Q['kind']]>;
  /** Sends a request to a plugin of the instances. @throws SwarmError OUTCOME_UNKNOWN, and the plugin's own errors */
  ask(kind: number, body: Uint8Array, timeoutMs?: number): Promise<Uint8Array>;
  close(): Promise<void>;
}
