/**
 * What the server of `raft-manager board` and its page say to each other. Types only: the page is compiled without Node.
 *
 * The link is `http://127.0.0.1:PORT/#TOKEN`. Every request to `/api/…` has the header `authorization: Bearer TOKEN`. Bodies and
 * answers are JSON. Anything else than a 2xx status comes with a `Refused`. Streams are lines of JSON over `fetch`, with an
 * empty line at least every 15 s; a page that hears nothing for 30 s connects again. Browsers open six connections to one
 * server, for all tabs together, so a hidden page should end its streams.
 *
 * | request | body → answer |
 * |---|---|
 * | GET  /api/board            | stream of `BoardMessage`; the first is `board` |
 * | GET  /api/tasks/ID         | `OpenedTask`; ask again when `changes` of its card has grown |
 * | GET  /api/tasks/ID/output  | stream of `OutputPage`: the latest lines, then what is new |
 * | GET  /api/tasks/ID/output?before=N | `OutputPage` with the lines before line `N` |
 * | GET  /api/tasks/ID/changes | `Changes` |
 * | POST /api/tasks            | `NewTask` → `Card` |
 * | POST /api/tasks/ID/decide  | `Decision` → `Card` |
 * | POST /api/tasks/ID/comment | `Comment` → `Card` |
 * | POST /api/tasks/ID/revise  | `Revision` → `Card` |
 * | POST /api/swarm            | `{paused: boolean}` → `Foot` |
 *
 * The page has no inline script or style: `default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; font-src
 * 'self'; connect-src 'self'`.
 */

/** `manifest.json` in the folder of the built page. The server sends these files and no others. */
export interface PageManifest {
  readonly files: readonly {
    /** Name in the folder, and path in the URL: `board.js` is `/board.js`. `index.html` is `/`. */
    readonly path: string;
    /** The header `content-type`. */
    readonly type: string;
  }[];
}

export type Column = 'needs-you' | 'ready' | 'at-work' | 'merging' | 'done';
export type Choice = 'approve' | 'answer' | 'retry' | 'cancel';
export type Priority = 'critical' | 'high' | 'medium' | 'low';

export interface Card {
  readonly id: string;
  readonly title: string;
  readonly column: Column;
  /** In the log: queued, assigned, running, completed, failed, cancelled, blocked, parked. */
  readonly state: string;
  /** Why it is in this column, for people: what is asked, what it waits for, how it ended. Often empty. */
  readonly reason: string;
  /** Machine-readable outcome of the latest attempt, such as `VERIFY_FAILED`. */
  readonly code: string | null;
  /** The latest line of its output, such as `→ Bash: npm test`; null while no agent works on it. */
  readonly activity: string | null;
  readonly agent: string | null;
  /** Attempts so far, with the current one. */
  readonly attempt: number;
  readonly priority: Priority;
  /** Ids of unfinished tasks that it waits for. */
  readonly waitsFor: readonly string[];
  /** Wall clock in ms before which it does not begin, after a failure or a usage limit; null: it may. */
  readonly waitsUntil: number | null;
  /** Wall clock in ms at which it entered this column; null: not known. */
  readonly since: number | null;
  /** Wall clock in ms, of the current or the latest attempt. */
  readonly startedAt: number | null;
  readonly endedAt: number | null;
  /** US dollars; null: nothing was used, or the price is not known. */
  readonly costUsd: number | null;
  /** It has cost more: the price of some models is not known. */
  readonly costIsPartial: boolean;
  readonly tokens: number;
  readonly branch: string | null;
  /** What a person can do with it now. */
  readonly choices: readonly Choice[];
  /** Grows when something changes that only `OpenedTask` has. */
  readonly changes: number;
}

