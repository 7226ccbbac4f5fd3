import { expect, test } from 'vitest';
import type { RunJson } from '#domain/run/run.ts';
import { agendaLines } from '#surfaces/cli/view/agenda.ts';
import { RUN, TASK } from '../../../support/domain/ended-task.ts';

const VIEW = { command: 'rm', now: RUN.createdAt, hasNewPlan: false };

test.each<{ why: string; run: Partial<RunJson>; next: string }>([
  { why: 'running', run: { state: 'running' }, next: 'runs watch release' },
  { why: 'paused', run: { state: 'running', paused: 'freeze' }, next: 'swarm resume --run release' },
  { why: 'interrupted', run: { state: 'interrupted' }, next: 'runs resume release' },
  { why: 'finished', run: {}, next: 'land release' },
  { why: 'cancelled', run: { state: 'cancelled' }, next: 'plan "GOAL"' },
])('the next command for a run that is $why', ({ next, run }) => {
  expect(agendaLines({ runs: [{ ...RUN, base: 'base', ...run }], waiting: [] }, VIEW).at(-1)).toBe(`next: rm ${next}`);
});

test.each([
  { isMachineDown: true, next: 'up' },
  { isMachineDown: false, next: 'land release' },
])("the next command for a stand-in's result is $next", ({ isMachineDown, next }) => {
  const run = { ...RUN, base: 'base', sharing: { host: 'server', helpers: 'all', standsInFor: 'laptop' } } as const;
  expect(agendaLines({ runs: [run], waiting: [] }, { ...VIEW, isMachineDown }).at(-1)).toBe(`next: rm ${next}`);
});

test('decisions come first, one line each, and at most ten', () => {
  const waiting = Array(12).fill({ ...TASK, id: 'a/b', state: 'parked', reason: 'Red\n\u001B[2Jor blue?' });
  expect(agendaLines({ runs: [{ ...RUN, base: 'base' }], waiting }, VIEW).slice(-4)).toEqual([
    '  a/b (parked): Red or blue?',
    '  … and 3 more',
    '',
    'next: rm review',
  ]);
});
