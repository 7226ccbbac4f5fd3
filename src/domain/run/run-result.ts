/** A landing of the finished items of a backlog, while other tasks were left. */
export interface EarlyLanding {
  /** The branch that has received them. */
  readonly into: string;
  /** The head of the result when it landed. */
  readonly commit: string;
  /** The machine whose clone has that branch. Only of a shared run; the log copies it from `RunResult.machine`. */
  readonly machine?: string;
}

/** The outcome of a run's landing. */
export interface RunResult {
  /** The branch that now contains the result. */
  readonly into?: string;
  /** An early landing, which is present instead of `into` if tasks are left. Since level 13. */
  readonly part?: Omit<EarlyLanding, 'machine'>;
  /** The machine whose clone has that branch. Only of a shared run; since level 7. */
  readonly machine?: string;
  /** The URL of the pull request. */
  readonly pullRequest?: string;
  /** See `RunJson.result`. Since level 7. */
  readonly setup?: string;
  /** Why the result did not land. */
  readonly error?: string;
}

/** The latest result that a run has pushed to its pull request. */
export interface PushedResult {
  readonly url: string;
  /** The head of the result at that time. */
  readonly commit: string;
}

/** What git shows of the work that a run has landed or proposed. */
export interface TargetReading {
  /** Present if the base of its pull request, at `commit`, has received the tasks that were completed up to the log index `upTo`. */
  readonly merged?: { readonly commit: string; readonly upTo: number };
  /** The ids of all items whose work has been removed since. */
  readonly goneItems: readonly string[];
}
