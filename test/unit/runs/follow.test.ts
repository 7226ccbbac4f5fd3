import { setImmediate as turn } from 'node:timers/promises';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { RunFollower } from '../../../src/runs/follow.ts';
import type { ClusterClient } from '../../../src/swarm/client/client.ts';
import type { Notice } from '../../../src/swarm/port.ts';
import type { TaskJson, TaskState } from '../../../src/tasks/task.ts';

function task(id: string, state: TaskState): TaskJson {
  return {
    id,
    title: id,
    source: null,
    state,
    agent: null,
    attempts: 1,
    failures: 0,
    losses: 0,
    fence: null,
    exitCode: null,
    startedAt: null,
    endedAt: null,
    output: '',
    reason: '',
    notBefore: null,
    priority: 'normal',
    requires: [],
    dependsOn: [],
    hooks: [],
    notes: [],
    submittedIndex: 1,
    finishedIndex: null,
    code: null,
    usage: null,
    turn: null,
    branch: null,
    commit: null,
    merged: false,
    verified: false,
  };
}

const OPEN = { budget: { maxTokens: null, maxCostUsd: null, exhausted: null } };

const completed = (id: string): Notice => ({
  type: 'applied',
  index: 9,
  events: [],
  tasks: [task(id, 'completed')],
});

const TASKS = [
  { id: 'one', dependsOn: [] },
  { id: 'two', dependsOn: [] },
];

/** A session whose list of tasks is answered by `answer`, which may let notices overtake it. */
function sessionWith(
  answer: (session: RunFollower) => readonly TaskJson[] | Promise<readonly TaskJson[]>,
  tasks: readonly Partial<TaskJson>[] = TASKS,
  more: { readonly isAttended?: boolean } = {},
): RunFollower {
  const client: Pick<ClusterClient, 'execute' | 'query' | 'watch'> = {
    watch: async () => undefined,
    execute: async () => ({ repeated: false }) as never,
    query: async ({ kind }) => (kind === 'overview' ? OPEN : answer(session)) as never,
  };
  const order = {
    key: 'run',
    taskFile: 'tasks.yaml',
    tasks: tasks as never,
  };
  const session: RunFollower = new RunFollower({ client, order, onEvent: () => undefined, voters: ['n1'], ...more });
  return session;
}

test('a notice that overtakes the list it belongs behind is not undone by it', async () => {
  const session = sessionWith((self) => {
    // One frame carried both: the list was put together before the last task was completed.
    const list = [task('one', 'completed'), task('two', 'running')];
    self.onNotice(completed('two'));
    return list;
  });
  let isSettled = false;
  void session.settled.then(() => {
    isSettled = true;
  });
  await session.start();
  await Promise.resolve();
  expect(isSettled).toBe(true);
});

test('a notice from before a reconnection does not undo the list from after it', async () => {
  const list = [task('one', 'completed'), task('two', 'running')];
  let isReconnected = false;
  const session = sessionWith(async (self) => {
    if (isReconnected) return list;
    isReconnected = true;
    self.onNotice({ type: 'applied', index: 3, events: [], tasks: [task('one', 'running')] });
    self.onReconnected();
    // The first query is repeated after a pause, so the second is answered before it.
    await turn();
    return list;
  });
  let isSettled = false;
  void session.settled.then(() => {
    isSettled = true;
  });
  await session.start();
  session.onNotice(completed('two'));
  await turn();
  expect(isSettled).toBe(true);
});

test('a run is not over before its last task is', async () => {
  const session = sessionWith(() => [task('one', 'completed'), task('two', 'running')]);
  let isSettled = false;
  void session.settled.then(() => {
    isSettled = true;
  });
  await session.start();
  await Promise.resolve();
  expect(isSettled).toBe(false);
  session.onNotice(completed('two'));
  await session.settled;
});

test('a run whose budget is used up is over when nothing is at work any more', async () => {
  const session = sessionWith(() => [task('one', 'running'), task('two', 'queued')]);
  let isSettled = false;
  void session.settled.then(() => {
    isSettled = true;
  });
  await session.start();
  const events = [{ type: 'budget', exhausted: 'all is spent' }] as const;
  session.onNotice({ type: 'applied', index: 8, events, tasks: [] });
  await Promise.resolve();
  expect([isSettled, session.exhausted]).toEqual([false, 'all is spent']);
  session.onNotice(completed('one'));
  await session.settled;
});

test('a run is over when all that is left needs a task that waits for a person', async () => {
  const tasks = [
    { id: 'one', dependsOn: [] },
    { id: 'two', dependsOn: ['one'] },
    { id: 'three', dependsOn: ['two'] },
  ];
  const session = sessionWith(() => [task('one', 'running'), task('two', 'queued'), task('three', 'queued')], tasks);
  let isSettled = false;
  void session.settled.then(() => {
    isSettled = true;
  });
  await session.start();
  await Promise.resolve();
  expect(isSettled).toBe(false);
  session.onNotice({ type: 'applied', index: 9, events: [], tasks: [task('one', 'parked')] });
  await session.settled;
});

describe('when a login has expired and no task can begin', () => {
  const hold = { code: 'LOGIN', until: 1, reason: 'log in with "claude login"' } as const;
  const expired: Notice = {
    type: 'applied',
    index: 9,
    events: [{ type: 'account', account: 'claude-code@host', hold }],
    tasks: [],
  };

  test.each([
    { why: 'ends without a terminal', other: 'completed', isAttended: false, ends: true },
    { why: 'waits for the person at a terminal', other: 'completed', isAttended: true, ends: false },
    { why: 'goes on while another account works', other: 'running', isAttended: false, ends: false },
  ] as const)('a run $why', async ({ ends, isAttended, other }) => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const session = sessionWith(() => [task('one', 'queued'), task('two', other)], TASKS, { isAttended });
    let isSettled = false;
    void session.settled.then(() => {
      isSettled = true;
    });
    await session.start();
    session.onNotice(expired);
    await vi.advanceTimersByTimeAsync(60_000);
    expect(isSettled).toBe(ends);
  });
});
