import { expect, test } from 'vitest';
import { runGh } from '#integrations/import/gh.ts';
import type { ToolResult } from '#integrations/import/tool.ts';
import { failed, withoutDelays } from './github-answers.ts';

/** The output of `gh api --include`, in the format of gh 2.23. The server's time is 1,000 s after the epoch. */
function response(status: number, stderr: string, ...headers: readonly string[]): ToolResult {
  const fields = ['Date: Thu, 01 Jan 1970 00:16:40 GMT', ...headers].map((header) => `${header}\r\n`).join('');
  return { exitCode: stderr === '' ? 0 : 1, stdout: `HTTP/2.0 ${status} Status\n${fields}\r\n{}\n`, stderr };
}

/** Fails with `failures` in turn, and then succeeds. */
function ghFailing(...failures: ToolResult[]) {
  const delays: number[] = [];
  return { delays, gh: withoutDelays(async () => failures.shift() ?? response(200, ''), delays) };
}

const PRIMARY = 'gh: API rate limit exceeded for user ID 1.';
const SECONDARY = 'gh: You have exceeded a secondary rate limit. (HTTP 403)';
const exhausted = (reset: number) => response(200, PRIMARY, 'X-Ratelimit-Remaining: 0', `X-Ratelimit-Reset: ${reset}`);

test.each([
  { why: 'a 502 whose status is only in the headers', failure: response(502, 'gh: Oops'), ms: 1_000 },
  {
    why: 'a 502 of a subcommand',
    failure: failed('HTTP 502: 502 Bad Gateway (https://api.github.com/graphql)'),
    ms: 1_000,
  },
  {
    why: 'a GraphQL timeout',
    failure: response(200, 'gh: Something went wrong while executing your query.'),
    ms: 1_000,
  },
  { why: 'a closed connection', failure: failed('Post "https://api.github.com/graphql": EOF\n'), ms: 1_000 },
  { why: 'any failure before the response', failure: failed('Get "https://api.github.com/x": Bad Gateway'), ms: 1_000 },
  {
    why: 'any failure of the socket during the body',
    failure: response(200, 'read tcp 192.0.2.1:50000->192.0.2.2:443: read: no route to host'),
    ms: 1_000,
  },
  { why: 'a truncated body', failure: response(200, 'unexpected EOF\n'), ms: 1_000 },
  {
    why: "a date on the server's clock",
    failure: response(503, 'gh: HTTP 503', 'Retry-After: Thu, 01 Jan 1970 00:17:00 GMT'),
    ms: 20_000,
  },
  { why: 'a secondary limit with Retry-After', failure: response(403, SECONDARY, 'Retry-After: 7'), ms: 7_000 },
  {
    why: 'a secondary limit without it',
    failure: response(403, SECONDARY, 'X-Ratelimit-Remaining: 9', 'X-Ratelimit-Reset: 4000'),
    ms: 60_000,
  },
  { why: 'a primary limit that resets soon', failure: exhausted(1_045), ms: 45_000 },
])('retries after $ms ms: $why', async ({ failure, ms }) => {
  const { delays, gh } = ghFailing(failure);
  expect({ output: await runGh(gh, ['api', 'graphql']), delays }).toEqual({ output: '{}', delays: [ms] });
});

test.each([
  { why: 'a primary limit that resets late', failure: exhausted(3_400), told: /rate limit exceeded.*a wait of 40 min/ },
  { why: 'a primary limit with an unknown reset', failure: failed(PRIMARY), told: /gh api rate_limit/ },
  {
    why: 'an untrusted certificate',
    failure: failed('Post "https://git.example": x509: unknown authority'),
    told: /x509/,
  },
  {
    why: 'a rejected request, whose cause follows other lines',
    failure: failed('Warning: 1 uncommitted change\nHTTP 422: Validation Failed\nbody is too long\n'),
    told: /^gh: HTTP 422: Validation Failed; body is too long$/,
  },
  {
    why: 'an unknown flag',
    failure: failed('unknown flag: --x\n\nUsage:  gh pr\n  --timeout'),
    told: /^gh: unknown flag: --x$/,
  },
])('fails immediately: $why', async ({ failure, told }) => {
  const { delays, gh } = ghFailing(failure);
  await expect(runGh(gh, ['api', 'graphql'])).rejects.toThrow(told);
  expect(delays).toEqual([]);
});

test('repeats a write only while it has not taken effect', async () => {
  const failures = [failed('HTTP 502'), failed('HTTP 502'), failed('HTTP 422: duplicate')];
  const found = [undefined, 'earlier'];
  const findEarlier = async (): Promise<string | undefined> => found.shift();
  expect(await runGh(ghFailing(...failures).gh, ['pr', 'create'], { findEarlier })).toBe('earlier');
});

test.each([
  { stderr: 'HTTP 502: Bad Gateway', code: 'UNAVAILABLE', kind: 'unavailable' },
  { stderr: 'error connecting to api.github.com', code: 'UNAVAILABLE', kind: 'unavailable' },
  { stderr: 'Post "https://git.example": x509: unknown authority', code: 'UNAVAILABLE', kind: 'unavailable' },
  { stderr: 'HTTP 422: Validation Failed', code: 'BAD_INPUT', kind: 'service' },
  { stderr: 'HTTP 401: Bad credentials', code: 'BAD_INPUT', kind: 'input' },
  { stderr: SECONDARY, code: 'UNAVAILABLE', kind: 'rate-limit' },
])('a lasting "$stderr" has the kind $kind', async ({ stderr, ...error }) => {
  const gh = withoutDelays(async () => failed(stderr), []);
  await expect(runGh(gh, ['repo', 'view'])).rejects.toMatchObject(error);
});
