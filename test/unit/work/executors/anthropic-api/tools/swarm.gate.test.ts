import { describe, expect, test } from 'vitest';
import { SwarmError } from '#base/errors/errors.ts';
import { MAX_TASKS_PER_SUBMISSION } from '#base/limits/tasks.ts';
import { NO_USAGE } from '#domain/task/usage.ts';
import type { SwarmTools, TaskDraft } from '#work/executors/port.ts';
import { openBench } from '../../../../../support/executors/anthropic-api/tools-of.ts';
import { emptySwarm } from '../../../../../support/executors/execution.ts';

type Detail = NonNullable<Awaited<ReturnType<SwarmTools['task']>>>;

/** Only what is told of a task. */
function taskOf(changed: Partial<Detail>): Detail {
  const told = { id: 'a', title: 'A', state: 'queued', agent: null, output: '', reason: '' };
  return { ...told, ...changed } as Detail;
}

describe('swarm_status', () => {
  test('shows instances and reservations', async () => {
    const empty = emptySwarm();
    const glance = await empty.status();
    const status = async () => ({
      ...glance,
      coordinator: 'gardener-2',
      term: 4,
      paused: 'night',
      counts: { ...glance.counts, queued: 2, running: 1 },
      instances: [{ id: 'gardener-2', agent: 'gardener', capabilities: ['roses'], busy: 1 }],
      reservations: [{ id: 'r-1', holder: 'gardener-2', mode: 'shared' as const, paths: ['beds/**'] }],
      usage: { ...NO_USAGE, turns: 7, costMicros: 1_500_000 },
    });
    const bench = await openBench(undefined, { swarm: { ...empty, status } });
    expect(await bench.use('swarm_status', {})).toEqual({
      kind: 'done',
      text: [
        'coordinator: gardener-2, term 4; paused: "night"',
        'tasks: 2 queued, 1 running',
        'usage: 7 turns, $1.50',
        'instances: [{"id":"gardener-2","agent":"gardener","capabilities":["roses"],"busy":1}]',
        'reservations: [{"id":"r-1","holder":"gardener-2","mode":"shared","paths":["beds/**"]}]',
      ].join('\n'),
    });
  });

  test('shows tasks and their output', async () => {
    const tasks: Record<string, Detail> = {
      a: taskOf({ state: 'completed', agent: 'gardener-2', output: 'red' }),
      b: taskOf({ id: 'b', title: 'B', state: 'failed', reason: 'thorns' }),
    };
    const swarm = { ...emptySwarm(), task: async (id: string) => tasks[id] };
    const bench = await openBench(undefined, { swarm });
    expect(await bench.use('swarm_status', { task_ids: ['a', 'b', 'c'] })).toEqual({
      kind: 'done',
      text: [
        'a is completed by gardener-2: {"title":"A","output":"red"}',
        'b is failed: {"title":"B","reason":"thorns"}',
        'c: no such task',
      ].join('\n'),
    });
  });

  test('waits for tasks to end, also while no node answers', async () => {
    const looks: (() => Promise<Detail>)[] = [
      async () => taskOf({ state: 'running' }),
      () => Promise.reject(new SwarmError('NO_QUORUM', 'an election')),
      async () => taskOf({ state: 'completed', output: 'red' }),
    ];
    const swarm = {
      ...emptySwarm(),
      task: () => (looks.shift() ?? (() => Promise.reject(new Error('too often'))))(),
    };
    const bench = await openBench(undefined, { swarm });
    const outcome = await bench.use('swarm_status', { task_ids: ['a'], wait_seconds: 300 });
    expect(outcome.text).toMatch(/^a is completed/);
    expect(looks).toEqual([]);
  });

  test('stops waiting after the given time', async () => {
    const swarm = { ...emptySwarm(), task: async () => taskOf({ state: 'running' }) };
    const bench = await openBench(undefined, { swarm });
    expect(await bench.use('swarm_status', { task_ids: ['a'], wait_seconds: 1 })).toMatchObject({
      text: 'a is running: {"title":"A"}',
    });
  });

  test('does not wait for its own task', async () => {
    const bench = await openBench(undefined);
    expect(await bench.use('swarm_status', { task_ids: ['roses'], wait_seconds: 9 })).toMatchObject({
      kind: 'refused',
    });
  });

  test('stops waiting when the lease is lost', async () => {
    const lease = new AbortController();
    const swarm = {
      ...emptySwarm(),
      task: async () => {
        lease.abort(new Error('lost'));
        return taskOf({ state: 'running' });
      },
    };
    const bench = await openBench(undefined, { swarm });
    await expect(bench.use('swarm_status', { task_ids: ['a'], wait_seconds: 300 }, lease.signal)).rejects.toThrow(
      'lost',
    );
  });
});

