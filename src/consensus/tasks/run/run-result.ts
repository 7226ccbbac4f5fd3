/** The outcome of an attempt to land a run. */
export interface RunResult {
  /** The branch that now contains the result. */
  readonly into?: string;
  /** The machine whose clone has that branch. Only of a shared run; since level 7. */
  readonly machine?: string;
  /** The URL of the pull request. */
  readonly pullRequest?: string;
  /** See `RunJson.result`. Since level 7. */
  readonly setup?: string;
  /** Why the result did not land. */
  readonly error?: string;
}
