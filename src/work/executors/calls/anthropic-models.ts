import type { Message } from '@anthropic-ai/sdk/resources/messages';
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import { addUsage, tokensOf, type Usage, usedBy } from '#domain/task/usage.ts';

type Environment = Readonly<Record<string, string | undefined>>;

/** Usage of one request. */
export interface TurnUsage extends Omit<Usage, 'turns' | 'costMicros' | 'unpricedTokens'> {
  /** The request was restricted to the United States, which costs more. */
  readonly isUsOnly: boolean;
  /** The part of `cacheWriteTokens` that is cached for an hour, as by Claude Code with a subscription. Default 0. */
  readonly hourCacheWriteTokens?: number;
}

/**
 * The model id for the API. In order of precedence: `requested` (from the task or the instance), the agent file,
 * `ANTHROPIC_MODEL`. Unknown names are passed through for the API to validate.
 */
export function modelOf(
  requested: string | undefined,
  { model }: Pick<AgentDefinition, 'model'>,
  environment: Environment,
): string {
  const named = [requested, model[0]].find((name) => !isUnspecified(name));
  return resolveAlias(named ?? (environment.ANTHROPIC_MODEL || DEFAULT_ALIAS), environment);
}

function isUnspecified(name: string | undefined): boolean {
  return name === undefined || name === '' || name === 'inherit' || name === 'default';
}

function resolveAlias(name: string, environment: Environment): string {
  // `[1m]` is Claude Code's suffix for a longer context, which the API does not need.
  const plain = name.replace(/\[1m\]$/i, '');
  const alias = ALIASES.get(plain.toLowerCase());
  return alias === undefined ? plain : environment[alias.variable] || alias.id;
}

function findModel(model: string): KnownModel | undefined {
  return MODELS.get(model.replace(/-\d{8}$/, ''));
}

export function hasPrice(model: string): boolean {
  return findModel(model) !== undefined;
}

/** Whether the model supports `thinking: adaptive`. False for unknown models, which might reject the request. */
export function thinksAdaptively(model: string): boolean {
  return findModel(model)?.thinking === 'adaptive';
}

/** Cost of a request in micro-dollars, rounded up; undefined when the price is unknown. */
export function costOf(model: string, usage: TurnUsage): number | undefined {
  const { inputTokens, outputTokens, cacheReadTokens, cacheWriteTokens, hourCacheWriteTokens = 0, isUsOnly } = usage;
  const found = findModel(model);
  if (found === undefined) return undefined;
  const isLong = inputTokens + cacheReadTokens + cacheWriteTokens > LONG_PROMPT_TOKENS;
  const rates = isLong ? (found.longPromptRates ?? found.rates) : found.rates;
  const micros =
    inputTokens * rates.input +
    outputTokens * rates.output +
    cacheReadTokens * rates.cacheRead +
    (cacheWriteTokens - hourCacheWriteTokens) * rates.cacheWrite +
    hourCacheWriteTokens * rates.input * HOUR_CACHE_FACTOR;
  // Avoids rounding up because of floating-point error in decimal prices.
  return Math.ceil(Number((micros * (isUsOnly ? US_ONLY_FACTOR : 1)).toFixed(6)));
}

/** Usage of a message. While the response is streaming, it is the usage reported so far. */
export function turnUsageOf({ usage }: Pick<Message, 'usage'>): TurnUsage {
  return {
    inputTokens: usage.input_tokens,
    outputTokens: usage.output_tokens,
    cacheReadTokens: usage.cache_read_input_tokens ?? 0,
    cacheWriteTokens: usage.cache_creation_input_tokens ?? 0,
    isUsOnly: usage.inference_geo === 'us',
  };
}

/** Adds a request to `before`. `turns` is 0 for a failed request that was billed. */
export function addTurn(
  before: Usage,
  request: { readonly model: string; readonly usage: TurnUsage; readonly turns: 0 | 1 },
): Usage {
  const { isUsOnly: _isUsOnly, ...tokens } = request.usage;
  const costMicros = costOf(request.model, request.usage);
  const used = usedBy(request.model, { turns: request.turns, ...tokens, costMicros: costMicros ?? 0 });
  return addUsage(before, costMicros === undefined ? { ...used, unpricedTokens: tokensOf(used) } : used);
}

// Aliases and list prices as of 23 December 2026.
// Sources: https://platform.claude.com/docs/en/about-claude/pricing and https://code.claude.com/docs/en/model-config;
// Claude Code 2.1.356 resolves the aliases and calculates the costs of the current models in the same way.

/** Prices in micro-dollars per token, which equals dollars per million tokens. */
interface Rates {
  readonly input: number;
  readonly output: number;
  /** Price for cache entries with a five-minute TTL, the only kind that this executor writes. */
  readonly cacheWrite: number;
  readonly cacheRead: number;
}

