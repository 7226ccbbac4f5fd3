import { describe, expect, test } from 'vitest';
import type { OutputPage } from '#surfaces/board/task-wire.ts';
import type { BoardMessage, Card, Foot } from '#surfaces/board/wire.ts';
import { LogSwarm, nextOf } from './log-swarm.ts';

const JSON_BODY = { 'content-type': 'application/json', authorization: 'Bearer secret' };

describe('a request is refused', () => {
  test.each([
    { why: 'another host, as after DNS rebinding', headers: { host: 'evil.example' }, status: 421 },
    { why: 'the page of another origin', headers: { origin: 'https://evil.example' }, status: 403 },
    { why: 'the page of another server on this machine', headers: { origin: 'http://127.0.0.1:1' }, status: 403 },
    { why: 'a file for another page', path: '/', headers: { 'sec-fetch-site': 'same-site' }, status: 403 },
    { why: 'no token', headers: { authorization: '' }, status: 401 },
    {
      why: 'a run that is started without a token',
      path: '/api/runs',
      method: 'POST',
      headers: { authorization: '' },
      status: 401,
    },
    {
      why: 'a landing from another origin',
      path: '/api/runs/a/land',
      method: 'POST',
      headers: { origin: 'http://127.0.0.1:1' },
      status: 403,
    },
    {
      why: 'a conversation without a token',
      path: '/api/tasks/a/conversation',
      headers: { authorization: '' },
      status: 401,
    },
    {
      why: 'a revert from another origin',
      path: '/api/tasks/a/revert',
      method: 'POST',
      headers: { origin: 'http://127.0.0.1:1' },
      status: 403,
    },
    { why: 'a run that climbs', path: '/api/runs/..%2f..%2fx/board', status: 404 },
    { why: 'a wrong token', headers: { authorization: 'Bearer secrex' }, status: 401 },
    { why: 'a token in a cookie', headers: { authorization: '', cookie: 'token=secret' }, status: 401 },
    { why: 'a path that climbs', path: '/../package.json', status: 404 },
    { why: 'a path that climbs in code', path: '/%2e%2e/%2e%2e/package.json', status: 404 },
    { why: 'a task that climbs', path: '/api/tasks/..%2f..%2fx', status: 404 },
    { why: 'half a character', path: '/api/tasks/%E0%A4%A', status: 404 },
    { why: 'a name that every object has', path: '/api/constructor/', status: 404 },
    { why: 'a method that is not allowed', path: '/api/tasks/a/decide', method: 'DELETE', status: 405 },
    { why: 'a file that is to be written', path: '/', method: 'PUT', status: 405 },
    {
      why: 'a form of another page',
      path: '/api/swarm',
      method: 'POST',
      headers: { 'content-type': 'text/plain' },
      status: 415,
    },
    {
      why: 'a body that is too large',
      path: '/api/swarm',
      method: 'POST',
      body: `"${'x'.repeat(1_100_000)}"`,
      status: 413,
    },
    { why: 'a body that is no JSON', path: '/api/swarm', method: 'POST', body: '{', status: 400 },
    { why: 'a body with other fields', path: '/api/swarm', method: 'POST', body: '{"paused":true,"x":1}', status: 400 },
  ])('$status: $why', async ({ body, headers = {}, method = 'GET', path = '/api/tasks/a', status }) => {
    const swarm = await new LogSwarm().serve();
    const answer = await swarm.send(path, { method, headers: { ...JSON_BODY, ...headers }, ...(body && { body }) });
    expect(answer.status).toBe(status);
    expect(JSON.parse(answer.text)).toEqual({ error: expect.any(String), code: expect.any(String) });
    expect(swarm.log.machine.paused).toBe(undefined);
  });
});

test('the page has a strict policy, comes once, and may be opened by a link', async () => {
  const swarm = await new LogSwarm().serve();
  const { headers, text } = await swarm.send('/', {
    headers: { 'sec-fetch-site': 'cross-site', 'sec-fetch-mode': 'navigate', 'sec-fetch-dest': 'document' },
  });
  expect(text).toBe('<p>board</p>');
  expect(headers['content-security-policy']).toMatch(/^default-src 'none'; script-src 'self'; style-src 'self';/);
  expect(headers['set-cookie']).toBe(undefined);
  expect(await swarm.send('/', { headers: { 'if-none-match': String(headers.etag) } })).toMatchObject({ status: 304 });
});

test('the link for a browser works once', async () => {
  const swarm = await new LogSwarm().serve();
  const body = { code: swarm.code.text };
  expect(await swarm.ask('/api/open', { code: 'x' })).toMatchObject({ code: 'UNAUTHORIZED' });
  expect(await swarm.ask('/api/open', body)).toEqual({ token: 'secret' });
  expect(await swarm.ask('/api/open', body)).toMatchObject({ code: 'UNAUTHORIZED' });
});

