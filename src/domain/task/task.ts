import { MAX_EARLIER_ATTEMPTS } from '#base/limits/tasks.ts';
import type { FullId, TaskId } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import type { BlobName, HookRecord, TaskSpec } from '../commands/command.ts';
import type { LoggedReport } from '../findings/finding.ts';
import type { Digest } from '../goal/digest.ts';
import type { GoalMarks, TaskRole } from '../goal/goal.ts';
import type { MergedPart } from '../item/division.ts';
import {
  type CapacityRecord,
  isDecided,
  isInQueue,
  isQueuedForMerge,
  type MergeRequest,
} from '../queue/queue-record.ts';
import type { Attempt, EarlierAttempt } from './attempt-record.ts';
import type { FailureCause } from './cause.ts';
import type { Ungrantable } from './denial.ts';
import type { AgentResult, Approval, Evidence, Review, UnresolvedReview } from './evidence.ts';
import type { MessageJson, Note } from './note.ts';
import type { PlanContext } from './planned.ts';
import type { PendingReview, ReviewSpending } from './review-record.ts';
import type { AuthorWork, SecondPass } from './second-pass-record.ts';
import type { Usage } from './usage.ts';
import type { ArchivedFiles, Diffstat, RevertedTask, WorktreeSpec } from './worktree.ts';

/** The exclusive right to work on a task. A worker with another fence is told to stop. */
export interface Lease {
  /** Log index at which it was granted. */
  readonly fence: number;
  /** An instance or a claimant. */
  readonly holder: string;
  /** The name of the holder's machine. Absent for a claimant, and below log level 7. */
  readonly machine?: string;
  /** Log index of the latest renewal; at first equal to `fence`. An expiry based on an older value is refused. */
  readonly renewedAt: number;
  /** How long the coordinator waits for a renewal, by its own clock. */
  readonly durationMs: number;
}

export type TaskState = TaskPhase['state'];

/**
 * A task's state, with the fields that belong to it.
 *
 * - `queued`: waits for dependencies, for `notBefore`, or for a free instance.
 * - `blocked`: a dependency has failed, was cancelled, or is blocked itself.
 * - `parked`: waits for a person or for CI.
 */
export type TaskPhase =
  | { readonly state: 'queued' /** Wall clock in ms; 0: at once. */; readonly notBefore: number }
  | { readonly state: 'assigned'; readonly lease: Lease }
  | { readonly state: 'running'; readonly lease: Lease; readonly startedAt: number }
  | EndedPhase
  | { readonly state: 'blocked'; readonly by: FullId }
  | { readonly state: 'parked'; readonly cause: 'gate' | 'losses' | 'asked' | 'budget' };

export interface EndedPhase {
  readonly state: 'completed' | 'failed' | 'cancelled';
  readonly endedAt: number;
  readonly finishedIndex: number;
  /** Only for a task that was to take items out, or that a time limit has stopped. */
  readonly cancelledBy?: Canceller;
}

/** What has cancelled a task: a `cancel` command, a time limit, or the maintainer's merge of the work that it was to take out. */
export type Canceller = 'merge' | 'request' | 'time-limit';

/**
 * What an unfinished task is doing, in more detail than its state.
 *
 * - `setup`: its worktree is being prepared.
 * - `working`: its agent or command is running, or is about to revise rejected work.
 * - `review`: a reviewer agent is reading its commit.
 * - `queued-for-merge`: its commit waits in the merge queue.
 * - `verifying`: its commit is being verified and merged.
 */
export type WorkPhase = 'setup' | 'working' | 'review' | 'queued-for-merge' | 'verifying';

/** The last reported progress of the attempt under `fence`. */
interface Progress {
  readonly fence: number;
  /** 0: only usage was reported. */
  readonly turn: number;
  /** Total of this attempt. */
  readonly usage: Usage;
}

/** State from which the next attempt can continue, in the log or in a blob. */
export interface SavedState {
  readonly turn: number;
  readonly state?: Uint8Array;
  readonly blob?: BlobName;
}

