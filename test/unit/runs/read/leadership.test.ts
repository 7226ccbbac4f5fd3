import { expect, test } from 'vitest';
import { observeLeader } from '#runs/read/leadership.ts';

const KNOWN = { coordinator: 'n1', term: 2, elections: 1 };

test.each([
  { why: 'a lower term is stale', report: { term: 1, leaderId: 'n2' }, next: KNOWN },
  { why: 'the same leader is not counted twice', report: { term: 2, leaderId: 'n1' }, next: KNOWN },
  { why: 'a node that has not heard of the leader changes nothing', report: { term: 2 }, next: KNOWN },
  {
    why: 'a higher term starts an election',
    report: { term: 3 },
    next: { coordinator: undefined, term: 3, elections: 1 },
  },
  {
    why: 'a new leader is counted',
    report: { term: 3, leaderId: 'n1' },
    next: { coordinator: 'n1', term: 3, elections: 2 },
  },
])('$why', ({ next, report }) => {
  expect(observeLeader(KNOWN, report)).toEqual(next);
});
