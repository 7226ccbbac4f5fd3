import { setImmediate as turn } from 'node:timers/promises';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { SwarmError } from '#base/errors/errors.ts';
import { systemClock } from '#base/time/clock.ts';
import { gateOfSubmission } from '#domain/task/submission-gate.ts';
import { bareId, renameTask } from '#domain/task/task-id.ts';
import { toJson } from '#domain/task/task-json.ts';
import { NO_USAGE } from '#domain/task/usage.ts';
import { RunMonitor } from '#runs/host/monitor.ts';
import type { RunEvent } from '#runs/record/events.ts';
import { noticeOfRun } from '#swarm/client/run-view.ts';
import type { Notice } from '#swarm/port.ts';
import { overviewOf } from '#swarm/server/queries.ts';
import { Log } from '../../../support/domain/log.ts';
import { ReserveLog } from '../../../support/domain/reserve-log.ts';

type Command = Parameters<Log['apply']>[0];

/** A monitor of the run `r` in a real state machine. The test decides when notices and task lists arrive. */
async function followed(tasks: readonly Record<string, unknown>[], options: { readonly isAttended?: boolean } = {}) {
  const log = new Log();
  log.ok({ kind: 'raise-level', level: 6 });
  const held = log.ok({ kind: 'start-run', key: 'k', name: 'r', plan: { settings: '{}' }, maxTokens: 10 });
  log.submit(...tasks);
  /** Applies a command, and returns its notice without delivering it. */
  const apply = (command: Command): Notice => {
    const { events, result } = log.apply(command);
    if (!result.ok) throw new SwarmError(result.code, result.message);
    const changed = events.flatMap((event) => (event.type === 'task' ? [toJson(log.task(event.taskId))] : []));
    return (
      noticeOfRun('r', { type: 'applied', index: log.index, events, tasks: changed }) ?? { type: 'restored', index: 0 }
    );
  };
  const hooks = { afterList: (): unknown => undefined };
  const client = {
    execute: async (command: Command) => monitor.onNotice(apply(command)),
    async query({ kind }: { readonly kind: string }) {
      if (kind !== 'tasks') return kind === 'runs' ? log.machine.describeRuns() : overviewOf(log.machine, log.at);
      const list = log.machine.tasksOfRun('r').map((task) => renameTask(toJson(task), bareId));
      await hooks.afterList();
      return list;
    },
  };
  const events: RunEvent[] = [];
  const monitor = new RunMonitor({
    clock: systemClock,
    client: client as never,
    key: 'k',
    onEvent: (event) => events.push(event),
    ...options,
  });
  const seen = { isSettled: false };
  void monitor.settled.then(() => {
    seen.isSettled = true;
  });
  await monitor.begin(held);
  const phase = () => log.machine.runs.get('r')?.phase;
  const completion = (id: string, more = {}): Command => ({
    kind: 'complete',
    taskId: id,
    fence: log.task(id).attempts ? fenceOf(id) : log.claim(id),
    ...more,
  });
  const fenceOf = (id: string) => toJson(log.task(id)).fence;
  return { apply, completion, events, monitor, hooks, log, phase, seen, send: client.execute };
}

const TWO = [{ id: 'r/one' }, { id: 'r/two' }];

test('a run is closed after its last task, and not before', async () => {
  const { completion, monitor, phase, seen, send } = await followed(TWO);
  await monitor.follow();
  await send(completion('r/one'));
  await turn();
  expect([seen.isSettled, phase()]).toEqual([false, 'running']);
  await send(completion('r/two'));
  await monitor.settled;
  expect(phase()).toBe('landing');
});

test('a task that is added before the monitor has heard of it keeps the run open', async () => {
  const { apply, completion, monitor, log, phase, seen, send } = await followed([{ id: 'r/one' }]);
  await monitor.follow();
  const last = apply(completion('r/one'));
  log.submit('r/added');
  monitor.onNotice(last);
  await turn();
  expect([seen.isSettled, phase()]).toEqual([false, 'running']);
  await send(completion('r/added'));
  await monitor.settled;
  expect(phase()).toBe('landing');
});

test('a large submission that is still arriving keeps the run open', async () => {
  const { completion, monitor, log, phase, send } = await followed([{ id: 'r/one' }]);
  await monitor.follow();
  await send({ kind: 'submit', key: 'large', tasks: [{ id: 'r/added', gate: gateOfSubmission('large') }] });
  await send(completion('r/one'));
  await turn();
  expect([phase(), log.code({ kind: 'close-run', runId: 'r', fence: 2 })]).toEqual(['running', 'WRONG_STATE']);
});

test('a notice that overtakes an older task list is not undone by it', async () => {
  const { completion, monitor, hooks, log, phase, send } = await followed([{ id: 'r/one' }]);
  log.claim('r/one');
  hooks.afterList = () => send(completion('r/one'));
  await monitor.follow();
  await monitor.settled;
  expect(phase()).toBe('landing');
});

test('a notice from before a reconnection does not undo the list from after it', async () => {
  const { apply, completion, monitor, hooks, phase, send } = await followed(TWO);
  hooks.afterList = async () => {
    hooks.afterList = () => undefined;
    await send({ kind: 'claim', requestId: 'a', claimant: { id: 'c', capabilities: [] }, taskId: 'r/one' });
    apply(completion('r/one'));
    monitor.onReconnected();
    // The first query is repeated after a pause, so the second is answered before it.
    await turn();
  };
  await monitor.follow();
  await send(completion('r/two'));
  await monitor.settled;
  expect(phase()).toBe('landing');
});

