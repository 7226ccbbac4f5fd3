/** What a run or a project has cost together with the parts that its tasks do not report. */
import {
  addUsage,
  costText,
  isNothing,
  NO_USAGE,
  tokenCountText,
  type Usage,
  withUnpriced,
} from '#domain/task/usage.ts';
import { costUsdOf } from './cost-rows.ts';

/** A usage with its price. */
export interface PricedUsage {
  /** US dollars; 0 if nothing was reported, and null if the price of any part is unknown. */
  readonly costUsd: number | null;
  readonly usage: Usage;
}

/** The cost of a run's tasks, together with what was spent for the run before and after them. */
export interface WholeCost {
  /** What the planner used before the run started. It counts against no budget. */
  readonly planning: PricedUsage;
  /** What the runs that repaired its pull request have used. A repair counts once it has stopped. */
  readonly repairs: PricedUsage;
  /** The tasks, `planning` and `repairs` together. */
  readonly total: PricedUsage;
}

export function priced(usage: Usage): PricedUsage {
  return { costUsd: isNothing(usage) ? 0 : costUsdOf(usage), usage };
}

/** Adds usages of different sources. The tokens of one that has no price stay marked, so that the sum is a lower bound. */
export function sumOf(usages: readonly Usage[]): Usage {
  return usages.map(withUnpriced).reduce(addUsage, NO_USAGE);
}

/** The cost of a night: that of its run, or else of its planner, and the `repairs` of earlier pull requests. */
export function nightCostOf(own: Pick<WholeCost, 'planning' | 'total'>, repairs: Usage): WholeCost {
  return { planning: own.planning, repairs: priced(repairs), total: priced(sumOf([own.total.usage, repairs])) };
}

/** Whether anything was used besides the tasks. */
export function hasExtras({ planning, repairs }: WholeCost): boolean {
  return !isNothing(planning.usage) || !isNothing(repairs.usage);
}

/** `$1.14, with $0.2100 for planning`; undefined if the tasks are the whole cost. */
export function wholeCostText(cost: WholeCost): string | undefined {
  if (!hasExtras(cost)) return undefined;
  const { total, ...extras } = cost;
  const parts = Object.entries(extras).flatMap(([name, { usage }]) =>
    isNothing(usage) ? [] : `${amountText(usage)} for ${name}`,
  );
  return `${amountText(total.usage)}, with ${parts.join(' and ')}`;
}

/** Dollars, or tokens if no price is known. */
function amountText(usage: Usage): string {
  return usage.costMicros === 0 ? `${tokenCountText(usage)} tokens` : costText(usage);
}
