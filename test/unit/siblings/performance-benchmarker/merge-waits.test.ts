import { expect, test } from 'vitest';
import { whySlow } from '#siblings/performance-benchmarker/why-slow.ts';
import { FAILURE, ShownQueue } from '../../../support/domain/shown-queue.ts';

function why(log: ShownQueue, only?: string) {
  return whySlow({ machine: log.machine, now: log.at, nodes: [], silent: [], hasQuorum: true }, only);
}

test('work in the queue waits, and only the task of the agent is working', () => {
  const log = new ShownQueue('a', 'b', 'c', 'd', 'e');
  log.enqueue('a', 'b', 'c');
  log.leave('c');
  log.verify('a');
  log.work('d');
  expect(why(log)).toMatchObject({
    working: 1,
    waiting: [
      { cause: 'merge', examples: ['plan/b', 'plan/c'], what: 'the merge queue of plan, verifying a' },
      { cause: 'merge', examples: ['plan/a'], what: 'verification of their batch in plan, on coder' },
      { cause: 'instance', examples: ['plan/e'], what: expect.stringContaining('1 of 1 are busy') },
    ],
  });
  expect(why(log, 'plan/c')).toMatchObject({
    working: 0,
    waiting: [{ tasks: 1, what: 'the merge queue of plan, verifying a (position 2 of 2)' }],
  });
});

test.each<{ why: string; act(log: ShownQueue): void; cause?: string; what: string }>([
  {
    why: 'a back-off',
    act: (log) => log.report({ waitsFor: 'no remote' }),
    what: 'the merge queue of plan: no remote',
  },
  { why: 'no holder', act: (log) => log.vacate(), what: 'a worker to take the merge queue of plan' },
  {
    why: 'a failing base',
    act: (log) => log.failBase(),
    what: `the merge queue of plan, run by coder; its base fails: ${FAILURE}`,
  },
  {
    why: 'a reservation',
    act: (log) => log.ok({ kind: 'reserve', reservationId: 'r', holder: 'ann', paths: ['merge'], mode: 'exclusive' }),
    what: 'the merge lock, taken by ann',
  },
  {
    why: 'a busy agent',
    act(log) {
      log.work('b');
      log.reject('a');
    },
    cause: 'instance',
    what: 'a free agent to revise rejected work',
  },
  {
    why: 'a stopped run',
    act: (log) => log.ok({ kind: 'stop-run', runId: 'plan', fence: log.run('plan').fence }),
    cause: 'pause',
    what: 'run plan to resume',
  },
])('explains $why', ({ act, cause = 'merge', what }) => {
  const log = new ShownQueue('a', 'b');
  log.enqueue('a');
  act(log);
  expect(why(log).waiting.find(({ examples }) => examples.includes('plan/a'))).toMatchObject({ cause, what });
});

test('a task on standby waits for the base, and not for a review', () => {
  const log = new ShownQueue('a');
  log.failBase();
  log.standBy('a');
  expect(why(log).waiting).toMatchObject([{ cause: 'merge', what: `the base to pass: ${FAILURE}` }]);
});

test('an agent that revises is working, until its attempt is delayed', () => {
  const log = new ShownQueue('a');
  log.enqueue('a');
  log.reject('a');
  expect(why(log)).toMatchObject({ working: 1, waiting: [] });
  log.ok({ kind: 'report-phase', ...log.leaseOn('a'), phase: 'working', waitsFor: 'no remote' });
  expect(why(log)).toMatchObject({ working: 0, waiting: [{ cause: 'delay', what: 'no remote' }] });
});
