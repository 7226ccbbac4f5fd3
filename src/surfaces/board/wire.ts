/**
 * The protocol between the server of `raft-manager board` and its page. Types only: the page is compiled without Node.
 *
 * The URL is `http://127.0.0.1:PORT/#TOKEN`. Every request to `/api/…` has the header `authorization: Bearer TOKEN`.
 * Request and response bodies are JSON. Any status other than 2xx comes with a `Refused`. Streams are JSON lines over
 * `fetch`, with an empty line at least every 15 s; a page that receives nothing for 30 s reconnects. Browsers allow
 * six connections per server across all tabs, so a hidden page should close its streams.
 *
 * | request | body → response |
 * |---|---|
 * | GET  /api/board            | stream of `BoardMessage`; the first is `board` |
 * | GET  /api/task-defaults    | `TaskDefaults` |
 * | POST /api/tasks            | `NewTask` → `AddedTask` |
 * | POST /api/swarm            | `{paused: boolean}` → `Foot` |
 *
 * These routes refer to the run that the board shows by default, and use bare task ids. Each also exists below
 * `/api/runs/RUN`, such as `/api/runs/RUN/tasks`, for a specific run. `default` names the tasks that belong to no run.
 *
 * | request | body → response |
 * |---|---|
 * | GET  /api/runs             | the records of all runs, newest first |
 * | POST /api/runs             | a plan and options (`newRun` in `run-actions.ts`) → the record, with `warnings` |
 * | GET  /api/runs/RUN         | `{run, tasks}` |
 * | GET  /api/runs/RUN/timing  | `{timing}`: `RunTiming` or null |
 * | POST /api/runs/RUN/resume  | `ResumeRequest` → the record, with `warnings` |
 * | POST /api/runs/RUN/cancel  | `{}` → the record of the run |
 * | GET  /api/runs/RUN/land    | `LandingPreview` |
 * | POST /api/runs/RUN/land    | `LandRequest` → `Landed` |
 * | POST /api/runs/RUN/follow  | `ResumeRequest`, and `followBots` → the record of the followed run |
 * | POST /api/runs/RUN/stop    | `{}` → the record of the run |
 *
 * `task-wire.ts` has the routes of one task, and `plan-wire.ts` those that plan a goal.
 *
 * The page has no inline script or style: `default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self';
 * font-src 'self'; connect-src 'self'`.
 */

import type { AccountHold } from '#domain/commands/command.ts';
import type { GoalJson, TaskRole } from '#domain/goal/goal.ts';
import type { FollowStatus } from '#domain/run/follow.ts';
import type { ItemOffer } from '#views/item-offer.ts';
import type { ReportList, ReportSection } from '#views/report.ts';

/** `manifest.json` in the build directory of the page. The server serves only these files. */
export interface PageManifest {
  readonly files: readonly {
    /** The file name and URL path: `board.js` is served at `/board.js`, and `index.html` at `/`. */
    readonly path: string;
    /** The value of the `content-type` header. */
    readonly type: string;
  }[];
}

export type Column = 'needs-you' | 'ready' | 'at-work' | 'merging' | 'done';
export type Choice = 'approve' | 'grant' | 'answer' | 'retry' | 'cancel';
export type Priority = 'critical' | 'high' | 'medium' | 'low';

