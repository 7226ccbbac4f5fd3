/** A landing of the finished items of a backlog, while other tasks were left. */
export interface EarlyLanding {
  /** The branch that has received them. */
  readonly into: string;
  /** The head of the result when it landed. */
  readonly commit: string;
  /** The machine whose clone has that branch. Only of a shared run; the log copies it from `RunResult.machine`. */
  readonly machine?: string;
}

/**
 * What a remote or its forge has refused in a delivery.
 *
 * - `push`: the push, for a reason that would apply to other work too, such as a permission or the name of the branch.
 * - `request`: the creation of the pull request.
 * - `work`: only this work, as for a file that is too large.
 */
export const DELIVERY_REFUSALS = ['push', 'request', 'work'] as const;
export type DeliveryRefusal = (typeof DELIVERY_REFUSALS)[number];

/** Whether a later night must not start new work before it knows that this refusal has passed. */
export function stopsNights(refusal: DeliveryRefusal | undefined): boolean {
  return refusal === 'push' || refusal === 'request';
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
  /** Present if `error` is a refusal, which does not pass by itself. Since level 15. */
  readonly refusal?: DeliveryRefusal;
  /** The remote that has the branches of its pull requests, if the run has started with another. Since level 15. */
  readonly remote?: string;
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
