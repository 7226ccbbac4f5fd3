/**
 * The step between a planned run and its host: the trial of the base, which gives the run of a plan its `setup` and `verify`.
 * Every surface takes it once its user has allowed the plan, and passes the `trial` to `executeRun`, or its `host` to `detachRun`.
 */

import { SwarmError } from '#base/errors/errors.ts';
import { sleep, whenAborted } from '#base/time/abortable-wait.ts';
import type { Millis } from '#base/values/ids.ts';
import { startBaseTrial } from '../planning/base-trial.ts';
import { type BaseVerdict, trialOrderOf } from '../planning/check-search.ts';
import { withVerdict } from '../planning/open-trial.ts';
import { describeVerdict, triedCommitName } from '../planning/trial-text.ts';
import type { PlannedRun } from '../prepare/plan.ts';
import type { RunContext } from '../record/context.ts';
import { describeTimeLimit, withinTimeLimit } from '../record/time-limit.ts';
import { type HostedTrial, startDetachedTrial } from './detached-trial.ts';

/** A shorter wait for the trial needs no explanation. */
const SILENT_WAIT_MS: Millis = 3_000;
/** How long a user who has just confirmed the plan waits for its tests. A command that cannot work at all fails that fast. */
const ATTENDED_WAIT_MS: Millis = 5_000;

export interface PlanTrialOptions {
  /** Where the run will be hosted. The trial runs in the same process. */
  readonly location: 'here' | 'detached';
  /** Receives a line of progress, which may quote the repository. */
  onProgress?(line: string): void;
  /** The trial that `startPlanTrial` has started while the planner worked. */
  readonly started?: HostedTrial | undefined;
  /** Set if a user is there to decide whether a run starts on a failing base. */
  readonly isAttended?: boolean;
  /** The longest wait, for a caller whose request expires. Default: until a `setup` has passed, or none can. */
  readonly maxWaitMs?: Millis;
  readonly signal?: AbortSignal | undefined;
}

/** A run that is ready for its host. A caller that does not start it must stop its `trial`. */
export interface TriedPlan {
  readonly run: PlannedRun;
  readonly trial?: HostedTrial | undefined;
  /** What the trial has shown so far, as `describeVerdict` says it. */
  readonly lines: readonly string[];
  /** A failing base does not prevent the run, because the goal may be to repair the tests. */
  readonly isBaseFailing: boolean;
}

/** Starts the trial of `run`, whose commands the user must have allowed. Undefined if there is nothing to try. */
export async function startPlanTrial(
  run: PlannedRun,
  { location, onProgress }: PlanTrialOptions,
  context: RunContext,
): Promise<HostedTrial | undefined> {
  const { untried } = run;
  const order = untried && trialOrderOf(run, untried.choices);
  if (untried === undefined || order === undefined) return undefined;
  const onPhase = (line: string): void => onProgress?.(`trying ${triedCommitName(untried)}: ${line}`);
  return (location === 'here' ? startBaseTrial : startDetachedTrial)(order, { onPhase, warn: context.warn }, context);
}

/**
 * Tries the base until `run` can start, and returns the run with the commands that apply so far. Its plan file gets them too.
 * A run without `untried` checks is returned as it is.
 *
 * @throws SwarmError STOPPED after `signal`; BAD_INPUT if the base fails only because of the sandbox. The trial is then stopped.
 */
export async function tryPlan(run: PlannedRun, options: PlanTrialOptions, context: RunContext): Promise<TriedPlan> {
  const { untried } = run;
  if (untried === undefined) return { run, lines: [], isBaseFailing: false };
  const trial = options.started ?? (await startPlanTrial(run, options, context));
  const onLongWait = (): void => options.onProgress?.(`waiting for the setup of ${triedCommitName(untried)} ...`);
  try {
    const verdict: BaseVerdict = trial
      ? await awaitVerdict(trial, { ...options, timeLimit: context.timeLimit }, onLongWait)
      : { kind: 'passed', choices: [] };
    const lines = describeVerdict(verdict, untried);
    return { run: await withVerdict(run, verdict, context), trial, lines, isBaseFailing: verdict.kind === 'failed' };
  } catch (error) {
    await trial?.stop();
    throw error;
  }
}

/** Waits until a `setup` has passed, without which no coder can begin. An attended start then waits a little for the tests. */
async function awaitVerdict(
  trial: HostedTrial,
  { isAttended, maxWaitMs, signal, timeLimit }: PlanTrialOptions & Pick<RunContext, 'timeLimit'>,
  onLongWait: () => void,
): Promise<BaseVerdict> {
  const over = new AbortController();
  const timer = setTimeout(onLongWait, SILENT_WAIT_MS);
  const wait = async (): Promise<BaseVerdict | undefined> => {
    await trial.current();
    clearTimeout(timer);
    await Promise.race([trial.ended, sleep(isAttended ? ATTENDED_WAIT_MS : 0, over.signal)]);
    return trial.current();
  };
  const unknown: BaseVerdict = { kind: 'open', choices: [] };
  const verdict = await Promise.race([
    wait(),
    ...(maxWaitMs === undefined ? [] : [sleep(maxWaitMs, over.signal).then(() => unknown)]),
    whenAborted(withinTimeLimit(signal, timeLimit), over.signal),
  ]).finally(() => {
    clearTimeout(timer);
    over.abort();
  });
  const cause = timeLimit === undefined || signal?.aborted ? 'interrupted' : describeTimeLimit(timeLimit);
  if (!verdict) throw new SwarmError('STOPPED', `${cause}; nothing was started`);
  return verdict;
}
