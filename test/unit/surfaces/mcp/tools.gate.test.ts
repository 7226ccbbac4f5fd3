import { describe, expect, test } from 'vitest';
import { eventually, openPlayground, type Playground, startSwarm } from '../../../support/claude-code/playground.ts';
import { connectClient, type Taken, type TestClient } from '../../../support/mcp/client.ts';

interface Setup {
  readonly play: Playground;
  readonly mcp: TestClient;
}

/** A swarm without workers, and a client of its MCP server. */
async function openSwarm(): Promise<Setup> {
  const play = openPlayground();
  await startSwarm(play);
  return { play, mcp: await connectClient(play, { sessionId: 'first' }) };
}

async function submit({ mcp }: Setup, ...ids: readonly string[]): Promise<void> {
  await mcp.call('task_submit', { tasks: ids.map((id) => ({ id, prompt: `do ${id}` })) });
}

async function take({ mcp }: Setup): Promise<NonNullable<Taken['task']>> {
  const { task } = await mcp.call<Taken>('task_next', { waitSeconds: 0 });
  if (task === null) throw new Error('nothing was ready');
  return task;
}

async function stateOf({ mcp }: Setup, taskId: string): Promise<unknown> {
  const { tasks } = await mcp.call<{ tasks: { state: string }[] }>('task_list', { taskId });
  return tasks[0]?.state;
}

describe('a task', () => {
  test('is submitted, claimed, noted and completed', async () => {
    const setup = await openSwarm();
    const { mcp } = setup;
    await submit(setup, 'one');
    const { content, structuredContent } = await mcp.ask('task_next', {});
    const { task } = structuredContent as unknown as Taken;
    expect(task).toMatchObject({ taskId: 'one', prompt: 'do one', fence: expect.any(Number), notes: [] });
    // The text alone tells a model what to do.
    expect(content).toEqual([{ type: 'text', text: expect.stringMatching(/claimed one with fence \d+.*do one/) }]);
    const held = { taskId: 'one', fence: task?.fence };
    await mcp.call('task_update', { ...held, action: 'note', text: 'half of it' });
    expect(await mcp.call('task_update', { ...held, action: 'renew' })).toEqual({
      taskId: 'one',
      state: 'running',
    });
    expect(await mcp.call('swarm_status')).toMatchObject({
      me: expect.stringMatching(/^mcp-first\.\d+$/),
      quorum: true,
      held: [held],
      tasks: { running: 1 },
    });
    await mcp.call('task_update', { ...held, action: 'complete', text: 'all of it' });
    expect(await mcp.call('task_list', { taskId: 'one' })).toMatchObject({
      tasks: [{ state: 'completed', output: 'all of it', notes: [{ text: 'half of it' }] }],
    });
    expect(await mcp.call('task_next', { waitSeconds: 0 })).toEqual({
      task: null,
      next: expect.stringContaining('no task became ready'),
    });
    expect(mcp.troubles).toEqual([]);
  });

  test.each([
    { update: { action: 'fail', text: 'no idea\nat all' }, state: 'queued' },
    { update: { action: 'fail', text: 'no', next: 'final' }, state: 'failed' },
    { update: { action: 'fail', text: 'no', next: 'park' }, state: 'parked' },
    { update: { action: 'release', text: 'later' }, state: 'queued' },
    { update: { action: 'cancel' }, state: 'cancelled' },
  ])('ends as it is said: $update.action $update.next', async ({ update, state }) => {
    const setup = await openSwarm();
    await submit(setup, 'one');
    const { fence } = await take(setup);
    expect(await setup.mcp.call('task_update', { taskId: 'one', fence, ...update })).toEqual({
      taskId: 'one',
      state,
    });
    expect(await stateOf(setup, 'one')).toBe(state);
  });

  test('of any holder can be cancelled without a fence, which makes its fence stale', async () => {
    const setup = await openSwarm();
    await submit(setup, 'one');
    const { fence } = await take(setup);
    const other = await connectClient(setup.play);
    await other.call('task_update', { taskId: 'one', action: 'cancel', text: 'not wanted any more' });
    const update = { taskId: 'one', fence, action: 'complete' };
    expect(await setup.mcp.refusal('task_update', update)).toBe('STALE_FENCE');
  });

  test('is assigned by capabilities', async () => {
    const setup = await openSwarm();
    const able = await connectClient(setup.play, { capabilities: ['welding'] });
    await setup.mcp.call('task_submit', { tasks: [{ id: 'weld', prompt: 'weld', requires: ['welding'] }] });
    expect(await setup.mcp.call('task_next', { waitSeconds: 0 })).toEqual({
      task: null,
      next: expect.stringContaining('no task became ready'),
    });
    expect(await able.call('task_next', { waitSeconds: 0 })).toMatchObject({ task: { taskId: 'weld' } });
  });

  test('is claimed by its id, even if another one is first', async () => {
    const setup = await openSwarm();
    await submit(setup, 'one', 'two');
    expect(await setup.mcp.call('task_next', { taskId: 'two' })).toMatchObject({ task: { taskId: 'two' } });
    expect(await setup.mcp.refusal('task_next', { taskId: 'two' })).toBe('NOT_CLAIMABLE');
    expect(await setup.mcp.refusal('task_next', { taskId: 'three' })).toBe('UNKNOWN_TASK');
  });

  test('is claimed by one of several concurrent sessions', async () => {
    const setup = await openSwarm();
    const others = await Promise.all([connectClient(setup.play), connectClient(setup.play)]);
    const clients = [setup.mcp, ...others];
    // All nodes have joined, so that the sessions compete for the task only.
    await Promise.all(clients.map(({ session }) => session.holder()));
    const asked = clients.map(({ call }) => call<Taken>('task_next', { waitSeconds: 60 }));
    await submit(setup, 'one');
    expect(await Promise.race(asked)).toMatchObject({ task: { taskId: 'one' } });
    // The other sessions still wait.
    await submit(setup, 'two', 'three');
    const taken = (await Promise.all(asked)).map(({ task }) => task?.taskId);
    expect(taken.sort()).toEqual(['one', 'three', 'two']);
  });
});

