/** Why an attempt has failed, as data. `views/cause-text.ts` renders it. */

export const CAUSE_KINDS = ['denied', 'ungrantable', 'unenforced-budget', 'settings'] as const;
export const LIMIT_KINDS = ['cost', 'token'] as const;

/** One limit of a budget that several tasks share. */
export interface SharedLimit {
  readonly kind: (typeof LIMIT_KINDS)[number];
  /** The run that has the budget. Absent for the budget of the swarm. */
  readonly runId?: string;
}

/** The cause of a failure that only a user can resolve, and its remedy. */
export interface FailureCause {
  /**
   * - `denied`: the agent was denied a command or a tool that the user can allow.
   * - `ungrantable`: the agent was denied a command that no grant would allow, and `problem` says why.
   * - `unenforced-budget`: the executor cannot measure the usage that a budget limits.
   * - `settings`: the client cannot start with its settings, its agent file or its login.
   */
  readonly kind: (typeof CAUSE_KINDS)[number];
  readonly problem: string;
  /** What the user can do about the problem. Absent for `ungrantable`. */
  readonly remedy?: string;
  /** The limit that cannot be enforced. Absent if the limit is the task's own. */
  readonly limit?: SharedLimit;
}
