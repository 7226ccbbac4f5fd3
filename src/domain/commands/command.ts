import type { FullId, TaskId } from '#base/values/ids.ts';
import type { Digest } from '../goal/digest.ts';
import type { RunGoal, TaskRole } from '../goal/goal.ts';
import type { IssueReading } from '../item/issue-reading.ts';
import type { ItemPull } from '../item/pulls.ts';
import type { FollowRecord } from '../run/follow.ts';
import type { RunResult, TargetReading } from '../run/run-result.ts';
import type { Sharing, WorkerRole } from '../run/sharing.ts';
import type { FailureCause } from '../task/cause.ts';
import type { GrantScope, Ungrantable } from '../task/denial.ts';
import type { AgentResult } from '../task/evidence.ts';
import type { NoteMarks } from '../task/note.ts';
import type { ReviewCommandFields } from '../task/review-record.ts';
import type { SandboxSpec } from '../task/sandbox.ts';
import type { PassUpdate } from '../task/second-pass-record.ts';
import type { Usage, UsageLimits } from '../task/usage.ts';
import type { WorktreeResult, WorktreeSpec } from '../task/worktree.ts';
import type { CapacityUse, HostFence, QueueCommandFields, RequestedWork } from './queue-command.ts';

/**
 * The commands in the task log. `result.ts` has the machine's answers.
 *
 * Optional fields are absent, never `undefined`, which the codec cannot represent.
 */

export const PRIORITIES = ['critical', 'high', 'medium', 'normal', 'low'] as const;

export type Priority = (typeof PRIORITIES)[number];

/** A submitted task. Defaults are filled in before it enters the log. */
export interface TaskSpec<Id extends TaskId = TaskId> extends SandboxSpec {
  /** `RUN/TASK` for a task of a run, as in `dependsOn`. */
  readonly id: Id;
  readonly title: string;
  /** The item that it was imported from, such as `specs/001-albums/tasks.md#T012` or `owner/repository#12`. */
  readonly source?: string;
  /** What its plan achieves as a whole. */
  readonly goal?: string;
  /** Paths and globs, from the top of the repository, that it expects to change. Only a hint for scheduling. */
  readonly files?: readonly string[];
  /** Instructions for a model. */
  readonly prompt?: string;
  /** A shell command. */
  readonly run?: string;
  /** Capabilities that a worker must have. */
  readonly requires: readonly string[];
  /** `medium` and `normal` are equal. */
  readonly priority: Priority;
  /** Tasks that must be completed first. */
  readonly dependsOn: readonly Id[];
  /** Enforced by the executor; the machine has no timers. */
  readonly timeoutMs?: number;
  /** How long the work may show no progress; 0: no limit. Default: chosen by the worker. Since level 7. */
  readonly stallMs?: number;
  /** Additional attempts after a failure. Default: the `attempts` setting. */
  readonly retries?: number;
  /** Kept in the clear in the log, snapshots and backups. */
  readonly env: Readonly<Record<string, string>>;
  /** Names of variables that the worker takes from its own environment. The log holds the names, never the values. */
  readonly envFrom?: readonly string[];
  /** Who must `approve` the task before it runs: a person, CI. */
  readonly gate?: string;
  /** The model that the executor uses: an alias or a full id. Default: the instance's choice. */
  readonly model?: string;
  /** The maximum number of exchanges that the executor may have with the model in one attempt. */
  readonly maxTurns?: number;
  /** Limit over all attempts since the last `retry`. The task is parked when it is reached. */
  readonly maxTokens?: number;
  readonly maxCostMicros?: number;
  /** The task works in a git worktree of its own, and its commit is merged. Absent: in the folder that all share. */
  readonly worktree?: WorktreeSpec;
  /** Names the conversation that a follow-up continues: that of a finished task, kept on the machine that ran it. */
  readonly continues?: string;
  /** Marks the task as that of its run's tester or planner. Since level 7. */
  readonly role?: TaskRole;
  /** The name of the agent file that does the prompt, which each worker looks up on its own machine. Since level 8. */
  readonly agentName?: string;
}

