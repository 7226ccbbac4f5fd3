import { describe, expect, test } from 'vitest';
import { TaskMachine } from '#domain/machine/machine.ts';
import { spendingOf, spendingOfSwarm } from '#domain/run/spending.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { toJson } from '#domain/task/task-json.ts';
import { addUsage, NO_USAGE, type Usage } from '#domain/task/usage.ts';
import { Log } from '../../../support/domain/log.ts';

const used = (tokens: number, model?: string): Usage => ({
  ...NO_USAGE,
  inputTokens: tokens,
  costMicros: tokens,
  ...(model === undefined ? {} : { model }),
});

/** A task that was lost by its first worker, failed at the second, and is completed by the third. */
function busyLog({ level }: { readonly level: number }): Log {
  const log = new Log();
  log.ok({ kind: 'raise-level', level });
  log.submit('a');
  const named = (model: string): string | undefined => (level < 5 ? undefined : model);
  const first = { taskId: 'a', fence: log.claim('a', 'w1') };
  log.ok({ kind: 'save-turn', ...first, turn: 1, usage: used(1, named('large')) });
  log.at += 10;
  log.ok({ kind: 'expire', ...first, renewedAt: log.index });
  log.at += 10;
  const second = { taskId: 'a', fence: log.claim('a', 'w2') };
  log.ok({ kind: 'fail', ...second, reason: 'no', code: 'TIRED', usage: used(10, named('small')) });
  log.at += 100_000;
  const third = { taskId: 'a', fence: log.claim('a', 'w3') };
  log.ok({ kind: 'save-turn', ...third, turn: 1, usage: used(100, named('large')) });
  return log;
}

describe('the history of a task', () => {
  test('keeps an attempt that asked a question as parked, also after a retry', () => {
    const log = new Log();
    log.ok({ kind: 'raise-level', level: 5 });
    log.submit('a');
    log.ok({ kind: 'fail', taskId: 'a', fence: log.claim('a', 'w1'), reason: 'Why?', code: 'QUESTION', next: 'park' });
    log.ok({ kind: 'retry', taskId: 'a' });
    log.claim('a', 'w2');
    expect(toJson(log.task('a')).history?.map(({ outcome }) => outcome)).toEqual(['parked', null]);
  });

  test('has every attempt with its worker, times, outcome and usage', () => {
    const log = busyLog({ level: 5 });
    const begun = 1_000_000;
    expect(toJson(log.task('a'))).toMatchObject({
      submittedAt: begun,
      history: [
        { agent: 'w1', outcome: 'lost', startedAt: begun, endedAt: begun + 10, code: null, usage: used(1, 'large') },
        { agent: 'w2', outcome: 'failed', startedAt: begun + 20, code: 'TIRED', usage: used(10, 'small') },
        { agent: 'w3', outcome: null, startedAt: begun + 100_020, endedAt: null, usage: used(100, 'large') },
      ],
    });
    log.ok({ kind: 'complete', taskId: 'a', fence: toJson(log.task('a')).fence ?? 0, usage: used(200, 'large') });
    const { history = [] } = toJson(log.task('a'));
    expect(history.map(({ outcome }) => outcome)).toEqual(['lost', 'failed', 'completed']);
    expect(history.at(-1)).toMatchObject({ usage: used(200, 'large'), endedAt: log.at });
  });

  test('survives a snapshot', () => {
    const { machine } = busyLog({ level: 5 });
    const copy = new TaskMachine();
    const restoration = copy.restore();
    for (const piece of { [Symbol.iterator]: () => machine.capture() }) restoration.add(piece);
    restoration.finish();
    expect([...copy.tasks.values()].map(toJson)).toEqual([...machine.tasks.values()].map(toJson));
  });

  test('is kept from level 5 on: members of older releases have another state', () => {
    const log = busyLog({ level: 4 });
    expect(log.task('a')).not.toHaveProperty('earlier');
    expect(toJson(log.task('a')).history?.map(({ agent }) => agent)).toEqual(['w2', 'w3']);
  });
});

describe('spending', () => {
  test('is told by attempt, and adds up to what the task and the swarm have used', () => {
    const { machine } = busyLog({ level: 5 });
    const tasks = [...machine.tasks.values()].map(toJson);
    const spending = spendingOfSwarm(tasks, addUsage(machine.usage, used(1_000)));
    expect(spending.map(({ task, agent, model, usage }) => [task, agent, model, usage.inputTokens])).toEqual([
      [null, null, null, 1_000],
      ['a', 'w1', 'large', 1],
      ['a', 'w2', 'small', 10],
      ['a', 'w3', 'large', 100],
    ]);
  });

  test('of attempts that the log does not keep has no agent', () => {
    const [task] = [...busyLog({ level: 4 }).machine.tasks.values()].map(toJson);
    expect(spendingOf(task as TaskJson).map(({ agent, usage }) => [agent, usage.inputTokens])).toEqual([
      [null, 11],
      ['w3', 100],
    ]);
  });

  test('of a task as the first release answers is that of its latest agent', () => {
    const { history: _history, ...task } = toJson(busyLog({ level: 5 }).task('a'));
    expect(spendingOf(task).map(({ agent, usage }) => [agent, usage.inputTokens])).toEqual([['w3', 111]]);
  });
});