interface KnownModel {
  readonly rates: Rates;
  /** Rates for all tokens of a request whose prompt exceeds `LONG_PROMPT_TOKENS`. Defaults to `rates`. */
  readonly longPromptRates?: Rates;
  /** Supports adaptive thinking with summaries. */
  readonly thinking: 'adaptive' | 'none';
}

const LONG_PROMPT_TOKENS = 100_000;

/** Price factor for inference in the United States. */
const US_ONLY_FACTOR = 1.1;

/** Price of a cache entry with a one-hour TTL, as a multiple of the input price. */
const HOUR_CACHE_FACTOR = 2;

const OPUS: KnownModel = { rates: { input: 4, output: 20, cacheWrite: 5, cacheRead: 0.2 }, thinking: 'adaptive' };
const SONNET: KnownModel = { rates: { input: 2, output: 10, cacheWrite: 2.5, cacheRead: 0.1 }, thinking: 'adaptive' };
const OLD_OPUS: KnownModel = {
  rates: { input: 5, output: 25, cacheWrite: 6.25, cacheRead: 0.5 },
  thinking: 'adaptive',
};
const OLD_SONNET: KnownModel = {
  rates: { input: 3, output: 15, cacheWrite: 3.75, cacheRead: 0.3 },
  thinking: 'adaptive',
};
const FABLE_5_2: KnownModel = { rates: { input: 8, output: 40, cacheWrite: 10, cacheRead: 0.2 }, thinking: 'adaptive' };
const FABLE_5: KnownModel = { rates: { input: 10, output: 50, cacheWrite: 12.5, cacheRead: 1 }, thinking: 'adaptive' };
const FABLE_5_1: KnownModel = { ...FABLE_5, rates: { ...FABLE_5.rates, cacheRead: 0.25 } };

/** The models with known prices, keyed by model id without the date suffix. */
const MODELS: ReadonlyMap<string, KnownModel> = new Map<string, KnownModel>([
  ['claude-fable-5-2', FABLE_5_2],
  ['claude-fable-5-1', FABLE_5_1],
  ['claude-fable-5', FABLE_5],
  ['claude-mythos-5-2', FABLE_5_2],
  ['claude-mythos-5-1', FABLE_5_1],
  ['claude-mythos-5', FABLE_5],
  ['claude-opus-5-6', OPUS],
  ['claude-opus-5-5', OPUS],
  ['claude-opus-5', OLD_OPUS],
  ['claude-opus-4-8', OLD_OPUS],
  ['claude-opus-4-7', OLD_OPUS],
  ['claude-opus-4-6', OLD_OPUS],
  ['claude-opus-4-5', { ...OLD_OPUS, thinking: 'none' }],
  ['claude-sonnet-5-6', SONNET],
  ['claude-sonnet-5-5', SONNET],
  ['claude-sonnet-5', { rates: { ...SONNET.rates, cacheRead: 0.2 }, thinking: 'adaptive' }],
  ['claude-sonnet-4-6', OLD_SONNET],
  ['claude-sonnet-4-5', { ...OLD_SONNET, thinking: 'none' }],
  [
    'claude-haiku-5-5',
    {
      rates: { input: 0.1, output: 0.5, cacheWrite: 0.125, cacheRead: 0.01 },
      longPromptRates: { input: 0.5, output: 2.5, cacheWrite: 0.625, cacheRead: 0.05 },
      thinking: 'adaptive',
    },
  ],
  ['claude-haiku-4-5', { rates: { input: 1, output: 5, cacheWrite: 1.25, cacheRead: 0.1 }, thinking: 'none' }],
]);

interface Alias {
  readonly id: string;
  /** The environment variable of Claude Code that overrides the alias's model id. */
  readonly variable: string;
}

const LATEST_OPUS: Alias = { id: 'claude-opus-5-6', variable: 'ANTHROPIC_DEFAULT_OPUS_MODEL' };
const LATEST_SONNET: Alias = { id: 'claude-sonnet-5-6', variable: 'ANTHROPIC_DEFAULT_SONNET_MODEL' };

const ALIASES: ReadonlyMap<string, Alias> = new Map([
  ['fable', { id: 'claude-fable-5-2', variable: 'ANTHROPIC_DEFAULT_FABLE_MODEL' }],
  // Claude Code resolves `best` to Fable only for organizations that it knows have access.
  ['best', LATEST_OPUS],
  ['opus', LATEST_OPUS],
  // Opus is for plan mode, which this executor does not have.
  ['opusplan', LATEST_SONNET],
  ['sonnet', LATEST_SONNET],
  ['haiku', { id: 'claude-haiku-5-5', variable: 'ANTHROPIC_DEFAULT_HAIKU_MODEL' }],
]);

/** The model to use if none is specified. It also applies to `inherit`, because there is no session to inherit from. */
const DEFAULT_ALIAS = 'sonnet';
