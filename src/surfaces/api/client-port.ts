import type { Millis } from '#base/values/ids.ts';
import type { FailCommand, TaskFence, TaskSpec } from '#domain/commands/command.ts';
import type { ResultValues } from '#domain/commands/result.ts';
import type { TaskDetail } from '#domain/task/task.ts';
import type { Usage } from '#domain/task/usage.ts';
import type { OpenedClaim } from '#runs/act/claim.ts';
import type { ClusterStatus } from '#swarm/client/status.ts';
import type { Overview } from '#swarm/port.ts';
import type { PlanTask } from './task-plan.ts';

/** A task to submit. It requires `prompt` or `run`; an id is generated if none is given. */
export type NewTask = Partial<TaskSpec> & Omit<PlanTask, keyof TaskSpec | 'acceptance'>;

/** A lease on one task. It expires after `leaseMs` unless it is renewed. */
export interface Claim extends TaskFence, OpenedClaim {
  readonly leaseMs: Millis;
  readonly task: TaskDetail;
}

/** The fields of a claim that `SwarmClient.work` requires. Programs may construct one themselves. */
export interface ClaimedTask extends TaskFence {
  readonly leaseMs: Millis;
  readonly task: Partial<TaskDetail> &
    Pick<TaskDetail, 'attempts' | 'notes' | 'prompt' | 'run' | 'timeoutMs' | 'title'>;
}

/** A lease on a set of paths, held until it is released or the client is closed. */
export interface Reservation {
  readonly reservationId: string;
  readonly fence: number;
  readonly paths: readonly string[];
  /** Aborted if the reservation is lost. The abort reason is a `SwarmError` with code STALE_FENCE. */
  readonly lost: AbortSignal;
}

/**
 * The outcome of a claimed task. `failed` with `state: 'queued'` means that it will be retried. `lost` means that the task was
 * cancelled or reassigned, and no result was recorded.
 */
export type WorkOutcome =
  | { readonly outcome: 'completed'; readonly output: string }
  | {
      readonly outcome: 'failed';
      readonly reason: string;
      readonly state: ResultValues['fail']['state'];
    }
  | { readonly outcome: 'lost'; readonly reason: string };

/** The status of every node, and the current leader. `overview` is null without a quorum. */
export interface SwarmStatus extends ClusterStatus {
  readonly overview: Overview | null;
}

export interface ClientOptions {
  /** State directory. Default: `RAFT_MANAGER_DIR`, or that of the current project. */
  readonly dir?: string;
  /**
   * The name under which this client claims tasks and reserves paths. 1 to 64 letters, digits, dots, underscores or
   * dashes. Default: `program-PID`.
   */
  readonly name?: string;
  /** Capabilities of this client. It only receives tasks whose requirements they cover. Default: none. */
  readonly capabilities?: readonly string[];
  /**
   * The id of a run, or a unique prefix. The client then sees only that run, with the task ids of its plan, and submits tasks
   * to it. Default: the run of the calling task; else, in a swarm that a run has started, the only active run; else none, and
   * tasks of runs are `RUN/TASK`.
   */
  readonly run?: string;
}

export interface SubmitOptions {
  /** Idempotency key: repeating a submission with it has no effect and returns the original ids. */
  readonly key?: string;
  /**
   * Receives warnings, such as why no worker can take a task. Default: `process.emitWarning` for tasks in worktrees or runs.
   * Other tasks are then not checked, which saves a query.
   */
  onWarning?(text: string): void;
}

/** The result that a worker reports when an attempt ends. */
export interface Ending {
  /** Truncated to 64 KiB. */
  readonly output?: string;
  readonly exitCode?: number;
  /** Tokens and cost of the attempt. They count against the task's and the swarm's budgets. */
  readonly usage?: Usage;
}

export interface Failure extends Ending {
  /** What happens to the task next. Default: `retry`, which requeues it if attempts remain. */
  readonly next?: FailCommand['next'];
}

export interface ReserveOptions {
  /** Default: `exclusive`. */
  readonly mode?: 'exclusive' | 'shared';
  /** The task that the reservation is for. The reservation ends with the claim, and conflicts with this client's reservations for other tasks. */
  readonly task?: TaskFence;
  readonly leaseMs?: Millis;
}