export interface Card {
  /** The full id of the merged task that has reverted it; absent or null if there is none. */
  readonly revertedBy?: string | null;
  readonly id: string;
  /** The task's title, or the first sentence of its prompt if it has none. */
  readonly title: string;
  /** Present if the run has added it to check its goal or to revise its plan. Such a task changes no files. */
  readonly role?: TaskRole['name'];
  /** What a tester has found. Its task can be completed without `met`, after a revision of the plan or an approval. */
  readonly verdict?: 'met' | 'unmet';
  /** Present if the verdict is `unmet` only because items need the user. */
  readonly hasOnlyOpenItems?: true;
  readonly column: Column;
  /** The task state: queued, assigned, running, completed, failed, cancelled, blocked or parked. */
  readonly state: string;
  /** What a task in progress is doing; null for all others. */
  readonly phase: 'setup' | 'working' | 'review' | 'queued-for-merge' | 'verifying' | null;
  /** Why the task is in this column, for display: its question, what blocks it, or its outcome. Often empty. */
  readonly reason: string;
  /** Machine-readable outcome of the latest attempt, such as `VERIFY_FAILED`. */
  readonly code: string | null;
  /** The latest output line, such as `→ Bash: npm test`; null unless the task is running or being verified. */
  readonly activity: string | null;
  /** `activity` for display, with paths relative to the task's worktree: `Editing src/date.ts`. */
  readonly activityText: string | null;
  /** The size of its change; null if unknown. While its agent works, this is sampled and lags behind. */
  readonly diffstat: { readonly files: number; readonly insertions: number; readonly deletions: number } | null;
  readonly agent: string | null;
  /** The number of attempts, including the current one. */
  readonly attempt: number;
  readonly priority: Priority;
  readonly dependsOn: readonly string[];
  /** The ids of its unfinished dependencies. */
  readonly waitsFor: readonly string[];
  /** The earliest start time (epoch ms) after a failure or a usage limit; null if the task is not delayed. */
  readonly waitsUntil: number | null;
  /** When the task entered this column (epoch ms); null if unknown. */
  readonly since: number | null;
  /** When the current or latest attempt started and ended (epoch ms). */
  readonly startedAt: number | null;
  readonly endedAt: number | null;
  /** The end of its last attempt, if that has ended. A parked task may be dropped or accepted long after it. */
  readonly attemptEndedAt?: number;
  /** The cost in US dollars; null if there was no usage or the price is unknown. */
  readonly costUsd: number | null;
  /** True if `costUsd` is a lower bound because a price or the usage of a call is unknown. */
  readonly costIsPartial: boolean;
  /** Set if `tokens` is a lower bound because the usage of a call is unknown. */
  readonly tokensArePartial?: true;
  readonly tokens: number;
  readonly branch: string | null;
  /** The actions that are currently available to the user. */
  readonly choices: readonly Choice[];
  /** Names the state of a parked, failed or cancelled task. A decision with another version is rejected. */
  readonly version?: number;
  /** Increases whenever a field that only `OpenedTask` has changes. */
  readonly changes: number;
}

export type RunAction = 'resume' | 'cancel' | 'land' | 'follow' | 'stop';

export type Cost = Pick<Card, 'costIsPartial' | 'costUsd' | 'tokens' | 'tokensArePartial'>;

/** An entry of the list of runs. The cost of the default run is only in `Foot`. */
export interface RunEntry extends Cost {
  /** Null for the default run. */
  readonly id: string | null;
  /** running, needs-review, interrupted, finished or cancelled. The default run is running or stopped, like its swarm. */
  readonly state: string;
  /** The service that has, or would get, its pull request. Absent for the default run. */
  readonly forge?: 'github' | 'gitlab';
  /** Why its host has stopped it, or waits to land it. */
  readonly reason?: string;
  /** The cost of its tasks together with its planning and the repairs of its pull request. Absent without either. */
  readonly wholeCost?: Cost & Readonly<Record<'planning' | 'repairs', Cost>>;
  /** The number of its tasks that need review. */
  readonly needsReview: number;
  /** The branch that it lands on by default; null for the current branch. */
  readonly into: string | null;
  /** The actions that are currently available to the user. */
  readonly actions: readonly RunAction[];
  /** The start of the goal of its plan; null if it states none. */
  readonly goal: string | null;
  readonly goalStatus?: GoalJson['status'];
  /** Present if the goal is `unmet` only because items need the user or are skipped, which does not keep the result from landing. */
  readonly hasOnlyOpenItems?: true;
  /** Text that says what has landed while its rest has not. */
  readonly landed?: string;
  /** Text that names its reverted tasks. Absent if there are none. */
  readonly reverted?: string;
  /** The title to display: what a run of a follow-up or a revert does, and otherwise the title of its plan, or `goal`. */
  readonly title: string | null;
  /** When it was created, and when it last stopped (epoch ms). Both are null for the default run. */
  readonly createdAt: number | null;
  readonly endedAt: number | null;
  /** The number of its tasks, and of the completed ones, without those of the tester and the planner. */
  readonly total: number;
  readonly completed: number;
  /** The number of the items of a backlog, and of the done ones. Absent for any other run. */
  readonly issues?: { readonly done: number; readonly total: number };
  /** Present if its items have pull requests of their own: the number of those that were opened. */
  readonly itemPullRequests?: number;
  /** The result branch, which is deleted once it has landed; null for the default run, without worktrees or without changes. */
  readonly branch: string | null;
  /** The outcome of the latest attempt to land; null if there was none. `pullRequest` is a URL. */
  readonly result: {
    readonly into: string | null;
    readonly pullRequest: string | null;
    readonly error: string | null;
    readonly setup?: string;
  } | null;
  /** Absent unless its pull request has been followed. */
  readonly follow?: FollowStatus;
}

/** The limits of a run, which are null if it has none, and the usage that counts against them. */
export interface Budget extends Cost {
  readonly maxCostUsd: number | null;
  readonly maxTokens: number | null;
}

