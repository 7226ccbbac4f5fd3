import { expect, test } from 'vitest';
import { claimantVerdict, type Retry, Revisions } from '#work/attempt/policy.ts';

function retryOf(about: Retry['about'], commit = 'a'): Retry {
  const work = { branch: 'task', commit, merged: false, verified: false };
  const code = about === 'base' ? 'BASE_FAILING' : 'VERIFY_FAILED';
  return { kind: 'retry', about, code, reason: 'for the user', message: 'for the agent', work };
}

test.each([
  { worker: 'agent', about: 'check', rounds: 3 },
  { worker: 'agent', about: 'conflict', rounds: 20 },
  { worker: 'command', about: 'check', rounds: 0 },
  { worker: 'command', about: 'combination', rounds: 1 },
] as const)('$worker, failed $about: parked with its commit after $rounds revisions', ({ about, rounds, worker }) => {
  const revisions = new Revisions(worker);
  const retry = retryOf(about);
  for (let round = 0; round < rounds; round++) expect(revisions.limit(retry)).toBe(retry);
  const { code, reason, work } = retry;
  expect(revisions.limit(retry)).toStrictEqual({ kind: 'failed', next: 'park', code, reason, work });
});

const REVISE = { kind: 'retry', code: 'VERIFY_FAILED' };

test.each([
  { why: 'is told the first time', earlier: undefined, verdict: REVISE },
  { why: 'is told again after a new commit', earlier: retryOf('base', 'b'), verdict: REVISE },
  { why: 'is told after a failure of its own', earlier: retryOf('check'), verdict: REVISE },
  {
    why: 'parks the task by repeating its commit',
    earlier: retryOf('base'),
    verdict: { next: 'park', code: 'BASE_FAILING' },
  },
])('a claimant whose base fails $why', ({ earlier, verdict }) => {
  expect(claimantVerdict(retryOf('base'), earlier)).toMatchObject(verdict);
});
