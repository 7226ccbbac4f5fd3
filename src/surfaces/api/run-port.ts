/** The public types of runs. */

import type { Millis } from '#base/values/ids.ts';
import type { ExecutorName } from '#definitions/agents/executor-name.ts';
import type { Finding } from '#domain/findings/finding.ts';
import type { FollowStatus } from '#domain/run/follow.ts';
import type { RunJson } from '#domain/run/run.ts';
import type { TaskDetail, TaskJson } from '#domain/task/task.ts';
import type { Told } from '#runs/act/tell.ts';
import type { RunTiming } from '#views/timing.ts';
import type { WholeCost } from '#views/whole-cost.ts';
import type { ExecutorChoice } from './executor.ts';
import type { PlanTask, TaskPlan } from './task-plan.ts';
import type { Work } from './work.ts';

/** Limits for all tasks of a run together. When one is reached, no task starts and the run is `interrupted`. */
export interface RunBudget {
  readonly maxTokens?: number;
  readonly maxCostUsd?: number;
}

export interface ProjectOptions {
  /** A directory in the project. Relative paths are resolved against it. Default: the current directory. */
  readonly cwd?: string;
  /** State directory. Default: `RAFT_MANAGER_DIR`, or that of the project. */
  readonly dir?: string;
  /** Receives what the command line would print as a warning. Default: `process.emitWarning`. */
  onWarning?(text: string): void;
}

/** How a handle runs the workers, whenever it starts or resumes its run. */
export interface OpenRunOptions extends ProjectOptions {
  /** Executes the tasks in this process. Required to resume a run that was started with a function. */
  readonly executor?: Work;
  /** Interrupts the run: running tasks get five seconds to finish, and the run can be resumed. */
  readonly signal?: AbortSignal;
  /** Hosts the run in a process that outlives this one. Cannot be combined with `signal` or a function. */
  readonly detach?: boolean;
}

/** Keys of the plan replace those at its top level. `review: false` also applies to tasks that have their own. */
export interface RunPlanOptions
  extends Omit<OpenRunOptions, 'executor'>,
    Omit<
      TaskPlan,
      | 'assumptions'
      | 'budgetTokens'
      | 'budgetUsd'
      | 'criteria'
      | 'env'
      | 'envFrom'
      | 'planner'
      | 'specification'
      | 'tasks'
      | 'timeout'
      | 'title'
      | 'unfinished'
    > {
  /** The start of the run's id, if the plan is an object. Default: `plan`. */
  readonly name?: string;
  /** Default: that of the agent file, else `command`. */
  readonly executor?: ExecutorChoice;
  /** One executor for each worker, instead of `executor` and `agents`. */
  readonly workers?: readonly ExecutorName[];
  /** Assigned to the workers round-robin. Default: your trusted `raft-manager`, or `coder` for worktrees; else the packaged one. */
  readonly agentFiles?: readonly string[];
  readonly budget?: RunBudget;
  /** False leaves the issues that get no pull request without a comment. */
  readonly comment?: boolean;
  /** False skips the user's pre-push hook for a pull request. */
  readonly prePush?: boolean;
  /** Also land the commits that the run builds on and the target lacks. */
  readonly withBase?: boolean;
  /** How many `verify` commands may run concurrently. Default: 1. */
  readonly verifyJobs?: number;
  /** How long an unresponsive worker keeps its task, 100 ms to 7 days. Default: five minutes. */
  readonly leaseMs?: Millis;
  /** `desktop` or a webhook URL, notified when a task needs review or the run ends. */
  readonly notify?: string;
}

/** A run without its tasks. */
export type RunSummary = Pick<
  RunJson,
  | 'base'
  | 'branch'
  | 'budget'
  | 'createdAt'
  | 'endedAt'
  | 'file'
  | 'follow'
  | 'goal'
  | 'id'
  | 'incidents'
  | 'into'
  | 'landedPart'
  | 'reason'
  | 'paused'
  | 'pendingReverts'
  | 'queue'
  | 'result'
  | 'reverted'
  | 'revertedTasks'
  | 'state'
  | 'usage'
> & {
  /** Its tasks by state, without those of the tester and the planner, and one that takes items out. */
  readonly counts: RunJson['counts'];
  /** `usage` together with the planning before the run and the repairs of its pull request. */
  readonly wholeCost: WholeCost;
  /** Present if it is `interrupted`: the command line for the user. A program calls `Run.resume`. */
  readonly resumeCommand?: string;
};

