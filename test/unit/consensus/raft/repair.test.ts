import { describe, expect, test } from 'vitest';
import { append, heartbeat, preVoteRequest, voteRequest } from '../../../support/raft/messages.ts';
import { Cluster } from './cluster.ts';

/** `a` has lost its log from entry 2 on, and knows where it ended. */
function damaged(log: readonly number[]): Cluster {
  const cluster = new Cluster({ voters: ['a', 'b', 'c'], logs: { a: log } });
  cluster.damage('a', 2);
  cluster.restart('a');
  expect(cluster.log('a')).toEqual([1]);
  return cluster;
}

// Alagappan and others, FAST'18, §3
describe('a node that has lost entries it may have acknowledged', () => {
  test.each([voteRequest, preVoteRequest])('grants no vote until it has them again', (request) => {
    const cluster = damaged([1, 1, 1]);
    const ask = (term: number) => cluster.receive(request({ from: 'b', to: 'a', term, lastIndex: 3, lastTerm: 1 }));
    expect(ask(2)).toMatchObject([{ granted: false }]);
    cluster.receive(append({ from: 'c', to: 'a', term: 3, prevIndex: 1, prevTerm: 1, terms: [1, 1] }));
    cluster.wait(5_000);
    cluster.drop();
    expect(ask(4)).toMatchObject([{ granted: true }]);
  });

  test('does not stand for election until it has them again', () => {
    const cluster = damaged([1, 1, 1]);
    expect(cluster.deadline('a')).toBe(Number.POSITIVE_INFINITY);
    cluster.receive(append({ from: 'c', to: 'a', term: 1, prevIndex: 1, prevTerm: 1, terms: [1] }));
    expect(cluster.deadline('a')).toBe(Number.POSITIVE_INFINITY);
    cluster.receive(append({ from: 'c', to: 'a', term: 1, prevIndex: 2, prevTerm: 1, terms: [1] }));
    expect(cluster.deadline('a')).toBeLessThan(Number.POSITIVE_INFINITY);
  });

  test('is not whole with as many entries of older terms', () => {
    const cluster = damaged([1, 2]);
    cluster.receive(append({ from: 'c', to: 'a', term: 3, prevIndex: 1, prevTerm: 1, terms: [1] }));
    expect(cluster.deadline('a')).toBe(Number.POSITIVE_INFINITY);
    cluster.receive(append({ from: 'c', to: 'a', term: 3, prevIndex: 2, prevTerm: 1, terms: [3] }));
    expect(cluster.deadline('a')).toBeLessThan(Number.POSITIVE_INFINITY);
  });

  test('commits nothing by a heartbeat that was sent before the damage', () => {
    const cluster = damaged([1, 1, 1]);
    cluster.receive(heartbeat({ from: 'b', to: 'a', term: 1, commit: 3 }));
    expect(cluster.commit('a')).toBe(0);
  });
});
