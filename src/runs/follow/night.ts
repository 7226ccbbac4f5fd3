/**
 * The start of a night: the work that earlier nights have left comes before new work. A night is a new run that delivers a
 * backlog as pull requests on GitHub, or the `plan` that is about to start one.
 */

import { SwarmError } from '#base/errors/errors.ts';
import { budgetedUsage } from '#domain/run/run.ts';
import { isNothing, limitsLeft, NO_USAGE, type UsageLimits } from '#domain/task/usage.ts';
import type { RunReport } from '../host/report.ts';
import type { RunHost } from '../host/run-options.ts';
import { limitsAtStart } from '../host/start.ts';
import { isNewNight } from '../prepare/follow-options.ts';
import type { NightStart, PlannedRun } from '../prepare/plan.ts';
import type { RunContext } from '../record/context.ts';

export interface Night extends Pick<RunHost, 'onEvent' | 'signal' | 'trial'> {
  /** The limits that the user has given besides the settings of the run. */
  readonly budget: UsageLimits;
  /** Returns tonight's run. Before planning, that is one with the same settings and a placeholder task. */
  planRun(): Promise<PlannedRun>;
}

/**
 * Takes the steps that precede the new work of a night, in order. The user must have allowed the night to run.
 *
 * @throws SwarmError STOPPED after `signal`.
 */
export async function beginNight(night: Night, context: RunContext): Promise<NightStart> {
  const { updateEarlierPulls } = await import('./update-pulls.ts');
  await updateEarlierPulls(context, night);
  if (night.signal.aborted) throw new SwarmError('STOPPED', 'interrupted; no new work was started');
  return { pulls: [], usage: NO_USAGE };
}

/** The report of a run. That of a night also has the state of the open pull requests of earlier ones. */
export type NightReport = RunReport & { readonly earlierPulls?: NightStart['pulls'] };

interface NightRun extends Omit<Night, 'planRun'> {
  /** Set if a caller waits for the start of the run. The earlier work then comes last, with what the run leaves of the budget. */
  readonly isDetached?: boolean;
  /** Hosts the run with these limits. */
  execute(budget: UsageLimits): Promise<RunReport>;
}

/** Hosts any run. If it is a night that `plan` has not begun, it is begun here. Both parts share one budget. */
export async function hostNight(run: PlannedRun, options: NightRun, context: RunContext): Promise<NightReport> {
  const { budget, execute, isDetached, signal, trial } = options;
  if (run.night === undefined && !isNewNight(run)) return execute(budget);
  const [limits, night] = [limitsAtStart(run, budget), { ...options, planRun: async () => run }];
  if (run.night === undefined && isDetached) {
    const report = await execute(budget);
    if (signal.aborted || report.run.state === 'interrupted' || report.run.state === 'cancelled') return report;
    const { pulls } = await beginNight({ ...night, budget: limitsLeft(limits, budgetedUsage(report.run)) }, context);
    return { ...report, earlierPulls: pulls };
  }
  const { pulls, usage } =
    run.night ??
    (await beginNight(night, context).catch(async (error: unknown) => {
      await trial?.stop();
      throw error;
    }));
  return { ...(await execute(isNothing(usage) ? budget : limitsLeft(limits, usage))), earlierPulls: pulls };
}
