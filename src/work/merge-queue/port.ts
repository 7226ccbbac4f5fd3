/** What the holder of a merge queue needs of the log and of git. The simulator provides both. */

import type { FullId, Millis, TaskId } from '#base/values/ids.ts';
import type { TaskCommand } from '#domain/commands/command.ts';
import type { RequestedWork, Rewrite, StackedWork } from '#domain/commands/queue-command.ts';
import type { ResultValues } from '#domain/commands/result.ts';
import type { Batch, Failure } from '#domain/queue/merge-policy.ts';
import type { CheckedTask, QueueView } from '#domain/queue/queue-view.ts';
import type { TestResults } from '../checks/test-results/results.ts';
import type { DeclaredTests, KnownSuites } from './test-suites.ts';

export interface QueueReading {
  /** The state of the queue. Undefined if the queue does not exist. */
  readonly view: QueueView | undefined;
  /** Resolves when the queue may differ from `view`, or `signal` is aborted. */
  changed(signal: AbortSignal): Promise<void>;
}

/** Executes a command exactly once. `timeoutMs` is for all tries together. @throws SwarmError */
export interface CommandLog<Id extends TaskId = TaskId> {
  execute<C extends TaskCommand>(
    command: C,
    options?: { readonly timeoutMs?: Millis },
  ): Promise<ResultValues<Id>[C['kind']]>;
}

/** One queue in the log. */
export interface QueueLog extends CommandLog {
  readonly name: string;
  /**
   * Reads the queue. The reading may lag behind the log, but includes the effect of every command that `execute` has
   * returned.
   */
  read(): Promise<QueueReading>;
}

/**
 * The outcome of `setup` and `verify`. `output` is the end of the output of `verify`, and `tests` is absent if `verify`
 * is not a known test runner. With `isKnown`, nothing has run, and the outcome is that of an earlier run on the same files.
 */
export type CheckOutcome = {
  readonly tests?: TestResults;
  readonly isSetupReused?: boolean;
  readonly isKnown?: true;
} & (
  | {
      readonly kind: 'passed';
      /** Present if the candidate has work with `addedTests`. */
      readonly passesEarlierTests?: true;
      /** The duration of `verify` alone, in whole milliseconds. Absent if the task has no `verify`. */
      readonly durationMs?: Millis;
      /** The notice that names the tracked files that `verify` has changed. */
      readonly notice?: string;
      readonly output: string;
    }
  | { readonly kind: 'failed'; readonly failure: Failure }
);

export type PassedCheck = Extract<CheckOutcome, { readonly kind: 'passed' }>;

/**
 * Receives why a check waits, and undefined when it continues: as `onWait` for a port, and as `onTurn` for other runs of
 * `verify`. Without a listener, only the output has the reason.
 */
export type WaitListener = (reason: string | undefined) => unknown;

/** The command that a check is running. */
export type CheckPhase = 'setup' | 'verify';

/** One run of `verify` on a commit that is, or may become, the parent of a batch. */
export interface VerifyRun {
  readonly hasPassed: boolean;
  /** The tasks that `verify` ran for, if the command may depend on them; otherwise empty. */
  readonly subject: string;
  readonly tests?: TestResults;
  /** Which suites of the commit `verify` counts, as far as that is known. */
  readonly suites?: KnownSuites;
}

/** What a run of `verify` checks: the files of `commit`, with the commands and variables of `task`. */
export interface Checked {
  readonly commit: string;
  readonly task: CheckedTask;
  /** As for `Candidate.verify`. The history keeps such runs apart. */
  readonly isDetailed?: boolean;
}

