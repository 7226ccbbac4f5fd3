/** Counts what Claude Code uses: each request at list prices, until the client reports the totals of its session. */
import { join } from 'node:path';
import * as z from 'zod';
import { ifSwarmError } from '#base/errors/errors.ts';
import { parseJson } from '#base/protocol/stored-format.ts';
import { BoundedMap } from '#domain/machine/state.ts';
import {
  addUsage,
  applyUsageUpdate,
  furthest,
  isNothing,
  microsOf,
  NO_USAGE,
  tokensOf,
  type Usage,
  usageSince,
  withUnpriced,
} from '#domain/task/usage.ts';
import { costOf, type TurnUsage } from '../../calls/anthropic-models.ts';
import type { ClientCall } from '../client.ts';
import { GrowingFile } from '../growing-file.ts';
import { filesIn, homeOf } from '../settings-files.ts';
import { directoryOf } from './descriptor.ts';

/** Maximum number of requests whose usage may still be updated: messages in several parts, and those of parallel subagents. */
const MAX_OPEN_REQUESTS = 64;

const count = z.uint32().catch(0);
export const usdSchema = z.number().min(0).max(1_000_000).catch(0);

/** The usage of a request, in the format of the Messages API. */
export const requestTokensSchema = z
  .object({
    input_tokens: count,
    output_tokens: count,
    cache_read_input_tokens: count,
    cache_creation_input_tokens: count,
    cache_creation: z.object({ ephemeral_1h_input_tokens: count }).optional().catch(undefined),
    inference_geo: z.unknown().optional(),
  })
  .transform(
    (usage): TurnUsage => ({
      inputTokens: usage.input_tokens,
      outputTokens: usage.output_tokens,
      cacheReadTokens: usage.cache_read_input_tokens,
      cacheWriteTokens: usage.cache_creation_input_tokens,
      hourCacheWriteTokens: usage.cache_creation?.ephemeral_1h_input_tokens ?? 0,
      isUsOnly: usage.inference_geo === 'us',
    }),
  )
  .catch({ ...NO_USAGE, isUsOnly: false });

/** The totals of a session by model. They include subagents, and the client's own requests such as summaries. */
export const modelUsageSchema = z
  .record(
    z.string(),
    z.object({
      costBasis: z.unknown().optional(),
      costUSD: usdSchema,
      inputTokens: count,
      outputTokens: count,
      cacheReadInputTokens: count,
      cacheCreationInputTokens: count,
    }),
  )
  .catch({});

/** The usage of a session. A model without a list price is unpriced, because the client takes the price of another. */
export function sessionUsage(totalUsd: number, models: z.output<typeof modelUsageSchema>): Usage {
  let [usd, sum] = [totalUsd, NO_USAGE];
  for (const model of Object.values(models)) {
    const { cacheCreationInputTokens: cacheWriteTokens, cacheReadInputTokens: cacheReadTokens } = model;
    const tokens = { ...NO_USAGE, ...model, cacheReadTokens, cacheWriteTokens };
    if (model.costBasis === 'unknown') usd -= model.costUSD;
    sum = addUsage(sum, model.costBasis === 'unknown' ? withUnpriced(tokens) : tokens);
  }
  return { ...sum, costMicros: microsOf(Math.max(0, usd)) };
}

const storedSchema = z.object({
  type: z.literal('cost-state'),
  totalCostUSD: usdSchema,
  modelUsage: modelUsageSchema,
  hasUnknownModelCost: z.literal(false),
});

/** Reads the latest totals in the session's file. The client stores them when it exits, also after SIGTERM. */
export async function readStoredTotals({ environment, session }: ClientCall): Promise<Usage | undefined> {
  const projects = join(directoryOf(environment, homeOf(environment)), 'projects');
  let stored: z.output<typeof storedSchema> | undefined;
  for (const project of (await filesIn(projects).catch(ifSwarmError)) ?? []) {
    for await (const line of new GrowingFile(join(project, `${session.id}.jsonl`)).newLines())
      if (line.includes('"cost-state"')) stored = storedSchema.safeParse(parseJson(line)).data;
  }
  return stored && sessionUsage(stored.totalCostUSD, stored.modelUsage);
}

/** One request to a model, with its usage so far. */
export interface ClaudeRequest {
  readonly messageId: string;
  readonly model?: string | undefined;
  readonly tokens: TurnUsage;
}

/** The tokens and the cost of one process of the client. */
export class ClaudeMeter {
  /** What was counted for earlier processes of the session, which the client includes in its totals. */
  readonly #earlier: Usage;
  readonly #requests = new BoundedMap<Usage>(MAX_OPEN_REQUESTS);
  usage = NO_USAGE;
  /** Whether `usage` has requests that no totals have confirmed. */
  isEstimate = false;

  constructor(earlier: Usage) {
    this.#earlier = earlier;
  }

  /** Counts a request. Each part of its response reports the usage of the whole response so far. */
  addRequest({ messageId, model = '', tokens }: ClaudeRequest): void {
    const costMicros = costOf(model.replace(/\[1m\]$/i, ''), tokens) ?? 0;
    const before = this.#requests.get(messageId) ?? NO_USAGE;
    const after = furthest(before, withUnpriced({ ...tokens, turns: 0, costMicros }));
    this.#requests.set(messageId, after);
    this.usage = applyUsageUpdate(this.usage, { before, after });
    this.isEstimate ||= !isNothing(after);
  }

  /**
   * Replaces the estimate by this process's share of the session's totals. These lack aborted requests, and all of a
   * process that got SIGKILL. So a share with fewer tokens than were counted can only raise the estimate.
   */
  correct(totals: Usage): void {
    const share = usageSince(this.#earlier, totals);
    const { unpricedTokens: _unpriced, ...counted } = this.usage;
    // Without token counts, nothing shows that the cost is incomplete.
    const isCostOnly = tokensOf(totals) === 0 && share.costMicros > 0;
    this.isEstimate = !isCostOnly && tokensOf(share) < tokensOf(counted);
    this.usage = furthest(this.isEstimate ? this.usage : { ...counted, costMicros: 0 }, share);
  }
}