test('a page gets all cards, and then those that change', async () => {
  const swarm = await new LogSwarm().serve();
  swarm.log.submit({ id: 'a', prompt: 'write' }, { id: 'b', run: 'x', dependsOn: ['a'] }, { id: 'c', run: 'y' });
  await swarm.board.reload();
  const messages = swarm.stream<BoardMessage>('/api/board');
  const cardsIn = (message: BoardMessage): readonly Card[] =>
    message.type === 'board' ? message.cards : message.type === 'cards' ? message.changed : [];
  await nextOf(messages, (message) => cardsIn(message).length === 3);
  const claimant = { id: 'w', capabilities: [] };
  const { fence } = swarm.apply({ kind: 'claim', requestId: 'r', claimant, taskId: 'a' }) as { fence: number };
  swarm.apply({ kind: 'progress', taskId: 'a', fence, text: 'well\n→ Bash: npm test\n' });
  const working = await nextOf(messages, (message) => cardsIn(message).length > 0);
  expect(cardsIn(working)).toMatchObject([
    { id: 'a', column: 'at-work', agent: 'w', activity: '→ Bash: npm test', choices: ['cancel'] },
  ]);
  swarm.apply({ kind: 'complete', taskId: 'a', fence, output: 'done', hooks: [] });
  const done = await nextOf(messages, (message) => cardsIn(message).length > 0);
  expect(cardsIn(done)).toMatchObject([
    { id: 'a', column: 'done', activity: null, choices: [] },
    { id: 'b', column: 'ready', waitsFor: [] },
  ]);
  expect(swarm.troubles).toEqual([]);
});

test('the foot says who coordinates, who is down and why nothing begins', async () => {
  const swarm = await new LogSwarm().serve();
  const messages = swarm.stream<BoardMessage>('/api/board');
  const footOf = async (isWanted: (foot: Foot) => boolean): Promise<Foot | undefined> => {
    const found = await nextOf(messages, (message) => 'foot' in message && isWanted(message.foot));
    return 'foot' in found ? found.foot : undefined;
  };
  expect(await footOf(({ isConnected }) => isConnected)).toMatchObject({ coordinator: 'n1', paused: null });
  swarm.up = ['n2', 'n3'];
  expect(await swarm.ask('/api/swarm', { paused: true })).toMatchObject({ paused: 'paused by ann', coordinator: 'n2' });
  const foot = await footOf(({ paused }) => paused !== null);
  expect(foot?.members.map(({ state }) => state)).toEqual(['down', 'up', 'up']);
  swarm.up = [];
  void swarm.board.refresh();
  expect(await footOf(({ isConnected }) => !isConnected)).toMatchObject({ coordinator: null });
});

test('output is kept in the log, and more of it comes on request and live', async () => {
  const swarm = await new LogSwarm().serve();
  swarm.log.submit({ id: 'a', run: 'x' }, { id: 'b', run: 'x' });
  const fence = swarm.log.claim('a');
  for (let at = 1; at <= 700; at += 1) swarm.apply({ kind: 'progress', taskId: 'a', fence, text: `line ${at}\n` });
  swarm.apply({ kind: 'progress', taskId: 'b', fence: swarm.log.claim('b'), text: 'other\n' });
  const messages = swarm.stream<OutputPage>('/api/tasks/a/output');
  const { value: latest } = await messages.next();
  expect(latest).toMatchObject({ hasOlder: true });
  expect([latest.lines.length, latest.lines[0].text, latest.lines.at(-1).text]).toEqual([500, 'line 201', 'line 700']);
  const older = await swarm.ask<OutputPage>(`/api/tasks/a/output?before=${latest.lines[0].n}`);
  expect([older.hasOlder, older.lines.length, older.lines.at(-1)?.text]).toEqual([false, 200, 'line 200']);
  swarm.apply({ kind: 'progress', taskId: 'a', fence, text: '\u001B[1m→ Read: a.ts\u001B[0m\n10 %\r100 %\n' });
  expect((await messages.next()).value).toMatchObject({
    hasOlder: false,
    lines: [
      { kind: 'tool', text: 'Read: a.ts' },
      { kind: 'text', text: '100 %' },
    ],
  });
});

test('who pauses the swarm is told that it is paused, also without an open page', async () => {
  const swarm = await new LogSwarm().serve();
  const pause = (paused: boolean) => swarm.ask<Foot>('/api/swarm', { paused });
  // A look that began earlier must not answer for a later change.
  const [one, other] = await Promise.all([pause(true), pause(true)]);
  expect([one.paused, other.paused]).toEqual(['paused by ann', 'paused by ann']);
  expect((await pause(false)).paused).toBe(null);
});
