/**
 * The start of a night: the work that earlier nights have left comes before new work. A night is a new run that delivers a
 * backlog as pull requests on GitHub, or the `plan` that is about to start one.
 */

import { SwarmError } from '#base/errors/errors.ts';
import { budgetedUsage } from '#domain/run/run.ts';
import { isNothing, limitsLeft, type UsageLimits } from '#domain/task/usage.ts';
import type { RunReport } from '../host/report.ts';
import { limitsAtStart } from '../host/start.ts';
import { isNewNight } from '../prepare/follow-options.ts';
import type { NightStart, PlannedRun } from '../prepare/plan.ts';
import type { RunContext } from '../record/context.ts';
import { reserveTimeOf, withinTimeLimit } from '../record/time-limit.ts';
import type { Night } from './earlier-pulls.ts';

/**
 * Takes the steps that precede the new work of a night, in order. The user must have allowed the night to run.
 *
 * @throws SwarmError as `repeatRefusedDeliveries`
 */
export async function beginNight(night: Night, context: RunContext): Promise<NightStart> {
  await deliverEarlierWork(night, context);
  return careForPulls(night, context);
}

async function deliverEarlierWork(night: Night, context: RunContext): Promise<void> {
  const { repeatRefusedDeliveries } = await import('./refused-deliveries.ts');
  const signal = withinTimeLimit(night.signal, context.timeLimit, reserveTimeOf);
  await repeatRefusedDeliveries(context, { ...night, signal });
}

async function careForPulls(night: Night, context: RunContext): Promise<NightStart> {
  const { careForEarlierPulls } = await import('./earlier-pulls.ts');
  const signal = withinTimeLimit(night.signal, context.timeLimit, reserveTimeOf);
  return careForEarlierPulls({ ...night, signal }, context);
}

interface NightRun extends Omit<Night, 'planRun'> {
  /** Set if a caller waits for the start of the run. The earlier pull requests then come last, with what the run leaves of the budget. */
  readonly isDetached?: boolean;
  /** Hosts `run` with these limits. */
  execute(run: PlannedRun, budget: UsageLimits): Promise<RunReport>;
}

/** Hosts any run. If it is a night that `plan` has not begun, it is begun here. Both parts share one budget. */
export async function hostNight(run: PlannedRun, options: NightRun, context: RunContext): Promise<RunReport> {
  const { budget, execute, isDetached, signal, trial } = options;
  if (run.night === undefined && !isNewNight(run)) return execute(run, budget);
  const [limits, night] = [limitsAtStart(run, budget), { ...options, planRun: async () => run }];
  const stopTrial = async (error: unknown): Promise<never> => {
    await trial?.stop();
    throw error;
  };
  if (run.night === undefined && isDetached) {
    await deliverEarlierWork(night, context).catch(stopTrial);
    const report = await execute(run, budget);
    if (signal.aborted || report.run.state === 'interrupted' || report.run.state === 'cancelled') return report;
    const { pulls } = await careForPulls({ ...night, used: budgetedUsage(report.run) }, context);
    return { ...report, earlierPulls: pulls };
  }
  const begin = async (): Promise<NightStart> => {
    const begun = await beginNight(night, context);
    if (signal.aborted) throw new SwarmError('STOPPED', 'interrupted; no new work was started');
    return begun;
  };
  const begun = run.night ?? (await begin().catch(stopTrial));
  return execute({ ...run, night: begun }, isNothing(begun.usage) ? budget : limitsLeft(limits, begun.usage));
}