/** A merge queue that is in use. The lists hold task ids, oldest request first. */
export interface MergeQueue {
  readonly name: string;
  /** The queue's state as text for display. `problems` adds a failing base, and why the queue cannot progress. */
  readonly summary: string;
  readonly problems: readonly string[];
  /** The instance or process that merges. */
  readonly holder: string | null;
  /** The current batch, or several with `--verify-jobs`. */
  readonly verifying: readonly string[];
  readonly waiting: readonly string[];
  /** Rejected, and waiting for a free agent. */
  readonly returned: readonly string[];
  /** Parked until the base passes. */
  readonly standby: readonly string[];
}

/** The status of the displayed run and its swarm. */
export interface Foot {
  readonly swarm: string;
  /** The run that the cards belong to; null for the default run. */
  readonly runId: string | null;
  /** The default run if it is in use, then all other runs, newest first. */
  readonly runs: readonly RunEntry[];
  /** The report on the goal of the run, for display. `headline` needs criteria. Absent for the default run. */
  readonly goal?: {
    readonly headline?: string;
    readonly text?: string;
    readonly sections: readonly ReportSection[];
    /** The closing message of a backlog that has stopped. A list without a heading is a paragraph. */
    readonly message?: readonly ReportList[];
  };
  /** What can be done with each item of a backlog. Empty or absent for other runs. */
  readonly itemOffers?: readonly ItemOffer[];
  /** Null if there is no coordinator or no node is reachable. */
  readonly coordinator: string | null;
  /** `lag` is the number of log entries by which a member trails the newest entry. */
  readonly members: readonly { readonly id: string; readonly state: 'up' | 'down'; readonly lag: number }[];
  /** Why scheduling is paused, for display; null if it is not. */
  readonly paused: string | null;
  /** The run's cost: the sum of `Card.costUsd`. For the default run, it covers all tasks that the swarm has ever run. */
  readonly costUsd: number | null;
  readonly costIsPartial: boolean;
  readonly budget: Budget;
  /** Paused accounts, for example after a usage limit, and workers that stand aside. */
  readonly holds: readonly (AccountHold & { readonly account: string })[];
  readonly queues: readonly MergeQueue[];
  /** False while no node is reachable. The cards then show the last known state. */
  readonly isConnected: boolean;
  /** The outcome of a run that has stopped or ended, for display; null while it is running. */
  readonly ended: string | null;
}

/** `board` replaces all cards. It is sent again when `/api/board` switches to another run. */
export type BoardMessage =
  | { readonly type: 'board'; readonly cards: readonly Card[]; readonly foot: Foot }
  | { readonly type: 'cards'; readonly changed: readonly Card[]; readonly removed: readonly string[] }
  | { readonly type: 'foot'; readonly foot: Foot };

export type Workspace = 'shared' | 'worktree';

/** Where a new task runs unless it sets `workspace`: the settings of the latest task. */
export interface TaskDefaults {
  readonly workspace: Workspace;
  readonly setup: string | null;
  readonly verify: string | null;
}

/** Requires `prompt`, `run` or both. The other keys of a task in a task file are accepted too. */
export interface NewTask {
  readonly title: string;
  readonly prompt?: string;
  readonly run?: string;
  /** The name of a trusted agent file. */
  readonly agent?: string;
  readonly priority?: Priority;
  readonly dependsOn?: readonly string[];
  readonly workspace?: Workspace;
  readonly setup?: string;
  readonly verify?: string;
}

export interface AddedTask extends Card {
  /** Warnings to display, for example that no worker can take the task. */
  readonly warnings: readonly string[];
}

/** `into` defaults to the target of the run, and otherwise to the current branch. */
export interface LandRequest {
  readonly into?: string;
  /** Open a pull request instead of merging. */
  readonly pr?: boolean;
  /** False leaves the issues that get no pull request without a comment. */
  readonly comment?: boolean;
  /** False skips the user's pre-push hook for a pull request. */
  readonly prePush?: boolean;
  /** Also land the commits that the run builds on and the target lacks. */
  readonly withBase?: boolean;
}

/** New limits, which include what the run has used. Null removes a limit. */
export interface ResumeRequest {
  readonly budgetUsd?: number | null;
  readonly budgetTokens?: number | null;
}

/** What to know before a landing on a local branch. */
export interface LandingPreview {
  readonly warnings: readonly string[];
}

export interface Landed {
  /** The branch that the result was merged into; null for a pull request. */
  readonly into: string | null;
  /** The outcome, for display. */
  readonly lines: readonly string[];
}

/**
 * An error response. `error` is for display. `code` is an error code such as `WRONG_STATE`, or `UNAUTHORIZED` for a
 * token of a previous board process.
 */
export interface Refused {
  readonly error: string;
  readonly code: string;
  /** The problems that `error` describes, if it is about the task file of a plan. */
  readonly problems?: readonly PlanProblem[];
}

/** Lines and columns are counted from 1. */
export interface PlanProblem {
  readonly line: number;
  readonly column: number;
  readonly message: string;
}
