import type { ErrorCode } from '../../protocol/errors.ts';
import type { Rejection } from '../../tasks/queue-command.ts';
import type { WorktreeResult } from '../../tasks/worktree.ts';

/** The outcome of checking one round of work. */
export type Verdict =
  | { readonly kind: 'done'; readonly work: WorktreeResult }
  /** A user commented before the work was merged. No `message`: the comments are from before this attempt. */
  | { readonly kind: 'commented'; readonly message: string | undefined }
  | Retry
  | (CheckFailure & { readonly kind: 'needs-review' });

export interface CheckFailure {
  readonly code: ErrorCode;
  /** For the user. */
  readonly reason: string;
  readonly work?: WorktreeResult;
}

/** The agent can fix it, after `feedback`. */
export interface Retry extends CheckFailure {
  readonly kind: 'retry';
  /**
   * `combination`: it fails together with work that was merged after it started. `base`: the base fails alike.
   * `held`: it has content that must not land, or the reviewer has requested changes.
   */
  readonly about: 'check' | 'combination' | 'conflict' | 'base' | 'held';
  /** For the agent. */
  readonly message: string;
  /** Present if the merge queue has returned it. */
  readonly rejection?: Rejection;
  /** Must be called when the agent has received `message`. Until then, a later attempt sends it again. */
  onTold?(): Promise<void>;
}
