import { describe, expect, test } from 'vitest';
import { outageReason } from '#base/errors/reasons.ts';
import { RULE_LEVELS } from '#domain/commands/level-rules.ts';
import { BASE_FAILS, validNotices } from '#domain/queue/queue-record.ts';
import { BASE } from '../../../support/domain/merge-log.ts';
import { type Fails, on, SharedQueue } from '../../../support/domain/shared-queue.ts';

describe('a failure on one machine', () => {
  test.each<{ why: string; order: string; fails: Fails; story: string; failure?: string; level?: number }>([
    {
      why: 'a member on which the base fails leaves the queue to the host',
      order: 'm host',
      fails: on('m'),
      story: 'm: -a, -base, -base; host: +base, +a',
    },
    {
      why: 'so does the host',
      order: 'host m',
      fails: on('host'),
      story: 'host: -a, -base, -base; m: +base, +a',
    },
    {
      why: 'one healthy machine is enough',
      order: 'm host n',
      fails: on('m', 'host'),
      story: 'm: -a, -base, -base; host: -base, -base; n: +base, +a',
    },
    {
      why: 'work that fails only on a member is merged',
      order: 'm host',
      fails: (machine, work) => machine === 'm' && work.includes('a'),
      story: 'm: -a, +base, -a, +base; host: +a',
    },
    {
      why: 'work that fails everywhere is returned by the host',
      order: 'm host',
      fails: (_, work) => work.includes('a'),
      story: 'm: -a, +base, -a, +base; host: -a, +base, -a, +base, returns a',
    },
    {
      why: 'a base that fails everywhere is reported, with the failure of the host',
      order: 'host m',
      fails: () => true,
      story: 'host: -a, -base, -base; m: -base, -base; host: -a, -base, -base, returns a',
      failure: 'error of host',
    },
    {
      why: 'a fix of the base is judged by the host, because the member may have a fault of its own',
      order: 'm host',
      fails: (machine, work) => machine === 'm' || !work.includes('a'),
      story: 'm: -a, -base, -base; host: -base, -base, +a',
    },
    {
      why: 'one machine alone runs no further check',
      order: 'host',
      fails: (_, work) => work.includes('a'),
      story: 'host: -a, +base, -a, returns a',
    },
    {
      why: 'below level 8, the first holder decides',
      order: 'm host',
      fails: on('m'),
      story: 'm: -a, -base, -base, returns a',
      failure: 'error of m',
      level: RULE_LEVELS.checksPerMachine - 1,
    },
  ])('$why', ({ fails, failure, level, order, story }) => {
    const log = new SharedQueue(order.split(' '), level);
    log.submitWork('a');
    expect(log.drain(order.split(' '), fails)).toBe(story);
    expect(log.view.failure).toBe(failure);
  });

  test('is reported with the name of the machine, which then leaves the queue to others', () => {
    const log = new SharedQueue(['host', 'm']);
    log.submitWork('a');
    log.drain(['m', 'host'], on('m'));
    expect(log.view.notices).toEqual([
      'on m, the base fails: error of m. It is tried on another machine',
      'on host, the base passes, so the run leaves out m while other machines can work',
    ]);
    expect(log.code({ kind: 'take-queue', queue: 'r', holder: 'm' })).toBe('RESERVED');
  });

  test('is no longer reported for one machine once the base has failed on all', () => {
    const log = new SharedQueue(['host', 'm']);
    log.submitWork('a');
    log.drain(['m', 'host'], () => true);
    expect(validNotices(log.view)).toEqual([expect.stringContaining(BASE_FAILS)]);
  });

  test('is left to a host whose workers have yet to register', () => {
    const log = new SharedQueue(['m']);
    log.submitWork('a');
    log.holder = log.take('m');
    log.ok({ kind: 'report-queue', ...log.holder, base: { commit: log.view.head, failure: 'no', taskId: 'r/a' } });
    expect([log.view.failure, log.view.lease, log.view.avoided]).toEqual([undefined, undefined, ['m']]);
  });

  test('returns the queue to a repaired machine when the other one breaks', () => {
    const log = new SharedQueue(['host', 'm']);
    log.submitWork('a');
    log.drain(['m', 'host'], on('m'));
    log.submitWork('b');
    expect(log.drain(['m', 'host'], on('host'))).toBe('host: -b, -base, -base; m: +base, +b');
  });

  test('lets each machine verify the commands that pass only there', () => {
    const log = new SharedQueue(['host', 'm']);
    log.submitWork('a', { verify: 'lint' });
    log.drain(['m', 'host'], on('m'));
    log.submitWork('b', { verify: 'build' });
    log.holder = log.take('host');
    const report = (base: object) => log.ok({ kind: 'report-queue', ...log.holder, base });
    report({ commit: log.view.head, failure: 'no', taskId: 'r/b' });
    log.holder = log.take('m');
    report({ commit: log.view.head, taskId: 'r/a' });
    expect(log.view.recheck?.task.taskId).toBe('r/b');
  });
});

