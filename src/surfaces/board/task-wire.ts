/**
 * The routes of one task. `wire.ts` has the rules that apply to all routes.
 *
 * | request | body → response |
 * |---|---|
 * | GET  /api/tasks/ID         | `OpenedTask`; refetch when `changes` of its card increases |
 * | GET  /api/tasks/ID/output  | stream of `OutputPage`: the latest lines, then new ones |
 * | GET  /api/tasks/ID/output?before=N | `OutputPage` with the lines before line `N` |
 * | GET  /api/tasks/ID/changes | `ReviewedChanges`; with `?commit=COMMIT`, only of that part of the task, as for `base-file` |
 * | GET  /api/tasks/ID/base-file?base=COMMIT&path=PATH | `BaseFile` |
 * | GET  /api/tasks/ID/conversation | `ConversationPage`: the latest items; `?from=N` starts at item `N`, `?before=N` ends before it |
 * | GET  /api/tasks/ID/checks  | `Checks` |
 * | GET  /api/tasks/ID/follow-up | `TaskPreview`; `?text=TEXT` for that text. Here and in the next three routes, `ID` may name an item |
 * | POST /api/tasks/ID/follow-up | `{text, version?}` → `StartedTask` |
 * | GET  /api/tasks/ID/revert  | `RevertPreview` |
 * | POST /api/tasks/ID/revert  | `{version?}` → `StartedTask` |
 * | POST /api/tasks/ID/decide  | `Decision` → `Card` |
 * | POST /api/tasks/ID/comment | `LineComment` → `Card`; it does not resume the task |
 * | POST /api/tasks/ID/request-changes | `Review` → `ToldCard` |
 * | POST /api/tasks/ID/tell    | `Message` → `ToldCard` |
 * | POST /api/tasks/ID/revise  | `Revision` → `Card` |
 */

import type { LineComment } from '#views/line-comments.ts';
import type { ReportSection } from '#views/report.ts';
import type { TaskDestination } from '#views/task-effects.ts';
import type { Card, Choice, Priority } from './wire.ts';

export interface OpenedTask extends Card {
  readonly prompt: string | null;
  /** A shell command. */
  readonly run: string | null;
  /** What the tasks of its plan achieve together. */
  readonly goal: string | null;
  /** The paths or globs that it is expected to change. */
  readonly files: readonly string[];
  /** The messages of users to its agent, oldest first. Times are in epoch ms; `deliveredAt` is null while one is pending. */
  readonly messages: readonly {
    readonly at: number;
    readonly by: string;
    readonly text: string;
    readonly interrupt: boolean;
    readonly deliveredAt: number | null;
  }[];
  /** Oldest first. `isAnswer` marks what a user has written to the agent, and `isMessage` what is also in `messages`. */
  readonly notes: readonly {
    readonly at: number;
    readonly by: string;
    readonly text: string;
    readonly isAnswer: boolean;
    readonly isMessage?: true;
  }[];
  /** Events from the log, oldest first: submitted, attempt started, completed, merged and so on. */
  readonly history: readonly { readonly at: number; readonly index: number; readonly text: string }[];
  /** The final output of the latest finished attempt. */
  readonly result: string | null;
  /** Its findings, including closed ones; for a check, also its verdicts. */
  readonly report: readonly ReportSection[];
  /** A shell command that resumes the agent's session on this machine; null if there is none. */
  readonly continueCommand: string | null;
  /** The agent's result, and how its work was checked. */
  readonly evidence: readonly EvidenceLine[];
  /** The task's latest commit; null if it has none yet. */
  readonly commit: string | null;
  /** The commands that its agent was denied. `display` has hidden characters escaped; `cause` is why it cannot be granted. */
  readonly denied: readonly { readonly command: string; readonly display: string; readonly cause: string | null }[];
  /** The path of the task's worktree on this machine. */
  readonly folder: string | null;
  /** Whether the task accepts `POST …/comment`; unless it is finished, also `POST …/tell`. */
  readonly takesComments: boolean;
  /** Whether it is a finished prompt task, which `POST …/follow-up` requires. */
  readonly takesFollowUp: boolean;
  /** Whether its changes are in the result of its run, which `POST …/revert` requires. */
  readonly isMerged: boolean;
  /** The full id of the merged task that has reverted it, which may be in another run; null if there is none. */
  readonly revertedBy: string | null;
}

/** A line of `task show`. `isNotable`: the task did not simply pass its checks. */
export interface EvidenceLine {
  readonly label: string;
  readonly text: string;
  readonly isCode?: true;
  readonly isNotable?: true;
}

export type Speaker = 'agent' | 'reviewer';

/** An argument of a tool call. A value other than a string is JSON. */
export interface ToolArgument {
  readonly name: string;
  readonly text: string;
}

/**
 * One step of a conversation. `n` increases but is not consecutive, and `at` is in epoch ms. Paths are relative to the
 * worktree, and long texts lose their middle. Only the last item can still change.
 *
 * - `missing`: this machine has no transcript of the attempt.
 * - `output`: what a command or an `exec:` agent has printed.
 * - `feedback`: what the agent was told about a failed check, a conflict or a review.
 * - `check`: `verify` has run here. Its output is in `Checks`.
 * - `result`: belongs to the latest `call` with its `id`. The `input` of a call omits the argument that is its `summary`.
 */
