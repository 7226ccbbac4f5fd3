import { describe, expect, test } from 'vitest';
import {
  breaks,
  fails,
  type Reply,
  says,
  silence,
  stops,
  text,
  use,
  wants,
} from '../../../../support/anthropic-api/script.ts';
import { openDeadEnd } from '../../../../support/transport/dead-end.ts';
import { openGarden } from './garden.ts';

describe('an attempt that fails', () => {
  test.each<{ why: string; reply: Reply; code: string; next: string; reason: RegExp }>([
    {
      why: 'too many requests',
      reply: fails(429, 'rate_limit_error'),
      code: 'RATE_LIMITED',
      next: 'retry',
      reason: /as the script has it/,
    },
    {
      why: 'an overloaded API',
      reply: fails(529, 'overloaded_error'),
      code: 'OVERLOADED',
      next: 'retry',
      reason: /529/,
    },
    {
      why: 'a server error',
      reply: fails(500, 'api_error'),
      code: 'OVERLOADED',
      next: 'retry',
      reason: /500/,
    },
    {
      why: 'a gateway timeout',
      reply: fails(504, 'timeout_error'),
      code: 'MODEL_TIMEOUT',
      next: 'retry',
      reason: /504/,
    },
    { why: 'silence', reply: silence, code: 'MODEL_TIMEOUT', next: 'retry', reason: /timed out/ },
    {
      why: 'a key that is not valid',
      reply: fails(401, 'authentication_error'),
      code: 'API_KEY',
      next: 'park',
      reason: /401/,
    },
    {
      why: 'a key without permission',
      reply: fails(403, 'permission_error'),
      code: 'API_KEY',
      next: 'park',
      reason: /403/,
    },
    {
      why: 'no money in the account',
      reply: fails(402, 'billing_error'),
      code: 'BILLING',
      next: 'park',
      reason: /402/,
    },
    {
      why: "an account's spending limit, reported as a bad request",
      reply: fails(400, 'invalid_request_error', { errorCode: 'enforced_spend_limit_reached' }),
      code: 'BILLING',
      next: 'park',
      reason: /400/,
    },
    {
      why: 'a spending limit that the user has set',
      reply: fails(400, 'invalid_request_error', { message: 'You have reached your specified API usage limits.' }),
      code: 'BILLING',
      next: 'park',
      reason: /specified/,
    },
    {
      why: 'a spending limit, reported as too many requests',
      reply: fails(429, 'rate_limit_error', { errorCode: 'contract_spend_limit_reached' }),
      code: 'BILLING',
      next: 'park',
      reason: /429/,
    },
    {
      why: 'a model that does not exist',
      reply: fails(404, 'not_found_error', { message: 'model: missing' }),
      code: 'UNKNOWN_MODEL',
      next: 'final',
      reason: /model: missing/,
    },
    {
      why: 'a conversation that is too long',
      reply: fails(400, 'invalid_request_error', { message: 'prompt is too long: 1000001 tokens > 1000000' }),
      code: 'CONTEXT_FULL',
      next: 'final',
      reason: /too long/,
    },
    {
      why: 'a request that is too large',
      reply: fails(413, 'request_too_large'),
      code: 'CONTEXT_FULL',
      next: 'final',
      reason: /413/,
    },
    {
      why: 'an invalid request',
      reply: fails(400, 'invalid_request_error'),
      code: 'BAD_REQUEST',
      next: 'final',
      reason: /400/,
    },
    {
      why: 'a refusal',
      reply: stops('refusal', 'I can', 'this could do harm'),
      code: 'REFUSED',
      next: 'final',
      reason: /^the model refused the request: this could do harm$/,
    },
    {
      why: 'a full context window',
      reply: stops('model_context_window_exceeded'),
      code: 'CONTEXT_FULL',
      next: 'final',
      reason: /exceeds the context window/,
    },
  ])('reports $why', async ({ reply, code, next, reason }) => {
    const timeouts = reply === silence ? { requestTimeoutMs: 200 } : {};
    const garden = await openGarden([reply], { retry: { maxAttempts: 1 }, ...timeouts });
    const result = await garden.work();
    expect(result).toMatchObject({ outcome: 'failed', code, next });
    expect(result.reason).toMatch(reason);
  });

  test('reports a request without an answer as a retry, so that it is an outage and no stall', async () => {
    const garden = await openGarden([silence, silence], {
      requestTimeoutMs: 200,
      retry: { floorMs: 1, maxAttempts: 2 },
    });
    const activities: string[] = [];
    const { code } = await garden.work({ onActivity: ({ type }) => activities.push(type) });
    expect([code, activities]).toEqual(['MODEL_TIMEOUT', ['retry']]);
  });

  test('asks for shorter answers after one that is too long, and fails when they are, too', async () => {
    const long = () => stops('max_tokens');
    const garden = await openGarden([long(), long(), long(), says('done')]);
    expect(await garden.work()).toMatchObject({ outcome: 'completed', output: 'done' });
    expect(JSON.stringify(garden.api.requests.at(-1)?.body.messages)).toContain('Work in smaller steps');
    const worse = await openGarden([long(), long(), long(), long()]);
    expect(await worse.work()).toMatchObject({ outcome: 'failed', code: 'MAX_TOKENS', next: 'retry' });
  });

  test('retries when the API is unreachable, and names the cause', async () => {
    const environment = { ANTHROPIC_BASE_URL: `http://${await openDeadEnd()}` };
    const garden = await openGarden([], { retry: { maxAttempts: 1 }, environment });
    const reason = expect.stringMatching(/Connection to .* Cause: .*(closed|ECONNRESET|EPIPE)/);
    expect(await garden.work()).toMatchObject({ outcome: 'failed', code: 'UNREACHABLE', next: 'retry', reason });
  });

  test('with no turns left is parked and can continue', async () => {
    const look = () => wants(use('Glob', { pattern: '*' }));
    const garden = await openGarden([look(), look(), says('done')]);
    expect(await garden.work({ maxTurns: 2 })).toMatchObject({
      outcome: 'failed',
      code: 'MAX_TURNS',
      next: 'park',
      usage: { turns: 2 },
    });
    expect(await garden.work({ maxTurns: 2, attempt: 2 })).toMatchObject({
      outcome: 'completed',
      output: 'done',
    });
  });
});

