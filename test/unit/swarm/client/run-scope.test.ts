import { expect, test } from 'vitest';
import { findRun } from '#swarm/client/run-scope.ts';

const RUNS = ['plan-1226-0715-2', 'plan-1226-0716-21', 'docs-1226-0715', 'fix-1226-0715-374821'].map((id, at) => ({
  id,
  key: `key-${at}`,
  state: 'finished' as const,
}));

test.each([
  { why: 'its id', name: 'docs-1226-0715', id: 'docs-1226-0715' },
  { why: 'its key', name: 'key-1', id: 'plan-1226-0716-21' },
  { why: 'a unique start of its id', name: 'do', id: 'docs-1226-0715' },
  { why: 'its id up to the minute', name: 'fix-1226-0715', id: 'fix-1226-0715-374821' },
])('a run is found by $why', ({ id, name }) => {
  expect(findRun(RUNS, name).id).toBe(id);
});

test.each([
  { why: 'the id of a deleted run is not a prefix', name: 'plan-1226-0715', error: 'does not exist; runs: plan-' },
  { why: 'nor is a numbered one', name: 'plan-1226-0716-2', error: 'does not exist' },
  { why: 'an empty name matches nothing', name: '', error: 'does not exist' },
  { why: 'a shared prefix is ambiguous', name: 'plan', error: 'one of plan-1226-0715-2 (finished), plan-1226-0716-21' },
])('$why', ({ error, name }) => {
  expect(() => findRun(RUNS, name)).toThrow(error);
});
