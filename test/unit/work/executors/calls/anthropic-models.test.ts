import { describe, expect, test } from 'vitest';
import { budgetRemedy } from '#base/errors/reasons.ts';
import { NO_USAGE } from '#domain/task/usage.ts';
import { costOf, hasPrice, modelOf, thinksAdaptively } from '#work/executors/calls/anthropic-models.ts';
import type { Execution } from '#work/executors/port.ts';
import { fails, says, stops, use, wants } from '../../../../support/anthropic-api/script.ts';
import { agentWith } from '../../../../support/executors/execution.ts';
import { openGarden } from '../anthropic-api/garden.ts';

describe('a model', () => {
  test.each<{
    why: string;
    wanted?: string;
    ofFile?: string[];
    environment?: Record<string, string>;
    id: string;
  }>([
    { why: 'by default', id: 'claude-sonnet-5-6' },
    { why: 'by an alias', wanted: 'opus', id: 'claude-opus-5-6' },
    { why: 'by an alias in any case', wanted: 'Haiku', id: 'claude-haiku-5-5' },
    { why: 'by an alias with a context suffix', wanted: 'sonnet[1m]', id: 'claude-sonnet-5-6' },
    { why: 'by the alias fable', wanted: 'fable', id: 'claude-fable-5-2' },
    { why: 'by the alias best', wanted: 'best', id: 'claude-opus-5-6' },
    { why: 'by the alias opusplan, outside of plan mode', wanted: 'opusplan', id: 'claude-sonnet-5-6' },
    { why: 'by its id', wanted: 'claude-opus-4-8', id: 'claude-opus-4-8' },
    { why: 'that is unknown here', wanted: 'some-gateway/model', id: 'some-gateway/model' },
    { why: 'of the agent file', ofFile: ['haiku', 'opus'], id: 'claude-haiku-5-5' },
    {
      why: 'of the task before that of the agent file',
      wanted: 'opus',
      ofFile: ['haiku'],
      id: 'claude-opus-5-6',
    },
    {
      why: 'that is inherited from a user',
      ofFile: ['inherit'],
      environment: { ANTHROPIC_MODEL: 'opus' },
      id: 'claude-opus-5-6',
    },
    { why: 'that would be inherited without a session', ofFile: ['inherit'], id: 'claude-sonnet-5-6' },
    {
      why: 'of the agent file when the instance sets none',
      wanted: 'inherit',
      ofFile: ['opus'],
      id: 'claude-opus-5-6',
    },
    {
      why: 'by an alias that a variable overrides',
      wanted: 'opus',
      environment: { ANTHROPIC_DEFAULT_OPUS_MODEL: 'claude-opus-4-8' },
      id: 'claude-opus-4-8',
    },
  ])('$why', ({ wanted, ofFile = [], environment = {}, id }) => {
    expect(modelOf(wanted, { model: ofFile }, environment)).toBe(id);
  });

  test('has a price and capabilities, with and without a date in its name', () => {
    expect(hasPrice('claude-haiku-4-5-20251001')).toBe(true);
    expect(hasPrice('some-gateway/model')).toBe(false);
    expect(thinksAdaptively('claude-opus-5-5')).toBe(true);
    expect(thinksAdaptively('claude-haiku-4-5')).toBe(false);
    expect(thinksAdaptively('some-gateway/model')).toBe(false);
  });
});

describe('the cost of a request', () => {
  const NOTHING = {
    inputTokens: 0,
    outputTokens: 0,
    cacheReadTokens: 0,
    cacheWriteTokens: 0,
    isUsOnly: false,
  };

  test.each([
    { why: 'of nothing', model: 'claude-opus-5-5', usage: {}, micros: 0 },
    {
      why: 'of a million tokens each',
      model: 'claude-opus-5-5',
      usage: { inputTokens: 1e6, outputTokens: 1e6 },
      micros: 24_000_000,
    },
    {
      why: 'of cache reads',
      model: 'claude-opus-5-5',
      usage: { cacheReadTokens: 1e6 },
      micros: 200_000,
    },
    {
      why: 'of cache writes',
      model: 'claude-sonnet-5-5',
      usage: { cacheWriteTokens: 1e6 },
      micros: 2_500_000,
    },
    {
      why: 'of cache writes, of which some last an hour',
      model: 'claude-sonnet-5-5',
      usage: { cacheWriteTokens: 3e6, hourCacheWriteTokens: 1e6 },
      micros: 9_000_000,
    },
    { why: 'of Mythos, like Fable', model: 'claude-mythos-5-2', usage: { outputTokens: 1e6 }, micros: 40_000_000 },
    { why: 'rounded up', model: 'claude-haiku-5-5', usage: { inputTokens: 1 }, micros: 1 },
    {
      why: 'not rounded up by binary fractions',
      model: 'claude-haiku-5-5',
      usage: { inputTokens: 30, outputTokens: 4 },
      micros: 5,
    },
    {
      why: 'of a prompt at the limit for long ones',
      model: 'claude-haiku-5-5',
      usage: { inputTokens: 100_000 },
      micros: 10_000,
    },
    {
      why: 'of a long prompt, on every token',
      model: 'claude-haiku-5-5',
      usage: { inputTokens: 1, cacheReadTokens: 100_000, outputTokens: 10 },
      micros: 5_026,
    },
    {
      why: 'restricted to the United States',
      model: 'claude-sonnet-5-5',
      usage: { inputTokens: 1_000, isUsOnly: true },
      micros: 2_200,
    },
    { why: 'for an unknown model', model: 'some-gateway/model', usage: { inputTokens: 1e6 }, micros: undefined },
    ...[
      { model: 'claude-fable-5-2', micros: 44_532 },
      { model: 'claude-opus-5-6', micros: 23_267 },
      { model: 'claude-sonnet-5-6', micros: 11_634 },
      { model: 'claude-haiku-5-5', micros: 632 },
    ].map((row) => ({
      ...row,
      why: `of ${row.model}, as Claude Code 2.1.356 calculates it`,
      usage: { inputTokens: 1_000, outputTokens: 113, cacheReadTokens: 10_007, cacheWriteTokens: 3_001 },
    })),
  ])('$why', ({ model, usage, micros }) => {
    expect(costOf(model, { ...NOTHING, ...usage })).toBe(micros);
  });

  test('is read from the answer, including cached tokens', async () => {
    const usage = {
      input_tokens: 100,
      output_tokens: 50,
      cache_read_input_tokens: 2_000,
      cache_creation_input_tokens: 300,
      inference_geo: 'us',
    };
    const garden = await openGarden([says('done', usage)]);
    expect((await garden.work({ model: 'sonnet' })).usage).toEqual({
      turns: 1,
      inputTokens: 100,
      outputTokens: 50,
      cacheReadTokens: 2_000,
      cacheWriteTokens: 300,
      // 200 + 500 + 200 + 750, and a tenth more.
      costMicros: 1_815,
      model: 'claude-sonnet-5-6',
    });
  });
});