/** The account behind an executor cannot work for now, which is no failure of the task. */
export interface AccountHold {
  /**
   * - `FAILING`: its workers have failed several tasks in a row, and get only those that no other can take.
   * - `UNFIT`: its workers lack what the run `runId` needs, and get none of its work.
   */
  readonly code: 'USAGE_LIMIT' | 'LOGIN' | 'FAILING' | 'UNFIT';
  readonly runId?: string;
  /** Wall clock in ms at which it may work again. For a login: when to try again. For `UNFIT`: the latest valid date. */
  readonly until: number;
  /** A message for people that says what happened and what to do. */
  readonly reason: string;
}

/** The result of one hook in one attempt. */
export interface HookRecord {
  readonly hook: 'pre' | 'post';
  /** `denied`: the hook is not allowed on that machine, and did not run. */
  readonly outcome: 'succeeded' | 'failed' | 'timed-out' | 'denied';
  readonly exitCode?: number;
  readonly durationMs: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** A worker's report at the end of an attempt. */
export interface AttemptResult {
  readonly exitCode?: number;
  /** Truncated to `MAX_OUTPUT_CHARS`. */
  readonly output: string;
  readonly hooks: readonly HookRecord[];
  /** Total of the attempt. */
  readonly usage?: Usage;
  readonly work?: WorktreeResult;
  /** Absent if the agent reported none. */
  readonly result?: AgentResult;
  /** The commands that the agent was not permitted to run. */
  readonly denied?: readonly string[];
  /** The commands in `denied` that a grant would not allow. */
  readonly ungrantable?: readonly Ungrantable[];
}

/** Identifies one lease on a task. The fence is the log index of its assignment. */
export interface TaskFence<Id extends TaskId = TaskId> {
  readonly taskId: Id;
  readonly fence: number;
}

/** Asks for another task with the end of one, so that both take one log entry. Since level 5. */
export interface NextTask {
  /** The capabilities of an outside agent, as in `claim`. Absent: the holder is a registered instance. */
  readonly capabilities?: readonly string[];
}

/** What a run was started with. */
export interface RunPlan {
  /** The task file. Absent: the tasks were given inline. */
  readonly file?: string;
  /** The commit at which its branches start. Absent: no task uses a worktree. */
  readonly base?: string;
  /** The branch to merge the result into. */
  readonly into?: string;
  /** The lease of its tasks. Default: that of the swarm. */
  readonly leaseMs?: number;
  /** Its usage counts against the swarm's budget, which limits it in addition to its own. */
  readonly sharesBudget?: boolean;
  /** What the run is to achieve. Since level 7. */
  readonly goal?: RunGoal;
  /** Quoted files that follow every prompt of the run. A later start without them keeps them. From log level 7. */
  readonly attachments?: string;
  /** What its planner used before it started, which counts against a hard budget. A later start keeps it. From level 15. */
  readonly planning?: Usage;
  /** Present if members on other machines work for it. From log level 7. */
  readonly sharing?: Sharing;
  /** Set until `settle-checks`: the commands of its tasks may still change, so nothing is merged. From level 15. */
  readonly isOnTrial?: true;
  /** How its workers are started, as JSON that only `runs/record/settings.ts` reads. */
  readonly settings: string;
}

export type CheckCommands = Pick<WorktreeSpec, 'setup' | 'verify'>;

/** The commands with which a run has started, and those that take their place. They may be equal. */
export type CommandChange = Readonly<Record<'after' | 'before', CheckCommands>>;

/** Identifies the host of a run. The fence is the log index of its `start-run`. */
export interface RunFence {
  readonly runId: string;
  readonly fence: number;
}

/** The field of a decision that names what its user has seen. */
export interface TaskVersion {
  /** The decision is rejected unless the task still has this version; see `versionOf`. Since level 10. */
  readonly version?: number;
}

export interface ReservationFence {
  readonly reservationId: string;
  readonly fence: number;
}

export interface CommandFields<Id extends TaskId = TaskId> extends QueueCommandFields<Id>, ReviewCommandFields<Id> {
  /** Begins or ends the second pass of a task. */
  readonly 'record-pass': PassUpdate<Id>;
  /** Reports the total usage of an attempt between two turns, and after a long call the total time of its task. Repeatable. */
  readonly 'report-usage': TaskFence<Id> & { readonly usage: Usage; readonly workedMs?: number };
  /** All tasks or none. Repeating a `key` returns the tasks of its first submission, whatever the command contains. */
  readonly submit: HostFence & { readonly key: string; readonly tasks: readonly TaskSpec<Id>[] };
  /** Proposed by the coordinator. Assignments that are no longer possible are skipped. */
  readonly assign: { readonly assignments: readonly { readonly taskId: FullId; readonly instanceId: string }[] };
  /** An outside agent takes a task and starts at once. */
  readonly claim: {
    /** Repeating a request id returns the first answer. */
    readonly requestId: string;
    readonly claimant: { readonly id: string; readonly capabilities: readonly string[] };
    /** Default: the best ready task that matches the capabilities. */
    readonly taskId?: Id;
    /** The run to choose a task from. Default: the tasks without a run. */
    readonly runId?: string;
    readonly leaseMs?: number;
  };
  readonly start: TaskFence<Id>;
  /** Renews all leases of one process. Stale ones are listed in the answer. */
  readonly renew: { readonly tasks: readonly TaskFence<Id>[]; readonly reservations: readonly ReservationFence[] };
  /** Adds a note to the task. */
  readonly note: TaskFence<Id> & NoteMarks & { readonly text: string };
  /**
   * Saves the progress of an attempt, from which the next worker can continue; also renews the lease. A turn that was
   * saved before is answered without effect.
   */
  readonly 'save-turn': TaskFence<Id> & {
    /** Counted from 1 in each attempt. */
    readonly turn: number;
    /** Total of the attempt so far. */
    readonly usage: Usage;
    /** The state to save, at most `MAX_TURN_STATE_BYTES`. Without it and `blob`, the saved state does not change. */
    readonly state?: Uint8Array;
    /** Larger state as a blob, which must be stored on a majority of the voters before this command is proposed. */
    readonly blob?: BlobName;
  };
  /** Output of the executor for watchers; not stored. Also renews the lease. */
  readonly progress: TaskFence<Id> & {
    readonly text: string;
    /**
     * `check`: output of `setup` or `verify`. `failure`: repeats its end, because it has failed. From level 8.
     * `pre`: output of the `pre` hook. From level 11.
     */
    readonly source?: 'check' | 'failure' | 'pre';
  };
  /** What an attempt is doing. `waitsFor`: why it cannot progress. Also renews the lease. */
  readonly 'report-phase': TaskFence<Id> & {
    readonly phase: 'setup' | 'working' | 'review';
    readonly waitsFor?: string;
  };
  /** Releases an attempt's agent, or asks for one. It has none while `QueueView.awaitingAgent` lists its task. */
  readonly 'report-capacity': TaskFence<Id> & { readonly use: CapacityUse; readonly usage?: Usage };
  /** Puts the work of an attempt into its merge queue. `commentsUpTo`: the log index of the last comment it has received. */
  readonly enqueue: TaskFence<Id> &
    AttemptResult & {
      readonly work: WorktreeResult;
      readonly requested: RequestedWork;
      readonly commentsUpTo: number;
      /** See `MergeRequest.hasPostHook`. */
      readonly hasPostHook?: true;
    };
  /** Takes the work of an attempt out of its merge queue. Rejected once its merge is decided. */
  readonly withdraw: TaskFence<Id>;
  readonly complete: TaskFence<Id> &
    AttemptResult & {
      readonly claimNext?: NextTask;
      /**
       * The log index of the last comment that the attempt has received. If there is a later message, a task whose work
       * is not merged is queued again instead of completed.
       */
      readonly commentsUpTo?: number;
    };
  readonly fail: TaskFence<Id> &
    AttemptResult & {
      readonly reason: string;
      /**
       * - `retry`: try again while attempts remain.
       * - `final`: another attempt would not help.
       * - `park`: a person has to decide (a budget is used up).
       */
      readonly next: 'retry' | 'final' | 'park';
      /** Machine-readable reason, such as `RATE_LIMITED`. */
      readonly code?: string;
      /** The parts of `reason`, for the failures that `FailureCause` lists. Since level 10. */
      readonly cause?: FailureCause;
      /** The work has not begun, so the cause may be this worker. While another can try, nothing is counted. Since level 8. */
      readonly isDeclined?: true;
    };
  /** The worker returns the task unfinished. Does not count as a failure. */
  readonly release: TaskFence<Id> & {
    readonly reason: string;
    readonly usage?: Usage;
    /** A pause of the instance's account; never `FAILING` or `UNFIT`. Below level 8, the task waits for its end. */
    readonly hold?: AccountHold;
  };
  readonly cancel: TaskVersion & { readonly taskId: Id; readonly reason: string };
  /** Queues a task again, or ends its pause after a failure. A user's retry resets its failures and losses. */
  readonly retry: HostFence &
    TaskVersion & {
      readonly taskId: Id;
      /** The `notBefore` of the pause that the coordinator ends. Such a retry does not reset the counts. */
      readonly pausedUntil?: number;
      /** What a person tells the next attempt. */
      readonly answer?: { readonly by: string; readonly text: string };
    };
  /** Replaces the work of a task that is not completed; its dependencies stay. A running attempt ends. */
  readonly revise: HostFence & { readonly task: TaskSpec<Id> };
  /** Changes when a task gets its turn. An attempt that runs goes on. */
  readonly prioritize: { readonly taskId: Id; readonly priority: Priority };
  /** A user's message to the task's agent. `interrupt`, since level 6: abort its running tool. */
  readonly comment: { readonly taskId: Id; readonly by: string; readonly text: string; readonly interrupt?: true };
  /** The agent has received the messages up to this log index. */
  readonly 'record-delivery': TaskFence<Id> & { readonly commentsUpTo: number };
  /**
   * Opens a task's gate, even before its dependencies are completed. For a parked task with a commit: that commit may
   * be merged, once it is verified.
   */
  readonly approve: TaskVersion & { readonly taskId: Id; readonly by: string };
  /** Allows exactly these commands, which the task's latest attempt was denied, and resumes the tasks that wait for them. */
  readonly grant: TaskVersion & {
    readonly taskId: Id;
    readonly by: string;
    readonly commands: readonly string[];
    readonly scope: GrantScope;
  };
  /** Proposed by the coordinator when a lease was not renewed in time. `renewedAt`: the latest renewal it has seen. */
  readonly expire: TaskFence<Id> & { readonly renewedAt: number };
  readonly register: {
    /** Stable across restarts. */
    readonly instanceId: string;
    /** Name of the agent definition. */
    readonly agent: string;
    readonly capabilities: readonly string[];
    /** Maximum number of simultaneously assigned tasks. 0: the instance only claims tasks itself. */
    readonly capacity: number;
    /** Unique per process start. The leases of an earlier process end at once. */
    readonly life: string;
    /** Names the account that its executor works with. Limits of the account apply to all instances with that name. */
    readonly account?: string;
    /** Its executor passes users' messages to the model during a turn. */
    readonly steering?: true;
    /** The name of its machine. From log level 7, as are `isJoined` and `declined`. */
    readonly machine?: string;
    /** A short name of its executor. From log level 8, as is `clone`. */
    readonly executor?: string;
    /** The path of its clone, if it has joined: a machine may have several. */
    readonly clone?: string;
  } & WorkerRole;
  readonly unregister: {
    readonly instanceId: string;
    readonly life: string;
    /** `stopped`: it returns its tasks. `lost`: its process was seen to end, which counts as a loss for each task. */
    readonly cause: 'stopped' | 'lost';
  };
  /** Pauses a run. Without `runId`, `pause` and `resume` apply to the tasks without a run and to every run that is running. */
  readonly pause: HostFence & { readonly reason: string; readonly runId?: string };
  readonly resume: HostFence & { readonly runId?: string };
  /** Absent settings do not change; null removes a limit. */
  readonly configure: UsageLimits & {
    /** The run whose budget the limits are. Default: that of the tasks without a run. */
    readonly runId?: string;
    /** Maximum number of assigned and running tasks. */
    readonly maxActive?: number;
    /** Attempts of a task without `retries`. */
    readonly attempts?: number;
    /** Lease of assignments, and of claims and reservations that name none. */
    readonly leaseMs?: number;
  };
  /** Reserves all paths or none. `merge` is not a path but the exclusive right to merge. */
  readonly reserve: {
    /** Chosen by the holder, which can repeat the command with the same id. */
    readonly reservationId: string;
    readonly holder: string;
    /** Globs relative to the repository root, or `merge`. */
    readonly paths: readonly string[];
    readonly mode: 'exclusive' | 'shared';
    /** The lease that the reservation belongs to: refused if that is stale, and released when it ends. */
    readonly task?: TaskFence<Id>;
    readonly leaseMs?: number;
  };
  readonly 'release-reservation': ReservationFence;
  readonly 'expire-reservation': ReservationFence & { readonly renewedAt: number };
  readonly 'session-open': { readonly sessionId: string };
  /** Proposed by the coordinator. Refused when the session was used after `lastIndex`. */
  readonly 'session-expire': { readonly sessionId: string; readonly lastIndex: number };
  /** Assigns a new member an id that is never used again: its name, which need not be unique, and the log index. */
  readonly enrol: { readonly name: string };
  /** Publishes a member's current address, `ws://host:port`. */
  readonly announce: { readonly memberId: string; readonly url: string };
  /** Deletes a member, and returns the tasks it was working on to the queue. */
  readonly retire: { readonly memberId: string };
  /** Raises the log level, once every member understands it. Proposed by the coordinator. */
  readonly 'raise-level': { readonly level: number };
  /** Every replica records its state hash at this entry. `full`: it also keeps the state until it has been read. */
  readonly checkpoint: { readonly full: boolean };
  /** Writes records of plugins, all or none; each only if its version is as expected. */
  readonly record: { readonly writes: readonly RecordWrite[] };
  /** Creates a run, or resumes the one with this `key`. An absent limit keeps its value. */
  readonly 'start-run': UsageLimits & {
    readonly key: string;
    /** The id of a new run, with a number appended if it is in use or in `taken`. */
    readonly name: string;
    readonly taken: readonly string[];
    readonly plan: RunPlan;
    /** A new run takes over the tasks without a run, and their usage and budget. */
    readonly adopt?: boolean;
    /** The run starts paused, for this reason. Default: an earlier pause ends. */
    readonly paused?: string;
  };
  /** No task can progress: the run stops, or starts to land if no task is left. */
  readonly 'close-run': RunFence;
  /** The run was interrupted. Also proposed by the coordinator for a run that has lost all its workers. */
  readonly 'stop-run': RunFence;
  /** Why the host waits, or is about to stop the run; empty if it does neither. */
  readonly 'report-run': RunFence & {
    readonly reason: string;
    readonly issues?: IssueReading;
    /** Set when only `kept` ms of the host's time `limit` are left, which coders no longer get. */
    readonly timeReserve?: { readonly limit: number; readonly kept: number };
  };
  /** The trial of the base has ended. `settings` and `uncheckedCi` replace those of the plan and its goal. */
  readonly 'settle-checks': RunFence & CommandChange & { readonly settings: string; readonly uncheckedCi?: string };
  /** The host of a shared run is alive. */
  readonly 'renew-run': RunFence;
  /** Proposed by the coordinator when that host has not renewed in time. The run's tasks continue. */
  readonly 'expire-run': RunFence & { readonly renewedAt: number };
  /** Replaces the host of a shared run that has this fence, without a user's command. From log level 8. */
  readonly 'take-run': RunFence & Pick<Sharing, 'helpers' | 'host'> & { readonly isStandIn?: true };
  readonly 'finish-run': RunFence;
  readonly 'cancel-run': { readonly runId: string; readonly reason: string };
  /** Records an attempt to land. */
  readonly 'land-run': HostFence & { readonly runId: string; readonly result: RunResult };
  /** Records what has become of the work that the run has delivered. From log level 14. */
  readonly 'record-target': HostFence & { readonly runId: string; readonly reading: TargetReading };
  /** Counts a call of a model for a task, outside of its attempts. From log level 15. */
  readonly 'add-usage': { readonly taskId: Id; readonly usage: Usage };
  /** Stores the rows of the closing message with a tester, and counts what they have cost. From log level 14. */
  readonly 'record-digest': { readonly taskId: Id; readonly digest: Digest; readonly usage?: Usage };
  /** Replaces the pull requests of the run's items. From log level 14. */
  readonly 'record-pulls': HostFence & { readonly runId: string; readonly pulls: readonly ItemPull[] };
  /** Replaces the record of the run's pull request, if that has the version before this one. */
  readonly 'follow-run': { readonly runId: string; readonly follow: FollowRecord };
  /** Removes a run that is not running, with its tasks. */
  readonly 'delete-run': { readonly runId: string };
}

type Kinds = keyof CommandFields;

// Handlers receive full ids, because `resolveTasks` runs before them.
export type CommandOf<Kind extends Kinds, Id extends TaskId = FullId> = {
  readonly kind: Kind;
} & CommandFields<Id>[Kind];

export type TaskCommand<Id extends TaskId = TaskId> = { readonly [Kind in Kinds]: CommandOf<Kind, Id> }[Kinds];

export type SubmitCommand = CommandOf<'submit', TaskId>;
export type ClaimCommand = CommandOf<'claim', TaskId>;
export type RenewCommand = CommandOf<'renew', TaskId>;
export type SaveTurnCommand = CommandOf<'save-turn', TaskId>;
export type CompleteCommand = CommandOf<'complete', TaskId>;
export type FailCommand = CommandOf<'fail', TaskId>;
export type ReserveCommand = CommandOf<'reserve', TaskId>;
export type SessionOpenCommand = CommandOf<'session-open'>;

/** Identifies a retried command. Thesis §6.3 */
export interface SessionStamp {
  readonly id: string;
  /** Counted from 1, one per command of the session. */
  readonly sequence: number;
  /** The lowest sequence whose answer the client still needs; earlier answers are dropped. */
  readonly ack: number;
  /**
   * The log index from the answer to `session-open`, which distinguishes the session from a later one with the same id.
   * Since level 5.
   */
  readonly openedIndex?: number;
}

/** A command as stored in the log. */
export interface Envelope {
  /** The proposer's wall clock in ms, the machine's only source of time. */
  readonly at: number;
  readonly session?: SessionStamp;
  readonly body: TaskCommand;
}

export interface RecordWrite {
  /** The owner: `quorum`, `security`, `audit`, `crdt`. */
  readonly namespace: string;
  readonly key: string;
  /** Usually JSON. Absent: the record is deleted. */
  readonly value?: string;
  /** The required current version; 0: the record must not exist. Absent: any. */
  readonly expect?: number;
}

/** Identifies a blob, which is stored on the nodes' disks instead of the log, by its content. */
export interface BlobName {
  /** 64 lower-case hexadecimal digits. */
  readonly sha256: string;
  readonly bytes: number;
}
