import { describe, expect, test } from 'vitest';
import { LATEST_LEVEL } from '#domain/commands/level.ts';
import { POST_HOOK_MISSED } from '#domain/task/post-hook.ts';
import { bytesOf, iterated, restored } from '../../../support/domain/log.ts';
import { MergeLog } from '../../../support/domain/merge-log.ts';

const RAISE = { kind: 'raise-level', level: LATEST_LEVEL } as const;

/** A log as release 0.11.0 leaves it, with a held merge queue. */
function killedLog(...names: readonly string[]): MergeLog {
  const log = new MergeLog(...names);
  log.ok({ kind: 'raise-level', level: 14 });
  return log;
}

describe('the raise to the latest level', () => {
  test('returns claimed and assigned tasks at no cost, and assigns none to a process of the earlier release', () => {
    const log = killedLog('claimed', 'assigned');
    const claim = log.held('claimed');
    log.addWorker('w', 1);
    expect(log.schedule()).toEqual(['r/assigned']);
    log.ok(RAISE);
    for (const id of ['r/claimed', 'r/assigned']) {
      expect(log.task(id)).toMatchObject({ phase: { state: 'queued', notBefore: 0 }, failures: 0, losses: 0 });
    }
    expect(log.machine.plan(log.at)).toEqual([]);
    expect(log.apply({ kind: 'complete', ...claim }).result).toMatchObject({
      code: 'STALE_FENCE',
      message: expect.stringContaining('is queued (the swarm was upgraded); claim it again'),
    });
    expect(log.claim('r/claimed')).toBeGreaterThan(claim.fence);
  });

  test('releases the merge queue, and leaves submitted work in it', () => {
    const log = killedLog('a');
    log.enqueue('a');
    log.ok({ kind: 'report-queue', ...log.holder, verifying: ['r/a'] });
    log.ok(RAISE);
    expect([log.view.lease, log.status('a'), log.task('r/a').losses]).toEqual([undefined, 'waiting', 0]);
    log.addWorker('w', 1);
    expect(log.schedule()).toEqual([]);
    expect(log.code(log.decision(['a']))).toBe('STALE_FENCE');
    log.holder = log.take('w');
    log.merge('a');
    expect(log.task('r/a')).toMatchObject({ phase: { state: 'completed' }, attempts: 1 });
  });

  test('leaves a decided merge to the next holder, which completes it once', () => {
    const log = killedLog('a');
    log.enqueue('a');
    log.ok(log.decision(['a']));
    const { head } = log.view;
    log.ok(RAISE);
    expect(log.code({ kind: 'record-merge', ...log.holder, head })).toBe('STALE_FENCE');
    log.holder = log.take('w');
    log.record();
    expect([log.state('r/a'), log.view.head, log.view.requests]).toEqual(['completed', head, []]);
  });

  test('completes merged work, and says that its post hook has not run', () => {
    const log = killedLog('a');
    log.ok(log.request('a', { hasPostHook: true }));
    log.merge('a');
    log.ok(RAISE);
    expect([log.state('r/a'), log.task('r/a').notes.at(-1)?.text]).toEqual(['completed', POST_HOOK_MISSED]);
  });

  test('has the same outcome on a replica that has loaded a snapshot', () => {
    const log = killedLog('a', 'b', 'c');
    for (const name of ['c', 'a', 'b']) log.held(name);
    const copy = restored([...iterated(log.machine.capture())]);
    log.ok(RAISE);
    for (const entry of log.entries.slice(-1)) copy.apply(entry);
    expect(bytesOf(copy)).toBe(bytesOf(log.machine));
  });
});

test.each([
  { why: 'a raise to a released level replays as it was applied', from: 13, to: 14 },
  { why: 'a new leader may repeat the raise', from: LATEST_LEVEL, to: LATEST_LEVEL },
])('leases stay because $why', ({ from, to }) => {
  const log = new MergeLog('a');
  log.ok({ kind: 'raise-level', level: from });
  log.held('a');
  log.take('holder');
  log.ok({ kind: 'raise-level', level: to });
  expect([log.state('r/a'), log.view.lease?.holder]).toEqual(['running', 'holder']);
});
