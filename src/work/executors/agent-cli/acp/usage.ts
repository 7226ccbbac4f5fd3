import * as z from 'zod';
import { addUsage, NO_USAGE, partialUsage, type Usage, withUnpriced } from '#domain/task/usage.ts';

const count = z.int().nonnegative().catch(0);

/** The tokens in the answer to a prompt. */
export const tokensSchema = z.object({
  totalTokens: count,
  inputTokens: count,
  outputTokens: count,
  thoughtTokens: count,
  cachedReadTokens: count,
  cachedWriteTokens: count,
});

export type Tokens = z.output<typeof tokensSchema>;

export interface Reported {
  readonly turns: number;
  /** The tokens in each answer of the process. */
  readonly tokens: readonly Tokens[];
  /** The first and the latest cost of the session that the process has reported. */
  readonly costMicros: { readonly first: number; readonly last: number } | undefined;
}

/** The usage of one process; undefined if the agent reports none. `earlier` is the usage of the session before it. */
export function usageOf({ costMicros, tokens, turns }: Reported, earlier: Usage): Usage | undefined {
  if (tokens.length === 0 && costMicros === undefined) return undefined;
  const { first = 0, last = 0 } = costMicros ?? {};
  // A total below the earlier one shows that the agent counts each process from zero.
  const own = Math.min(first, last) < earlier.costMicros ? last : last - earlier.costMicros;
  // The protocol asks for running totals. A count that falls shows that the agent reports each turn by itself.
  const hasFallen = tokens.some((one, at) =>
    tokens
      .slice(0, at)
      .some((before) => one.inputTokens < before.inputTokens || one.outputTokens < before.outputTokens),
  );
  const sum = (hasFallen ? tokens : tokens.slice(-1)).map(separated).reduce(addUsage, NO_USAGE);
  const usage = withUnpriced({ ...sum, turns, costMicros: own });
  // Some agents report only the tokens of their last prompt or request, which nothing in the answer shows.
  return own === 0 && turns > 1 ? partialUsage(usage) : usage;
}

/** Counts each token once. Only the total shows whether the input includes the cache, and the output the thoughts. */
function separated(tokens: Tokens): Usage {
  const { cachedReadTokens, cachedWriteTokens, inputTokens, outputTokens, thoughtTokens, totalTokens } = tokens;
  const cached = cachedReadTokens + cachedWriteTokens;
  const repeated = totalTokens === 0 ? 0 : inputTokens + outputTokens + thoughtTokens + cached - totalTokens;
  const cachedInInput = repeated >= cached && inputTokens >= cached ? cached : 0;
  const areThoughtsInOutput = repeated - cachedInInput >= thoughtTokens;
  return {
    ...NO_USAGE,
    inputTokens: inputTokens - cachedInInput,
    outputTokens: outputTokens + (areThoughtsInOutput ? 0 : thoughtTokens),
    cacheReadTokens: cachedReadTokens,
    cacheWriteTokens: cachedWriteTokens,
  };
}
