/** Why the work in a worktree is not committed. */
export interface Refusal {
  /** The reason, written for the agent, which can fix the cause. The first line is a summary. */
  readonly refused: string;
  /** What happened and what to do, if `refused` has the output of a program and must be quoted. */
  readonly advice?: string;
  /** True if the agent has been told the same before, so the task needs review. */
  readonly isFinal?: boolean;
  /** True if nothing is known to be wrong, so that the round which answers does not count as a failed one. */
  readonly isQuestion?: boolean;
  /** Must be called when the agent has received `refused`. Until then, the next commit is refused in the same way. */
  readonly onTold?: () => Promise<void>;
}
