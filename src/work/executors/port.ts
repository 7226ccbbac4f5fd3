import type { Millis } from '#base/values/ids.ts';
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import { isCustomExecutor } from '#definitions/agents/executor-name.ts';
import type { FinalMessage } from '#definitions/agents/final-message.ts';
import type { AccountHold, ReserveCommand, TaskSpec } from '#domain/commands/command.ts';
import type { FindingReport } from '#domain/findings/finding.ts';
import type { FailureCause } from '#domain/task/cause.ts';
import type { Ungrantable } from '#domain/task/denial.ts';
import type { AgentResult } from '#domain/task/evidence.ts';
import type { StateCounts, TaskDetail } from '#domain/task/task.ts';
import type { Usage, UsageLimits } from '#domain/task/usage.ts';
import type { TaskFacts } from '#prompts/coder.ts';
import type { Worktree } from '../git/place.ts';
import type { SandboxPolicy } from '../sandbox/policy.ts';
import type { HookWatch } from '../worktree/commit/hook-files.ts';
import type { Confinement } from '../worktree/isolation/confinement.ts';
import type { TaskHistory } from './history.ts';
import type { Inbox } from './inbox.ts';

/** A saved state from which the work on a task can continue. */
export interface SavedTurn {
  /** Completed turns, counted from 1. May include those of earlier attempts. */
  readonly turn: number;
  /** The usage so far: of this attempt when saving, and of all earlier attempts when loading. */
  readonly usage: Usage;
  /** When loading: what this attempt has used since the turn in calls outside of its conversation. */
  readonly spentAside?: Usage;
  /** Executor-specific data, possibly written by an earlier release. At most `MAX_BLOB_BYTES`. */
  readonly state: Uint8Array;
}

/** Stores progress with the task, so that the next attempt resumes instead of restarting. */
export interface Checkpoint {
  /** The state that an earlier attempt saved; undefined when there is none. */
  load(): Promise<SavedTurn | undefined>;
  /**
   * Resolves when the turn is saved, or is dropped because there is no quorum. In that case only the checkpoint is lost.
   *
   * @throws SwarmError STALE_FENCE when the lease is lost; BUDGET_EXHAUSTED when this turn exhausts the task's budget
   *   and the task is parked. In both cases the executor must stop.
   */
  save(turn: SavedTurn): Promise<void>;
}

/** A task submitted by an agent while it works on another one. */
export type TaskDraft = Pick<TaskSpec, 'id'> & Partial<Omit<TaskSpec, 'id' | 'env' | 'envFrom'>>;

export interface SwarmGlance {
  readonly coordinator: string | null;
  readonly term: number;
  /** Reason for the pause; null when the swarm is not paused. */
  readonly paused: string | null;
  readonly counts: StateCounts;
  readonly instances: readonly {
    readonly id: string;
    readonly agent: string;
    readonly capabilities: readonly string[];
    readonly busy: number;
    /** How many tasks the instance may be assigned at a time; 0 if it only claims tasks. */
    readonly capacity: number;
  }[];
  readonly reservations: readonly HeldPaths[];
  /** The total usage of all tasks, including those that are no longer retained. */
  readonly usage: Usage;
}

export interface HeldPaths {
  readonly id: string;
  readonly holder: string;
  readonly paths: readonly string[];
  readonly mode: ReserveCommand['mode'];
}

/** The reservations of one swarm, and the names that it uses for the queried file. */
export interface HeldAround {
  /** The names of the queried file. It has several if its worktree is nested in its own repository. */
  readonly names: readonly string[];
  readonly reservations: readonly HeldPaths[];
  /** Whether this is the task's own swarm. In that of another repository, the same instance name means a different instance. */
  readonly isOurs: boolean;
}

/**
 * Operations of the swarm that an executor may use during an attempt, under the lease of its task.
 *
 * Every method throws SwarmError with the code of the rejection, or NO_QUORUM or OUTCOME_UNKNOWN if no node responds.
 */
export interface SwarmTools {
  status(): Promise<SwarmGlance>;
  /** Submits tasks and returns their ids. `key` is an idempotency key, so a repeated turn does not submit its tasks twice. */
  submit(tasks: readonly TaskDraft[], key?: string): Promise<readonly string[]>;
  note(text: string): Promise<void>;
  /**
   * The reservations of every repository that contains the file: those of the outer one apply to a nested clone, too.
   * `file` is a canonical absolute path. In a swarm without a repository, file names are relative to `workspace`.
   */
  reservationsAround(file: string, workspace: string): Promise<readonly HeldAround[]>;
  /** Reserves all paths or none, until `release` or the end of the lease. Returns the reservation's id. */
  reserve(paths: readonly string[], mode: ReserveCommand['mode']): Promise<string>;
  release(reservationId: string): Promise<void>;
  task(id: string): Promise<TaskDetail | undefined>;
}

