import { describe, expect, test } from 'vitest';
import { toJson } from '#domain/task/task-json.ts';
import { BASE, commitId, MergeLog } from '../../../support/domain/merge-log.ts';

function waiting(): MergeLog {
  const log = new MergeLog('a', 'b');
  log.enqueue('a', 'b');
  return log;
}

test('a merge is decided, recorded, and then completed by its attempts', () => {
  const log = waiting();
  const decision = log.decision(['a', 'b']);
  log.ok(decision);
  expect(log.view).toMatchObject({ head: decision.to, verified: true, decision: { from: BASE, to: decision.to } });
  expect(log.code({ kind: 'complete', ...log.held('a') })).toBe('WRONG_STATE');
  log.record();
  expect([log.view.decision, log.status('a')]).toEqual([undefined, 'merged']);
  log.ok({ kind: 'complete', ...log.held('a') });
  expect(toJson(log.task('r/a'))).toMatchObject({
    state: 'completed',
    commit: decision.to,
    merged: true,
    verified: true,
  });
});

test.each([
  { why: 'its candidate is not on the head', names: ['a'], fields: { from: commitId(7) }, code: 'WRONG_STATE' },
  { why: 'it has not passed verify', names: ['a'], fields: { verified: false }, code: 'WRONG_STATE' },
  { why: 'it names a task twice', names: ['a', 'a'], fields: {}, code: 'BAD_INPUT' },
])('a decision is rejected when $why', ({ code, fields, names }) => {
  const log = waiting();
  expect([log.code(log.decision(names, fields)), log.view.head]).toEqual([code, BASE]);
});

test('nothing is merged, rejected or landed until the previous decision is recorded', () => {
  const log = waiting();
  log.ok(log.decision(['a']));
  const landing = { kind: 'decide-landing', ...log.holder, into: 'main', to: log.view.head } as const;
  const commands = [log.decision(['b']), log.rejection('b'), landing];
  expect(commands.map((command) => log.code(command))).toEqual(['WRONG_STATE', 'WRONG_STATE', 'WRONG_STATE']);
  log.record();
  expect([log.code({ ...landing, to: BASE }), log.code(landing)]).toEqual(['WRONG_STATE', 'ok']);
});

describe.each<{ name: string; command(log: MergeLog): Parameters<MergeLog['apply']>[0] }>([
  { name: 'cancel', command: () => ({ kind: 'cancel', taskId: 'r/a' }) },
  { name: 'comment', command: () => ({ kind: 'comment', taskId: 'r/a', by: 'ann', text: 'wait' }) },
  { name: 'revise', command: (log) => ({ kind: 'revise', task: { ...log.task('r/a').spec, prompt: 'other' } }) },
  { name: 'withdraw', command: (log) => ({ kind: 'withdraw', ...log.held('a') }) },
])('$name', ({ command }) => {
  test('wins before the decision, so that the batch must be rebuilt', () => {
    const log = waiting();
    const decision = log.decision(['a', 'b']);
    expect([log.code(command(log)), log.code(decision), log.status('b')]).toEqual(['ok', 'WRONG_STATE', 'waiting']);
  });

  test('is rejected after it', () => {
    const log = waiting();
    log.ok(log.decision(['a', 'b']));
    expect(log.apply(command(log)).result).toMatchObject({ message: expect.stringContaining('task revert r/a') });
  });
});

test('a successor records the decision of a holder that has died', () => {
  const log = waiting();
  log.ok(log.decision(['a']));
  log.loseLease('a');
  log.ok({ kind: 'expire-queue', ...log.holder, renewedAt: log.holder.fence });
  log.holder = log.take('successor');
  log.record();
  expect(log.state('r/a')).toBe('completed');
});

test('an attempt that fails after the decision completes its task', () => {
  const log = waiting();
  log.merge('a');
  log.ok({ kind: 'fail', ...log.held('a'), reason: 'the post hook failed', next: 'final' });
  expect(log.state('r/a')).toBe('completed');
});

test('cancelling a run completes decided work, and leaves the decision for the branches to follow', () => {
  const log = new MergeLog('b');
  log.add('a', { remote: 'origin' });
  log.enqueue('a', 'b');
  log.ok(log.decision(['a']));
  log.ok({ kind: 'cancel-run', runId: 'r' });
  expect([log.state('r/a'), log.state('r/b')]).toEqual(['completed', 'cancelled']);
  expect(log.view.decision).toMatchObject({ remote: 'origin', tasks: [{ taskId: 'r/a' }] });
  log.record();
  expect(log.view.decision).toBeUndefined();
});

test('a restack gives merged tasks their new commits', () => {
  const log = waiting();
  log.merge('a');
  log.ok({ kind: 'complete', ...log.held('a') });
  const rewrite = { from: log.view.head, to: commitId(7) };
  log.ok(log.decision([], { rewritten: [rewrite] }));
  expect(toJson(log.task('r/a')).commit).toBe(rewrite.to);
  expect(log.view).toMatchObject({ replaced: rewrite.from, decision: { tasks: [{ taskId: 'r/a', ...rewrite }] } });
});

test('a flaky pass is noted on the queue and on its tasks', () => {
  const log = waiting();
  log.ok(log.decision(['a'], { flaky: 'tests failed' }));
  expect([...log.view.notices, ...log.task('r/a').notes.map(({ text }) => text)]).toEqual([
    'flaky: with a, tests failed, then passed on the same files',
    'flaky: tests failed, then passed on the same files',
  ]);
});
