import { clip } from '#base/values/text.ts';

/** What a model has used. Integers; within one attempt they only increase, unless a final figure corrects an estimate. */
export interface Usage {
  /** Completed exchanges with the model. */
  readonly turns: number;
  /** Not read from or written to a cache. */
  readonly inputTokens: number;
  readonly outputTokens: number;
  readonly cacheReadTokens: number;
  readonly cacheWriteTokens: number;
  /** Millionths of a US dollar as calculated by the executor, without the cost of `unpricedTokens`. */
  readonly costMicros: number;
  /** Tokens whose price is unknown. Absent: none. Since level 5; before, their cost was reported as 0. */
  readonly unpricedTokens?: number;
  /** The model that has used all of it. Absent: unknown, or several. Since level 5. */
  readonly model?: string;
  /**
   * The number of calls whose client has not reported all that they used, such as running and interrupted ones. The
   * other counts are then lower bounds. Absent: none. Since level 11.
   */
  readonly partialCalls?: number;
}

/** Limits of usage. Absent, null or 0: no limit. */
export interface UsageLimits {
  readonly maxTokens?: number | null;
  readonly maxCostMicros?: number | null;
  /** Whether running agents stop at the limits too. Applies to a run or a swarm. Since level 7. */
  readonly hardBudget?: boolean;
}

export const NO_USAGE: Usage = {
  turns: 0,
  inputTokens: 0,
  outputTokens: 0,
  cacheReadTokens: 0,
  cacheWriteTokens: 0,
  costMicros: 0,
};

const MICROS_PER_USD = 1_000_000;

/** Rounded up, so that neither a budget nor a cost becomes 0. */
export function microsOf(usd: number): number {
  return Math.ceil(Number((usd * MICROS_PER_USD).toFixed(3)));
}

export function usdOf(micros: number): number {
  return micros / MICROS_PER_USD;
}

/** All tokens count towards a budget, cached or not; only their price differs. */
export function tokensOf({ inputTokens, outputTokens, cacheReadTokens, cacheWriteTokens }: Usage): number {
  return inputTokens + outputTokens + cacheReadTokens + cacheWriteTokens;
}

/** Only the limits that are given. Null removes a limit, and so differs from absent. */
export function limitsOf({ maxTokens, maxCostMicros, hardBudget }: UsageLimits): UsageLimits {
  return {
    ...(maxTokens === undefined ? {} : { maxTokens }),
    ...(maxCostMicros === undefined ? {} : { maxCostMicros }),
    ...(hardBudget === undefined ? {} : { hardBudget }),
  };
}

export function hasLimits({ maxTokens, maxCostMicros }: UsageLimits): boolean {
  return maxTokens !== undefined || maxCostMicros !== undefined;
}

/** Whether a limit is in effect. Unlike `hasLimits`, a removed one does not count. */
export function isLimited({ maxTokens, maxCostMicros }: UsageLimits = {}): boolean {
  return isBound(maxTokens) || isBound(maxCostMicros);
}

/**
 * A change of the budget `before`, with the default of `hardBudget`: a budget is hard from its first limit on, unless the
 * change says otherwise. Commands state the result, because the log reads an absent `hardBudget` as unchanged.
 */
export function hardByDefault(changed: UsageLimits, before?: UsageLimits): UsageLimits {
  return isLimited(changed) && !isLimited(before) ? { hardBudget: true, ...changed } : changed;
}

/** An error message if a change makes a budget hard that then has no limit. */
export function hardBudgetError(changed: UsageLimits, before: UsageLimits = {}): string | undefined {
  const { hardBudget, maxCostMicros = before.maxCostMicros, maxTokens = before.maxTokens } = changed;
  if (hardBudget !== true || isBound(maxTokens) || isBound(maxCostMicros)) return undefined;
  return 'a hard budget requires a limit; set a cost or token budget, as with --budget-usd or --budget-tokens';
}

export function addUsage(one: Usage, other: Usage): Usage {
  return combined(one, other, (a, b) => a + b);
}

/** The increase between two readings of the same counter; never negative, even if the counter was reset. */
export function usageSince(earlier: Usage, later: Usage): Usage {
  return combined(earlier, later, (a, b) => Math.max(0, b - a));
}

/** The higher value of each count. */
export function furthest(one: Usage, other: Usage): Usage {
  return combined(one, other, Math.max);
}

/** Marks the usage of one call as a lower bound. */
export function partialUsage(usage: Usage): Usage {
  return { ...usage, partialCalls: 1 };
}

/** A running total before and after a report. */
export type UsageUpdate = Readonly<Record<'before' | 'after', Usage>>;

/**
 * The effect of a report on a running total. A total with partial calls has estimates, so any report that is not older
 * replaces it. Other totals only increase.
 */