export type JsonSchema = Readonly<Record<string, unknown>>;

/** What an agent does, from which stalls are detected. */
export type Activity =
  /** The agent is at work. `busy` means that a command, tool or subagent is running, until the next `progress`. */
  | { readonly type: 'progress' | 'busy' }
  /** The client repeats a failed request to the model. */
  | { readonly type: 'retry'; readonly notice: string };

/** What an agent waits for. `commands` include its other tools, and the model of a subagent counts as `model`. */
export type Wait = 'model' | 'commands';

/** The abort reason of `Execution.signal` when the lease is still held and the conversation will be continued. */
export const SUSPENDED = 'suspended';

export interface Execution extends TaskFacts {
  readonly run: string | undefined;
  /** Turns off structured output, because an earlier call has ended with `hookFeedback`. */
  readonly isUnstructured?: true;
  /** A second pass will take over the work, so no review and no failure in the merge queue continues this conversation. */
  readonly isBeforePass?: boolean;
  /** The messages that users send during this call. Absent for a consultation. */
  readonly inbox?: Inbox;
  readonly agent: AgentDefinition;
  /** The coordinator at the start of the attempt. */
  readonly coordinator: string | undefined;
  /** The model requested by the task, otherwise by the instance. If undefined, the agent file decides. */
  readonly model: string | undefined;
  readonly maxTurns: number | undefined;
  /** Budget of the task, and how much of it earlier attempts and earlier calls in this attempt have used. */
  readonly budget: UsageLimits & { readonly spent: Usage };
  /** The usage that `budget.spent` omits because a retry has renewed the budget. A session's totals still include it. */
  readonly spentBeforeRetry?: Usage;
  /** The cost, including `budget.spent`, at which this task alone would exhaust a hard budget of its run or swarm. */
  readonly hardCostMicros?: number;
  /** Budget for all tasks of the swarm. The coordinator enforces it if the executor can report usage. */
  readonly swarmBudget: UsageLimits & {
    /** The id of the run, if the budget is that of a run. */
    readonly runId?: string;
  };
  readonly checkpoint: Checkpoint;
  /** Where the executor records the task's transcript. Absent if no history is kept. */
  readonly history?: TaskHistory;
  /** Finds the files that the hooks of a client write. Absent without a worktree. */
  readonly hookWatch?: Pick<HookWatch, 'begin' | 'listHookFiles' | 'onCall' | 'onHookWrites' | 'onProgress'>;
  readonly swarm: SwarmTools;
  readonly environment: Readonly<Record<string, string>>;
  /** The directory that corresponds to `cwd` in the user's checkout. Default: that in the main checkout. */
  readonly userDirectory?: string;
  /** The worktree that contains `cwd`, and the commit at which its run began. Absent without a worktree. */
  readonly checkout?: { readonly worktree: Pick<Worktree, 'path' | 'place' | 'record'>; readonly base: string };
  /**
   * The policy that confines the task's commands. Absent if the mode is `off`, or if it is `auto` on a machine without
   * a sandbox or for work that `auto` does not confine.
   */
  readonly sandbox?: SandboxPolicy;
  /** The sandbox of `setup` and `verify`. Under `auto` it also confines the commands that `sandbox` does not. */
  readonly confinement?: Confinement | undefined;
  /**
   * Makes this a question to an agent instead of a task. The agent receives only these rules, its own instructions and
   * the message, and reports no task result.
   */
  readonly consultation?: {
    readonly rules: readonly string[];
    readonly message: string;
    /** How to write the answer as text. It ends the message, except for a client with structured output. */
    readonly textFormat?: string;
  };
  /**
   * Replaces the schema of the task result and the rules about it. Ignored by clients without structured output. For
   * some clients, every nested object must forbid other properties, and require all of its own.
   */
  readonly answerSchema?: JsonSchema;
  readonly timeoutMs: Millis;
  /** Aborted when the task is cancelled or the lease is lost, or with `SUSPENDED`. The work must stop immediately. */
  readonly signal: AbortSignal;
  /** Receives progress output. The output is buffered, so single tokens may be passed. */
  onOutput?(text: string): void;
  onActivity?(activity: Activity): void;
  /** Called before the executor begins a conversation instead of continuing a saved one. An error ends the call. */
  onNewConversation?(): void;
  /** Receives the usage of this call so far, so that it counts even if no result is ever reported. */
  onUsage?(usage: Usage): Promise<void>;
  /** Receives what the agent waits for from now on, if the executor can tell. */
  onWait?(wait: Wait): void;
}