/** The line at the foot. */
export interface Foot {
  readonly swarm: string;
  /** Null: there is none now, or no node answers. */
  readonly coordinator: string | null;
  /** `lag`: entries of the log behind the newest. */
  readonly members: readonly { readonly id: string; readonly state: 'up' | 'down'; readonly lag: number }[];
  /** Why no new work starts, for people; null: it does. */
  readonly paused: string | null;
  /** As of a card, for all tasks ever. */
  readonly costUsd: number | null;
  readonly costIsPartial: boolean;
  /** Accounts that wait, for example for the end of a usage limit. `until`: wall clock in ms. */
  readonly holds: readonly { readonly account: string; readonly until: number; readonly reason: string }[];
  /** False while no node of the swarm answers; the cards are the last known ones then. */
  readonly isConnected: boolean;
  /** How a run has ended, for people; nothing can be changed then. Null: it goes on. */
  readonly ended: string | null;
}

export type BoardMessage =
  | { readonly type: 'board'; readonly cards: readonly Card[]; readonly foot: Foot }
  | { readonly type: 'cards'; readonly changed: readonly Card[]; readonly removed: readonly string[] }
  | { readonly type: 'foot'; readonly foot: Foot };

export interface OpenedTask extends Card {
  readonly prompt: string | null;
  /** A shell command. */
  readonly run: string | null;
  /** The oldest first. `isAnswer`: of a person, to the agent. */
  readonly notes: readonly {
    readonly at: number;
    readonly by: string;
    readonly text: string;
    readonly isAnswer: boolean;
  }[];
  /** From the log, the oldest first: submitted, assigned, began, completed, merged, parked … */
  readonly history: readonly { readonly at: number; readonly index: number; readonly text: string }[];
  /** What the latest ended attempt has said at its end. */
  readonly result: string | null;
  /** A shell command that continues the agent's session in a terminal of this machine; null: there is none. */
  readonly continueCommand: string | null;
  /** Its worktree on this machine. */
  readonly folder: string | null;
  /** `POST …/comment` is possible. */
  readonly takesComments: boolean;
}

/** `n` grows from line to line, but not by 1: it names a place in the log. `tool`: a call of the agent, such as `Bash: npm test`. */
export interface OutputLine {
  readonly n: number;
  readonly kind: 'text' | 'tool';
  readonly text: string;
}

export interface OutputPage {
  readonly lines: readonly OutputLine[];
  /** There are lines before the first of these that were not sent: older ones, or some that a slow page has missed. */
  readonly hasOlder: boolean;
}

/** What the task has changed, against the commit at which it began. */
export interface Changes {
  /** Null: the task has no worktree of its own, or its repository is not on this machine. */
  readonly base: string | null;
  readonly files: readonly ChangedFile[];
  /** There is more than is shown. */
  readonly isCut: boolean;
}

export interface ChangedFile {
  readonly path: string;
  /** Its former path, if it was moved. */
  readonly was: string | null;
  readonly added: number;
  readonly removed: number;
  readonly hunks: readonly { readonly header: string; readonly lines: readonly ChangedLine[] }[];
  /** Why there are no hunks, for people: binary, too large. */
  readonly omitted: string | null;
}

/** `from`, `to`: line numbers in the old and the new file; null where the line is not in it. */
export interface ChangedLine {
  readonly kind: ' ' | '+' | '-';
  readonly from: number | null;
  readonly to: number | null;
  readonly text: string;
}

/** With a `prompt`, a `run` or both. */
export interface NewTask {
  readonly title: string;
  readonly prompt?: string;
  readonly run?: string;
  readonly priority?: Priority;
  readonly dependsOn?: readonly string[];
}

/** `text`: for `answer` only. */
export interface Decision {
  readonly choice: Choice;
  readonly text?: string;
}

/**
 * Tells the agent something, about a line of its changes or in general. It hears that when its current turn has ended, or when
 * the task is tried again.
 */
export interface Comment {
  readonly text: string;
  readonly path?: string;
  /** In the new file; for a deleted line, in the old one. */
  readonly line?: number;
  /** The line itself, as the file may have changed when the agent reads this. */
  readonly quote?: string;
}

export interface Revision {
  readonly priority: Priority;
}

/** `error`: for people. `code`: such as `WRONG_STATE`; `UNAUTHORIZED` for a token of an earlier board. */
export interface Refused {
  readonly error: string;
  readonly code: string;
}
