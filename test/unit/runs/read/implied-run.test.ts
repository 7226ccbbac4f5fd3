import { expect, test } from 'vitest';
import type { QueueJson } from '#domain/queue/queue-view.ts';
import type { RunJson } from '#domain/run/run.ts';
import { impliedRun, type RunPurpose } from '#runs/read/implied-run.ts';
import { RUN } from '../../../support/domain/ended-task.ts';

const RUNS: Readonly<Record<string, Partial<RunJson>>> = {
  running: { state: 'running' },
  stopped: { state: 'interrupted' },
  cancelled: { state: 'cancelled' },
  ready: {},
  landed: { result: { into: 'main', pullRequest: null, error: null } },
  elsewhere: { result: { into: 'main', pullRequest: null, error: null, machine: 'another machine' } },
  proposed: { result: { into: null, pullRequest: 'https://example.com/pull/7', error: null } },
  refused: { result: { into: null, pullRequest: null, error: 'main has diverged' } },
  unchanged: { queue: { head: 'base' } as QueueJson },
  shared: { base: null },
};

function choose(purpose: RunPurpose, ids: string): string {
  const runs = ids.split(' ').map((id) => ({ record: { ...RUN, id, base: 'base', ...RUNS[id] } }));
  return impliedRun(runs, purpose).record.id;
}

test.each<[RunPurpose, string, string]>([
  ['land', 'running stopped cancelled landed proposed unchanged shared ready', 'ready'],
  ['land', 'elsewhere ready', 'ready'],
  ['land', 'landed elsewhere', 'elsewhere'],
  ['stop', 'stopped running ready', 'running'],
  ['cancel', 'ready stopped cancelled', 'stopped'],
  ['watch', 'ready running', 'running'],
  ['watch', 'ready stopped', 'ready'],
])('%s among "%s" means %s', (purpose, ids, chosen) => {
  expect(choose(purpose, ids)).toBe(chosen);
});

test.each<[RunPurpose, string, string]>([
  ['land', 'ready landed refused', 'specify one of ready (finished), refused (finished)'],
  ['land', 'cancelled', 'no run is finished and waiting to land; runs: cancelled (cancelled)'],
  ['land', 'unchanged proposed landed', '(finished); proposed was delivered as https://example.com/pull/7'],
  ['land', 'landed proposed', '(finished); landed has landed on main'],
  ['cancel', 'running stopped', 'several runs are unfinished'],
  ['stop', 'stopped', 'no run is running'],
])('%s among "%s" needs a name', (purpose, ids, message) => {
  expect(() => choose(purpose, ids)).toThrow(message);
});