test.each([
  { why: 'no content', blocks: [] },
  { why: 'empty text', blocks: [text('')] },
])('a response with $why is no result, and the next request is valid', async ({ blocks }) => {
  const garden = await openGarden([{ kind: 'answer', blocks, stop: 'end_turn', usage: {} }, says('pruned')]);
  const worktree = { verify: undefined };
  expect(await garden.work({ worktree })).toMatchObject({ doubt: 'silent' });
  expect(await garden.work({ worktree, followUp: 'go on' })).toMatchObject({ outcome: 'completed', output: 'pruned' });
});

describe('a failed request', () => {
  test('is retried, and the progress has the cause', async () => {
    const wait = { headers: { 'retry-after': '0' } };
    const garden = await openGarden([
      fails(429, 'rate_limit_error', wait),
      fails(529, 'overloaded_error', wait),
      fails(500, 'api_error'),
      says('at last'),
    ]);
    expect(await garden.work()).toMatchObject({ outcome: 'completed', output: 'at last', usage: { turns: 1 } });
    expect(garden.told()).toMatch(/429.*retrying in.*529.*retrying in.*500.*retrying in/s);
  });

  test('ends the attempt when the policy gives up', async () => {
    const busy = () => fails(529, 'overloaded_error');
    const garden = await openGarden([busy(), busy(), busy(), busy(), busy()]);
    const reason = expect.stringContaining('gave up after 5 attempts');
    expect(await garden.work()).toMatchObject({ code: 'OVERLOADED', next: 'retry', reason });
    expect(garden.api.stepsLeft).toBe(0);
  });

  test.each([
    { code: 'BILLING', reply: fails(429, 'rate_limit_error', { errorCode: 'contract_spend_limit_reached' }) },
    { code: 'API_KEY', reply: fails(401, 'authentication_error') },
    { code: 'OVERLOADED', reply: fails(500, 'api_error', { headers: { 'x-should-retry': 'false' } }) },
  ])('is not retried if that cannot help: $code', async ({ code, reply }) => {
    const garden = await openGarden([reply]);
    expect(await garden.work()).toMatchObject({ code });
    expect(garden.api.requests).toHaveLength(1);
  });

  test('pauses the account for a delay that is too long to wait for', async () => {
    const garden = await openGarden([fails(429, 'rate_limit_error', { headers: { 'retry-after': '3600' } })]);
    const earliest = Date.now() + 3_600_000;
    const { hold } = await garden.work();
    expect(hold?.until).toBeGreaterThanOrEqual(earliest);
    expect(hold?.until).toBeLessThanOrEqual(Date.now() + 3_600_000);
  });
});

describe('an interrupted answer', () => {
  const ways: { why: string; reply: () => Reply; code: string; idleTimeoutMs?: number }[] = [
    { why: 'it is cut', reply: () => breaks('is cut'), code: 'BROKEN_ANSWER' },
    { why: 'it ends early', reply: () => breaks('ends early'), code: 'BROKEN_ANSWER' },
    { why: 'it turns to garbage', reply: () => breaks('turns to garbage'), code: 'BROKEN_ANSWER' },
    { why: 'it stalls', reply: () => breaks('hangs'), code: 'MODEL_TIMEOUT', idleTimeoutMs: 300 },
    {
      why: 'the API becomes overloaded',
      reply: () => breaks({ error: 'overloaded_error', message: 'Overloaded' }),
      code: 'OVERLOADED',
    },
    {
      why: 'the API has an error',
      reply: () => breaks({ error: 'api_error', message: 'Internal' }),
      code: 'OVERLOADED',
    },
  ];

  test.each(ways)('is requested again when $why', async ({ reply, idleTimeoutMs }) => {
    const garden = await openGarden([reply(), says('whole')], idleTimeoutMs === undefined ? {} : { idleTimeoutMs });
    expect(await garden.work()).toMatchObject({
      outcome: 'completed',
      output: 'whole',
      // What was told of the broken one was paid for all the same.
      usage: { turns: 1, inputTokens: 20, outputTokens: 6 },
    });
  });

  test.each(ways)('ends the attempt when $why repeatedly', async ({ reply, code, idleTimeoutMs }) => {
    const timeouts = idleTimeoutMs === undefined ? {} : { idleTimeoutMs };
    const garden = await openGarden([reply(), reply(), reply()], timeouts);
    expect(await garden.work()).toMatchObject({
      outcome: 'failed',
      code,
      next: 'retry',
      usage: { turns: 0 },
    });
  });

  test('ends the attempt immediately when the task is cancelled', async () => {
    const garden = await openGarden([breaks({ error: 'invalid_request_error', message: 'no' })]);
    expect(await garden.work()).toMatchObject({ outcome: 'failed', code: 'BAD_REQUEST', next: 'final' });
  });
});
