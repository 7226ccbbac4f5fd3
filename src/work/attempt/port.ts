/** What an attempt needs of the log and of its machine. Workers and claimants provide both. */

import type { AgentDefinition } from '#definitions/agents/definition.ts';
import type { Environment } from '#definitions/hooks/environment.ts';
import type { HookRecord, TaskFence } from '#domain/commands/command.ts';
import type { NoteMarks } from '#domain/task/note.ts';
import type { TaskDetail } from '#domain/task/task.ts';
import type { HardBudget } from '../executors/calls/hard-budget.ts';
import type { WorkEntry } from '../executors/history.ts';
import type { Execution, ExecutionResult, Executor, HeldPaths, JsonSchema } from '../executors/port.ts';
import type { Measure } from '../merge-queue/measure.ts';
import type { QueueLog } from '../merge-queue/port.ts';
import type { Confinement } from '../worktree/isolation/confinement.ts';
import type { OutputSource } from './lease/progress-feed.ts';
import type { ReviewedWorker } from './reviewer/choice.ts';

/** The lease on a task, and the log as its holder sees it: `LocalLease` on an instance, `RemoteLease` through a client. */
export interface TaskLease {
  readonly claim: TaskFence;
  /** The instance or claimant that holds the lease. */
  readonly holder: string;
  /** Aborted when the lease has ended or its holder is interrupted. */
  readonly signal: AbortSignal;
  /** The log index up to which the agent has received comments. */
  readonly commentsUpTo: number;
  /** The task as the log has it now. @throws SwarmError STALE_FENCE */
  task(): Promise<TaskDetail>;
  queueLog(name: string): QueueLog;
  /** The reservations of all holders. */
  reservations(): Promise<readonly HeldPaths[]>;
  /** Whether there are comments of users that the agent has not received. */
  hasComments(): Promise<boolean>;
  /** Takes the comments that the agent has not received, as one message. The caller must deliver it. */
  takeComments(): Promise<string | undefined>;
  /** Adds a note to the task. `marks` are further fields of the command `note`. */
  note(text: string, marks?: NoteMarks): Promise<void>;
  /** Shows output to watchers. */
  showProgress(text: string, source?: OutputSource): void;
  /** Sends the pending output of `showProgress` without the usual delay. */
  flushProgress(): Promise<void>;
}

/** The process in which an attempt runs. */
export interface AttemptHost extends Pick<ReviewedWorker, 'executor' | 'model'> {
  /** The environment of this process. Tasks and hooks get a few variables of it. */
  readonly environment: Environment;
  readonly swarmRoot: string;
  /** A directory in the user's checkout, where tasks without a worktree run. */
  readonly workspace: string;
  /** The parent directory of all worktrees. Default: beside the repository. */
  readonly worktrees?: string | undefined;
  /** Maximum concurrent runs of `verify` on this machine. Default: 1. */
  readonly verifyJobs?: number | undefined;
  /** The sandbox of everything that executes the task's files. Undefined if it is off, or the machine has none. */
  readonly confinement: Confinement | undefined;
  /** The hooks that have run in this attempt so far. */
  readonly hooks: readonly HookRecord[];
  /** Whether the task's agent has a `post` hook that may run here. */
  readonly hasPostHook?: boolean;
  readonly trace?: AttemptTrace | undefined;
  readonly transcript?: TranscriptSink | undefined;
  /** Present in a claimant's process, which holds the merge queue itself and whose caller waits for an answer. */
  readonly claimant?: { onOutput(text: string): void };
  /** The variables that describe the holder and the swarm, such as `AGENT_ID`. */
  variables(): Readonly<Record<string, string>>;
  /** The budget limits that all tasks share. */
  swarmBudget(): Execution['swarmBudget'];
  /** The hard budget, which also stops working agents. Absent for a claim, which a budget does not stop. */
  readonly hardBudget?: HardBudget;
  /** The other machines that could take the task. Absent for a claim, which cannot move to another machine. */
  readonly machines?: OtherMachines;
  /** Whether this machine only helps in the run, and the base may yet pass on another. Absent for a claim. */
  mayLeaveBase?(): boolean;
  /** Whether a worker with another client or account could review the task's work. Absent for a claim. */
  hasOtherReviewer?(): boolean;
}

/** Where else the task could be checked, if a failure may be the fault of this machine. */
interface OtherMachines {
  /** Whether a machine that has yet to try the task would get it, if this attempt declined it. */
  mayTakeOver(): boolean;
  /** Whether the merge queue has found that the base fails on all machines. */
  isBaseFailing(): boolean;
  /** The machine on which this commit has passed the commands of the task, if that machine is down. */
  awaitedFor(commit: string): string | undefined;
}

export interface AttemptTrace {
  /** The W3C Trace Context of the attempt, for the environment of the programs that it starts. */
  readonly traceparent: string;
  /** Traces the parts of the attempt. Undefined if sampling leaves the task out. */
  readonly measure: Measure | undefined;
}

/** The record of one attempt on this machine. A failure to write it does not affect the attempt. */
export interface TranscriptSink {
  record(entry: WorkEntry | { readonly type: 'check' | 'feedback'; readonly text: string }): void;
  /** Calls an executor, and records its work. */
  execute(executor: Pick<Executor, 'execute'>, execution: Execution): Promise<ExecutionResult>;
  /** Ends the transcript. `reason` says why the attempt did not complete. */
  close(reason: string | undefined): Promise<void>;
}

/** A question about a commit, which needs no tools. `id` is that of the marker of a textual answer. */
interface CoderQuestion extends NonNullable<Execution['consultation']>, Pick<Execution, 'signal'> {
  readonly commit: string;
  readonly id: string;
  readonly schema: JsonSchema;
}

/** The executor and model of a task's coder, for questions in a conversation of their own. Their cost is the coder's. */
export interface ConsultedCoder {
  /** Its rules for reading apply to what it is shown. */
  readonly agent: AgentDefinition;
  ask(question: CoderQuestion): Promise<ExecutionResult>;
}
