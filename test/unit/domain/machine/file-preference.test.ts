import { beforeEach, expect, test } from 'vitest';
import { LATEST_LEVEL } from '#domain/commands/level.ts';
import { Log } from '../../../support/domain/log.ts';

let log: Log;
beforeEach(() => {
  log = new Log();
  log.ok({ kind: 'raise-level', level: LATEST_LEVEL });
});

const planned = () => log.machine.plan(log.at).map(({ taskId }) => taskId);
const task = (id: string, ...files: string[]) => ({ id, files });

test('tasks that are assigned together avoid each other, but no agent stays idle', () => {
  log.submit(task('a', 'x.ts'), task('b', 'x.ts', 'y.ts'), task('c', 'z.ts'), 'unknown');
  log.register('w', { capacity: 4 });
  expect(planned()).toEqual(['a', 'c', 'unknown', 'b']);
});

test.each([
  ['src/a.ts', 'src/a.ts', true],
  ['src/a.ts', 'src/ab.ts', false],
  ['src', 'src/deep/a.ts', true],
  ['src/deep/a.ts', 'src/', true],
  ['src/*.ts', 'src/a.ts', true],
  ['src/a/**', 'src/b/**', false],
  ['**/*.ts', 'lib/a.ts', true],
  ['lib/a.ts', '*.json', true],
  ['app/[id]/page.tsx', 'app/[slug]/page.tsx', false],
])('running %s and ready %s overlap: %s', (running, ready, overlaps) => {
  log.submit(task('running', running), task('first', ready), 'second');
  log.claim('running');
  log.register('w', { capacity: 1 });
  expect(planned()).toEqual([overlaps ? 'second' : 'first']);
});

test('a higher priority wins over the preference', () => {
  log.submit(task('running', 'x'), { ...task('urgent', 'x'), priority: 'high' }, task('free', 'y'));
  log.claim('running');
  log.register('w', { capacity: 1 });
  expect(planned()).toEqual(['urgent']);
});

test('the preference holds between tasks that require different capabilities', () => {
  log.submit(task('a', 'x'), { ...task('b', 'x'), requires: ['gpu'] }, task('c', 'y'));
  log.register('w', { capacity: 2, capabilities: ['gpu'] });
  expect(planned()).toEqual(['a', 'c']);
});

test('a claim and the next task of a worker follow it too, and finished work is not in the way', () => {
  log.submit(task('a', 'x'), task('b', 'x'), task('c', 'y'), task('d', 'y'), task('e', 'z'));
  log.claim('a');
  const { fence, taskId } = log.ok({ kind: 'claim', requestId: 'r', claimant: { id: 'other', capabilities: [] } });
  expect(taskId).toBe('c');
  expect(log.ok({ kind: 'complete', taskId, fence, claimNext: { capabilities: [] } }).next?.taskId).toBe('d');
});

test('only the 64 best tasks are considered', () => {
  const overlapping = Array.from({ length: 64 }, (_, at) => task(`t${at}`, 'x'));
  log.submit(task('running', 'x'), ...overlapping, task('free', 'y'));
  log.claim('running');
  log.register('w', { capacity: 2 });
  expect(planned()).toEqual(['t0', 'free']);
});

test('a log below level 6 does not know the new keys', () => {
  log = new Log();
  log.ok({ kind: 'raise-level', level: 5 });
  for (const keys of [{ files: ['x'] }, { goal: 'g' }, { sandbox: 'strict' }, { sandboxHosts: ['a.example'] }]) {
    expect(log.code({ kind: 'submit', key: 'k', tasks: [{ id: 'a', ...keys }] })).toBe('MALFORMED');
  }
});

test.each([
  { level: 14, code: 'MALFORMED' },
  { level: 15, code: 'ok' },
])('at level $level, a task with `sandboxPaths` is $code', ({ code, level }) => {
  log = new Log();
  log.ok({ kind: 'raise-level', level });
  expect(log.code({ kind: 'submit', key: 'k', tasks: [{ id: 'a', sandboxPaths: ['~/.a'] }] })).toBe(code);
});
