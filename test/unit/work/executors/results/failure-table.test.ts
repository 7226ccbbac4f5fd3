import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { verdictOf } from '#work/executors/agent-cli/outcome.ts';
import { classify, classifyFinish, type FailureReport } from '#work/executors/results/failure-table.ts';

const QUOTA = 'You exceeded your current quota, please check your plan and billing details.';
const THROTTLED = 'API Error: Server is temporarily limiting requests (not your usage limit)';

test.each<FailureReport & { readonly code: string | undefined }>([
  // The status decides against the wording.
  { code: 'RATE_LIMITED', status: 429, text: 'Too many tokens, please wait before trying again.' },
  { code: 'RATE_LIMITED', status: 429, text: 'Reduce the input length or the context window' },
  { code: 'RATE_LIMITED', status: 429, text: 'You have reached your rate limit' },
  { code: 'RATE_LIMITED', status: 429, types: ['RESOURCE_EXHAUSTED'], text: QUOTA },
  { code: 'RATE_LIMITED', status: 429, types: ['rate_limit_error', 'ramp_limit_exceeded'] },
  { code: 'RATE_LIMITED', status: 429, text: THROTTLED },
  { code: 'OVERLOADED', status: 529, text: 'prompt is too long' },
  { code: 'OVERLOADED', status: 503, text: 'the usage limit service timed out' },
  { code: 'API_KEY', status: 401, types: ['invalid_request_error'], text: 'too many requests with a wrong key' },
  { code: 'BAD_REQUEST', status: 400, text: 'tools.0: unknown field rate_limit; timeout is not an integer' },
  { code: 'CONTEXT_FULL', status: 413, types: ['invalid_request'] },
  { code: 'BILLING', status: 402 },
  { code: 'API_KEY', text: 'This client is no longer supported for Gemini Code Assist for individuals.' },
  { code: 'MODEL_TIMEOUT', status: 504 },
  // Causes that share a status with others.
  { code: 'BILLING', status: 429, text: `${QUOTA} {"error":{"type":"insufficient_quota"}}` },
  { code: 'BILLING', status: 429, types: ['RESOURCE_EXHAUSTED'], text: 'Your project has exceeded its spending cap.' },
  { code: 'BILLING', status: 400, text: 'Your credit balance is too low to access the Anthropic API.' },
  { code: 'BILLING', status: 403, text: 'This API method requires billing to be enabled.' },
  { code: 'USAGE_LIMIT', status: 429, text: 'Too many tokens per day, please wait before trying again.' },
  { code: 'CONTEXT_FULL', status: 400, text: 'Input is too long for requested model.' },
  { code: 'CONTEXT_FULL', status: 400, types: ['invalid_request_error', 'context_length_exceeded'] },
  { code: 'RATE_LIMITED', status: 400, text: '{"__type":"com.amazon.bedrock#ThrottlingException"}' },
  { code: 'RATE_LIMITED', types: ['ContextOverflowError'], text: 'Too many tokens, please wait before trying again.' },
  { code: 'API_KEY', status: 400, types: ['INVALID_ARGUMENT'], text: 'API key not valid.' },
  { code: 'UNKNOWN_MODEL', status: 400, text: 'The provided model identifier is invalid.' },
  { code: 'REFUSED', status: 400, text: 'Output blocked by content filtering policy' },
  { code: 'REFUSED', status: 400, text: 'your prompt was flagged as potentially violating our usage policy' },
  // Without a status the type decides against the wording.
  { code: 'RATE_LIMITED', types: ['rate_limit'], text: 'the context window' },
  { code: 'OVERLOADED', types: [undefined, 'overloaded_error'], text: 'rate limit' },
  { code: 'API_KEY', types: ['success', 'cloud_credential_error'], text: 'Could not load AWS credentials' },
  // Quoted in the message.
  { code: 'OVERLOADED', text: 'unexpected status 503 Service Unavailable: invalid api key store' },
  { code: 'BAD_REQUEST', text: '{"error":{"type":"invalid_request_error","message":"bad field"}}' },
  // Wording only.
  { code: 'UNREACHABLE', text: 'Connection reset by server' },
  { code: 'UNREACHABLE', text: '[API Error: terminated]' },
  { code: 'RATE_LIMITED', text: 'Too many tokens' },
  { code: 'RATE_LIMITED', text: THROTTLED },
  { code: 'BILLING', text: 'Quota exceeded. Check your plan and billing details.' },
  {
    code: 'REFUSED',
    text: 'stream disconnected before completion: Incomplete response returned, reason: content_filter',
  },
  { code: undefined, text: 'git exited with status 404' },
  { code: undefined, status: 418, types: ['constructor'] },
])('$code: $status $types $text', ({ code, ...report }) => {
  expect(classify(report)?.code).toBe(code);
});