export function usageUpdate(before: Usage, reported: Usage): UsageUpdate {
  const isCorrection = before.partialCalls !== undefined && reported.turns >= before.turns;
  return { before, after: furthest(isCorrection ? NO_USAGE : before, reported) };
}

/** A sum after one of its parts has changed. */
export function applyUsageUpdate(sum: Usage | undefined, { after, before }: UsageUpdate): Usage {
  const raised = addUsage(sum ?? NO_USAGE, usageSince(before, after));
  return combined(raised, usageSince(after, before), (a, b) => Math.max(0, a - b));
}

/** Which limit is reached; undefined while something is left. */
export function exhaustion(usage: Usage, { maxTokens, maxCostMicros }: UsageLimits): string | undefined {
  if (isBound(maxTokens) && tokensOf(usage) >= maxTokens) {
    return `${tokensOf(usage)} of ${maxTokens} tokens are used up`;
  }
  if (isBound(maxCostMicros) && usage.costMicros >= maxCostMicros) {
    return `${usdText(usage.costMicros)} of ${usdText(maxCostMicros)} are spent`;
  }
  return undefined;
}

/** What remains of the limits after `usage`: at least 1 of each, because 0 means no limit. */
export function limitsLeft({ hardBudget, maxCostMicros, maxTokens }: UsageLimits, usage: Usage): UsageLimits {
  return {
    maxTokens: isBound(maxTokens) ? Math.max(1, maxTokens - tokensOf(usage)) : null,
    maxCostMicros: isBound(maxCostMicros) ? Math.max(1, maxCostMicros - usage.costMicros) : null,
    hardBudget: hardBudget === true,
  };
}

export function isBound(limit: number | null | undefined): limit is number {
  return limit != null && limit > 0;
}

/** `$1.50`; with four digits below a dollar, where cents would be too coarse. */
export function usdText(micros: number): string {
  return `$${usdOf(micros).toFixed(micros > 0 && micros < MICROS_PER_USD ? 4 : 2)}`;
}

/** The length to which the name of a model, as a client reports it, is cut. */
const MAX_MODEL_CHARS = 128;

export function usedBy(model: string | undefined, usage: Usage): Usage {
  return model === undefined || model === '' ? usage : { ...usage, model: clip(model, MAX_MODEL_CHARS) };
}

/** No model is free: tokens without any cost have an unknown price. */
export function withUnpriced(usage: Usage): Usage {
  const tokens = tokensOf(usage);
  return usage.costMicros > 0 || tokens === 0 ? usage : { ...usage, unpricedTokens: tokens };
}

/** Formats the cost: `$1.50`, `at least $1.50` or `cost unknown`. An agent that reports nothing, as with `exec:`, is not free. */
export function costText(usage: Usage): string {
  const { costMicros } = usage;
  if (costMicros === 0) return 'cost unknown';
  return isCostPartial(usage) ? `at least ${usdText(costMicros)}` : usdText(costMicros);
}

/** Whether the cost is a lower bound, because a price or the usage of a call is unknown. */
export function isCostPartial(usage: Usage): boolean {
  const { partialCalls = 0, unpricedTokens = 0 } = withUnpriced(usage);
  return partialCalls + unpricedTokens > 0;
}

/** Formats the number of tokens: `1200`, or `at least 1200` for a lower bound. */
export function tokenCountText(usage: Usage): string {
  return `${usage.partialCalls === undefined ? '' : 'at least '}${tokensOf(usage)}`;
}

/** Always creates the fields in the same order, because that order affects hashes. */
function combined(one: Usage, other: Usage, how: (a: number, b: number) => number): Usage {
  const unpricedTokens = how(one.unpricedTokens ?? 0, other.unpricedTokens ?? 0);
  const partialCalls = how(one.partialCalls ?? 0, other.partialCalls ?? 0);
  const model = commonModel(one, other);
  return {
    turns: how(one.turns, other.turns),
    inputTokens: how(one.inputTokens, other.inputTokens),
    outputTokens: how(one.outputTokens, other.outputTokens),
    cacheReadTokens: how(one.cacheReadTokens, other.cacheReadTokens),
    cacheWriteTokens: how(one.cacheWriteTokens, other.cacheWriteTokens),
    costMicros: how(one.costMicros, other.costMicros),
    ...(unpricedTokens === 0 ? {} : { unpricedTokens }),
    ...(model === undefined ? {} : { model }),
    ...(partialCalls === 0 ? {} : { partialCalls }),
  };
}

function commonModel(one: Usage, other: Usage): string | undefined {
  if (one.model === other.model || isNothing(other)) return one.model;
  return isNothing(one) ? other.model : undefined;
}

export function isNothing(usage: Usage): boolean {
  return tokensOf(usage) + usage.costMicros === 0;
}