describe('a budget', () => {
  const look = () => wants(use('Glob', { pattern: '*' }));

  test('of tokens ends the work when it is used up', async () => {
    const garden = await openGarden([look(), look()]);
    const budget = { maxTokens: 30, spent: NO_USAGE };
    expect(await garden.work({ budget })).toMatchObject({
      outcome: 'failed',
      code: 'BUDGET',
      next: 'park',
      reason: '30 of 30 tokens are used up',
      usage: { turns: 2 },
    });
  });

  test('counts what earlier attempts have spent', async () => {
    const garden = await openGarden([look()]);
    const budget = { maxCostMicros: 100, spent: { ...NO_USAGE, costMicros: 50 } };
    expect(await garden.work({ budget })).toMatchObject({
      code: 'BUDGET',
      usage: { turns: 1, costMicros: 70 },
    });
  });

  test('accepts work that uses it up completely', async () => {
    const garden = await openGarden([says('done')]);
    const budget = { maxTokens: 15, spent: NO_USAGE };
    expect(await garden.work({ budget })).toMatchObject({ outcome: 'completed' });
  });

  test('limits each answer to what remains, and is reported when that is too little', async () => {
    const garden = await openGarden([look(), stops('max_tokens')]);
    const budget = { maxTokens: 30, spent: NO_USAGE };
    expect(await garden.work({ budget })).toMatchObject({ code: 'BUDGET', next: 'park' });
    expect(garden.api.requests.map(({ body }) => body.max_tokens)).toEqual([30, 15]);
  });

  test.each<{ why: string; changed: Partial<Execution>; reason: string }>([
    {
      why: 'of the task',
      changed: { budget: { maxCostMicros: 1_000_000, spent: NO_USAGE } },
      reason: 'remove `maxCostUsd` from the task',
    },
    {
      why: 'of the swarm',
      changed: { swarmBudget: { maxCostMicros: 1_000_000 } },
      reason: budgetRemedy(undefined),
    },
    { why: 'of a run', changed: { swarmBudget: { maxCostMicros: 1, runId: 'r' } }, reason: budgetRemedy('r') },
  ])('in money $why is refused for an unknown price', async ({ changed, reason }) => {
    const garden = await openGarden([]);
    expect(await garden.work({ ...changed, model: 'some-gateway/model' })).toMatchObject({
      code: 'UNKNOWN_PRICE',
      next: 'park',
      reason: expect.stringContaining(
        `cannot enforce the cost budget: no price is known for model some-gateway/model; ${reason}`,
      ),
    });
    expect(garden.api.requests).toEqual([]);
  });

  test('of the swarm does not apply after its removal', async () => {
    const garden = await openGarden([says('done')]);
    const changed = { swarmBudget: { maxCostMicros: null }, model: 'some-gateway/model' };
    expect(await garden.work(changed)).toMatchObject({ outcome: 'completed' });
  });

  test('in tokens applies to unknown models, too', async () => {
    const garden = await openGarden([says('done')]);
    const budget = { maxTokens: 1_000_000, spent: NO_USAGE };
    expect(await garden.work({ budget, model: 'some-gateway/model' })).toMatchObject({
      outcome: 'completed',
      usage: { costMicros: 0, unpricedTokens: 15 },
    });
    expect(garden.api.requests[0]?.body).toMatchObject({ model: 'some-gateway/model', max_tokens: 32_000 });
    expect(garden.api.requests[0]?.body).not.toHaveProperty('thinking');
    expect(garden.told()).toContain('no price is known for some-gateway/model');
  });
});

describe('turns', () => {
  const look = () => wants(use('Glob', { pattern: '*' }));

  test.each([
    { why: 'the task', changed: { maxTurns: 1, agent: agentWith('maxTurns: 3') } },
    { why: 'the agent file', changed: { agent: agentWith('maxTurns: 1') } },
  ])('are bounded by $why', async ({ changed }) => {
    const garden = await openGarden([look(), fails(401, 'x')]);
    expect(await garden.work(changed)).toMatchObject({ code: 'MAX_TURNS', usage: { turns: 1 } });
  });
});
