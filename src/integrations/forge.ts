/** The service that hosts a pull request, as far as following needs it. `github/forge.ts` is the adapter. */
import type { Millis } from '#base/values/ids.ts';
import type { CommentState, Mergeability } from '#domain/run/follow.ts';

/** The latest execution of a check on one commit. */
export interface Check {
  /** Identifies this execution. */
  readonly id: string;
  /** The same on every commit and branch. */
  readonly name: string;
  readonly state: 'passed' | 'pending' | 'failed' | 'cancelled' | 'needs-approval';
  /** Empty if there is none. */
  readonly url: string;
  /** Present if it can be run again: identifies the jobs that are rerun together. */
  readonly rerunId?: string;
}

export interface Location {
  /** The file's path from the top of the repository. */
  readonly path: string;
  /** The line number in the head, counted from 1. Absent for a whole file, and for a line that the head no longer has. */
  readonly line?: number;
}

/** Written by the code under test, and therefore untrusted. */
export interface FailureReport {
  readonly text: string;
  readonly locations: readonly Location[];
}

export interface Author {
  readonly login: string;
  /** `viewer`: the user. `writer`: is known to have write access. `other`: a deleted or imported account. */
  readonly kind: 'viewer' | 'writer' | 'user' | 'bot' | 'other';
}

export interface Thread extends Location {
  readonly id: string;
  /** The lines that it was started on, as a diff. */
  readonly diff: string;
  /** Present if it is about several lines, which end at `line` and at the end of `diff`. A suggestion replaces them all. */
  readonly lineCount?: number;
}

/** What a reply says about one revision of a comment. */
export interface Answer {
  readonly revision: string;
  readonly outcome: Extract<CommentState, 'addressed' | 'answered' | 'needs-decision'>;
}

/** A comment in a thread or in the conversation, or the text of a review. */
export interface Comment {
  readonly id: string;
  /** Changes with each edit. */
  readonly revision: string;
  readonly author: Author;
  readonly body: string;
  readonly url: string;
  readonly thread?: Thread;
  /** Its thread is resolved, a person has dismissed its review, or it is hidden. */
  readonly isResolved: boolean;
  readonly reply?: OwnReply;
}

/** Our reply to a comment. */
export interface OwnReply {
  readonly id: string;
  readonly body: string;
  /** Oldest first. */
  readonly answers: readonly Answer[];
  /** Another account has posted it, so it cannot be extended. */
  readonly isForeign?: true;
  /** The user has commented since, in the same thread or in the conversation. */
  readonly hasResponse: boolean;
}

/** One reading, which is complete unless it has `whyChecksMissing`. */
export interface PullRequestState {
  /** Outlasts a renaming or transfer of the repository. */
  readonly id: string;
  readonly url: string;
  readonly state: 'open' | 'merged' | 'closed';
  readonly branch: string;
  readonly head: string;
  /** Another open pull request has `branch` as its base. */
  readonly hasDependents: boolean;
  /** `commit` is undefined if the branch is deleted. `checks` are those of its push, without scheduled or manual runs. */
  readonly base: { readonly name: string; readonly commit: string | undefined; readonly checks: readonly Check[] };
  readonly mergeability: Mergeability;
  /** Why it is `dequeued`; otherwise empty. */
  readonly reason: string;
  /** The checks of `head`. */
  readonly checks: readonly Check[];
  /** Present if the user may not read all checks: the cause and its remedy. */
  readonly whyChecksMissing?: string;
  /** Oldest first, without drafts and our replies. */
  readonly comments: readonly Comment[];
  /** The `data` of our latest note. */
  readonly note?: string;
  /** The user has started a review. A new reply in a thread would become part of it, and be invisible to others. */
  readonly hasDraftReview: boolean;
}

export interface Poll {
  /**
   * The fingerprint of each pull request, by id. It changes with most changes of the pull request, but not with an edit
   * of a comment.
   */
  readonly fingerprints: ReadonlyMap<string, string>;
  /** Wall clock in ms before which the rest of the user's quota is left to them; 0 if enough remains. */
  readonly resumeAt: Millis;
}

export interface Reply extends Answer {
  /** Untrusted. */
  readonly text: string;
  /** The commit that addresses the comment. */
  readonly commit?: string;
}

/** A comment of ours on the pull request itself. Its `data` is hidden. */
export interface RoundNote {
  readonly text: string;
  readonly data: string;
}

/**
 * Bound to one pull request. A method that fails throws a SwarmError, whose kind tells an outage or a rate limit from a
 * refusal. Nothing here approves, merges or resolves.
 */
export interface Forge {
  /** Pull requests on the same host can share a poll. */
  readonly host: string;
  /** One request. A pull request that no longer exists is left out. */
  poll(ids: readonly string[]): Promise<Poll>;
  /** Reads all pages, or fails. @throws SwarmError LIMIT_EXCEEDED beyond `MAX_PULL_REQUEST_ITEMS`. */
  read(): Promise<PullRequestState>;
  /** False also if the user may not ask. */
  canWrite(login: string): Promise<boolean>;
  /** Starts the one rerun of these jobs, unless that has happened. `spent`: it has failed too, or is not permitted. */
  rerun(rerunId: string): Promise<'pending' | 'spent'>;
  /** Reads the report of a failed check, as far as it is available. */
  reportOf(check: Check): Promise<FailureReport>;
  /** Posts the reply to a comment, or extends it. Does nothing if that already ends with this answer. */
  reply(comment: Comment, reply: Reply): Promise<void>;
  leaveNote(note: RoundNote): Promise<void>;
}
