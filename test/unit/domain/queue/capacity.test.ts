import { expect, test } from 'vitest';
import type { CapacityUse } from '#domain/commands/queue-command.ts';
import { NO_USAGE } from '#domain/task/usage.ts';
import { MergeLog } from '../../../support/domain/merge-log.ts';

function report(log: MergeLog, name: string, use: CapacityUse): void {
  log.ok({ kind: 'report-capacity', ...log.held(name), use });
}

/** `a` is in its checks, `b` has the only agent, and `c` is ready. */
function released(): MergeLog {
  const log = new MergeLog('a', 'b', 'c');
  log.ok({ kind: 'raise-level', level: 7 });
  log.addWorker('w', 1);
  log.schedule();
  report(log, 'a', 'checks');
  expect(log.schedule()).toEqual([]);
  report(log, 'a', 'none');
  expect(log.schedule()).toEqual(['r/b']);
  return log;
}

test.each<{ why: string; free(log: MergeLog): unknown }>([
  { why: 'released', free: (log) => report(log, 'b', 'none') },
  { why: 'done', free: (log) => log.enqueue('b') },
  { why: 'cancelled', free: (log) => log.ok({ kind: 'cancel', taskId: 'r/b' }) },
  { why: 'lost', free: (log) => log.loseLease('b') },
])('a review gets the agent before a new task when that is $why', ({ free }) => {
  const log = released();
  report(log, 'a', 'checks');
  report(log, 'a', 'checks');
  expect(log.view).toMatchObject({ awaitingAgent: ['r/a'], checking: [] });
  expect(log.task('r/a').reason).toBe('waiting for a free agent');
  free(log);
  expect([log.view.awaitingAgent, log.task('r/a').reason, log.schedule()]).toEqual([[], '', []]);
});

test('a further round borrows the capacity of an idle instance until its lease ends', () => {
  const log = released();
  report(log, 'a', 'round');
  log.addWorker('idle', 1);
  expect([log.machine.loadOf('w'), log.machine.loadOf('idle')]).toEqual([1, 1]);
  log.loseLease('a');
  expect([log.machine.loadOf('idle'), log.task('r/a').capacity]).toEqual([0, undefined]);
});

test('slow checks do not pile up', () => {
  const log = released();
  report(log, 'b', 'none');
  expect(log.schedule()).toEqual([]);
  log.enqueue('a');
  expect(log.schedule()).toEqual(['r/c']);
});

test('the usage of a round counts once, before its agent is released', () => {
  const log = released();
  const usage = { ...NO_USAGE, inputTokens: 5 };
  log.ok({ kind: 'report-capacity', ...log.held('b'), use: 'checks', usage });
  expect(log.task('r/b').usage).toEqual(usage);
  log.ok(log.request('b', { usage }));
  expect(log.task('r/b').usage).toEqual(usage);
});

test('level 6 rejects the reports', () => {
  const log = new MergeLog('a');
  const verifyTime = { taskId: 'r/a', durationMs: 1 };
  expect(log.code({ kind: 'report-capacity', ...log.held('a'), use: 'none' })).not.toBe('ok');
  expect(log.code({ kind: 'report-queue', ...log.holder, verifyTime })).not.toBe('ok');
});