describe('a repeated call', () => {
  test('submits once under one key', async () => {
    const { mcp } = await openSwarm();
    const tasks = [{ prompt: 'a' }, { prompt: 'b' }];
    const first = await mcp.call('task_submit', { key: 'k', tasks });
    expect(await mcp.call('task_submit', { key: 'k', tasks })).toEqual({ taskIds: first.taskIds, repeated: true });
    expect(await mcp.call('task_list')).toMatchObject({ total: 2 });
  });

  test('claims the same task under one request id, even if nothing else is ready', async () => {
    const setup = await openSwarm();
    await submit(setup, 'one');
    const first = await setup.mcp.call<Taken>('task_next', { requestId: 'r' });
    expect(await setup.mcp.call<Taken>('task_next', { requestId: 'r', waitSeconds: 0 })).toEqual(first);
    const { fence } = first.task ?? {};
    await setup.mcp.call('task_update', { taskId: 'one', fence, action: 'complete' });
    expect(await setup.mcp.refusal('task_next', { requestId: 'r' })).toBe('STALE_FENCE');
  });

  test('completes once', async () => {
    const setup = await openSwarm();
    await submit(setup, 'one');
    const { fence } = await take(setup);
    const complete = { taskId: 'one', fence, action: 'complete', text: 'done' };
    const first = await setup.mcp.call('task_update', complete);
    expect(await setup.mcp.call('task_update', complete)).toEqual(first);
  });

  test('reserves once under one reservation id', async () => {
    const { mcp } = await openSwarm();
    const wanted = { paths: ['src/**'], reservationId: 'mine' };
    const first = await mcp.call('files_reserve', wanted);
    expect(await mcp.call('files_reserve', wanted)).toEqual(first);
    expect(await mcp.refusal('files_reserve', { ...wanted, paths: ['docs/**'] })).toBe('RESERVED');
  });
});

describe('files', () => {
  test('are reserved for one session until it releases them', async () => {
    const { mcp, play } = await openSwarm();
    const other = await connectClient(play, { sessionId: 'second' });
    const granted = await mcp.call('files_reserve', { paths: ['src/api/**'] });
    const { content } = await other.ask('files_reserve', { paths: ['src/api/a.ts'] });
    expect(content).toMatchObject([{ text: expect.stringMatching(/^RESERVED: .*mcp-first\.\d+.*\nNext: /) }]);
    expect(await other.call('swarm_status')).toMatchObject({ reservations: [{ paths: ['src/api/**'] }] });
    expect(await other.refusal('files_release', { ...granted, fence: 1 })).toBe('STALE_FENCE');
    expect(await mcp.call('files_release', granted)).toEqual({ reservationId: granted.reservationId });
    expect(await other.call('files_reserve', { paths: ['src/api/a.ts'] })).toBeDefined();
    expect(await mcp.refusal('files_release', granted)).toBe('UNKNOWN_RESERVATION');
  });

  test('reserved for a task are released with it', async () => {
    const setup = await openSwarm();
    await submit(setup, 'one');
    const { fence } = await take(setup);
    await setup.mcp.call('files_reserve', { paths: ['a'], taskId: 'one', fence });
    await setup.mcp.call('task_update', { taskId: 'one', fence, action: 'complete' });
    expect(await setup.mcp.call('swarm_status')).toMatchObject({ reservations: [] });
  });
});

