/** How a task works in a git worktree, and what became of that work. */

import type { MergedPart } from '../item/division.ts';
import type { Checks, ReviewSpec } from './evidence.ts';

/** Fixed when the task is submitted, so that an agent cannot change how its work is judged. */
export interface WorktreeSpec {
  /** Names the branches: `raft/<run>/result`, `raft/<run>/task/<id>`. */
  readonly run: string;
  /** Full id of the commit at which the result begins. */
  readonly base: string;
  /** Where the agent, its hooks, `setup` and `verify` run, relative to the top of the repository. Default: the top. */
  readonly directory?: string;
  /** A shell command for each new worktree, such as `npm ci`. */
  readonly setup?: string;
  /** Paths or globs from the top of the repository that `setup` reads. `false`: never reuse its output. Default: inferred. */
  readonly setupInputs?: readonly string[] | false;
  /** A shell command that must succeed on the merged files, in a clean checkout. */
  readonly verify?: string;
  /** Name of the git remote through which machines share the branches. Absent: all work on one machine. */
  readonly remote?: string;
  /** `linear`: one commit per task. `merge`: the task's commits and a merge commit. Default: `linear`. */
  readonly history?: 'linear' | 'merge';
  /** A task with several items becomes one commit for each. Only with a linear history, and from log level 12. */
  readonly commitPerItem?: true;
  /** Maximum number of tasks that are verified together with this one, including itself. Default: no limit. */
  readonly batch?: number;
  /** A larger file that the task adds needs approval. Default: 10 MiB. */
  readonly maxFileBytes?: number;
  /** The commit of a merged task that this task reverts. */
  readonly reverts?: string;
  /** The earlier commits that it reverts too, newest first. From log level 12. */
  readonly revertsAlso?: readonly string[];
  /** The ids of the unmet items whose work this task takes out of the result. From log level 13. */
  readonly takesOut?: readonly string[];
  /** The summaries of the known damage that a user has accepted with the answer that this task continues. From log level 15. */
  readonly accepts?: readonly string[];
  /** The `brokenTests` of that damage. From log level 15. */
  readonly acceptsTests?: readonly string[];
  /** The task may change, skip and remove tests without approval. */
  readonly testChanges?: 'allow';
  /** The task may loosen the settings and scripts that `verify` uses, and suppress warnings, without approval. */
  readonly checkChanges?: 'allow';
  /** JUnit XML or TAP files that `verify` writes: a path or glob relative to `directory`. Default: its output is read. */
  readonly testReport?: string;
  /** An agent must approve the task's change before it is merged. */
  readonly review?: ReviewSpec;
  /** A new conversation of the task's coder runs and repairs its change before any check. Requires log level 11. */
  readonly secondPass?: true;
}

/** What became of the work in a worktree. */
export interface WorktreeResult {
  readonly branch: string;
  /** The last commit of the task. Absent: it has changed nothing. */
  readonly commit?: string;
  readonly merged: boolean;
  /** Its commits, oldest first and up to `commit`. Present if it was merged in parts, or a fold has joined or removed one. */
  readonly parts?: readonly MergedPart[];
  /** `verify` has passed on the merged result, or on `commit` if that is not merged. */
  readonly verified: boolean;
  /** The size of the changes up to `commit`. Recorded because the commit may be unreachable once the branches are deleted. */
  readonly diffstat?: Diffstat;
  /** Present once the task is completed, if its agent wrote files that git ignores. */
  readonly archived?: ArchivedFiles;
  readonly checks?: Checks;
}

/** The archive of the ignored files that an agent wrote. */
export interface ArchivedFiles {
  /** Absolute directory, on the machine that had the worktree. The files have their paths in the repository below it. */
  readonly location: string;
  readonly files: number;
  readonly bytes: number;
  /** The paths of at most 20 of the files, the least nested first. */
  readonly paths: readonly string[];
}

/** The size of a change. Binary files have no lines. */
export interface Diffstat {
  readonly files: number;
  readonly insertions: number;
  readonly deletions: number;
}

/** A merged task, or an item, whose changes a later task has undone. */
export interface RevertedTask {
  /** Its bare id. */
  readonly id: string;
  /** The full id of the revert. */
  readonly by: string;
  /** Present for an item: the bare id of the task with its first commit. */
  readonly partOf?: string;
}