describe('the other machine is lost', () => {
  function afterLoss(): SharedQueue {
    const log = new SharedQueue(['host', 'm']);
    log.submitWork('a');
    log.drain(['host'], on('m'));
    log.lose('host');
    log.submitWork('b');
    return log;
  }

  test('work waits if the head has passed there', () => {
    const log = afterLoss();
    expect(log.drain(['m'], on('m'))).toBe('m: -b, -base, -base, waits');
    expect(log.view.failure).toBeUndefined();
    expect(log.view.recheck?.outage).toBe('the base fails on m, and waits for host or a fix on m: error of m');
  });

  test('a repair ends the wait', () => {
    const log = afterLoss();
    log.drain(['m'], on('m'));
    expect(log.drain(['m'], on())).toBe('m: +base, +b');
  });

  test.each([
    { why: 'its return', machine: 'host' },
    { why: 'a healthy machine, if it never returns,', machine: 'n' },
  ])('$why ends the wait', ({ machine }) => {
    const log = afterLoss();
    log.drain(['m'], on('m'));
    log.join(machine);
    log.ok({ kind: 'report-queue', ...log.holder, base: { commit: log.view.head, failure: 'no', taskId: 'r/b' } });
    expect(log.drain(['m', machine], on('m'))).toBe(`${machine}: +base, +b`);
  });

  test('nothing waits while a healthy machine is left', () => {
    const log = afterLoss();
    log.join('n');
    expect(log.drain(['m', 'n'], on('m'))).toBe('m: -b, -base, -base; n: +base, +b');
  });

  test.each<{ why: string; event?: (log: SharedQueue) => void; commit?: string; verify?: string; awaited?: string }>([
    { why: 'the head has passed there', awaited: 'host' },
    { why: 'it has returned', event: (log) => log.join('host') },
    { why: 'another commit has passed there', commit: BASE },
    { why: 'other commands have passed there', verify: 'lint' },
    { why: 'the user has resumed the run', event: (log) => log.resume('m') },
  ])('an attempt whose base fails waits for $awaited if $why', ({ awaited, commit, event, verify = 'npm test' }) => {
    const log = afterLoss();
    log.add('c', { verify });
    event?.(log);
    expect(log.machine.awaitedMachine('r/c', commit ?? log.view.head)).toBe(awaited);
  });

  test('the base is reported after the user has resumed the run', () => {
    const log = afterLoss();
    log.drain(['m'], on('m'));
    log.resume('m');
    expect(log.drain(['m'], on('m'))).toBe('m: -b, -base, -base, returns b');
  });

  test('a base that has passed nowhere is reported, until a machine on which it passes returns', () => {
    const log = new SharedQueue(['host', 'm']);
    log.lose('host');
    log.submitWork('a');
    expect(log.drain(['m'], on('m'))).toBe('m: -a, -base, -base, returns a');
    log.park('a');
    log.join('host');
    log.holder = log.take('host');
    log.ok({ kind: 'report-queue', ...log.holder, base: { commit: log.view.head, taskId: 'r/a' } });
    expect([log.view.failure, log.status('a')]).toEqual([undefined, 'waiting']);
  });
});

test.each([
  { why: 'the others cannot verify the work', waitsFor: 'TOKEN is not set', failure: 'no' },
  { why: 'the others wait for the network', waitsFor: outageReason({ cause: 'network', detail: 'down' }) },
])('the verdict of a machine that takes the queue as a last resort, when $why', ({ failure, waitsFor }) => {
  const log = new SharedQueue(['host', 'm']);
  log.submitWork('a');
  const base = { commit: log.view.head, failure: 'no', taskId: 'r/a' };
  log.ok({ kind: 'report-queue', ...log.take('m'), base });
  log.holder = log.take('host');
  log.ok({ kind: 'report-queue', ...log.holder, waitsFor });
  log.ok({ kind: 'release-queue', ...log.holder });
  const { fence } = log.ok({ kind: 'take-queue', queue: 'r', holder: 'm', isLastResort: true });
  log.ok({ kind: 'report-queue', queue: 'r', fence, base });
  expect(log.view.failure).toBe(failure);
});

describe('the next task', () => {
  const assignee = (log: SharedQueue) => log.machine.plan(log.at).map(({ instanceId }) => instanceId);

  function afterFault(): SharedQueue {
    const log = new SharedQueue(['m', 'host']);
    log.submitWork('a');
    log.drain(['m', 'host'], on('m'));
    log.add('b');
    log.add('c');
    return log;
  }

  test('avoids a machine that is at fault', () => {
    expect(assignee(afterFault())).toEqual(['host']);
  });

  test('goes there when no other is left', () => {
    const log = afterFault();
    log.lose('host');
    expect(assignee(log)).toEqual(['m']);
  });

  test('goes there again after its restart', () => {
    const log = afterFault();
    log.lose('m');
    log.join('m');
    expect(assignee(log).sort()).toEqual(['host', 'm']);
  });

  test.each(['host', 'm'])('checks the goal on %s, if the result has passed there', (machine) => {
    const log = new SharedQueue(['m', 'host']);
    log.submitWork('a');
    log.drain([machine], on());
    log.add('check', {}, { role: { name: 'tester' } });
    expect(assignee(log)).toEqual([machine]);
  });
});

test.each<{ why: string; machines: string; failing?: string; asks?: string; mayLeave: boolean }>([
  { why: 'a member beside the host', machines: 'host m', mayLeave: true },
  { why: 'the host', machines: 'host m', asks: 'host', mayLeave: false },
  { why: 'a member that works alone', machines: 'm', mayLeave: false },
  { why: 'the first of two members', machines: 'm n', mayLeave: true },
  { why: 'the last of two members', machines: 'm n', failing: 'n', mayLeave: false },
])('whether the base is left to another machine by $why', ({ asks = 'm', failing, machines, mayLeave }) => {
  const log = new SharedQueue(['host', ...machines.split(' ').filter((one) => one !== 'host')]);
  log.submitWork('a');
  if (!machines.includes('host')) log.lose('host');
  if (failing !== undefined) {
    const base = { commit: log.view.head, failure: 'it fails', taskId: log.view.requests[0]?.taskId };
    log.ok({ kind: 'report-queue', ...log.take(failing), base });
  }
  expect(log.machine.mayLeaveBase(asks, 'r')).toBe(mayLeave);
});
