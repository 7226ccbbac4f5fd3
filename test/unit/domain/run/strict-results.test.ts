import { expect, test } from 'vitest';
import { MergePolicy } from '#domain/queue/merge-policy.ts';
import { BASE, MergeLog } from '../../../support/domain/merge-log.ts';

const task = (name: string, more: Readonly<Record<string, unknown>> = {}, run = 'r') => ({
  id: `r/${name}`,
  prompt: 'work',
  worktree: { run, base: BASE },
  ...more,
});

const STRICT = { sandbox: 'strict' };

test.each([
  { why: 'a strict task joins others', first: {}, second: STRICT },
  { why: 'a task without a mode joins a strict one', first: STRICT, second: {} },
  { why: 'a task with auto joins a strict one', first: STRICT, second: { sandbox: 'auto' } },
])('the log rejects a submission in which $why', ({ first, second }) => {
  const log = new MergeLog();
  expect(log.apply({ kind: 'submit', key: 'k', tasks: [task('a', first), task('b', second)] }).result).toMatchObject({
    code: 'WRONG_STATE',
    message: expect.stringContaining('outside the sandbox'),
  });
  log.submit(task('a', first));
  log.ok({ kind: 'cancel', taskId: 'r/a', reason: 'it can be retried' });
  expect(log.code({ kind: 'submit', key: 'k', tasks: [task('b', second)] })).toBe('WRONG_STATE');
});

test('other results and tasks without a worktree may have other modes', () => {
  const log = new MergeLog();
  const tasks = [task('a', STRICT), task('b', {}, 'other'), { id: 'r/c', run: 'true' }];
  expect(log.code({ kind: 'submit', key: 'k', tasks })).toBe('ok');
});

test('only the sole task of a result can be revised to another mode', () => {
  const log = new MergeLog();
  log.submit(task('a'));
  expect(log.code({ kind: 'revise', task: task('a', STRICT) })).toBe('ok');
  log.submit(task('b', STRICT));
  expect(log.code({ kind: 'revise', task: task('a') })).toBe('WRONG_STATE');
  expect(log.code({ kind: 'revise', task: task('a', { ...STRICT, sandboxHosts: ['a.example'] }) })).toBe('ok');
});

test.each([
  { sandbox: 'strict', batch: ['r/a', 'r/c'] },
  { sandbox: 'auto', batch: ['r/a', 'r/b', 'r/c'] },
])('with $sandbox, tasks with different hosts form the batch $batch', ({ batch, sandbox }) => {
  const log = new MergeLog();
  const hosts = { a: ['a.example', 'b.example'], b: ['a.example'], c: ['b.example', 'a.example'] };
  for (const [name, sandboxHosts] of Object.entries(hosts)) log.add(name, {}, { sandbox, sandboxHosts });
  log.enqueue('a', 'b', 'c');
  const step = new MergePolicy(() => false).next(log.view, []);
  expect(step).toMatchObject({ batch: { task: { sandbox }, requests: batch.map((taskId) => ({ taskId })) } });
});

test.each([
  { why: 'other paths', other: { sandboxPaths: ['~/.a'] } },
  { why: 'no sandbox', other: { sandbox: 'off' } },
])('a task with $why is not verified in one batch with those that have the default sandbox', ({ other }) => {
  const log = new MergeLog();
  log.ok({ kind: 'raise-level', level: 15 });
  for (const [name, keys] of Object.entries({ a: {}, b: other, c: { sandbox: 'auto' } })) log.add(name, {}, keys);
  log.enqueue('a', 'b', 'c');
  const step = new MergePolicy(() => false).next(log.view, []);
  expect(step).toMatchObject({ batch: { requests: [{ taskId: 'r/a' }, { taskId: 'r/c' }] } });
});