/** One task. Records are replaced, never changed in place. */
export interface TaskRecord extends GoalMarks {
  readonly id: FullId;
  readonly spec: TaskSpec<FullId>;
  readonly phase: TaskPhase;
  /** Position in the order of submission of all tasks. */
  readonly order: number;
  readonly submittedIndex: number;
  readonly submittedAt: number;
  /** Number of leases so far. */
  readonly attempts: number;
  /** Failed attempts since the last `retry`. */
  readonly failures: number;
  /** Lost workers since the last `retry`. */
  readonly losses: number;
  readonly approved: boolean;
  /** Why the task is in this state, for people; may be empty. */
  readonly reason: string;
  /** The notes of all attempts, oldest first; at most `MAX_NOTES`. */
  readonly notes: readonly Note[];
  /** The latest ended attempt. */
  readonly last: Attempt | undefined;
  // The fields below are absent, not undefined, until they are set: members of older releases hash exactly the fields
  // that exist.
  /** The attempts before `last`, oldest first; at most `MAX_EARLIER_ATTEMPTS`. */
  readonly earlier?: readonly EarlierAttempt[];
  /** Total of all attempts. */
  readonly usage?: Usage;
  /** Usage at the last `retry`. */
  readonly usageBefore?: Usage;
  /** The progress of the last attempt that reported any. */
  readonly progress?: Progress;
  /** The conversation that the next attempt continues. See `conversation.ts` for how long it is kept. */
  readonly saved?: SavedState;
  /** The duration of its coder's calls since the last `retry`. Counted only for a task that may get overtime. */
  readonly workedMs?: number;
  /** The commit that a person has approved for merging. */
  readonly approvedCommit?: string;
  /** Oldest first; the latest `MAX_EVIDENCE_ITEMS`, as are `reviews`. */
  readonly approvals?: readonly Approval[];
  readonly reviews?: readonly Review[];
  /** What its agents have said about findings, oldest first; at most `MAX_FINDING_REPORTS`. */
  readonly findingReports?: readonly LoggedReport[];
  /** The rows of the closing message, if it is the tester that gave the last verdict. From log level 14. */
  readonly digest?: Digest;
  /** The last request for changes to its work, with the log index at which it went to the planner. */
  readonly unresolvedReview?: UnresolvedReview & { readonly index: number };
  /** It required a review until `revise` removed its reviewer. */
  readonly reviewDropped?: true;
  /** Why its change last could not be divided into items. Null if it was merged with `commitPerItem`, and that never happened. */
  readonly whyUndivided?: string | null;
  readonly pendingReview?: PendingReview;
  readonly reviewSpending?: ReviewSpending;
  readonly secondPass?: SecondPass;
  /** Present while the second pass is due or done. */
  readonly authorWork?: AuthorWork;
  /** The commands that a user has granted for this task. */
  readonly granted?: readonly string[];
  /** The run to which the task belongs, if any. */
  readonly runId?: string;
  /** The log index of the last change of the task's state (in a run only), or of its work while parked at its gate. */
  readonly changedIndex?: number;
  /** The stage of an attempt in a worktree, outside the merge queue. Absent if the attempt began below level 6. */
  readonly stage?: 'setup' | 'working' | 'review';
  readonly capacity?: CapacityRecord;
  readonly merge?: MergeRequest;
  /** Tasks in the longest chain of its dependents, at most `MAX_CHAIN_LENGTH`. Absent: none was submitted at level 6. */
  readonly chain?: number;
  /** The sites (`siteOf`) that cannot do it, for example with its agent or budget. Forgotten when it is parked or ends. */
  readonly declinedBy?: readonly string[];
  /** The sites (`siteOf`) where the task failed without using up an attempt. Cleared by the next counted failure. */
  readonly failedOn?: readonly string[];
}

/** One attempt at a task. `null`: not known (yet). */
export interface AttemptJson {
  readonly fence: number;
  /** An instance or a claimant. */
  readonly agent: string;
  /** The name of the machine that ran it. Absent for a claimant, and below log level 7. */
  readonly machine?: string;
  /** Null while it lasts. A `parked` attempt has left a decision to the user, which its `code` names. */
  readonly outcome: Attempt['outcome'] | 'parked' | null;
  /** Wall clock in ms. */
  readonly startedAt: number | null;
  readonly endedAt: number | null;
  readonly code: string | null;
  /** The usage that the attempt last reported. */
  readonly usage: Usage | null;
}

