/** The port of a run's host: everything that needs processes, git or files. The simulator replaces it with a model. */

import type { SwarmError } from '#base/errors/errors.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { CommandFields, RunFence, TaskSpec } from '#domain/commands/command.ts';
import type { IssueReading } from '#domain/item/issue-reading.ts';
import type { RunJson } from '#domain/run/run.ts';
import type { Sharing } from '#domain/run/sharing.ts';
import type { TaskJson } from '#domain/task/task.ts';
import type { QuotedBacklog } from '#integrations/issues/changes.ts';
import type { TaskClient } from '#swarm/client/run-view.ts';
import type { CommitToRevert } from '#work/worktree/result/revert.ts';
import type { RunEnding } from '../land/landing-outcome.ts';
import type { PlannedRun } from '../prepare/plan.ts';
import type { WriterAnswer, WriterRequest } from '../prepare/writer-call.ts';
import type { RunStore } from '../read/run-store.ts';
import type { RunChange } from '../read/watch.ts';
import type { RunListener } from '../record/events.ts';
import type { CheckedRun } from './check-task.ts';
import type { RunReport } from './report.ts';

export interface HostPort {
  /** Creates the workplace of one tenure: the time from a host's start in the log to its stop. Starts nothing yet. */
  workplace(run: PlannedRun, options: WorkplaceOptions): Workplace;
  /** Connects to the log of the run with this key until `use` ends. Starts no workers. */
  visit<T>(key: string, use: (log: RunConnection) => Promise<T>): Promise<T>;
  /** Lands the result of a run that has ended under another host, if `isLandingDue`, by the rules for a returning machine. */
  deliver(run: PlannedRun, store: RunStore): Promise<LandingReport>;
}

/** The workers, the clone and the run's directory, during one tenure. The methods are in the order of their use. */
export interface Workplace {
  /** Starts the workers, connects to their swarm, and calls `enter`, which records the start in the log. */
  start<T>(enter: (client: HostClient, admission: Admission) => Promise<T>): Promise<T>;
  /** Makes the result of the run ready for work in this clone. `store` is the one to land with. */
  openResult(store: RunStore): Promise<void>;
  /** Pushes a commit to the run's remote, as the start of the result or as the base of a task. Tries once. */
  push(commit: string, as: 'result' | 'base'): Promise<void>;
  /**
   * Brings the result up to date with its target, unless a task is left, and returns the task that the run needs before
   * it can land. Given `tasks`, it considers only those, and does not look for a fix of the base.
   */
  updateResult(signal: AbortSignal, tasks?: readonly TaskJson[]): Promise<TaskSpec | undefined>;
  /** Records in the log what the maintainer has made of the run's early landings. */
  readTarget(signal: AbortSignal): Promise<void>;
  /** Reads the issues of a backlog again; see `readIssueChanges`. */
  readIssues(backlog: QuotedBacklog): Promise<IssueReading | undefined>;
  /** Pushes a backlog that is about to get its pull request. Returns whether items were refused; `readIssues` then has them. */
  pushEarly(signal: AbortSignal): Promise<boolean>;
  /** Builds the task that checks the goal. */
  planCheck(id: string, run: CheckedRun): Promise<TaskSpec>;
  /** Asks a model for the rows of the closing message. */
  askWriter(request: WriterRequest): Promise<WriterAnswer>;
  /** The commits to revert for `merged`, newest first. Undefined if one is gone, or has also brought commits of the user. */
  findReverted(merged: readonly CommitToRevert[]): Promise<readonly string[] | undefined>;
  /** Stores the plan as the log now has it, and warns the user of a shared run if no member could stand in. */
  announce(): Promise<void>;
  /**
   * Waits for the trial of the base, calls `record` to put its commands into the log, and returns the run with them. Undefined
   * if `signal` is aborted first.
   *
   * @throws SwarmError BAD_INPUT, with the remedy, if the base fails only because of the sandbox.
   */
  settleChecks(
    record: (checks: SettledChecks) => Promise<unknown>,
    signal: AbortSignal,
  ): Promise<PlannedRun | undefined>;
  /** Takes the workers off their tasks, lands the result, and cleans up. `ending` is called once the workers have let go. */
  land(ending: () => RunEnding, tasks: readonly TaskJson[]): Promise<LandingEnd>;
  /** Copies the run out of its private log, if it has one. */
  archive(run: RunJson): Promise<void>;
  /** Closes the client and stops the workers. It is always called, also if `start` has failed. */
  stop(): Promise<void>;
  /** The path of the run's checkout, if the run still needs it and it no longer exists. */
  missingCheckout(): string | undefined;
}

export type SettledChecks = Omit<CommandFields['settle-checks'], keyof RunFence>;

export interface WorkplaceOptions {
  /** Aborted when the host is to stop: waits and `verify` end, and no pull request is opened. */
  readonly signal: AbortSignal;
  /** Rejects when the tenure has failed. `start` then stops waiting for the log. */
  readonly failure: Promise<unknown>;
  readonly onEvent: RunListener;
  /** Receives the notices of the client. */
  onChange(change: RunChange): void;
  /** Called when the swarm has lost its quorum, or the host all its workers, for good. */
  onFailed(error: SwarmError): void;
}

/** A client of the log. After `scopeTo`, its requests and notices are those of one run, with bare task ids. */
export type HostClient = TaskClient & { scopeTo(runId: string): void };

/** A connection to the log of one run. */
export interface RunConnection {
  /** The client, which is scoped to the run. */
  readonly client: TaskClient;
  /** The directory of the swarm. */
  readonly folder: SwarmFolder;
  readonly runId: string;
}

/** The facts about this machine that the start of a run records in the log. */
export interface Admission {
  /** The directory of the swarm. */
  readonly folder: SwarmFolder;
  /** The settings of the run, encoded for the log. */
  readonly settings: string;
  /** Whether the run comes from a release that kept each run in a log of its own. */
  readonly adopt: boolean;
  /** The names that a new run must not get. */
  readonly taken: readonly string[];
  /** Which members help. Absent if the run stays on this machine. */
  readonly sharing?: Sharing | undefined;
}

/** The part of a report that landing provides. `landing` and `changes` are absent for a run without worktrees. */
export type LandingReport = Pick<RunReport, 'changes' | 'landing' | 'tasks'>;

export interface LandingEnd extends LandingReport {
  /** Whether landing gave up because of the signal. */
  readonly isInterrupted: boolean;
}
