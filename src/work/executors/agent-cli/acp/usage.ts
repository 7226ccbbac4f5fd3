import * as z from 'zod';
import { NO_USAGE, type Usage, withUnpriced } from '#consensus/tasks/task/usage.ts';

const count = z.int().nonnegative().catch(0);

/** The tokens in the answer to a prompt. They are those of all turns of the process. */
export const tokensSchema = z.object({
  totalTokens: count,
  inputTokens: count,
  outputTokens: count,
  thoughtTokens: count,
  cachedReadTokens: count,
  cachedWriteTokens: count,
});

interface Reported {
  readonly turns: number;
  readonly tokens: z.output<typeof tokensSchema> | undefined;
  /** The cost of the session so far. */
  readonly costMicros: number | undefined;
}

/** The usage of one process; undefined if the agent reports none. `earlier` is the usage of the session before it. */
export function usageOf({ costMicros, tokens, turns }: Reported, earlier: Usage): Usage | undefined {
  if (tokens === undefined && costMicros === undefined) return undefined;
  const total = costMicros ?? 0;
  // A total below the earlier one shows that the agent counts each process from zero.
  const own = total < earlier.costMicros ? total : total - earlier.costMicros;
  return withUnpriced({ ...NO_USAGE, ...(tokens && separated(tokens)), turns, costMicros: own });
}

/** Counts each token once. Only the total shows whether the input includes the cache, and the output the thoughts. */
function separated(tokens: NonNullable<Reported['tokens']>): Partial<Usage> {
  const { cachedReadTokens, cachedWriteTokens, inputTokens, outputTokens, thoughtTokens, totalTokens } = tokens;
  const cached = cachedReadTokens + cachedWriteTokens;
  const repeated = totalTokens === 0 ? 0 : inputTokens + outputTokens + thoughtTokens + cached - totalTokens;
  const cachedInInput = repeated >= cached && inputTokens >= cached ? cached : 0;
  const areThoughtsInOutput = repeated - cachedInInput >= thoughtTokens;
  return {
    inputTokens: inputTokens - cachedInInput,
    outputTokens: outputTokens + (areThoughtsInOutput ? 0 : thoughtTokens),
    cacheReadTokens: cachedReadTokens,
    cacheWriteTokens: cachedWriteTokens,
  };
}
