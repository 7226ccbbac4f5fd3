import { expect, test } from 'vitest';
import { excerptOf } from '#surfaces/mcp/tools/documents.ts';
import { eventually, openPlayground, startSwarm } from '../../../support/claude-code/playground.ts';
import { connectClient, type TestClient } from '../../../support/mcp/client.ts';

async function open(): Promise<TestClient> {
  const play = openPlayground();
  await startSwarm(play);
  return connectClient(play, { sessionId: 'first' });
}

interface Answered {
  readonly value: unknown;
  readonly more?: string;
}

const crdt = (mcp: TestClient, action: string, path?: string, value?: unknown): Promise<Answered> =>
  mcp.call<Answered>('crdt', {
    action,
    ...(path === undefined ? {} : { path }),
    ...(value === undefined ? {} : { value }),
  });

test('changes documents of all types, and returns the new value', async () => {
  const mcp = await open();
  expect(await crdt(mcp, 'set', 'board/owner', { name: 'me' })).toEqual({ value: { name: 'me' } });
  expect(await crdt(mcp, 'inc', 'board/hits')).toEqual({ value: 1 });
  expect(await crdt(mcp, 'inc', 'board/hits', -3)).toEqual({ value: -2 });
  await crdt(mcp, 'add', 'board/seen', 'b');
  expect(await crdt(mcp, 'add', 'board/seen', 'a')).toEqual({ value: ['a', 'b'] });
  expect(await crdt(mcp, 'remove', 'board/seen', 'b')).toEqual({ value: ['a'] });
  await crdt(mcp, 'insert', 'board/log', { step: 1 });
  expect(await crdt(mcp, 'insert', 'board/log', [2, 3])).toEqual({ value: [{ step: 1 }, 2, 3] });
  await crdt(mcp, 'insert', 'text', 'one ');
  expect(await crdt(mcp, 'insert', 'text', 'two')).toEqual({ value: 'one two' });
  expect(await crdt(mcp, 'get', 'board')).toEqual({
    value: { owner: { name: 'me' }, hits: -2, seen: ['a'], log: [{ step: 1 }, 2, 3] },
  });
  expect((await crdt(mcp, 'list')).value).toMatchObject([
    { name: 'board', type: 'or-map', version: expect.any(String), bytes: expect.any(Number) },
    { name: 'text', type: 'rga-text' },
  ]);
  // The text alone is enough for a model.
  expect((await mcp.ask('crdt', { action: 'get', path: 'text' })).content).toEqual([
    { type: 'text', text: '"one two"' },
  ]);
});

test("writes a note to the blackboard under the session's name", async () => {
  const mcp = await open();
  expect(await crdt(mcp, 'note', undefined, 'the schema is frozen')).toEqual({ value: 'noted' });
  const { value } = await crdt(mcp, 'blackboard');
  expect(value).toMatchObject({
    notes: [{ by: expect.stringMatching(/^mcp/), text: 'the schema is frozen' }],
    notesInAll: 1,
    progress: {},
  });
  // Presence spreads by gossip.
  await eventually("the instance's presence", async () => {
    const { presence } = (await crdt(mcp, 'blackboard')).value as { presence: readonly object[] };
    return presence.length > 0;
  });
});

test.each([
  { why: 'set on a counter', input: { action: 'set', path: 'hits', value: 1 }, code: 'BAD_INPUT' },
  { why: 'add to a counter', input: { action: 'add', path: 'hits', value: 1 }, code: 'BAD_INPUT' },
  { why: 'a field of a counter', input: { action: 'inc', path: 'hits/more' }, code: 'BAD_INPUT' },
  { why: 'a fractional increment', input: { action: 'inc', path: 'hits', value: 0.5 }, code: 'BAD_INPUT' },
  { why: 'a name with a blank', input: { action: 'inc', path: 'a b' }, code: 'BAD_INPUT' },
  { why: 'no path', input: { action: 'get' }, code: 'BAD_INPUT' },
  { why: 'an unknown document', input: { action: 'get', path: 'nowhere' }, code: 'UNKNOWN_DOCUMENT' },
  {
    why: 'remove from an unknown document',
    input: { action: 'remove', path: 'no', value: 1 },
    code: 'UNKNOWN_DOCUMENT',
  },
  { why: 'a note that is no text', input: { action: 'note', value: { a: 1 } }, code: 'BAD_INPUT' },
  { why: 'an unknown action', input: { action: 'drop', path: 'hits' }, code: 'BAD_INPUT' },
  { why: 'an unknown argument', input: { action: 'list', all: true }, code: 'BAD_INPUT' },
])('is refused, and nothing has changed: $why', async ({ code, input }) => {
  const mcp = await open();
  await crdt(mcp, 'inc', 'hits', 2);
  expect(await mcp.refusal('crdt', input)).toBe(code);
  expect((await crdt(mcp, 'list')).value).toMatchObject([{ name: 'hits' }]);
  expect(await crdt(mcp, 'get', 'hits')).toEqual({ value: 2 });
});

test('shortens a large value, and says so', async () => {
  const mcp = await open();
  const values = Array.from({ length: 1_000 }, (_, number) => `entry number ${number}`);
  const inserted = await crdt(mcp, 'insert', 'list', values);
  expect(JSON.stringify(inserted).length).toBeLessThan(1_200);
  expect(inserted.value).toEqual(values.slice(-(inserted.value as unknown[]).length));
  expect(inserted.more).toMatch(/^the last \d+ of 1000$/);
  const got = await crdt(mcp, 'get', 'list');
  expect(JSON.stringify(got).length).toBeGreaterThan(10_000);
  expect(JSON.stringify(got).length).toBeLessThan(13_000);
});

test.each([
  { why: 'all of it fits', value: [1, 2], chars: 5, excerpt: { value: [1, 2] } },
  {
    why: 'the end of a list',
    value: [1, 2, 3, 4],
    chars: 6,
    excerpt: { value: [2, 3, 4], more: 'the last 3 of 4' },
  },
  {
    why: 'the beginning of a text',
    value: 'abcdef',
    chars: 4,
    excerpt: { value: 'abcd', more: 'the first 4 of 6 characters' },
  },
  {
    why: 'fields by name',
    value: { a: 1, b: 'long long long', c: 2 },
    chars: 12,
    excerpt: { value: { a: 1 }, more: '1 of 3 fields; get the others by path: b, c' },
  },
  {
    why: 'one that is too large alone',
    value: ['abcdef'],
    chars: 4,
    excerpt: { value: [], more: 'the last 0 of 1' },
  },
])('an excerpt: $why', ({ chars, excerpt, value }) => {
  expect(excerptOf(value, chars)).toEqual(excerpt);
});
