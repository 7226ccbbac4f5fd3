import { describe, expect, test } from 'vitest';
import {
  MAX_ENDED_RUN_CHARS,
  MAX_ENDED_RUN_TASKS,
  MAX_ENDED_RUNS,
  MAX_OUTPUT_CHARS,
  MAX_TASKS_PER_SUBMISSION,
  MAX_UNFINISHED_RUNS,
} from '#base/limits/tasks.ts';
import type { RunFence } from '#domain/commands/command.ts';
import { RULE_LEVELS } from '#domain/commands/level-rules.ts';
import type { RunState } from '#domain/run/run.ts';
import type { RunPhase } from '#domain/run/run-record.ts';
import { NO_USAGE } from '#domain/task/usage.ts';
import { bytesOf, iterated, Log, restored } from '../../../support/domain/log.ts';
import { PLAN, RunLog } from '../../../support/domain/run-log.ts';

type Command = Parameters<Log['apply']>[0];

const tokens = (inputTokens: number) => ({ usage: { ...NO_USAGE, inputTokens } });

describe('start-run', () => {
  test('records the plan, and returns its log index as the fence', () => {
    const log = new RunLog();
    const plan = { file: '/p/plan.yaml', base: 'c'.repeat(40), into: 'main', settings: '{"agents":2}' };
    const { events, result } = log.apply({ kind: 'start-run', key: 'k', name: 'r', plan, maxCostMicros: 1_500_000 });
    expect(result).toEqual({ ok: true, value: { runId: 'r', fence: log.index } });
    expect(events).toEqual([{ type: 'run', runId: 'r', change: 'running' }]);
    expect(log.run('r')).toMatchObject({
      ...plan,
      id: 'r',
      key: 'k',
      state: 'running',
      branch: 'raft/r/result',
      budget: { maxTokens: null, maxCostUsd: 1.5, exhausted: null },
      result: null,
      createdAt: log.at,
      endedAt: null,
    });
  });

  test.each([
    { why: 'a free name', used: [], taken: [], runId: 'r' },
    { why: 'the name of another run', used: ['r'], taken: [], runId: 'r-2' },
    { why: 'a name that is taken outside the log', used: [], taken: ['r'], runId: 'r-2' },
    { why: 'the first free number', used: ['r', 'r-3'], taken: ['r-2'], runId: 'r-4' },
  ])('allocates the id: $why', ({ runId, taken, used }) => {
    const log = new RunLog();
    for (const name of used) log.enter(name, 'finished');
    expect(log.start('r', { key: 'new', taken }).runId).toBe(runId);
  });

  test('resumes the run with the same key: same id, new fence and plan, no pause, the same budget', () => {
    const log = new RunLog();
    const first = log.start('r', { maxTokens: 10 });
    const { createdAt } = log.run('r');
    log.ok({ kind: 'pause', runId: 'r' });
    log.ok({ kind: 'stop-run', ...first });
    log.at += 5;
    const second = log.start('other', { key: 'key-r', plan: { settings: 'new' } });
    expect(second).toEqual({ runId: 'r', fence: log.index });
    expect(log.run('r')).toMatchObject({ paused: null, settings: 'new', createdAt, budget: { maxTokens: 10 } });
    log.start('r', { maxTokens: null });
    expect([log.runIds, log.run('r').budget.maxTokens]).toEqual([['r'], null]);
  });

  test('is refused at the limit of unfinished runs, but resumes one of them', () => {
    const log = new RunLog();
    for (let at = 0; at < MAX_UNFINISHED_RUNS; at++) log.start(`r${at}`);
    const another = { kind: 'start-run', key: 'new', name: 'new', plan: PLAN } as const;
    expect(log.code(another)).toBe('LIMIT_EXCEEDED');
    expect(log.start('r0').runId).toBe('r0');
    log.ok({ kind: 'cancel-run', runId: 'r0' });
    expect(log.code(another)).toBe('ok');
  });
});

