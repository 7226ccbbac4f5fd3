import { describe, expect, test } from 'vitest';
import { observe } from '../../../support/raft/invariants.ts';
import { formatMessage, heartbeat, preVote, preVoteRequest, voteRequest } from '../../../support/raft/messages.ts';
import { Cluster } from './cluster.ts';

const voters = ['a', 'b', 'c'];

describe('answering a pre-vote request', () => {
  const ask = { from: 'c', to: 'a', term: 2 } as const;

  test.each([
    { why: 'granted', lastIndex: 9, lastTerm: 1, answer: 'granted', term: 2 },
    { why: 'refused for an old log', lastIndex: 0, lastTerm: 0, answer: 'refused', term: 1 },
  ])('$why', ({ lastIndex, lastTerm, answer, term }) => {
    const cluster = new Cluster({ voters, logs: { a: [1] } });
    cluster.wait(500);
    const before = { state: observe(cluster.core('a')), deadline: cluster.deadline('a') };
    const answers = cluster.receive(preVoteRequest({ ...ask, lastIndex, lastTerm }));
    expect(answers.map(formatMessage)).toEqual([`a→c pre-vote-response t${term} ${answer}`]);
    expect({ state: observe(cluster.core('a')), deadline: cluster.deadline('a') }).toEqual(before);
  });

  test('does not count as contact with a leader', () => {
    const cluster = new Cluster({ voters });
    cluster.receive(heartbeat({ from: 'b', to: 'a', term: 1 }));
    cluster.wait(999);
    expect(cluster.receive(preVoteRequest({ ...ask, lastTerm: 1 }))).toEqual([]);
    cluster.wait(1);
    expect(cluster.receive(preVoteRequest({ ...ask, lastTerm: 1 }))).toHaveLength(1);
  });

  test('may grant several candidates, because it is no vote', () => {
    const cluster = new Cluster({ voters });
    for (const from of ['b', 'c', 'b']) {
      const [answer] = cluster.receive(preVoteRequest({ from, to: 'a', term: 1 }));
      expect(answer).toMatchObject({ to: from, granted: true });
    }
    expect(cluster.core('a').votedFor).toBe(undefined);
  });

  test('is refused for a term that has already been reached', () => {
    const cluster = new Cluster({ voters, terms: { a: 2 } });
    const answers = cluster.receive(preVoteRequest({ ...ask, lastIndex: 9, lastTerm: 2 }));
    expect(answers.map(formatMessage)).toEqual(['a→c pre-vote-response t2 refused']);
  });
});

describe('a pre-candidate', () => {
  test('keeps its term and vote, so a node that was cut off for long rejoins without an election', () => {
    const cluster = new Cluster({ voters });
    cluster.elect('a');
    cluster.partition(['a', 'b'], ['c']);
    cluster.run(60_000);
    expect(cluster.core('c')).toMatchObject({ term: 1 });
    cluster.heal();
    cluster.run(3_000);
    expect(cluster.core('a')).toMatchObject({ term: 1, role: { kind: 'leader' } });
    expect(cluster.core('c').role).toMatchObject({ kind: 'follower', leaderId: 'a' });
  });

  test('follows its leader again after a heartbeat', () => {
    const cluster = new Cluster({ voters });
    cluster.elect('a');
    cluster.wait(2_000);
    cluster.tick('b');
    expect(cluster.role('b')).toBe('pre-candidate');
    cluster.drop();
    cluster.receive(heartbeat({ from: 'a', to: 'b', term: 1 }));
    expect(cluster.core('b').role).toMatchObject({ kind: 'follower', leaderId: 'a' });
  });

  test('ends the round as soon as a majority refuses', () => {
    const cluster = new Cluster({ voters });
    cluster.tick('a');
    for (const from of ['b', 'c']) cluster.receive(preVote({ from, to: 'a', term: 0, answer: 'refused' }));
    expect(cluster.role('a')).toBe('follower');
  });

  test('of three voters becomes a candidate with one granted pre-vote beside its own', () => {
    const cluster = new Cluster({ voters });
    cluster.tick('a');
    cluster.receive(preVote({ from: 'b', to: 'a', term: 1, answer: 'granted' }));
    expect(cluster.core('a')).toMatchObject({ term: 1, votedFor: 'a', role: { kind: 'candidate' } });
  });

  test('has no votes yet when it becomes a candidate: pre-votes do not count', () => {
    const cluster = new Cluster({ voters: ['a', 'b', 'c', 'd', 'e'] });
    cluster.tick('a');
    for (const from of ['b', 'c', 'd']) {
      cluster.receive(preVote({ from, to: 'a', term: 1, answer: 'granted' }));
    }
    expect(cluster.role('a')).toBe('candidate');
  });
});

describe('leader protection (§6, thesis §4.2.3)', () => {
  test('a removed or disconnected server cannot depose a leader that others hear', () => {
    const cluster = new Cluster({ voters });
    cluster.elect('a');
    const disturb = { from: 'x', term: 50, lastIndex: 99, lastTerm: 40 } as const;
    for (const to of voters) {
      expect(cluster.receive(voteRequest({ ...disturb, to }))).toEqual([]);
      expect(cluster.receive(preVoteRequest({ ...disturb, to }))).toEqual([]);
      expect(cluster.core(to).term).toBe(1);
    }
  });

  test('a request from the leader itself is granted: it no longer leads', () => {
    const cluster = new Cluster({ voters });
    cluster.elect('a');
    const [answer] = cluster.receive(preVoteRequest({ from: 'a', to: 'b', term: 2, lastIndex: 1, lastTerm: 1 }));
    expect(answer).toMatchObject({ type: 'pre-vote-response', granted: true });
  });

  test('protection ends after the shortest election timeout', () => {
    const cluster = new Cluster({ voters });
    cluster.elect('a');
    const ask = { from: 'c', to: 'b', term: 2, lastIndex: 1, lastTerm: 1 } as const;
    cluster.wait(999);
    expect(cluster.receive(preVoteRequest(ask))).toEqual([]);
    cluster.wait(1);
    expect(cluster.receive(preVoteRequest(ask))).toHaveLength(1);
  });
});