/** A task as printed by `--json`. `null`: not known (yet). */
export interface TaskJson<Id extends TaskId = TaskId> {
  readonly id: Id;
  /** The run that it belongs to; null: none. Absent in responses of releases before log level 6. */
  readonly runId?: string | null;
  readonly title: string;
  /** The item that it was imported from. */
  readonly source: string | null;
  /** Present if the run has added it to check its goal or to revise its plan. */
  readonly role?: TaskRole['name'];
  /** The area that it checks. Present only for one of several testers, as is `round`. */
  readonly area?: string;
  /** The number of the goal check to which this tester belongs, from 1. */
  readonly round?: number;
  /** Present for a tester that has started before the work of its run was merged, until its goal check begins. */
  readonly isEarly?: true;
  /** Present if it belongs to a repair of defects that has failed. Its work is not in the result, but stays on `branch`. */
  readonly abandoned?: true;
  /** Present for a goal check: the items that the run has given up on after it, and the log index of that. */
  readonly givenUp?: GoalMarks['givenUp'];
  /** Present if the run has added it to take these items out of the result. */
  readonly takesOut?: readonly string[];
  /** Present if such a task was cancelled by itself, and not with its run or a repair, or if a time limit has cancelled any task. */
  readonly cancelledBy?: Canceller;
  /** Present if its work has landed early, while other tasks were left. */
  readonly isLanded?: true;
  /** Present if that landing was a pull request: a commit of its base that has received the task. */
  readonly mergedIn?: string;
  /** Present if its work on these items has been removed from the target or the pull request with git. */
  readonly goneItems?: readonly string[];
  readonly state: TaskState;
  /** What the task is doing during an attempt or in the merge queue, else null. Absent in releases before level 6. */
  readonly phase?: WorkPhase | null;
  /** Present if the log has it as assigned or running, but its run or swarm has stopped. */
  readonly interrupted?: true;
  readonly agent: string | null;
  /** The name of the machine of `agent`, if the log has it. */
  readonly machine?: string;
  readonly attempts: number;
  readonly failures: number;
  readonly losses: number;
  readonly fence: number | null;
  readonly exitCode: number | null;
  readonly startedAt: number | null;
  readonly endedAt: number | null;
  readonly output: string;
  readonly reason: string;
  readonly notBefore: number | null;
  readonly priority: TaskSpec['priority'];
  /** Its work is a prompt, and so can be commented on. Absent in answers of the first release. */
  readonly isPrompt?: boolean;
  readonly requires: readonly string[];
  readonly dependsOn: readonly Id[];
  readonly hooks: readonly HookRecord[];
  readonly notes: readonly Note[];
  /** The users' messages among `notes`, with their delivery. Absent if there are none, and below log level 6. */
  readonly messages?: readonly MessageJson[];
  readonly submittedIndex: number;
  /** Wall clock in ms. Absent in answers of the first release, as is `history`. */
  readonly submittedAt?: number;
  readonly finishedIndex: number | null;
  /** The log index of the last change of the task's state (in a run only), or of its work while parked at its gate. */
  readonly changedIndex?: number;
  /**
   * The version of a parked, failed or cancelled task. A user's decision that names another version is rejected.
   * Present in `Run.status`, `Run.result` and the event `task`.
   */
  readonly version?: number;
  /** The latest attempts, the oldest first, with the present one. */
  readonly history?: readonly AttemptJson[];
  /** Machine-readable outcome of the latest attempt. */
  readonly code: string | null;
  /** Why the latest attempt has parked the task; null for a worker's failure that `FailureCause` does not list. */
  readonly cause?: FailureCause | null;
  /** Total of all attempts. */
  readonly usage: Usage | null;
  /** The part of `usage` that reviewers have used. Absent until one was called. */
  readonly reviewUsage?: Usage;
  /** Completed turns of the last attempt that reported any. */
  readonly turn: number | null;
  /**
   * The branch of a task in a worktree. It and `commit` are known once the work is in the merge queue or an attempt has
   * ended.
   */
  readonly branch: string | null;
  readonly commit: string | null;
  readonly merged: boolean;
  /** The full id of the merged task that has undone its changes. Readers add it, because that task may be in another log. */
  readonly revertedBy?: string;
  /** Its commits, oldest first and up to `commit`. Present if it was merged in parts, or a fold has joined or removed one. */
  readonly parts?: readonly MergedPart[];
  /** Why its change last could not be divided into items. Null or absent if that has not happened. */
  readonly whyUndivided?: string | null;
  /** The items that began in this task and were reverted by themselves. Readers add them, like `revertedBy`. */
  readonly revertedItems?: readonly RevertedTask[];
  readonly verified: boolean;
  /** The size of the changes up to `commit`. Absent if none was recorded. */
  readonly diffstat?: Diffstat | null;
  /** The ignored files that its agent wrote. Absent if there are none, and until the task is completed. */
  readonly archived?: ArchivedFiles;
  /** What the agent of the latest attempt reported. Absent if it reported no result. */
  readonly result?: AgentResult;
  /** What the agents of all its attempts have said about findings, oldest first. From log level 11. */
  readonly findingReports?: readonly LoggedReport[];
  /** The rows of the closing message, if it is the tester that gave the last verdict. From log level 14. */
  readonly digest?: Digest;
  /** The commands that the agent of the latest attempt was not permitted to run. Absent if there are none. */
  readonly deniedCommands?: readonly string[];
  /** The commands in `deniedCommands` that cannot be granted, with the cause. Absent if there are none. */
  readonly ungrantable?: readonly Ungrantable[];
  /** The commands that a user has granted for this task alone. Absent if there are none. */
  readonly grantedCommands?: readonly string[];
  /** How its work was checked. Absent for a task without a worktree, and until there is something to report. */
  readonly evidence?: Evidence;
  /** Absent without the key `secondPass`, and until the task's author has committed a change. */
  readonly secondPass?: SecondPass;
}

