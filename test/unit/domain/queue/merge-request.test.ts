import { describe, expect, test } from 'vitest';
import { NO_USAGE } from '#domain/task/usage.ts';
import { MergeLog } from '../../../support/domain/merge-log.ts';

describe('submitted work', () => {
  test('frees its agent for the next task', () => {
    const log = new MergeLog('a', 'b');
    log.addWorker('w1', 1);
    expect([log.schedule(), log.schedule()]).toEqual([['r/a'], []]);
    log.enqueue('a');
    expect(log.schedule()).toEqual(['r/b']);
  });

  test('keeps its position when it is submitted again', () => {
    const log = new MergeLog('a');
    const request = log.request('a');
    expect(log.ok(request)).toEqual(log.ok(request));
  });

  test('is replaced by another commit, which the holder is notified of', () => {
    const log = new MergeLog('a');
    log.enqueue('a');
    const outdated = log.decision(['a']);
    expect(log.apply(log.request('a')).events).toEqual([{ type: 'phase', taskId: 'r/a', phase: 'queued-for-merge' }]);
    expect(log.code(outdated)).toBe('WRONG_STATE');
  });

  test.each<{ why: string; end(log: MergeLog): unknown }>([
    { why: 'its lease expires', end: (log) => log.loseLease('a') },
    { why: 'its worker hands it back', end: (log) => log.ok({ kind: 'release', ...log.held('a') }) },
    {
      why: 'its worker dies',
      end: (log) => log.ok({ kind: 'unregister', instanceId: 'w1', life: 'first', cause: 'lost' }),
    },
  ])('is completed without another attempt when $why', ({ end }) => {
    const log = new MergeLog('a');
    log.addWorker('w1', 1);
    log.schedule();
    log.ok(log.request('a', { output: 'done' }));
    end(log);
    log.addWorker('w2', 1);
    expect([log.schedule(), log.machine.hasWork]).toEqual([[], true]);
    log.merge('a');
    expect(log.task('r/a')).toMatchObject({
      phase: { state: 'completed' },
      attempts: 1,
      losses: 0,
      last: { output: 'done', work: { commit: log.view.head, merged: true, verified: true } },
    });
  });

  test('cannot be completed before it is merged', () => {
    const log = new MergeLog('a');
    const request = log.request('a');
    log.ok(request);
    const work = { ...(request.work as object), merged: true, verified: true };
    expect(log.code({ kind: 'complete', ...log.held('a'), work })).toBe('WRONG_STATE');
  });

  test('is not parked by a late turn that exceeds the budget', () => {
    const log = new MergeLog();
    log.add('a', {}, { maxTokens: 1 });
    log.enqueue('a');
    log.merge('a');
    log.ok({ kind: 'save-turn', ...log.held('a'), turn: 1, usage: { ...NO_USAGE, inputTokens: 5 } });
    expect(log.state('r/a')).toBe('running');
  });

  test('returns to its agent for a comment that the agent has not received', () => {
    const log = new MergeLog('a', 'b');
    const early = log.request('a');
    log.enqueue('b');
    for (const taskId of ['r/a', 'r/b']) log.ok({ kind: 'comment', taskId, by: 'ann', text: 'also the docs' });
    log.ok(early);
    const returned = { status: 'revising', rejection: { code: 'NEW_COMMENTS' } };
    expect(log.view.requests).toMatchObject([returned, returned]);
  });
});

describe('rejected work', () => {
  /** The only agent works on `b` when `a` is rejected. */
  function rejected(): MergeLog {
    const log = new MergeLog('a', 'b');
    log.add('urgent', {}, { priority: 'critical', gate: 'ci' });
    log.addWorker('w1', 1);
    log.schedule();
    log.enqueue('a');
    log.schedule();
    log.reject('a');
    log.ok({ kind: 'approve', taskId: 'r/urgent', by: 'ann' });
    return log;
  }

  test('waits for a free agent, and gets it before a new task', () => {
    const log = rejected();
    expect(log.status('a')).toBe('returned');
    log.enqueue('b');
    expect([log.status('a'), log.schedule()]).toEqual(['revising', []]);
  });

  test('uses the capacity of an idle worker without moving there', () => {
    const log = rejected();
    log.addWorker('w2', 1);
    expect([log.status('a'), log.schedule(), [...log.machine.heldBy('w2')]]).toEqual(['revising', [], []]);
    log.enqueue('a');
    expect(log.schedule()).toEqual(['r/urgent']);
  });

  test('is assigned first if its attempt has ended, with the rejection and without a loss', () => {
    const log = rejected();
    log.loseLease('a');
    log.enqueue('b');
    expect(log.schedule()).toEqual(['r/a']);
    expect(log.task('r/a')).toMatchObject({
      losses: 0,
      merge: { status: 'revising', rejection: { reason: 'tests fail' } },
    });
  });
});
