import { once } from 'node:events';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { type ErrorCode, SwarmError } from '#base/errors/errors.ts';
import { DEFAULT_LEASE_MS } from '#base/limits/tasks.ts';
import type { Clock } from '#base/time/clock.ts';
import { systemClock } from '#base/time/clock.ts';
import { encodeEnvelope } from '#domain/commands/codec.ts';
import type { TaskCommand } from '#domain/commands/command.ts';
import { LATEST_LEVEL } from '#domain/commands/level.ts';
import type { AttemptOutcome } from '#work/attempt/outcome.ts';
import { Worker } from '#work/attempt/worker/worker.ts';
import { Log } from '../../../../support/domain/log.ts';

/** A worker whose registrations get these answers in turn. */
function workerWithAnswers(...answers: readonly (ErrorCode | 'welcome')[]) {
  const left = [...answers];
  const troubles: string[] = [];
  let asked = 0;
  let turns = 0;
  const worker = new Worker({
    instanceId: 'a',
    agent: 'gardener',
    capabilities: [],
    capacity: 1,
    life: 'first',
    machine: new Log().machine,
    session: {
      async execute() {
        asked += 1;
        setImmediate(() => {
          turns += 1;
        });
        const answer = left.shift() ?? 'welcome';
        if (answer !== 'welcome') throw new SwarmError(answer, 'not now');
        return {} as never;
      },
    },
    runAttempt: () => Promise.reject(new Error('nothing to do')),
    onTrouble: (error) => troubles.push((error as SwarmError).code),
  });
  return { worker, troubles, asked: () => asked, turns: () => turns };
}

describe('a worker that cannot register', () => {
  test('repeats it without blocking the event loop', async () => {
    const { worker, troubles, asked, turns } = workerWithAnswers('NO_QUORUM', 'LIMIT_EXCEEDED');
    await worker.join();
    expect({ asked: asked(), turns: turns() }).toEqual({ asked: 3, turns: 2 });
    expect(troubles).toEqual(['NO_QUORUM', 'LIMIT_EXCEEDED']);
  });

  test('gives up when its node has stopped', async () => {
    const { worker, asked } = workerWithAnswers('STOPPED', 'STOPPED');
    await worker.join();
    expect(asked()).toBe(1);
  });
});

const DONE: AttemptOutcome = { kind: 'completed' };

test('a worker registers again if a snapshot hides both its registration and its removal', async () => {
  const { worker, asked } = workerWithAnswers();
  worker.onRestored();
  expect(asked()).toBe(0);
  await worker.join();
  worker.onRestored();
  expect(asked()).toBe(2);
});

/** A worker and its log, which it cannot reach with the first commands of the kinds in `refused`. */
async function employ(
  runAttempt: (taskId: string, signal: AbortSignal) => Promise<AttemptOutcome>,
  refused: TaskCommand['kind'][] = [],
  { clock = systemClock, onAsked = () => undefined }: { clock?: Clock; onAsked?(kind: string): void } = {},
) {
  const log = new Log();
  log.ok({ kind: 'raise-level', level: LATEST_LEVEL });
  const asked: TaskCommand[] = [];
  let onCompleted = (): void => undefined;
  const completed = new Promise<void>((resolve) => {
    onCompleted = resolve;
  });
  const execute = async (command: TaskCommand) => {
    asked.push(command);
    onAsked(command.kind);
    const at = refused.indexOf(command.kind);
    if (at >= 0) refused.splice(at, 1);
    if (at >= 0) throw new SwarmError('NO_QUORUM', 'the others are asleep');
    const { result, events } = log.append(encodeEnvelope({ at: 1, body: command }));
    worker.onApplied(events);
    if (!result.ok) throw new SwarmError(result.code, result.message);
    if (command.kind === 'complete') onCompleted();
    return result.value as never;
  };
  const worker: Worker = new Worker({
    instanceId: 'w',
    agent: 'any',
    capabilities: [],
    capacity: 10,
    life: 'first',
    machine: log.machine,
    clock,
    session: { execute },
    runAttempt: ({ record, signal }) => runAttempt(record.id, signal),
    onTrouble: () => undefined,
  });
  await worker.join();
  const assign = (taskId: string): void => {
    log.submit(taskId);
    worker.onApplied(log.apply({ kind: 'assign', assignments: [{ taskId, instanceId: 'w' }] }).events);
  };
  return { asked, assign, completed, log, worker };
}