describe('a command for a run in each phase', () => {
  const PHASES: readonly RunPhase[] = ['running', 'stopped', 'landing', 'finished', 'cancelled'];
  const [WRONG, STALE] = ['WRONG_STATE', 'STALE_FENCE'];

  // An outcome is the next phase, or the code of the refusal. The only task is queued until the run lands or is cancelled.
  test.each<{ name: string; command(held: RunFence): Command; outcomes: readonly string[] }>([
    {
      name: 'start-run',
      command: () => ({ kind: 'start-run', key: 'key-r', name: 'r', plan: PLAN }),
      outcomes: ['running', 'running', 'running', WRONG, WRONG],
    },
    {
      name: 'close-run',
      command: (held) => ({ kind: 'close-run', ...held }),
      outcomes: [WRONG, STALE, 'landing', STALE, STALE],
    },
    {
      name: 'stop-run',
      command: (held) => ({ kind: 'stop-run', ...held }),
      outcomes: ['stopped', STALE, 'stopped', STALE, STALE],
    },
    {
      name: 'finish-run',
      command: (held) => ({ kind: 'finish-run', ...held }),
      outcomes: [WRONG, STALE, 'finished', STALE, STALE],
    },
    {
      name: 'cancel-run',
      command: ({ runId }) => ({ kind: 'cancel-run', runId }),
      outcomes: ['cancelled', 'cancelled', WRONG, WRONG, 'cancelled'],
    },
    { name: 'land-run', command: ({ runId }) => ({ kind: 'land-run', runId, result: {} }), outcomes: PHASES },
    {
      name: 'delete-run',
      command: ({ runId }) => ({ kind: 'delete-run', runId }),
      outcomes: [WRONG, 'gone', WRONG, 'gone', 'gone'],
    },
    {
      name: 'submit',
      command: () => ({ kind: 'submit', key: 'more', tasks: [{ id: 'r/b' }] }),
      outcomes: ['running', 'stopped', WRONG, WRONG, WRONG],
    },
    {
      name: 'revise',
      command: () => ({ kind: 'revise', task: { id: 'r/a', run: 'true' } }),
      outcomes: ['running', 'stopped', WRONG, WRONG, WRONG],
    },
  ])('$name', ({ command, outcomes }) => {
    const seen = PHASES.map((phase) => {
      const log = new RunLog();
      const { events, result } = log.apply(command(log.enter('r', phase)));
      if (result.ok) return log.machine.runs.get('r')?.phase ?? 'gone';
      expect([events, log.machine.runs.get('r')?.phase]).toEqual([[], phase]);
      return result.code;
    });
    expect(seen).toEqual(outcomes);
  });

  test.each(['close-run', 'stop-run', 'finish-run'] as const)('%s of an earlier host changes nothing', (kind) => {
    const log = new RunLog();
    const earlier = log.enter('r', 'landing');
    log.ok({ kind: 'close-run', ...log.start('r') });
    const before = log.run('r');
    expect(log.apply({ kind, ...earlier })).toMatchObject({ result: { code: 'STALE_FENCE' }, events: [] });
    expect(log.run('r')).toEqual(before);
  });

  test.each<Command>([
    { kind: 'close-run', runId: 'x', fence: 2 },
    { kind: 'stop-run', runId: 'x', fence: 2 },
    { kind: 'finish-run', runId: 'x', fence: 2 },
    { kind: 'cancel-run', runId: 'x' },
    { kind: 'land-run', runId: 'x', result: {} },
    { kind: 'delete-run', runId: 'x' },
    { kind: 'pause', runId: 'x' },
    { kind: 'resume', runId: 'x' },
    { kind: 'configure', runId: 'x', maxTokens: 1 },
    { kind: 'submit', key: 'k', tasks: [{ id: 'x/a' }] },
  ])('$kind names an unknown run', (command) => {
    const log = new RunLog();
    log.start('r');
    expect(log.code(command)).toBe('UNKNOWN_RUN');
  });
});