describe('a client', () => {
  test('reads the log, and continues from an index', async () => {
    const setup = await openSwarm();
    await submit(setup, 'one');
    type Tail = { readonly lines: readonly string[]; readonly nextIndex: number };
    const first = await setup.mcp.call<Tail>('log_tail', { limit: 5 });
    expect(first.lines).toHaveLength(5);
    await submit(setup, 'two');
    const { lines } = await setup.mcp.call<Tail>('log_tail', { from: first.nextIndex, limit: 200 });
    expect(lines.filter((line) => line.includes('submit'))).toMatchObject([expect.stringContaining('"two"')]);
    expect(lines[0]).toMatch(new RegExp(`^${first.nextIndex} term \\d+ `));
  });

  test('lists the members, and verifies that they are equal', async () => {
    const { mcp } = await openSwarm();
    const me = await mcp.session.holder();
    type Found = { readonly members: readonly { readonly id: string }[] };
    const found = await eventually("the session's own node to join", async () => {
      const { members } = await mcp.call<Found>('members');
      return members.length === 2 ? members : undefined;
    });
    expect(found[0]).toMatchObject({ id: 'raft-manager-1', role: 'leader', voter: true });
    expect(found[1]).toMatchObject({ id: me, voter: false });
    for (const full of [false, true]) expect(await mcp.call('verify', { full })).toMatchObject({ equal: true });
  });

  test('lists the latest tasks up to a limit, filtered by state', async () => {
    const setup = await openSwarm();
    await submit(setup, 'one', 'two', 'three');
    await setup.mcp.call('task_update', { taskId: 'three', action: 'cancel' });
    expect(await setup.mcp.call('task_list', { limit: 1, state: ['queued'] })).toMatchObject({
      tasks: [{ taskId: 'two', state: 'queued' }],
      total: 2,
    });
  });
});

describe('wrong input', () => {
  test.each([
    {
      why: 'an unknown field',
      tool: 'task_next',
      input: { id: 'x' },
      says: 'Unrecognized key: ',
    },
    { why: 'a wrong type', tool: 'task_list', input: { limit: '3' }, says: 'limit: ' },
    {
      why: 'no work',
      tool: 'task_submit',
      input: { tasks: [{ id: 'x' }] },
      says: 'task `x` has nothing to do; add `run`',
    },
    { why: 'no tasks', tool: 'task_submit', input: { tasks: [] }, says: 'tasks: ' },
    {
      why: 'no id',
      tool: 'task_submit',
      input: { tasks: [{ id: 'x y', prompt: 'p' }] },
      says: 'tasks[0]: invalid id `x y`; use 1 to 64 characters',
    },
    {
      why: 'no fence',
      tool: 'task_update',
      input: { taskId: 'one', action: 'complete' },
      says: 'requires the fence',
    },
    {
      why: 'no note',
      tool: 'task_update',
      input: { taskId: 'one', action: 'note', fence: 1 },
      says: 'text: ',
    },
    {
      why: 'a path outside',
      tool: 'files_reserve',
      input: { paths: ['../x'] },
      says: 'inside the repository',
    },
    {
      why: 'a fence without task',
      tool: 'files_reserve',
      input: { paths: ['a'], fence: 1 },
      says: 'must be specified together',
    },
    { why: 'too long a wait', tool: 'task_next', input: { waitSeconds: 1e9 }, says: 'waitSeconds: ' },
  ])('is refused, and nothing changes: $why', async ({ tool, input, says }) => {
    const setup = await openSwarm();
    await submit(setup, 'one');
    await setup.mcp.session.holder();
    const { content, isError } = await setup.mcp.ask(tool, input);
    expect({ content, isError }).toMatchObject({
      isError: true,
      content: [{ text: expect.stringMatching(/^BAD_INPUT: .*\nNext: Fix the arguments/) }],
    });
    expect(content).toMatchObject([{ text: expect.stringContaining(says) }]);
    expect(await setup.mcp.call('swarm_status')).toMatchObject({ tasks: { queued: 1 }, reservations: [] });
  });

  test.each([
    { why: 'of an unclaimed task', update: { action: 'complete' }, fence: () => 1 },
    {
      why: 'of an earlier claim',
      update: { action: 'fail', text: 'x' },
      fence: (fence: number) => fence - 1,
    },
    { why: 'of a later claim', update: { action: 'note', text: 'x' }, fence: (fence: number) => fence + 1 },
    { why: 'to renew', update: { action: 'renew' }, fence: (fence: number) => fence + 1 },
    { why: 'to give back', update: { action: 'release' }, fence: (fence: number) => fence + 1 },
  ])('a fence $why is refused, and the task stays whose it is', async ({ update, fence: wrong }) => {
    const setup = await openSwarm();
    await submit(setup, 'one');
    const { fence } = await take(setup);
    const given = { taskId: 'one', ...update, fence: wrong(fence) };
    expect(await setup.mcp.refusal('task_update', given)).toBe('STALE_FENCE');
    expect(await setup.mcp.call('swarm_status')).toMatchObject({ held: [{ taskId: 'one', fence }] });
  });

  test('of an unknown tool is a protocol error', async () => {
    const { mcp } = await openSwarm();
    await expect(mcp.ask('task_delete')).rejects.toMatchObject({ code: -32_602 });
  });
});