/** What a second pass reports besides its result. */
export interface PassSearch {
  readonly findings: readonly FindingReport[];
  readonly notSearched?: string;
}

export interface ExecutionResult {
  readonly outcome: 'completed' | 'failed' | 'timed-out' | 'cancelled';
  readonly exitCode: number | undefined;
  /** Error message. Undefined when the task is completed. */
  readonly reason: string | undefined;
  /** The problem and its remedy, without the steps that `reason` adds for a task, such as a retry. */
  readonly cause?: FailureCause;
  readonly output: string;
  readonly durationMs: Millis;
  /** Total usage of this call. */
  readonly usage?: Usage;
  /** Machine-readable error code, such as `RATE_LIMITED` or `BUDGET`. See `docs/reference/errors.md`. */
  readonly code?: string;
  /** Set with the code `BROKEN_ANSWER` if the service or the network broke the response off, which is an outage. */
  readonly isInterrupted?: true;
  /** What the user must do about a failure with the code `API_KEY`, if that is not to log in. */
  readonly accountRemedy?: string;
  /** What happens to a task that is not completed. Default: another attempt, if any are left. */
  readonly next?: 'retry' | 'final' | 'park';
  /** Set when the executor's account is temporarily unusable. The task did not fail, although `outcome` is `failed`. */
  readonly hold?: AccountHold;
  /** A budget has stopped the call. The task did not fail, and continues when the budget allows it. */
  readonly isSuspended?: true;
  /** The status and summary that the agent reported. Absent if it reported none. */
  readonly result?: AgentResult;
  /** Present if the call had `secondPass`, and the agent has answered. */
  readonly search?: PassSearch;
  /** Tools other than the shell whose use the client denied in this call. */
  readonly deniedTools?: readonly string[];
  /** The tools that a hook of the client has blocked in this call. */
  readonly blockedTools?: readonly string[];
  /**
   * Why the ending is in doubt: the agent reported no result and may be waiting for a user. `silent` means that it
   * ended without a final message, and `unmarked` that its message lacks the marker that its client requires.
   * `continued` means that the agent went on after it had reported `result`.
   */
  readonly doubt?: NonNullable<FinalMessage['doubt']> | 'silent' | 'unmarked' | 'continued';
  /** The commands that were killed because the agent reported its work as finished while they were running. */
  readonly abandoned?: readonly string[];
  /** The text with which a `Stop` hook has sent the agent back, if structured output has kept it from the agent. */
  readonly hookFeedback?: string;
  /** The commit message of a structured result. A `COMMIT:` line in `output` takes precedence. */
  readonly commitMessage?: string;
  /** The answer to `answerSchema`, which the caller must validate. Absent if the agent answered only in prose. */
  readonly structured?: unknown;
  /** The commands that the agent was not permitted to run in this call. */
  readonly denied?: readonly string[];
  /** The commands in `denied` that a grant would not allow. */
  readonly ungrantable?: readonly Ungrantable[];
}

/** Environment variable that tags a coding agent's processes with their task. */
export const WORK_VARIABLE = 'RAFT_MANAGER_WORK';

/** The fields of a task that determine which executors can run it. */
interface Work {
  readonly id: string;
  readonly run?: string | undefined;
  readonly prompt?: string | undefined;
  readonly sandbox?: string | undefined;
}

/** Runs tasks. */
export interface Executor {
  readonly name: string;
  /** The account whose usage limits apply, for example `claude-code`. Absent if there is none. */
  readonly account?: string;
  /** Set if the executor passes the messages in `Execution.inbox` to the next model request. */
  readonly steering?: true;
  /** Set if the executor reports all progress on a prompt to `Execution.onActivity`. */
  readonly streams?: true;
  /** Checks `environment` before anything starts. Returns an error message if it lacks a requirement. */
  preflight?(environment: Readonly<Record<string, string | undefined>>): Promise<string | undefined>;
  /** Returns an error message if this executor cannot run the task. Called before the task is queued. */
  refuse(task: Work): string | undefined;
  execute(execution: Execution): Promise<ExecutionResult>;
}

/** Whether `sandbox: auto` confines any command of this executor. Only `strict` confines the shell and custom agents. */
export function confinesUnderAuto(executorName: string): boolean {
  return executorName !== 'command' && !isCustomExecutor(executorName);
}