describe('close-run', () => {
  const end = (log: RunLog, next: 'final' | 'park') =>
    log.ok({ kind: 'fail', taskId: 'r/a', fence: log.claim('r/a'), reason: 'no', next });

  // The run has the tasks a, and b, which depends on a.
  test.each<{ why: string; prepare(log: RunLog): unknown; outcome: RunState | 'landing' | 'refused' }>([
    { why: 'a is ready', prepare: () => undefined, outcome: 'refused' },
    { why: 'a is running', prepare: (log) => log.claim('r/a'), outcome: 'refused' },
    { why: 'a pauses after a failure', prepare: (log) => log.failOnce('r/a'), outcome: 'refused' },
    { why: 'the run is paused', prepare: (log) => log.ok({ kind: 'pause', runId: 'r' }), outcome: 'refused' },
    { why: 'b became ready', prepare: (log) => log.complete('r/a'), outcome: 'refused' },
    {
      why: 'a task was added after the last completion',
      prepare: (log) => [log.complete('r/a'), log.complete('r/b'), log.submit('r/c')],
      outcome: 'refused',
    },
    {
      why: 'the budget is used up, and a is still running',
      prepare: (log) => log.ok({ kind: 'save-turn', taskId: 'r/a', fence: log.claim('r/a'), turn: 1, ...tokens(10) }),
      outcome: 'refused',
    },
    { why: 'the budget is used up', prepare: (log) => log.complete('r/a', tokens(10)), outcome: 'interrupted' },
    { why: 'a is parked, and b waits for it', prepare: (log) => end(log, 'park'), outcome: 'needs-review' },
    { why: 'a has failed, and blocks b', prepare: (log) => end(log, 'final'), outcome: 'needs-review' },
    { why: 'a was dropped', prepare: (log) => log.ok({ kind: 'cancel', taskId: 'r/a' }), outcome: 'landing' },
    {
      why: 'a has failed, and was dropped',
      prepare: (log) => [end(log, 'final'), log.ok({ kind: 'cancel', taskId: 'r/a' })],
      outcome: 'landing',
    },
    { why: 'all are completed', prepare: (log) => [log.complete('r/a'), log.complete('r/b')], outcome: 'landing' },
  ])('$why: $outcome', ({ outcome, prepare }) => {
    const log = new RunLog();
    const held = log.start('r', { maxTokens: 10 });
    log.enter('other', 'running');
    log.submit('r/a', { id: 'r/b', dependsOn: ['r/a'] });
    prepare(log);
    const code = log.code({ kind: 'close-run', ...held });
    const closed = log.machine.runs.get('r')?.phase === 'landing' ? 'landing' : log.run('r').state;
    expect(code === 'WRONG_STATE' ? 'refused' : closed).toBe(outcome);
  });
});

test('a failed task cannot be cancelled if it has no run, or its run has ended', () => {
  const log = new RunLog();
  log.enter('r', 'running');
  log.submit('alone');
  for (const taskId of ['r/a', 'alone'])
    log.ok({ kind: 'fail', taskId, fence: log.claim(taskId), reason: 'no', next: 'final' });
  log.ok({ kind: 'cancel-run', runId: 'r', reason: '' });
  for (const taskId of ['r/a', 'alone']) expect(log.code({ kind: 'cancel', taskId })).toBe('WRONG_STATE');
});

test('a stopped run records the attempts that were running, and needs review only while nothing else can start', () => {
  const log = new RunLog();
  const held = log.enter('r', 'running');
  const fence = log.claim('r/a');
  log.at += 7;
  log.ok({ kind: 'stop-run', ...held });
  expect(log.run('r')).toMatchObject({ state: 'interrupted', endedAt: log.at, settledIndex: 0 });
  log.ok({ kind: 'fail', taskId: 'r/a', fence, reason: 'no', next: 'park' });
  expect(log.run('r')).toMatchObject({ state: 'needs-review', settledIndex: log.index });
  log.ok({ kind: 'retry', taskId: 'r/a' });
  expect(log.run('r').state).toBe('interrupted');
});

test('cancel-run cancels the unfinished tasks of that run, and ends their reservations', () => {
  const log = new RunLog();
  log.enter('other', 'running');
  log.enter('r', 'running');
  log.submit({ id: 'r/waits', dependsOn: ['r/runs'] }, 'r/runs', { id: 'r/gated', gate: 'ci' }, 'a');
  log.complete('r/a');
  const task = { taskId: 'r/runs', fence: log.claim('r/runs') };
  log.ok({ kind: 'reserve', reservationId: 'x', holder: 'claimant', paths: ['src'], task });
  log.ok({ kind: 'cancel-run', runId: 'r', reason: 'wrong plan' });
  expect(Object.fromEntries([...log.machine.tasks.keys()].map((id) => [id, log.state(id)]))).toEqual({
    'other/a': 'queued',
    'r/a': 'completed',
    'r/waits': 'cancelled',
    'r/runs': 'cancelled',
    'r/gated': 'cancelled',
    a: 'queued',
  });
  expect([log.task('r/runs').reason, log.machine.reservations.size]).toEqual(['wrong plan', 0]);
  expect(log.code({ kind: 'complete', ...task })).toBe('STALE_FENCE');
  expect(log.code({ kind: 'retry', taskId: 'r/runs' })).toBe('WRONG_STATE');
});

test('land-run replaces the result of the previous attempt', () => {
  const log = new RunLog();
  log.enter('r', 'finished');
  log.ok({ kind: 'land-run', runId: 'r', result: { error: 'verify failed' } });
  expect(log.run('r').result).toEqual({ into: null, pullRequest: null, error: 'verify failed' });
  const { events } = log.apply({ kind: 'land-run', runId: 'r', result: { into: 'main' } });
  expect(log.run('r').result).toEqual({ into: 'main', pullRequest: null, error: null });
  expect(events).toEqual([{ type: 'run', runId: 'r', change: 'landed' }]);
});