export interface RunStatus extends RunSummary {
  /** All that agents have noticed, including what is closed. Abandoned and reverted tasks are left out. */
  readonly findings: readonly Finding[];
  /** The run's tasks in order of submission, with their ids as in the plan. */
  readonly tasks: readonly TaskJson[];
}

/** A run that has stopped. One that is `needs-review` or `interrupted` can continue. */
export interface RunOutcome extends RunStatus {
  readonly state: Exclude<RunSummary['state'], 'running'>;
  /**
   * The run has finished, every task is completed, its goal is neither `unmet` nor `unchecked`, and the last attempt to
   * land, if any, did not fail.
   */
  readonly succeeded: boolean;
  /** The pull requests of earlier nights that wait for a review. Present for a night that this process has hosted. */
  readonly earlierPulls?: readonly FollowStatus[];
  /** The cost of such a night with its repairs of earlier pull requests. Present if there were any. */
  readonly nightCost?: WholeCost;
}

/** An event of `Run.events`. */
export type RunProgress =
  /** The run has a new state. */
  | { readonly type: 'run'; readonly run: RunSummary }
  /** A task was added, or has a new state. */
  | { readonly type: 'task'; readonly task: TaskJson }
  /** A task has a new `phase`, `reason` or `commit`, in the same state. */
  | { readonly type: 'phase'; readonly task: TaskJson }
  /** A message from the merge queue for the user: a failing base, a flaky test, or foreign commits. */
  | { readonly type: 'notice'; readonly text: string }
  /** Live output of a running task: at most 4 KiB a second, and incomplete. */
  | { readonly type: 'output'; readonly taskId: string; readonly text: string };

export interface DecisionOptions {
  /** The `version` of the task on which the decision was made. Default: it applies to the task as it is. */
  readonly version?: number | undefined;
}

export interface TellOptions {
  /** Aborts the agent's running tool, if its executor can; see `Told.interrupts`. Default: false. */
  readonly interrupt?: boolean;
}

/** Where the result of a run has landed. */
export interface RunLanding {
  /** The branch that now contains it; null for a pull request. */
  readonly into: string | null;
  /** The URL of the pull request. */
  readonly pullRequest: string | null;
  /** The script that the user should run at the top of their checkout, if the landing has changed dependency files. */
  readonly setup?: string;
}

/** A revert that is merged. */
export interface RunRevert {
  /** The task that made it, as `RUN/TASK`. It is in a new run if the reverted task's run had ended. */
  readonly taskId: string;
  readonly commit: string;
  /** The branch that contains the revert. */
  readonly branch: string;
  /** The ids of the tasks that depend on the reverted one, directly or not. They are not reverted. */
  readonly dependents: readonly string[];
}

/**
 * A handle of one run. It holds no connection, so it needs no closing. Tasks are named by their ids in the plan.
 *
 * A decision applies to a task that is parked or has failed, and resumes the run if that has stopped. It returns the task in
 * its new state, and throws a `SwarmError` UNKNOWN_TASK, WRONG_STATE with the decisions that apply, or STALE_VERSION if the task
 * no longer has the given `version`.
 */
export interface Run {
  /** Also names its branches: `raft/ID/result`. */
  readonly id: string;

  /** Reads the run and its tasks. Needs no running swarm. */
  status(): Promise<RunStatus>;

  /** Reads where its time went. Null until a task has started, and if this machine has not recorded the run. */
  timing(): Promise<RunTiming | null>;

  /**
   * Yields the current state of every task and of the run, and then their changes. Ends when the run has stopped and all
   * events are consumed, or when `signal` is aborted; a decision inside the loop therefore keeps it going. A state that
   * lasts only during a reconnection may be skipped.
   *
   * @throws SwarmError as `result`.
   */
  events(options?: { readonly signal?: AbortSignal }): AsyncGenerator<RunProgress, void, undefined>;

  /**
   * Waits until the run is not running, and the workers that this handle started have stopped. Failed tasks are not errors.
   *
   * @throws SwarmError NO_QUORUM if the instances of this handle stay down; the abort reason of `signal`, which ends only the
   *   wait.
   */
  result(options?: { readonly signal?: AbortSignal }): Promise<RunOutcome>;