test.each([
  { finish: 'length', code: 'MAX_TOKENS' },
  { finish: 'content-filter', code: 'REFUSED' },
  { finish: 'error', code: 'BROKEN_ANSWER' },
  { finish: 'stop', code: undefined },
  { finish: 'unknown', code: undefined },
])('the finish reason $finish has the code $code', ({ finish, code }) => {
  expect(classifyFinish(finish)?.code).toBe(code);
});

test.each([
  { stderr: 'FAIL shows an error when the prompt is too long', code: undefined },
  { stderr: 'expected status 400', code: undefined },
  { stderr: "RateLimitError: Error code: 429 - {'message': 'Too many tokens'}", code: 'RATE_LIMITED' },
  { stderr: 'API Error: 503 try later', code: 'OVERLOADED' },
  { stderr: 'Error: 429 The usage limit has been reached', code: 'USAGE_LIMIT' },
  { stderr: 'sdk.RateLimitError: 429 Too Many Requests', code: 'RATE_LIMITED' },
  { stderr: 'ERROR: exceeded retry limit, last status: 429', code: 'RATE_LIMITED' },
  { stderr: "\u001b[31mERROR:\u001b[0m You've hit your usage limit. Try again at 5 PM.", code: 'USAGE_LIMIT' },
  { stderr: 'Usage limit reached', code: 'USAGE_LIMIT' },
  { stderr: 'Error: 429 The usage limit has been reached\n2 tests failed', code: undefined },
  { stderr: 'Error: could not implement the usage limit', code: undefined },
  { stderr: 'FAIL the rate limit returns API Error: 429', code: undefined },
  { stderr: "AssertionError: expected 'API Error: 429' to be 'ok'", code: undefined },
  { stderr: '429 tests timed out', code: undefined },
])('a custom agent that ends with "$stderr" is retried with the code $code', ({ stderr, code }) => {
  const client = { name: 'exec: agent', program: 'agent' } as const;
  const context = { client, transcript: { end: undefined }, stop: undefined, exhausted: undefined, timeoutMs: 1 };
  const verdict = verdictOf({ end: { kind: 'exited', exitCode: 1 }, stderr }, context);
  expect([verdict.code, verdict.next]).toEqual([code, 'retry']);
});

test("of the SDK's codes for all endpoints with status 400, only those about the request are the task's", () => {
  const sdk = join(createRequire(import.meta.url).resolve('@anthropic-ai/sdk'), '../resources');
  const codesIn = (file: string) =>
    readFileSync(join(sdk, file), 'utf8').match(/(?<=extends BadRequestError \{\s+readonly errorCode: ')\w+/g) ?? [];
  const isOfTask = (code: string) => classify({ status: 400, types: [code] })?.code === 'BAD_REQUEST';
  expect([...codesIn('shared.d.ts'), ...codesIn('beta/beta.d.ts')].filter(isOfTask)).toEqual([
    'request_body_encoding_invalid',
    'request_json_values_limit_exceeded',
    'mcp_server_name_invalid',
  ]);
  const others = [...codesIn('messages/messages.d.ts'), 'organization_of_a_new_kind'];
  expect(others.filter(isOfTask)).toEqual(others);
});