test('delete-run removes the tasks with their leases and reservations, and frees the id', () => {
  const log = new RunLog();
  log.enter('other', 'running');
  const held = log.enter('r', 'running');
  const task = { taskId: 'r/a', fence: log.claim('r/a') };
  log.ok({ kind: 'reserve', reservationId: 'x', holder: 'claimant', paths: ['src'], task });
  log.ok({ kind: 'stop-run', ...held });
  log.ok({ kind: 'delete-run', runId: 'r' });
  const { machine } = log;
  expect([[...machine.tasks.keys()], machine.leased(), machine.reservations.size]).toEqual([['other/a'], [], 0]);
  expect(log.start('r', { key: 'new' }).runId).toBe('r');
  expect([machine.tasksOfRun('r'), log.run('r').counts.cancelled]).toEqual([[], 0]);
});

describe('the history', () => {
  const ids = (run: string, from: number, count: number) =>
    Array.from({ length: count }, (_, at) => `${run}/t${from + at}`);

  function cancelWith(log: RunLog, name: string, count: number): void {
    log.start(name);
    for (let from = 0; from < count; from += MAX_TASKS_PER_SUBMISSION) {
      log.submit(...ids(name, from, Math.min(MAX_TASKS_PER_SUBMISSION, count - from)));
    }
    log.ok({ kind: 'cancel-run', runId: name });
  }

  test('drops the run that ended first, with its tasks, and never an unfinished one', () => {
    const log = new RunLog();
    log.enter('stopped', 'stopped');
    log.enter('ends-late', 'running');
    for (let at = 0; at < MAX_ENDED_RUNS; at++) log.enter(`r${at}`, 'finished');
    expect(log.runIds).toHaveLength(MAX_ENDED_RUNS + 2);
    const { events } = log.apply({ kind: 'cancel-run', runId: 'ends-late' });
    expect(events.at(-1)).toEqual({ type: 'run', runId: 'r0', change: 'deleted' });
    expect(log.runIds.slice(0, 3)).toEqual(['stopped', 'ends-late', 'r1']);
    expect([log.machine.tasks.has('r0/a'), log.machine.tasks.size]).toEqual([false, MAX_ENDED_RUNS + 1]);
  });

  test('is limited in tasks, but keeps the latest run of any size', () => {
    const log = new RunLog();
    cancelWith(log, 'first', 1);
    cancelWith(log, 'second', MAX_ENDED_RUN_TASKS - 1);
    expect(log.runIds).toEqual(['first', 'second']);
    cancelWith(log, 'third', 1);
    expect(log.runIds).toEqual(['second', 'third']);
    cancelWith(log, 'large', MAX_ENDED_RUN_TASKS + 1);
    expect(log.runIds).toEqual(['large']);
  });

  test('is limited in text', () => {
    const log = new RunLog();
    log.enter('first', 'finished');
    log.start('wordy');
    const tasks = ids('wordy', 0, MAX_ENDED_RUN_CHARS / MAX_OUTPUT_CHARS + 1);
    log.submit(...tasks);
    for (const id of tasks) log.complete(id, { output: 'x'.repeat(MAX_OUTPUT_CHARS) });
    log.ok({ kind: 'cancel-run', runId: 'wordy' });
    expect(log.runIds).toEqual(['wordy']);
  });
});

describe('a run that adopts the tasks of an earlier release', () => {
  function adopted(): Log {
    const log = new Log();
    log.ok({ kind: 'raise-level', level: RULE_LEVELS.tasksInRuns - 1 });
    log.ok({ kind: 'configure', maxTokens: 100 });
    log.submit({ id: 'next', dependsOn: ['done'] }, 'done', 'held', 'broken', { id: 'after', dependsOn: ['broken'] });
    log.ok({ kind: 'complete', taskId: 'done', fence: log.claim('done'), output: 'kept', ...tokens(30) });
    log.ok({ kind: 'fail', taskId: 'broken', fence: log.claim('broken'), reason: 'no', next: 'final' });
    log.claim('held');
    log.ok({ kind: 'pause', reason: 'the run was interrupted' });
    log.ok({ kind: 'raise-level', level: RULE_LEVELS.tasksInRuns });
    log.ok({ kind: 'start-run', key: 'k', name: 'r', plan: PLAN, adopt: true });
    return log;
  }

  test('has their states, order, output, usage and budget, and no lease', () => {
    const log = adopted();
    expect([...log.machine.tasks.values()].map(({ id, phase }) => `${id} ${phase.state}`)).toEqual([
      'r/next queued',
      'r/done completed',
      'r/held queued',
      'r/broken failed',
      'r/after blocked',
    ]);
    expect(log.task('r/done').last?.output).toBe('kept');
    expect(log.machine.describeRuns()).toMatchObject([
      { usage: { inputTokens: 30 }, budget: { maxTokens: 100 }, counts: { queued: 2, completed: 1 }, paused: null },
    ]);
    expect([log.machine.usage.inputTokens, log.machine.usageWithoutRuns.inputTokens]).toEqual([30, 0]);
  });

  test('continues them, also from a snapshot', () => {
    const log = adopted();
    log.register('w', { runKey: 'k' });
    expect(log.ok({ kind: 'retry', taskId: 'after' }).taskIds).toEqual(['r/broken']);
    const copy = restored([...iterated(log.machine.capture())]);
    for (const machine of [log.machine, copy]) {
      expect(machine.plan(log.at).map(({ taskId }) => taskId)).toEqual(['r/next', 'r/held', 'r/broken']);
    }
    expect(bytesOf(copy)).toBe(bytesOf(log.machine));
  });

  test('adopts nothing when it is resumed', () => {
    const log = adopted();
    log.submit('later');
    log.ok({ kind: 'start-run', key: 'k', name: 'r', plan: PLAN, adopt: true });
    expect(log.task('later').runId).toBeUndefined();
  });
});

