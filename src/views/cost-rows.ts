/** Groups and sums model usage. */
import { dayOf } from '#base/time/local-time.ts';
import type { Spending } from '#domain/run/spending.ts';
import { addUsage, isNothing, NO_USAGE, tokensOf, type Usage, usdOf, withUnpriced } from '#domain/task/usage.ts';

/** The usage of one swarm. */
export interface SwarmCosts {
  /** The name of the swarm, or the key of the run. */
  readonly swarm: string;
  /** The id of the run, while a log has it. */
  readonly runId?: string;
  readonly spending: readonly Spending[];
}

export const GROUPINGS = ['day', 'agent', 'model', 'task'] as const;
export type Grouping = (typeof GROUPINGS)[number];

export interface CostRow {
  /** Null if it is unknown or no longer retained. */
  readonly name: string | null;
  /** Set for tasks, whose ids are unique only within a swarm. */
  readonly swarm: string | null;
  /** Set for tasks of a run that a log still has. */
  readonly runId: string | null;
  readonly usage: Usage;
}

/** Days are in chronological order; other groups are sorted by cost, highest first. */
export function costRows(costs: readonly SwarmCosts[], by: Grouping): readonly CostRow[] {
  const rows = new Map<string, CostRow>();
  for (const { runId = null, spending, swarm } of costs) {
    const scope = by === 'task' ? { swarm, runId } : { swarm: null, runId: null };
    for (const entry of spending) {
      const day = entry.at === null ? null : dayOf(entry.at);
      const name = by === 'day' ? day : entry[by];
      const key = JSON.stringify([name, scope.swarm]);
      const usage = addUsage(rows.get(key)?.usage ?? NO_USAGE, entry.usage);
      rows.set(key, { name, ...scope, usage });
    }
  }
  const byDay = (a: CostRow, b: CostRow): number => ((a.name ?? '') < (b.name ?? '') ? -1 : 1);
  const byCost = (a: CostRow, b: CostRow): number =>
    b.usage.costMicros - a.usage.costMicros || tokensOf(b.usage) - tokensOf(a.usage);
  return [...rows.values()].filter(({ usage }) => !isNothing(usage)).sort(by === 'day' ? byDay : byCost);
}

/** Keeps the attempts that ended in the last `days` calendar days, including today, in the local time zone. */
export function lastDays(costs: readonly SwarmCosts[], days: number): readonly SwarmCosts[] {
  const first = new Date();
  first.setDate(first.getDate() - days + 1);
  const from = dayOf(first.getTime());
  const isRecent = ({ at }: Spending): boolean => at !== null && dayOf(at) >= from;
  return costs.map((one) => ({ ...one, spending: one.spending.filter(isRecent) }));
}

export function totalOf(costs: readonly SwarmCosts[]): Usage {
  return costs.flatMap(({ spending }) => spending).reduce((sum, { usage }) => addUsage(sum, usage), NO_USAGE);
}

/** The cost of `usage` in US dollars; null if nothing was reported, or the price of any part is unknown. */
export function costUsdOf(usage: Usage): number | null {
  const { costMicros, unpricedTokens } = withUnpriced(usage);
  return unpricedTokens === undefined && costMicros > 0 ? usdOf(costMicros) : null;
}