  /** Gives the agent of a prompt an answer of up to 4 KiB, and lets it continue. */
  answer(taskId: string, text: string, options?: DecisionOptions): Promise<TaskDetail>;
  /** Opens a gate, or allows changes that were parked for review. */
  approve(taskId: string, options?: DecisionOptions): Promise<TaskDetail>;
  /**
   * Allows exactly these commands of the task's `deniedCommands`, and lets its agent continue. With the scope `run` they are
   * allowed for all tasks of the run, and those that are parked for one of them continue too. Default: `task`.
   *
   * @throws SwarmError WRONG_STATE with the cause if a command cannot be granted; OWN_WORK if the caller is a task.
   */
  grant(
    taskId: string,
    commands: readonly string[],
    options?: DecisionOptions & { readonly scope?: 'task' | 'run' },
  ): Promise<TaskDetail>;
  retry(taskId: string, options?: DecisionOptions): Promise<TaskDetail>;
  /** Cancels a parked or failed task. The run finishes without it and its dependents. */
  drop(taskId: string, options?: DecisionOptions): Promise<TaskDetail>;

  /**
   * Sends a message of 1 to 4,096 characters to the agent of an unfinished task. Resolves once it is in the log, with when the
   * agent receives it. Its entry in the task's `messages` gets a `deliveredAt` (epoch ms) at that time.
   *
   * @throws SwarmError BAD_INPUT for invalid text or options; UNKNOWN_TASK; WRONG_STATE for a shell command, or a task that is
   *   finished or about to be merged; LIMIT_EXCEEDED if too many messages are pending; OWN_WORK if the caller is a task.
   */
  tell(taskId: string, text: string, options?: TellOptions): Promise<Told>;

  /**
   * Adds all tasks or none, with the defaults of the plan, and returns their ids. Does not resume a stopped run.
   *
   * @throws SwarmError BAD_INPUT, DUPLICATE_TASK, UNKNOWN_DEPENDENCY; WRONG_STATE if the run has ended.
   */
  add(tasks: readonly (Omit<PlanTask, 'id'> & { readonly id?: string })[]): Promise<readonly string[]>;

  /** Cancels the unfinished tasks, and waits for the workers to stop. @throws SwarmError WRONG_STATE if it has finished. */
  cancel(): Promise<void>;

  /**
   * Starts a stopped run again, with the edits to its task file, and retries its failed and parked tasks. `signal` replaces
   * that of the handle, and an absent `hardBudget` or limit of `budget` keeps its value. `executor` replaces that of all workers.
   *
   * @throws SwarmError ALREADY_RUNNING; WRONG_STATE if the run has ended; BAD_INPUT if the executor cannot be used.
   */
  resume(options?: {
    readonly executor?: ExecutorName;
    readonly budget?: RunBudget;
    readonly hardBudget?: boolean;
    readonly signal?: AbortSignal;
  }): Promise<void>;

  /**
   * Verifies the result of a finished or cancelled run in a clean checkout, and merges it into `into` or opens a pull request.
   * Default: the `into` of the run, else the branch that is checked out. `signal` aborts `verify`. `comment`, `prePush` and
   * `withBase` override those of the plan.
   *
   * @throws SwarmError WRONG_STATE with the cause if it does not land; BAD_INPUT for an invalid branch.
   */
  land(options?: {
    readonly into?: string;
    readonly pr?: boolean;
    readonly comment?: boolean;
    readonly prePush?: boolean;
    readonly withBase?: boolean;
    readonly signal?: AbortSignal;
  }): Promise<RunLanding>;

  /**
   * Repairs and answers the pull request until it is merged or closed, following stops for review, or the signal of the handle
   * stops it. Waits for a running run first. If the pull request is followed already, as after `follow: true`, this only waits,
   * and the other options have no effect. `budget` covers the run and all repairs; an absent limit keeps its value.
   *
   * @returns the last state of the pull request.
   * @throws SwarmError WRONG_STATE unless the run has ended with a pull request; the abort reason of `signal`, which ends only
   *   the wait.
   */
  follow(options?: {
    readonly budget?: RunBudget;
    readonly hardBudget?: boolean;
    readonly followBots?: readonly string[];
    readonly notify?: string;
    readonly signal?: AbortSignal;
  }): Promise<FollowStatus>;

  /**
   * Reverts a merged task through the merge queue, and waits until the revert is merged. Resumes a stopped run. If the run has
   * ended, a new one continues its result, and lands where that has landed.
   *
   * @throws SwarmError UNKNOWN_TASK; WRONG_STATE if the task is not merged or already reverted, or with the cause if the
   *   revert is not merged or does not land; the abort reason of `signal`, which ends only the wait.
   */
  revert(taskId: string, options?: { readonly signal?: AbortSignal }): Promise<RunRevert>;

  /** Removes the run from the history. Its branches stay. @throws SwarmError WRONG_STATE if it is running. */
  delete(): Promise<void>;
}
