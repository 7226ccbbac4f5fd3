import { describe, expect, test } from 'vitest';
import { WORKTREE_WORK } from '#domain/task/task.ts';
import { toJson } from '#domain/task/task-json.ts';
import { bytesOf, iterated, replay, restored } from '../../../support/domain/log.ts';
import { PLAN, RunLog } from '../../../support/domain/run-log.ts';

const IN_WORKTREE = { id: 'r/a', run: 'true', worktree: { run: 'r', base: 'a'.repeat(40), remote: 'origin' } };
const JOINED = { capabilities: [WORKTREE_WORK], machine: 'beta', isJoined: true };

function sharedRun(helpers?: 'joined' | 'all') {
  const log = new RunLog();
  log.ok({ kind: 'raise-level', level: 7 });
  const start = (host: string) => log.start('r', helpers && { plan: { ...PLAN, sharing: { host, helpers } } });
  return { log, start, held: start('alpha') };
}

const assignees = (log: RunLog): readonly string[] => log.machine.plan(log.at).map(({ instanceId }) => instanceId);

describe('the tasks of a run', () => {
  const standing = { capabilities: [WORKTREE_WORK], machine: 'alpha' };

  test.each([
    { why: 'stay with its workers without sharing', helpers: undefined, worker: JOINED, isTaken: false },
    { why: 'go to a joined member', helpers: 'joined', worker: JOINED, isTaken: true },
    { why: "skip the agents of the host's clone", helpers: 'joined', worker: standing, isTaken: false },
    { why: 'go to those too if the host has no workers', helpers: 'all', worker: standing, isTaken: true },
    { why: 'skip the workers of another run', helpers: 'all', worker: { ...JOINED, runKey: 'other' }, isTaken: false },
    {
      why: 'skip a member without the capability',
      helpers: 'all',
      worker: { ...JOINED, capabilities: [] },
      isTaken: false,
    },
  ] as const)('$why', ({ helpers, isTaken, worker }) => {
    const { log } = sharedRun(helpers);
    log.register('w', worker);
    log.submit(IN_WORKTREE);
    expect(assignees(log)).toEqual(isTaken ? ['w'] : []);
  });

  test('stay on the host if they work in its checkout', () => {
    const { log } = sharedRun('all');
    log.register('helper', JOINED);
    log.submit({ id: 'r/a', run: 'true' });
    expect(assignees(log)).toEqual([]);
    log.register('own', { runKey: 'key-r' });
    expect(assignees(log)).toEqual(['own']);
  });

  test('skip a member that has declined the run, until it is resumed', () => {
    const { held, log, start } = sharedRun('joined');
    log.register('w', { ...JOINED, declined: [held.fence] });
    log.submit(IN_WORKTREE);
    expect(assignees(log)).toEqual([]);
    expect(log.run('r').sharing).toMatchObject({ isHelped: false });
    start('alpha');
    expect(assignees(log)).toEqual(['w']);
    expect(log.run('r').sharing).toMatchObject({ isHelped: true });
  });

  test('name their machine, also after it has gone', () => {
    const { log } = sharedRun('joined');
    log.register('w', JOINED);
    log.submit(IN_WORKTREE);
    log.ok({ kind: 'assign', assignments: log.machine.plan(log.at) });
    expect(toJson(log.task('r/a'))).toMatchObject({ state: 'assigned', machine: 'beta' });
    log.ok({ kind: 'unregister', instanceId: 'w', life: 'first', cause: 'lost' });
    expect(toJson(log.task('r/a'))).toMatchObject({ state: 'queued', machine: 'beta', failures: 0 });
    expect(bytesOf(restored([...iterated(log.machine.capture())]))).toBe(bytesOf(replay(log.entries)));
  });
});

