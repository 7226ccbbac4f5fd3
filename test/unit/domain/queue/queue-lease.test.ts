import { describe, expect, test } from 'vitest';
import { RULE_LEVELS } from '#domain/commands/level-rules.ts';
import { validNotices } from '#domain/queue/queue-record.ts';
import { bytesOf, iterated, Log, restored } from '../../../support/domain/log.ts';
import { BASE, commitId, MergeLog } from '../../../support/domain/merge-log.ts';
import { RunLog } from '../../../support/domain/run-log.ts';

describe('starting a queue', () => {
  test('needs the log level of runs', () => {
    const log = new Log();
    log.ok({ kind: 'raise-level', level: RULE_LEVELS.tasksInRuns - 1 });
    expect(log.code({ kind: 'start-queue', queue: 'r', head: BASE })).toBe('MALFORMED');
  });

  test('returns the head of a queue that exists', () => {
    expect(new MergeLog().ok({ kind: 'start-queue', queue: 'r', head: commitId(7) })).toEqual({ head: BASE });
  });

  test('without a run needs a valid lease, and the queue ends with its last task', () => {
    const log = new RunLog();
    log.submit({ id: 'a', worktree: { run: 'q', base: BASE } });
    const task = { taskId: 'a', fence: log.claim('a') };
    const start = { kind: 'start-queue', queue: 'q', head: BASE } as const;
    expect(log.code(start)).toBe('WRONG_STATE');
    expect(log.code({ ...start, task: { ...task, fence: 1 } })).toBe('STALE_FENCE');
    expect(log.code({ ...start, task })).toBe('ok');
    log.ok({ kind: 'cancel', taskId: 'a' });
    expect(log.machine.queues.size).toBe(0);
  });
});

describe('the lease of a holder', () => {
  test('excludes other holders', () => {
    expect(new MergeLog().code({ kind: 'take-queue', queue: 'r', holder: 'other' })).toBe('RESERVED');
  });

  test.each<{ why: string; end(log: MergeLog): unknown }>([
    { why: 'it is released', end: (log) => log.ok({ kind: 'release-queue', ...log.holder }) },
    {
      why: 'it expires',
      end: (log) => log.ok({ kind: 'expire-queue', ...log.holder, renewedAt: log.view.lease?.renewedAt }),
    },
    { why: 'its holder takes the queue again', end: (log) => log.take('holder') },
    { why: 'its instance restarts', end: (log) => log.register('holder', { life: 'second' }) },
    { why: 'the run is resumed', end: (log) => log.start('r') },
  ])('ends when $why, and the work that it verified waits again', ({ end }) => {
    const log = new MergeLog('a');
    log.register('holder');
    log.enqueue('a');
    log.ok({ kind: 'report-queue', ...log.holder, verifying: ['r/a'] });
    expect(log.status('a')).toBe('verifying');
    end(log);
    expect(log.status('a')).toBe('waiting');
    const commands = [
      log.decision(['a']),
      log.rejection('a'),
      { kind: 'report-queue', ...log.holder },
      { kind: 'release-queue', ...log.holder },
      { kind: 'record-merge', ...log.holder, head: BASE },
      { kind: 'decide-landing', ...log.holder, into: 'main', to: BASE },
    ] as const;
    expect(commands.map((command) => log.code(command))).toEqual(commands.map(() => 'STALE_FENCE'));
  });

  test('does not expire after a later renewal', () => {
    const log = new MergeLog();
    log.ok({ kind: 'report-queue', ...log.holder });
    expect(log.code({ kind: 'expire-queue', ...log.holder, renewedAt: log.holder.fence })).toBe('STALE_EXPIRY');
  });
});

describe('a report', () => {
  test('shows a delay on the tasks in the queue until it ends', () => {
    const log = new MergeLog('a', 'b');
    const reasons = () => ['r/a', 'r/b'].map((id) => log.task(id).reason);
    log.enqueue('a');
    log.ok({ kind: 'report-queue', ...log.holder, waitsFor: 'origin is unreachable' });
    log.enqueue('b');
    expect(reasons()).toEqual(['origin is unreachable', 'origin is unreachable']);
    log.ok({ kind: 'report-queue', ...log.holder, waitsFor: '' });
    expect([...reasons(), log.view.waitsFor]).toEqual(['', '', undefined]);
  });

  test('of a delay outlives its holder only while work waits', () => {
    const log = new MergeLog('a');
    log.enqueue('a');
    log.ok({ kind: 'report-queue', ...log.holder, waitsFor: 'TOKEN is not set' });
    log.ok({ kind: 'release-queue', ...log.holder });
    expect(log.view.waitsFor).toBe('TOKEN is not set');
    log.ok({ kind: 'cancel', taskId: 'r/a' });
    expect(log.view.waitsFor).toBeUndefined();
  });

  test('of a failing base gives one notice, and is ignored for another commit', () => {
    const log = new MergeLog();
    const report = (commit: string) =>
      log.ok({ kind: 'report-queue', ...log.holder, base: { commit, failure: 'red' } });
    report(commitId(7));
    expect(log.view.failure).toBeUndefined();
    report(BASE);
    report(BASE);
    expect(log.view).toMatchObject({
      failure: 'red',
      verified: false,
      notices: [expect.stringContaining('base fails')],
    });
  });

  test('of a base that passes again withdraws the notice', () => {
    const log = new MergeLog();
    for (const failure of ['old', 'new'])
      log.ok({ kind: 'report-queue', ...log.holder, base: { commit: BASE, failure } });
    expect(validNotices(log.view)).toEqual([expect.stringContaining('work: new.')]);
    log.ok({ kind: 'report-queue', ...log.holder, base: { commit: BASE } });
    expect(validNotices(log.view)).toEqual([]);
  });
});

test('a snapshot keeps a queue, its requests and the load of the workers', () => {
  const log = new MergeLog('a', 'b', 'c');
  log.addWorker('w1', 3);
  log.schedule();
  log.enqueue('a', 'b', 'c');
  log.reject('b');
  log.ok(log.decision(['a'], { flaky: 'tests failed' }));
  const again = restored([...iterated(log.machine.capture())]);
  expect(again.viewOfQueue('r')).toEqual(log.view);
  expect([again.loadOf('w1'), again.stateHash, bytesOf(again)]).toEqual([
    1,
    log.machine.stateHash,
    bytesOf(log.machine),
  ]);
});

test('watchers hear each reason for a split and the advice once, and only the advice is kept', () => {
  const log = new MergeLog();
  const report = { kind: 'report-queue', ...log.holder, splitReason: 'why', advice: 'how' } as const;
  const heard = () => log.apply(report).events.flatMap((event) => (event.type === 'queue' && event.notice) || []);
  log.ok({ kind: 'raise-level', level: 8 });
  expect(heard()).toEqual([]);
  log.ok({ kind: 'raise-level', level: 9 });
  expect([heard(), heard(), log.view.notices]).toEqual([['why', 'how'], ['why'], ['how']]);
});