describe('task_submit', () => {
  async function submitting(tools: string | undefined, tasks: readonly object[]) {
    const submitted: { tasks: readonly TaskDraft[]; key: string | undefined }[] = [];
    const swarm: SwarmTools = {
      ...emptySwarm(),
      submit: async (drafts, key) => {
        submitted.push({ tasks: drafts, key });
        return drafts.map(({ id }) => id);
      },
    };
    const bench = await openBench(tools, { swarm });
    return { submitted, outcome: await bench.use('task_submit', { tasks }) };
  }

  test('submits tasks under a key that a repeated turn uses again', async () => {
    const { submitted, outcome } = await submitting(undefined, [
      { id: 'a', prompt: 'prune' },
      { id: 'b', title: 'B', prompt: 'water', depends_on: ['a'], requires: ['roses'], priority: 'high' },
    ]);
    expect(outcome).toEqual({ kind: 'done', text: 'submitted: a, b' });
    expect(submitted).toEqual([
      {
        key: 'roses/1/0',
        tasks: [
          { id: 'a', prompt: 'prune' },
          { id: 'b', title: 'B', prompt: 'water', dependsOn: ['a'], requires: ['roses'], priority: 'high' },
        ],
      },
    ]);
  });

  test.each([
    {
      why: 'a command from an agent without a shell',
      tools: undefined,
      tasks: [{ id: 'a', run: 'rm -rf .' }],
    },
    {
      why: 'a command from an agent with some commands',
      tools: 'Bash(git *)',
      tasks: [{ id: 'a', run: 'git log' }],
    },
    { why: 'a task without work', tools: undefined, tasks: [{ id: 'a' }] },
    { why: 'an invalid id', tools: undefined, tasks: [{ id: 'a b', prompt: 'x' }] },
    {
      why: 'too many',
      tools: undefined,
      tasks: Array.from({ length: MAX_TASKS_PER_SUBMISSION }, (_, at) => ({ id: `t${at}`, prompt: 'x' })),
    },
  ])('refuses $why', async ({ tools, tasks }) => {
    const { submitted, outcome } = await submitting(tools, tasks);
    expect(outcome.kind).toBe('refused');
    expect(submitted).toEqual([]);
  });

  test('accepts a command from an agent with the whole shell', async () => {
    const { submitted } = await submitting('Bash', [{ id: 'a', run: 'true' }]);
    expect(submitted).toHaveLength(1);
  });
});

test('notes, reservations and releases go to the swarm', async () => {
  const calls: unknown[] = [];
  const swarm: SwarmTools = {
    ...emptySwarm(),
    note: async (text) => void calls.push(['note', text]),
    reserve: async (paths, mode) => {
      calls.push(['reserve', paths, mode]);
      return 'r-9';
    },
    release: async (id) => void calls.push(['release', id]),
  };
  const bench = await openBench(undefined, { swarm });
  expect(await bench.use('task_note', { text: 'half done' })).toEqual({ kind: 'done', text: 'note added' });
  expect(await bench.use('reserve_files', { paths: ['a/**'] })).toEqual({
    kind: 'done',
    text: 'reserved as r-9',
  });
  expect(await bench.use('reserve_files', { paths: ['b'], mode: 'shared' })).toMatchObject({ kind: 'done' });
  expect(await bench.use('release_files', { reservation_id: 'r-9' })).toEqual({
    kind: 'done',
    text: 'released',
  });
  expect(calls).toEqual([
    ['note', 'half done'],
    ['reserve', ['a/**'], 'exclusive'],
    ['reserve', ['b'], 'shared'],
    ['release', 'r-9'],
  ]);
});

test('the model gets the refusals of the swarm with their remedy', async () => {
  const reserve = () => Promise.reject(new SwarmError('RESERVED', 'a/** overlaps a/b, reserved (exclusive) by b-1'));
  const bench = await openBench(undefined, { swarm: { ...emptySwarm(), reserve } });
  expect(await bench.use('reserve_files', { paths: ['a/**'] })).toEqual({
    kind: 'refused',
    text: 'a/** overlaps a/b, reserved (exclusive) by b-1',
  });
});
