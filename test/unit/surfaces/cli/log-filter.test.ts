import { expect, test } from 'vitest';
import type { TaskEvent } from '#domain/machine/change.ts';
import { LogFilter } from '#surfaces/cli/view/log-filter.ts';
import { runLine } from '#surfaces/cli/view/run-lines.ts';
import { RunProgress } from '#surfaces/cli/view/run-progress.ts';

const OUTPUT = { type: 'output', taskId: 'a', agent: 'n1', fence: 1 } as const;
const failed = (output: string): TaskEvent => ({ type: 'check-failed', taskId: 'a', output });
const EVENTS: readonly TaskEvent[] = [
  { ...OUTPUT, text: 'verify: this is the task\n' },
  { ...OUTPUT, text: 'ok 1\n', isCheck: true },
  failed('ok 1\nnot ok 2 adds (3 ms)\n    at add (a.js:1:2)\n'),
  failed('ok 1\nnot ok 2 adds (7 ms)\n'),
  failed('not ok 3 divides\n'),
];

test.each([
  {
    why: 'each failure once, and no other output of checks',
    detail: 'events',
    lines: ['run | verify: this is the task', 'check | not ok 2 adds (3 ms)', 'check | not ok 3 divides'],
  },
  {
    why: 'all output, and no repetition of it',
    detail: 'all',
    lines: ['run | verify: this is the task', 'run | ok 1'],
  },
] as const)('a log has $why', ({ detail, lines }) => {
  const progress = new RunProgress({ swarm: '', startedAt: 0, filter: new LogFilter(detail) });
  const shown = EVENTS.flatMap((event) => progress.take({ type: 'applied', index: 1, events: [event], tasks: [] }));
  expect(shown.map(runLine)).toEqual(lines.map((line) => `output     a ${line}`));
});

test('of a long failure, the name of the test and the cause are shown', () => {
  const lines = new LogFilter('events').failureLines(`FAIL: adds\n${'  x = y\n'.repeat(19)}ValueError: no\n`);
  expect([lines.length, lines[0], lines.at(-1)]).toEqual([16, 'FAIL: adds', 'ValueError: no']);
});

test.each([
  ['events', false],
  ['cluster', true],
] as const)('a log of %s shows elections: %s', (detail, isShown) => {
  expect(new LogFilter(detail).shows({ type: 'elected', coordinator: 'n1', term: 1 })).toBe(isShown);
});