test('a long task is renewed in time, however many short ones begin meanwhile', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const forever = new Promise<AttemptOutcome>(() => undefined);
  const { asked, assign, log } = await employ(async (id) => (id === 'long' ? forever : DONE));
  assign('long');
  for (let short = 0; short < 10; short++) {
    assign(`short-${short}`);
    await vi.advanceTimersByTimeAsync(DEFAULT_LEASE_MS / 10);
  }
  expect(log.state('short-9')).toBe('completed');
  const renewals = asked.filter(({ kind }) => kind === 'renew');
  expect(renewals.length).toBeGreaterThanOrEqual(3);
});

test('a task that a stopping worker hands back is not assigned to it again', async () => {
  const handedBack = { kind: 'handed-back', reason: 'stopping' } as const;
  const untilStopped = (_id: string, signal: AbortSignal): Promise<AttemptOutcome> =>
    signal.aborted ? Promise.resolve(handedBack) : once(signal, 'abort').then(() => handedBack);
  let planned: unknown;
  const { assign, log, worker } = await employ(untilStopped, [], {
    onAsked(kind) {
      if (kind === 'unregister') planned = log.machine.plan(log.at);
    },
  });
  assign('a');
  await worker.leave();
  expect(planned).toEqual([]);
  expect(log.machine.tasks.get('a')).toMatchObject({ attempts: 1, last: { outcome: 'released' } });
});

test('the end of an attempt is reported again until a majority has heard of it', async () => {
  const { asked, assign, completed, log } = await employ(async () => DONE, ['complete', 'complete']);
  assign('a');
  await completed;
  expect(log.state('a')).toBe('completed');
  expect(asked.filter(({ kind }) => kind === 'complete')).toHaveLength(3);
});

test('tasks that one command assigns to the same worker all begin', async () => {
  const begun: string[] = [];
  const { log, worker } = await employ(async (id) => {
    begun.push(id);
    return DONE;
  });
  log.submit('a');
  log.submit('b');
  const assignments = [
    { taskId: 'a', instanceId: 'w' },
    { taskId: 'b', instanceId: 'w' },
  ];
  worker.onApplied(log.apply({ kind: 'assign', assignments }).events);
  await vi.waitFor(() => expect([log.state('a'), log.state('b')]).toEqual(['completed', 'completed']));
  expect(begun).toEqual(['a', 'b']);
});

test('an attempt is told to stop as soon as the log has taken its task away', async () => {
  const begun: AbortSignal[] = [];
  const { assign, log, worker } = await employ((_, signal) => {
    begun.push(signal);
    return new Promise((resolve) => signal.addEventListener('abort', () => resolve({ kind: 'lost' })));
  });
  assign('a');
  await vi.waitFor(() => expect(begun).toHaveLength(1));
  worker.onApplied(log.apply({ kind: 'cancel', taskId: 'a' }).events);
  expect(begun[0]?.reason).toBe('lost');
});

test('a task begins also when a snapshot replaced the entry that assigned it', async () => {
  const { asked, completed, log, worker } = await employ(async () => DONE);
  log.submit('a');
  log.ok({ kind: 'assign', assignments: [{ taskId: 'a', instanceId: 'w' }] });
  worker.onRestored();
  expect(asked.at(-1)).toMatchObject({ kind: 'start', taskId: 'a' });
  await completed;
  expect(log.state('a')).toBe('completed');
});

test('an instance begins the task that came with the end of the last one, without another entry', async () => {
  const begun: string[] = [];
  const { asked, assign, log } = await employ(async (id) => {
    begun.push(id);
    return DONE;
  });
  log.submit('b', 'c');
  assign('a');
  await vi.waitFor(() => expect(log.state('c')).toBe('completed'));
  expect(begun).toEqual(['a', 'b', 'c']);
  expect(asked.map(({ kind }) => kind)).toEqual(['register', 'start', 'complete', 'complete', 'complete']);
});

test('an instance that heard late of its next task asks whether it still has it', async () => {
  let ask = (): void => undefined;
  const clock = { ...systemClock, sleptMs: () => sleptMs };
  let sleptMs = 0;
  const { asked, assign, log } = await employ(async () => DONE, [], {
    clock,
    onAsked: (kind) => {
      if (kind === 'complete') ask();
    },
  });
  log.submit('b');
  ask = () => {
    sleptMs += 60_000;
  };
  assign('a');
  await vi.waitFor(() => expect(log.state('b')).toBe('completed'));
  expect(asked.map(({ kind }) => kind)).toEqual(['register', 'start', 'complete', 'start', 'complete']);
});