/** A conversation of a coding agent, which exists on one machine. */
export interface AgentSession {
  /** The executor, such as `claude-code`. */
  readonly client: string;
  readonly id: string;
  /** The working directory of the session. */
  readonly folder: string;
  /** Folder of the client's settings; empty for the default. */
  readonly configFolder: string;
}

/** A task with its complete work, for the agent that claims it. */
export interface TaskDetail<Id extends TaskId = TaskId>
  extends TaskJson<Id>,
    PlanContext,
    Pick<GoalMarks, 'replannedFor'>,
    Pick<TaskSpec, 'agentName' | 'files' | 'sandbox' | 'sandboxHosts' | 'sandboxPaths' | 'stallMs'> {
  /** Instructions for a model. */
  readonly prompt: string | null;
  /** A shell command. */
  readonly run: string | null;
  /** Timeout of one attempt; null: chosen by the worker. */
  readonly timeoutMs: number | null;
  readonly model: string | null;
  readonly maxTurns: number | null;
  /** Budget of all attempts; null: only the swarm's budget applies. */
  readonly maxTokens: number | null;
  readonly maxCostUsd: number | null;
  /** Null: works in the folder that all share. */
  readonly worktree: WorktreeSpec | null;
  /** Duration of the current lease; absent without one, and in answers of earlier releases. */
  readonly leaseMs?: number;
  /** The commit that a user has approved for merging, if there is one. */
  readonly approvedCommit?: string;
  /** Present if the next attempt need not call the agent, as long as this commit is the tip of the task's branch. */
  readonly pendingReview?: PendingReview;
  /** What the author has handed to a second pass that is due or done. */
  readonly authorWork?: AuthorWork;
  /** The log index of the unresolved review for which the planner has revised the task. Its reviews start again there. */
  readonly unresolvedReviewIndex?: number;
  /** What the next attempt continues; null: nothing. Absent in answers of the first release. */
  readonly session?: AgentSession | null;
}

export function leaseOf(record: TaskRecord): Lease | undefined {
  const { phase } = record;
  return phase.state === 'assigned' || phase.state === 'running' ? phase.lease : undefined;
}