describe('a task that has begun on a machine', () => {
  /** `r/a` has ended an attempt on beta, whose only worker is now busy. Gamma is idle. */
  function afterAttempt(end: Readonly<Record<string, unknown>>, worker: object = JOINED) {
    const { log } = sharedRun('joined');
    log.register('b', { ...worker, capacity: 1 });
    log.submit(IN_WORKTREE);
    const [task] = log.ok({ kind: 'assign', assignments: log.machine.plan(log.at) }).assigned;
    log.ok({ kind: 'start', ...task });
    log.ok({ kind: 'fail', reason: 'why', ...task, ...end });
    log.submit({ ...IN_WORKTREE, id: 'r/b' });
    const [other] = log.ok({ kind: 'assign', assignments: [{ taskId: 'r/b', instanceId: 'b' }] }).assigned;
    if (log.state('r/a') !== 'queued') log.ok({ kind: 'retry', taskId: 'r/a' });
    log.register('c', { ...JOINED, machine: 'gamma' });
    log.at += 120_000;
    return { log, other };
  }

  test.each([
    { why: 'a decision', end: { next: 'park' } },
    { why: "a user's retry", end: { next: 'final' } },
    { why: 'a stop', end: { kind: 'release' } },
  ])('waits for that machine after $why, and holds up no other task', ({ end }) => {
    const { log, other } = afterAttempt(end);
    log.submit({ ...IN_WORKTREE, id: 'r/c' });
    expect(log.machine.plan(log.at)).toEqual([{ taskId: 'r/c', instanceId: 'c' }]);
    log.ok({ kind: 'cancel', taskId: other?.taskId });
    expect(log.machine.plan(log.at)).toContainEqual({ taskId: 'r/a', instanceId: 'b' });
  });

  test('may move for the automatic retry of a failure', () => {
    expect(assignees(afterAttempt({}).log)).toEqual(['c']);
  });

  test('moves when that machine has gone', () => {
    const { log } = afterAttempt({ next: 'park' });
    log.ok({ kind: 'unregister', instanceId: 'b', life: 'first', cause: 'stopped' });
    expect(assignees(log)).toEqual(['c', 'c']);
  });

  test('waits for the workers of its host until that is lost', () => {
    const { log } = afterAttempt(
      { next: 'park' },
      { capabilities: [WORKTREE_WORK], machine: 'alpha', runKey: 'key-r' },
    );
    log.ok({ kind: 'unregister', instanceId: 'b', life: 'first', cause: 'stopped' });
    expect(assignees(log)).toEqual([]);
    const { fence } = log.run('r');
    log.ok({ kind: 'expire-run', runId: 'r', fence, renewedAt: fence });
    expect(assignees(log)).toEqual(['c', 'c']);
  });
});

describe('the host of a shared run', () => {
  test('is lost when its lease expires, while the tasks continue, and can return', () => {
    const { held, log } = sharedRun('joined');
    log.register('w', JOINED);
    log.submit(IN_WORKTREE);
    log.ok({ kind: 'expire-run', ...held, renewedAt: held.fence });
    expect(log.run('r')).toMatchObject({ state: 'running', sharing: { host: 'alpha', isHostLost: true } });
    expect(assignees(log)).toEqual(['w']);
    log.ok({ kind: 'renew-run', ...held });
    expect(log.run('r').sharing?.isHostLost).toBe(false);
  });

  test('does not expire after a later renewal', () => {
    const { held, log } = sharedRun('joined');
    log.ok({ kind: 'renew-run', ...held });
    expect(log.code({ kind: 'expire-run', ...held, renewedAt: held.fence })).toBe('STALE_EXPIRY');
  });

  test.each(['renew-run', 'close-run', 'stop-run', 'finish-run'] as const)('cannot %s once it is replaced', (kind) => {
    const { held, log, start } = sharedRun('joined');
    start('beta');
    expect(log.code({ kind, ...held })).toBe('STALE_FENCE');
    expect(log.run('r')).toMatchObject({ state: 'running', sharing: { host: 'beta', isHostLost: false } });
  });
});