/** What a machine knows about the tests of commits. It may forget any run. */
export interface TestHistory {
  /** Returns the known runs, oldest first. */
  read(checked: Checked): Promise<readonly VerifyRun[]>;
  add(checked: Checked, run: VerifyRun): Promise<void>;
  /** Whether anything suggests that `verify` reports tests on this commit. Does not run it. */
  mayRunTests(checked: Checked, signal: AbortSignal): Promise<boolean>;
  /** Whether the files of the commit let turbo or Nx hide the output of tests. */
  mayHideOutput(checked: Checked): Promise<boolean>;
  /**
   * The names of the user's variables that `verify` does not get, and that the tests or `output` mention. Undefined if it
   * gets all that can matter.
   */
  withheld(
    checked: Checked,
    options: { readonly output: string; readonly signal: AbortSignal },
  ): Promise<readonly string[] | undefined>;
}

/** Work that is stacked on a parent. Task ids are those of the log. */
export interface Candidate {
  /** The commit with all stacked work, or the parent if nothing was stacked. */
  readonly commit: string;
  /** The stacked tasks, in the order of the batch. */
  readonly stacked: readonly (StackedWork & { readonly taskId: FullId })[];
  /** Work that was left out. Without requests, the one entry means that the parent conflicts with `Batch.onto`. */
  readonly conflicts: readonly { readonly taskId: FullId; readonly files: readonly string[] }[];
  /** Commits of the result that the candidate replaces. */
  readonly rewritten: readonly Rewrite[];
  /**
   * Runs `setup` and `verify` in a clean checkout, and may be called at most once. Passes immediately without a
   * `verify`. If the work has `addedTests`, the earlier tests run first, and the failure is `UNCHECKED` unless they
   * pass.
   */
  verify(options: {
    readonly signal: AbortSignal;
    onOutput(text: string): void;
    onSetupOutput?(text: string): void;
    /** Called when a command starts. A `setup` whose output is reused does not start. */
    onPhase?(phase: CheckPhase): void;
    readonly onWait?: WaitListener | undefined;
    readonly onTurn?: WaitListener | undefined;
    /** Shortens the time limit of `verify`, which begins with its turn. */
    readonly verifyTimeoutMs?: Millis;
    /** Asks the runner for a report, and lists failed files as tests. Such results cannot be compared with those of other runs. */
    readonly isDetailed?: boolean;
    /** The value of `TASK_IDS`. Default: the stacked tasks. */
    readonly taskIds?: readonly FullId[];
  }): Promise<CheckOutcome>;
  /** Frees the candidate's checkout. May be called repeatedly. */
  release(): void;
}

/** The repository of a queue on one machine. Operational errors are `SwarmError`s, after which a call can be repeated. */
export interface MergeWorkspace {
  readonly tests: TestHistory;
  /** Why this machine cannot verify the task; undefined if it can. */
  whyUnable(task: CheckedTask): string | undefined;
  /** True if waiting may resolve the error, so that no work is to blame for it. */
  isTransient(error: unknown): boolean;
  /** Stacks the work of a batch on `parent`, and moves no ref. The caller must `release` the candidate. */
  stack(order: { readonly parent: string; readonly batch: Batch; readonly signal: AbortSignal }): Promise<Candidate>;
  /** The tests that the work adds to the sources of test files, or removes from them. Its commits must have been stacked. */
  declaredTests(work: RequestedWork): Promise<DeclaredTests>;
  /** Writes a commit that lacks the test files of a suite, only to be verified. */
  commitWithoutSuite(
    commit: string,
    options: { readonly suite: string; readonly signal: AbortSignal },
  ): Promise<string>;
  treeOf(commit: string): Promise<string>;
  /** Makes a candidate durable, and available to any later holder. */
  pin(
    commit: string,
    options: { readonly fence: number; readonly task: CheckedTask; readonly signal: AbortSignal },
  ): Promise<void>;
  /**
   * Moves the result branch to the head, and the branches of the tasks of its decision. Harmless if `view` is outdated.
   * `confirm` throws unless the caller still holds the queue.
   *
   * @returns a notice for the user if the result branch could not simply follow.
   */
  follow(
    view: QueueView,
    options: { readonly signal: AbortSignal; confirm(): Promise<void> },
  ): Promise<string | undefined>;
  /** Removes the pins up to this fence. Call it only when no decision is pending. */
  unpin(fence: number): Promise<void>;
}