export type ConversationItem = { readonly n: number } & (
  | { readonly kind: 'attempt'; readonly at: number | null; readonly attempt: number; readonly agent: string }
  | { readonly kind: 'missing' }
  | {
      readonly kind: 'prompt' | 'command' | 'feedback' | 'check' | 'notice';
      readonly at: number;
      readonly text: string;
    }
  | { readonly kind: 'message' | 'output'; readonly at: number; readonly by: Speaker; readonly text: string }
  | { readonly kind: 'user'; readonly at: number; readonly name: string; readonly text: string }
  | {
      readonly kind: 'call';
      readonly at: number;
      readonly by: Speaker;
      readonly id: string;
      readonly name: string;
      readonly summary: string;
      readonly input: readonly ToolArgument[];
    }
  | { readonly kind: 'result'; readonly id: string; readonly isError: boolean; readonly text: string }
);

export interface ConversationPage {
  readonly items: readonly ConversationItem[];
  /** True if earlier items of the requested range did not fit. */
  readonly hasOlder: boolean;
}

/** The output of one run of `setup` or `verify`, or another step of a worker. `title` is like `verify: npm test`. */
export interface CheckOutput {
  readonly attempt: number;
  readonly at: number;
  readonly title: string;
  readonly text: string;
}

/** The latest checks in the transcript, oldest first. `verify` is added when it has ended. */
export interface Checks {
  readonly checks: readonly CheckOutput[];
  /** The output of the `verify` that the task is parked for. Absent for other tasks, and if this machine lacks it. */
  readonly failure?: string;
  readonly hasOlder: boolean;
}

/** What a follow-up or a revert would do. */
export interface TaskPreview extends TaskDestination {
  /** Sentences for display. */
  readonly effects: readonly string[];
  readonly warnings: readonly string[];
  /** Names this preview. A request with another version is rejected. */
  readonly version: string;
}

export interface RevertPreview extends TaskPreview {
  /** The commit that added the task to the result, or the last of several. */
  readonly commit: string;
  /** How many commits before it are reverted too. Absent if none is. */
  readonly earlierCommits?: number;
  /** The tasks that depend on it, directly or not. They are not reverted. */
  readonly dependents: readonly { readonly id: string; readonly runId: string | null; readonly state: string }[];
}

/** A follow-up or a revert, once it is in the log. */
export interface StartedTask {
  readonly id: string;
  /** Null for the default run. */
  readonly runId: string | null;
  readonly isNewRun: boolean;
  readonly warnings: readonly string[];
}

/**
 * A line of task output. `n` encodes a log position, so it increases but is not consecutive. The kind `tool` marks a
 * tool call, such as `Bash: npm test`.
 */
export interface OutputLine {
  readonly n: number;
  readonly kind: 'text' | 'tool';
  readonly text: string;
}

export interface OutputPage {
  readonly lines: readonly OutputLine[];
  /** True if earlier lines were not sent: older output, or lines dropped for a slow client. */
  readonly hasOlder: boolean;
}

/** The diff of a task against its base commit. */
export interface Changes {
  /** Null if the task has no dedicated worktree, or its repository is not on this machine. */
  readonly base: string | null;
  readonly files: readonly ChangedFile[];
  /** True if the list of files is truncated. */
  readonly isCut: boolean;
}

/** A comment of the reviewer agent. */
export interface Finding {
  readonly path: string;
  /** The line in the reviewed commit, and its text. Null for a comment on a whole file; `quote` also if it is unknown. */
  readonly line: number | null;
  readonly quote: string | null;
  /** That line as `to` of a line in the diff; null if the diff does not have it. */
  readonly at: number | null;
  readonly text: string;
  readonly reviewer: string;
  /** The commit that was reviewed. */
  readonly commit: string;
  /** False if the task has been reviewed again since. */
  readonly isLatest: boolean;
}

/** The diff of a task, and what its reviewer has said. */
export interface ReviewedChanges extends Changes, Pick<Card, 'version'> {
  /** The latest verdict; null if there is none. */
  readonly review: {
    readonly verdict: 'approve' | 'request-changes' | 'escalate';
    readonly summary: string;
    readonly commit: string;
    /** What the review was, such as `a partial review`. Absent for a full one. */
    readonly limit?: string;
  } | null;
  /** The comments of the latest three reviews that have any, oldest first. */
  readonly findings: readonly Finding[];
}

export interface ChangedFile {
  readonly path: string;
  /** The previous path, if the file was renamed. */
  readonly was: string | null;
  readonly added: number;
  readonly removed: number;
  readonly hunks: readonly { readonly header: string; readonly lines: readonly ChangedLine[] }[];
  /** Why the hunks are omitted, for display: for example, the file is binary or too large. */
  readonly omitted: string | null;
}

/** `from` and `to` are the line numbers in the old and new file; null if that file lacks the line. */
export interface ChangedLine {
  readonly kind: ' ' | '+' | '-';
  readonly from: number | null;
  readonly to: number | null;
  readonly text: string;
}

/** A file of a diff as it is in the base commit, which has all unchanged lines. */
export interface BaseFile {
  readonly lines: readonly string[];
}

/** `text` applies only to the choice `answer`; `commands` and `scope` only to `grant`. */
export interface Decision extends Pick<Card, 'version'> {
  readonly choice: Choice;
  readonly text?: string;
  /** Exactly as in `OpenedTask.denied`. */
  readonly commands?: readonly string[];
  /** Default: `task`. */
  readonly scope?: 'task' | 'run';
}

/** Comments that are sent together. They resume a task that is parked, has failed or was cancelled. */
export interface Review extends Pick<Message, 'interrupt'>, Pick<Card, 'version'> {
  readonly comments: readonly LineComment[];
}

/** A message that steers the agent while it works. */
export interface Message {
  readonly text: string;
  /** Abort the agent's running tool, if its executor can. Default: false. */
  readonly interrupt?: boolean;
}

export interface ToldCard extends Card {
  /** When the agent receives the message, for display. */
  readonly arrival: string;
}

export interface Revision {
  readonly priority: Priority;
}
