import { expect, test } from 'vitest';
import { NO_USAGE } from '#domain/task/usage.ts';
import { endOfError, endOfTurn, isFinal } from '#work/executors/agent-cli/acp/ending.ts';
import { tokensSchema, usageOf } from '#work/executors/agent-cli/acp/usage.ts';
import { endIn } from '#work/executors/agent-cli/outcome.ts';

const LIMIT = 'Error: 429 The usage limit has been reached';
const ABOUT = 'Handle rate limits in the client';
const NO_NETWORK =
  'Error: Failed to get response from the AI model; retried 5 times (total retry wait time: 23.00 seconds) Last error: Failed native model HTTP request: error sending request for url (http://127.0.0.1:1/v1/messages): client error (Connect): tcp connect error: Network is unreachable (os error 101)';
const RETRYING = 'Info: Response was interrupted due to a server error. Retrying...';

test.each([
  { why: 'a limit after some work', chunks: [`Half.\n${LIMIT}`], code: 'USAGE_LIMIT' },
  { why: 'a limit without a line break', chunks: ['Half.', LIMIT], code: 'USAGE_LIMIT' },
  { why: 'a limit in pieces', chunks: ['Error: 4', '29 Too Many Requests'], code: 'RATE_LIMITED' },
  { why: 'a limit after retries', chunks: [`Error: Failed; retried 5 times. Last ${LIMIT}`], code: 'USAGE_LIMIT' },
  {
    why: 'an error with a second line',
    chunks: ['Error: Login failed (HTTP 401).\n  Check your key.'],
    code: 'API_KEY',
  },
  { why: 'an outage', chunks: ['[API Error: 503 unavailable]'], code: 'OVERLOADED' },
  { why: 'a failed connection', chunks: ['Half.\n', RETRYING, NO_NETWORK], code: 'UNREACHABLE' },
  {
    why: 'a closed port',
    chunks: [
      RETRYING,
      'Error: Could not connect to local model provider at http://127.0.0.1:1.\n  Check that the service is running.',
    ],
    code: 'UNREACHABLE',
  },
  { why: 'a connection that times out', chunks: ['Error: tcp connect error: timed out'], code: 'UNREACHABLE' },
  { why: 'a sentence about a failed connection', chunks: ['It handles a tcp connect error.'] },
  { why: 'a task about connections that ends with one', prompt: 'Reconnect', chunks: [`It prints:\n${NO_NETWORK}`] },
  {
    why: 'a task about connections that gets only one',
    prompt: 'Reconnect',
    chunks: [RETRYING, NO_NETWORK],
    code: 'UNREACHABLE',
  },
  { why: 'a sentence that quotes a limit', chunks: [`The client now retries after API ${LIMIT}`] },
  { why: 'a limit that is not the last line', chunks: [`${LIMIT}\nis the new message.`] },
  { why: 'an error without a status', chunks: ['Error: the usage limit is not handled'] },
  { why: 'a marker', chunks: [`COMMIT: Show the limit\n\n${LIMIT}`] },
  { why: 'a limit after a report of progress', chunks: [`DONE: the first half\n${LIMIT}`], code: 'USAGE_LIMIT' },
  { why: 'feedback about limits', followUp: 'expected 429', chunks: [`It prints:\n${LIMIT}`] },
  { why: 'a task about limits that ends with one', prompt: ABOUT, chunks: [`It prints:\n${LIMIT}`] },
  { why: 'a task about limits whose work ends with one', prompt: ABOUT, chunks: [LIMIT], lastCall: 'other' as const },
  { why: 'a task about limits that gets only one', prompt: ABOUT, chunks: [LIMIT], code: 'USAGE_LIMIT' },
  { why: 'a response that is cut off', stopReason: 'max_tokens', chunks: ['DONE'], code: 'MAX_TOKENS' },
  { why: 'a refusal', stopReason: 'refusal', chunks: ['DONE'], code: 'REFUSED' },
  { why: "the agent's limit of turns", stopReason: 'max_turn_requests', chunks: ['DONE'], code: 'MAX_TURNS' },
])(
  'the end of a turn: $why',
  ({ chunks, code, followUp = '', lastCall, prompt = 'prune', stopReason = 'end_turn' }) => {
    const reply = { text: chunks.join(''), lastChunk: chunks.at(-1) ?? '', lastCall };
    const end = code === undefined ? { kind: 'done', needsMarker: true } : { kind: 'failed', code };
    expect(endOfTurn(stopReason, reply, { followUp, prompt, title: 'roses' })).toMatchObject(end);
  },
);

