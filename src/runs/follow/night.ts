/**
 * The start of a night: the work that earlier nights have left comes before new work. A night is a new run that delivers a
 * backlog as pull requests on GitHub, or the `plan` that is about to start one.
 */

import { ifSwarmError, SwarmError } from '#base/errors/errors.ts';
import { budgetedUsage } from '#domain/run/run.ts';
import { isNothing, limitsLeft, NO_USAGE, type Usage, type UsageLimits } from '#domain/task/usage.ts';
import { storedUsage } from '#swarm/data-dir/run-costs.ts';
import { listPlannedItems, nameItem } from '#views/item-names.ts';
import { hasExtras, nightCostOf, priced, type WholeCost } from '#views/whole-cost.ts';
import type { RunReport } from '../host/report.ts';
import { limitsAtStart } from '../host/start.ts';
import { isNewNight } from '../prepare/follow-options.ts';
import type { NightStart, PlannedRun } from '../prepare/plan.ts';
import { wholeCostOf } from '../read/whole-cost.ts';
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

/**
 * Refuses a saved plan with work that would be held back. A failure of GitHub is left to the check before the delivery.
 *
 * @throws SwarmError BAD_INPUT if an issue that is to be worked on has got a pull request of ours since it was planned.
 */
async function checkNotProposed({ goal, settings: { worktrees } }: PlannedRun, signal: AbortSignal): Promise<void> {
  if (worktrees === undefined) return;
  const { readProposedElsewhere } = await import('#integrations/issues/changes.ts');
  const items = listPlannedItems(goal?.criteria).filter(({ tasks = [] }) => tasks.length > 0);
  const place = { cwd: worktrees.repository, pullRequest: worktrees.pullRequest, signal };
  const reasons = (await readProposedElsewhere(items, place).catch(ifSwarmError)) ?? [];
  const found = Array.from(reasons, ([id, reason]) => `${nameItem(id, items)} ${reason}`).join('; ');
  if (found !== '') throw new SwarmError('BAD_INPUT', `${found}; no new work was started, so plan again`);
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
  if (run.night === undefined) {
    await deliverEarlierWork(night, context).catch(stopTrial);
    await checkNotProposed(run, signal).catch(stopTrial);
  }
  if (run.night === undefined && isDetached) {
    const report = await execute(run, budget);
    if (signal.aborted || report.run.state === 'interrupted' || report.run.state === 'cancelled') return report;
    const { pulls, usage } = await careForPulls({ ...night, used: budgetedUsage(report.run) }, context);
    return withNightCost({ ...report, earlierPulls: pulls }, usage);
  }
  const begin = async (): Promise<NightStart> => {
    const begun = await careForPulls(night, context);
    if (signal.aborted) throw new SwarmError('STOPPED', 'interrupted; no new work was started');
    return begun;
  };
  const begun = run.night ?? (await begin().catch(stopTrial));
  const left = isNothing(begun.usage) ? budget : limitsLeft(limits, begun.usage);
  return withNightCost(await execute({ ...run, night: begun }, left), begun.usage);
}

/** The cost of a night whose planning has ended with `error`, which has the planner's usage. Undefined if it has used nothing. */
export function costWithoutRun({ usage }: NightStart, error: unknown): WholeCost | undefined {
  const planned = error instanceof SwarmError ? storedUsage.safeParse(error.details.usage).data : undefined;
  const planning = priced(planned ?? NO_USAGE);
  const cost = nightCostOf({ planning, total: planning }, usage);
  return hasExtras(cost) ? cost : undefined;
}

function withNightCost(report: RunReport, repairs: Usage): RunReport {
  return isNothing(repairs) ? report : { ...report, nightCost: nightCostOf(wholeCostOf(report.run), repairs) };
}
