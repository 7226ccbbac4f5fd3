/**
 * The trial of the base: the first run of a plan's checks, which may replace detected commands. It starts before the run, and
 * continues in the run's host while the coders work.
 */

import { ifSwarmError, SwarmError } from '#base/errors/errors.ts';
import { discardTrials } from '#work/worktree/planning-checkout.ts';
import type { DetectedSetting } from '../config/detect/choice.ts';
import type { RunContext } from '../record/context.ts';
import { type BaseVerdict, type CheckSearchOptions, searchChecks, type TrialOrder } from './check-search.ts';

export interface TrialListener extends Pick<RunContext, 'warn'>, Pick<CheckSearchOptions, 'onPhase'> {}

/** A trial that has started. Its owner must `stop` it. */
export interface BaseTrial {
  /**
   * The final verdict; undefined if the trial was stopped. Rejects with a SwarmError BAD_INPUT, which has the remedy, if the
   * base fails only because of the sandbox.
   */
  readonly ended: Promise<BaseVerdict | undefined>;
  /** Waits until a `setup` has passed, and returns the verdict so far. Once the trial has ended, this is `ended`. */
  current(): Promise<BaseVerdict | undefined>;
  /** Replaces the listener. */
  reportTo(listener: TrialListener): void;
  /** Ends the commands, and removes what they have left and no run uses. */
  stop(): Promise<void>;
}

/** Starts to try the commands of `order` in this process. The user must have allowed them. */
export function startBaseTrial(
  order: TrialOrder,
  listener: TrialListener,
  context: Pick<RunContext, 'environment' | 'project'>,
): BaseTrial {
  const trial = followTrial(({ warn, ...options }) => searchChecks(order, options, { ...context, warn }), listener);
  let stopped: Promise<void> | undefined;
  const stop = (): Promise<void> =>
    (stopped ??= trial.stop().then(() => discardTrials(order.repository).catch(ifSwarmError)));
  return { ...trial, stop };
}

/** Calls `search`, which returns the final verdict, and keeps its progress. */
export function followTrial(
  search: (options: CheckSearchOptions & TrialListener) => Promise<BaseVerdict>,
  first: TrialListener,
): BaseTrial {
  let listener = first;
  const stop = new AbortController();
  const open = Promise.withResolvers<BaseVerdict>();
  const ended = search({
    signal: stop.signal,
    onOpen: (choices: readonly DetectedSetting[]) => open.resolve({ kind: 'open', choices }),
    onPhase: (line) => listener.onPhase(line),
    warn: (text) => listener.warn(text),
  }).then(
    (verdict) => {
      if (verdict.kind === 'failed' && verdict.failure.isBlocked)
        throw new SwarmError('BAD_INPUT', verdict.failure.reason);
      return verdict;
    },
    (error: unknown) => {
      if (!stop.signal.aborted) throw error;
      return undefined;
    },
  );
  // An error waits until the verdict is asked for, so that it cannot end a planner that has been paid for.
  const settled = Promise.allSettled([ended]);
  return {
    ended,
    current: () => Promise.race([ended, open.promise]),
    reportTo(next) {
      listener = next;
    },
    async stop() {
      stop.abort();
      await settled;
    },
  };
}