const PROMPT = 'Prune, and end with\nCOMMIT: Prune\nif you have changed files.';

test.each([
  { why: 'the answer', text: 'Pruned.\n\nCOMMIT: Prune', counts: true },
  { why: 'a copy of the prompt', text: `You wrote:\n${PROMPT}`, counts: false },
  { why: 'a report of progress', text: '**DONE:** the roses\n\nNext I will', counts: false },
  { why: 'a code block that is cut off', text: 'It prints:\n```\nDONE', counts: false },
  { why: 'a note about tests', text: 'TESTS: I will update', counts: false },
])('a marker in $why finishes the turn: $counts', ({ counts, text }) => {
  const task = { prompt: PROMPT, title: 'roses' };
  const end = endOfTurn('end_turn', { text, lastChunk: text, lastCall: undefined }, task);
  expect(end.kind === 'done' && isFinal(end.answer, task)).toBe(counts);
});

test('the marker of a cancelled turn is no result', () => {
  const reply = { text: 'DONE', lastChunk: 'DONE', lastCall: undefined };
  expect(endOfTurn('cancelled', reply, { prompt: 'prune', title: 'roses' })).toMatchObject({ answer: '' });
});

test.each([
  { why: 'the code for a login', code: -32000, message: 'Authentication required', failure: 'API_KEY' },
  { why: 'the code for a quota', code: -32003, message: 'Exceeded', failure: 'USAGE_LIMIT' },
  { why: 'a status as the code', code: 429, message: 'Later', failure: 'RATE_LIMITED' },
  { why: 'a status in the message', code: -32603, message: 'Internal error: 401 Denied', failure: 'API_KEY' },
  {
    why: 'a limit in the data',
    code: -32603,
    message: 'Internal error',
    data: { details: LIMIT },
    failure: 'USAGE_LIMIT',
  },
  { why: 'an unknown error', code: -32603, message: 'Internal error' },
])('an error of the protocol: $why', ({ code, data, failure, message }) => {
  const end = endOfError({ code, data, message });
  expect(end).toMatchObject(failure === undefined ? { next: 'retry' } : { code: failure });
});

test.each([
  { why: 'separate counts', totalTokens: 165, inputTokens: 100, outputTokens: 15 },
  { why: 'the cache in the input', totalTokens: 115, inputTokens: 50, outputTokens: 15 },
  { why: 'also the thoughts in the output', totalTokens: 110, inputTokens: 50, outputTokens: 10 },
])('each token counts once: $why', ({ inputTokens, outputTokens, totalTokens }) => {
  const tokens = tokensSchema.parse({
    totalTokens,
    inputTokens: 100,
    outputTokens: 10,
    thoughtTokens: 5,
    cachedReadTokens: 50,
  });
  expect(usageOf({ tokens: [tokens], turns: 1, costMicros: undefined }, NO_USAGE)).toMatchObject({
    inputTokens,
    outputTokens,
    cacheReadTokens: 50,
  });
});

test.each([
  { why: 'includes earlier processes', reported: { first: 400, last: 500 }, own: 200 },
  { why: 'starts again', reported: { first: 100, last: 100 }, own: 100 },
  { why: 'starts again and passes the earlier one', reported: { first: 100, last: 500 }, own: 500 },
])('the cost of a session that $why', ({ own, reported }) => {
  const usage = usageOf({ tokens: [], turns: 1, costMicros: reported }, { ...NO_USAGE, costMicros: 300 });
  expect(usage?.costMicros).toBe(own);
});

test.each([
  { why: 'running totals', counts: [100, 250], inputTokens: 250 },
  { why: 'the count of each turn', counts: [100, 250, 50], inputTokens: 400 },
])('the tokens of several turns: $why', ({ counts, inputTokens }) => {
  const tokens = counts.map((count) => tokensSchema.parse({ inputTokens: count }));
  expect(usageOf({ tokens, turns: 1, costMicros: undefined }, NO_USAGE)).toMatchObject({ inputTokens });
});

test('a turn that the agent cancels at a timeout is no result', () => {
  const end = endOfTurn('cancelled', { text: '', lastChunk: '', lastCall: undefined }, { prompt: 'prune', title: '' });
  expect(endIn({ end }, { end: { kind: 'timed-out' } })).toBeUndefined();
});