test('a run whose budget is used up stops when no task is running', async () => {
  const { completion, monitor, log, phase, seen, send } = await followed([...TWO, { id: 'r/three' }]);
  log.claim('r/two');
  await monitor.follow();
  await send(completion('r/one', { usage: { ...NO_USAGE, inputTokens: 10 } }));
  await turn();
  expect(seen.isSettled).toBe(false);
  await send(completion('r/two'));
  await monitor.settled;
  expect([phase(), log.state('r/three')]).toEqual(['stopped', 'queued']);
});

test('a budget that is used up while the host catches up stops the run', async () => {
  const { completion, monitor, hooks, phase, send } = await followed(TWO);
  hooks.afterList = () => send(completion('r/one', { usage: { ...NO_USAGE, inputTokens: 10 } }));
  await monitor.follow();
  await turn();
  expect(phase()).toBe('stopped');
});

test('a run stops when all remaining tasks depend on one that needs review', async () => {
  const { monitor, log, send } = await followed([{ id: 'r/one' }, { id: 'r/two', dependsOn: ['r/one'] }]);
  await monitor.follow();
  await send({ kind: 'fail', taskId: 'r/one', fence: log.claim('r/one'), reason: 'which one?', next: 'park' });
  await monitor.settled;
  expect(log.machine.describeRuns()).toMatchObject([{ state: 'needs-review' }]);
});

test('a run that was cancelled while the connection was down settles after the reconnection', async () => {
  const { apply, monitor, phase } = await followed(TWO);
  await monitor.follow();
  apply({ kind: 'cancel-run', runId: 'r' });
  monitor.onReconnected();
  await monitor.settled;
  expect(phase()).toBe('cancelled');
});

test('only new events of its own workers are reported', async () => {
  const { events, monitor, send } = await followed(TWO);
  const worker = { kind: 'register', agent: 'a', capabilities: [], capacity: 1, life: 'first' } as const;
  const replayed = { type: 'instance', instanceId: 'earlier', change: 'registered', runKey: 'k' } as const;
  monitor.onNotice({ type: 'applied', index: 1, events: [replayed], tasks: [] });
  await send({ ...worker, instanceId: 'other', runKey: 'another' });
  await send({ ...worker, instanceId: 'own', runKey: 'k' });
  const reported = events.flatMap((event) =>
    event.type === 'notice' && 'events' in event.notice ? event.notice.events : [],
  );
  expect(reported).toMatchObject([{ instanceId: 'own' }]);
});

describe('when a login has expired and no task can start', () => {
  const onHold = (account: string, code: 'LOGIN' | 'USAGE_LIMIT'): Notice => ({
    type: 'applied',
    index: 99,
    events: [{ type: 'account', account, hold: { code, until: Date.UTC(2100, 0), reason: 'why' } }],
    tasks: [],
  });

  test.each([
    { why: 'ends without a terminal', ends: true },
    { why: 'waits for the user at a terminal', isAttended: true, ends: false },
    { why: 'continues while another account works', other: 'works', ends: false },
    { why: 'continues if another account has done the task', other: 'is done', ends: false },
    { why: 'waits for the usage limit of another account', other: 'has a limit', ends: false },
  ])('a run $why', async ({ ends, isAttended = false, other }) => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const { monitor, log, seen } = await followed(TWO, { isAttended });
    const hold = { code: 'LOGIN', until: 1, reason: 'log in with "claude login"' };
    log.ok({ kind: 'release', taskId: 'r/one', fence: log.claim('r/one'), hold });
    if (other === 'works') log.claim('r/two');
    if (other === 'is done') log.ok({ kind: 'complete', taskId: 'r/one', fence: log.claim('r/one') });
    await monitor.follow();
    if (other === 'has a limit') monitor.onNotice(onHold('codex@host', 'USAGE_LIMIT'));
    monitor.onNotice(onHold('claude-code@host', 'LOGIN'));
    await vi.advanceTimersByTimeAsync(60_000);
    expect(seen.isSettled).toBe(ends);
  });
});

test('a run that has only its reserve left waits for its tester, and is closed at the limit', async () => {
  const log = new ReserveLog().reachReserve();
  log.addCheck();
  const answers = {
    overview: () => overviewOf(log.machine, log.at),
    runs: () => log.machine.describeRuns(),
    tasks: () => log.machine.tasksOfRun('r').map(toJson),
  };
  const execute = vi.fn(async (command: Command) => log.ok(command));
  const client = { execute, query: async ({ kind }: { readonly kind: keyof typeof answers }) => answers[kind]() };
  const monitor = new RunMonitor({ clock: systemClock, client: client as never, key: 'key-r', onEvent: vi.fn() });
  await monitor.begin(log.hosted);
  await monitor.follow();
  await turn();
  expect(execute).not.toHaveBeenCalled();
  const { events } = log.apply({ kind: 'configure', runId: 'r', maxTokens: 900 });
  monitor.onNotice({ type: 'applied', index: log.index, events, tasks: [] });
  await monitor.settled;
  expect(log.run('r').state).toBe('interrupted');
});