test.each<Command>([
  { kind: 'start-run', key: 'k', name: 'r', plan: PLAN },
  { kind: 'close-run', runId: 'r', fence: 1 },
  { kind: 'stop-run', runId: 'r', fence: 1 },
  { kind: 'finish-run', runId: 'r', fence: 1 },
  { kind: 'cancel-run', runId: 'r' },
  { kind: 'land-run', runId: 'r', result: {} },
  { kind: 'delete-run', runId: 'r' },
  { kind: 'pause', runId: 'r' },
  { kind: 'resume', runId: 'r' },
  { kind: 'configure', runId: 'r', maxTokens: 1 },
  { kind: 'claim', requestId: 'c', claimant: { id: 'c', capabilities: [] }, runId: 'r' },
  { kind: 'register', instanceId: 'w', agent: 'a', capabilities: [], capacity: 1, life: 'l', runKey: 'k' },
])('$kind for a run is ignored below level 6', (command) => {
  const log = new Log();
  log.ok({ kind: 'raise-level', level: RULE_LEVELS.tasksInRuns - 1 });
  expect(log.apply(command)).toMatchObject({ result: { code: 'MALFORMED' }, events: [] });
  log.ok({ kind: 'raise-level', level: RULE_LEVELS.tasksInRuns });
  expect(log.code(command)).not.toBe('MALFORMED');
});

test.each<{ why: string; one: Command; other: Command }>([
  {
    why: 'the plan',
    one: { kind: 'start-run', key: 'key-r', name: 'r', plan: { settings: 'one' } },
    other: { kind: 'start-run', key: 'key-r', name: 'r', plan: { settings: 'two' } },
  },
  {
    why: 'the budget',
    one: { kind: 'start-run', key: 'key-r', name: 'r', plan: PLAN, maxTokens: 1 },
    other: { kind: 'start-run', key: 'key-r', name: 'r', plan: PLAN, maxTokens: 2 },
  },
  {
    why: 'the result',
    one: { kind: 'land-run', runId: 'r', result: { into: 'one' } },
    other: { kind: 'land-run', runId: 'r', result: { into: 'two' } },
  },
  { why: 'the pause', one: { kind: 'pause', runId: 'r', reason: 'one' }, other: { kind: 'pause', runId: 'r' } },
])('the state hash covers $why of a run', ({ one, other }) => {
  const [left, right] = [new RunLog(), new RunLog()];
  for (const log of [left, right]) log.start('r');
  expect(left.apply(one).result).toEqual(right.apply(other).result);
  expect(left.machine.stateHash).not.toBe(right.machine.stateHash);
});

test.each([
  { why: 'the cause of a stop stays until the run is resumed', reason: 'limit reached', kept: 'limit reached' },
  { why: 'a wait ends with its host', reason: 'waiting out an outage (disk): full', kept: undefined },
])('report-run: $why', ({ kept, reason }) => {
  const log = new RunLog();
  log.ok({ kind: 'raise-level', level: 7 });
  const held = log.enter('r', 'running');
  log.ok({ kind: 'report-run', ...held, reason });
  expect(log.run('r').reason).toBe(reason);
  log.ok({ kind: 'stop-run', ...held });
  expect(log.run('r').reason).toBe(kept);
  log.start('r');
  expect(log.run('r').reason).toBeUndefined();
});