/** Null unless an attempt or the merge queue has the task. */
export function workPhaseOf(record: TaskRecord): WorkPhase | null {
  const { merge, stage = 'working' } = record;
  if (isQueuedForMerge(merge)) return 'queued-for-merge';
  if (isInQueue(merge) || isDecided(merge)) return 'verifying';
  return leaseOf(record) === undefined ? null : stage;
}

/** True while the merge queue has the task's commit. No agent works on it then, whatever its state. */
export function isMerging({ phase }: Pick<TaskJson, 'phase'>): boolean {
  return phase === 'queued-for-merge' || phase === 'verifying';
}

export function withoutRequest({ merge: _dropped, ...record }: TaskRecord): TaskRecord {
  return record;
}

export function withoutPendingReview({ pendingReview: _dropped, ...record }: TaskRecord): TaskRecord {
  return record;
}

/** The record of a task whose second pass was about other work. */
export function withoutSecondPass({ authorWork: _author, secondPass: _pass, ...record }: TaskRecord): TaskRecord {
  return record;
}

/** The capability to carry out a `prompt`. Outside claimants always have it; instances must register it. */
export const PROMPT_WORK = 'prompt-work';

/** The capability to work in a worktree and merge it. Instances have it; a claimant may name it. */
export const WORKTREE_WORK = 'worktree-work';

/** True if the task is work for the model of the worker that takes it. */
export function usesWorkerModel(spec: TaskSpec): boolean {
  return isPrompt(spec) && spec.role?.executor === undefined;
}

export function needsOf(spec: TaskSpec): readonly string[] {
  const needs = usesWorkerModel(spec) ? [...spec.requires, PROMPT_WORK] : spec.requires;
  return spec.worktree === undefined ? needs : [...needs, WORKTREE_WORK];
}

/** True for work of a model. */
export function isPrompt({ prompt, run }: TaskSpec): boolean {
  return prompt !== undefined && run === undefined;
}

export const TASK_STATES = [
  ...(['queued', 'assigned', 'running', 'completed'] as const),
  ...(['failed', 'cancelled', 'blocked', 'parked'] as const),
] as const satisfies readonly TaskState[];

export type StateCounts = Readonly<Record<TaskState, number>>;

export function noTasks(): Record<TaskState, number> {
  return Object.fromEntries(TASK_STATES.map((state) => [state, 0])) as Record<TaskState, number>;
}

/** `3 queued, 1 running`; empty without tasks. */
export function countsText(counts: Readonly<Record<string, number>>): string {
  const some = Object.entries(counts).filter(([, count]) => count > 0);
  return some.map(([state, count]) => `${count} ${state}`).join(', ');
}

/** True when only a person or a recovered dependency can change the task's state. */
export function isSettled(state: TaskState): boolean {
  return isFinished(state) || state === 'blocked' || state === 'parked';
}

/** True while any task has work left, or waits for its turn. */
export function hasOpenTasks(counts: Readonly<Record<TaskState, number>>): boolean {
  return Object.entries(counts).some(([state, count]) => count > 0 && !isSettled(state as TaskState));
}

/** True when only a `retry` can change the task's state. */
export function isFinished(state: TaskState): boolean {
  return state === 'completed' || state === 'failed' || state === 'cancelled';
}

/** When it could begin: submitted, and its dependencies completed. Wall clock in ms. */
export function readyAtOf(
  { dependsOn, submittedAt = 0 }: TaskJson,
  find: (id: string) => Pick<TaskJson, 'endedAt'> | undefined,
): number {
  return Math.max(submittedAt, ...dependsOn.map((id) => find(id)?.endedAt ?? 0));
}

/** The list of earlier attempts when the next one begins. */
export function withLast({ earlier = [], last, progress }: TaskRecord): readonly EarlierAttempt[] | undefined {
  if (last === undefined) return undefined;
  const { agent, code, endedAt, fence, machine, outcome, startedAt } = last;
  const usage = progress?.fence === fence ? progress.usage : undefined;
  const short = {
    fence,
    agent,
    outcome,
    startedAt,
    endedAt,
    ...present({ code, usage, machine }),
  };
  return [...earlier, short].slice(-MAX_EARLIER_ATTEMPTS);
}
