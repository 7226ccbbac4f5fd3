import { describe, expect, test } from 'vitest';
import { nodeId } from '#base/values/ids.ts';
import {
  accepted,
  append,
  commitNotice,
  formatMessage,
  heartbeat,
  heartbeatAnswer,
  preVote,
  preVoteRequest,
  readRequest,
  rejected,
  timeoutNow,
  vote,
  voteRequest,
} from '../../../support/raft/messages.ts';
import { Cluster } from './cluster.ts';

/** A node of five, in term 4, in the given role, and with no messages from the others but those needed for it. */
function nodeIn(role: 'follower' | 'pre-candidate' | 'candidate' | 'leader'): Cluster {
  const cluster = new Cluster({ voters: ['a', 'b', 'c', 'd', 'e'], terms: { a: 3 } });
  if (role === 'follower') {
    cluster.receive(append({ from: 'c', to: 'a', term: 4 }));
  } else if (role === 'pre-candidate') {
    cluster.receive(append({ from: 'c', to: 'a', term: 4 }));
    cluster.tick('a');
  } else {
    cluster.tick('a');
    for (const from of ['b', 'c']) cluster.receive(preVote({ from, to: 'a', term: 4, answer: 'granted' }));
    if (role === 'leader') {
      for (const from of ['b', 'c']) cluster.receive(vote({ from, to: 'a', term: 4, answer: 'granted' }));
    }
  }
  cluster.drop();
  expect({ role: cluster.role('a'), term: cluster.core('a').term }).toEqual({ role, term: 4 });
  return cluster;
}

const ROLES = ['follower', 'pre-candidate', 'candidate', 'leader'] as const;
const ends = { from: 'b', to: 'a' };

describe('a higher term turns every role into a follower of that term', () => {
  const rows = [
    { why: 'an append of a newer leader', message: append({ ...ends, term: 6 }), leader: 'b' },
    { why: 'a heartbeat of a newer leader', message: heartbeat({ ...ends, term: 6 }), leader: 'b' },
    {
      why: 'a commit notice of a newer leader',
      message: commitNotice({ ...ends, term: 6, commit: 0 }),
      leader: 'b',
    },
    {
      why: 'an accepted append of a newer term',
      message: accepted({ ...ends, term: 6, match: 0 }),
      leader: undefined,
    },
    { why: 'a rejected append of a newer term', message: rejected({ ...ends, term: 6, at: 0 }) },
    { why: 'a heartbeat response of a newer term', message: heartbeatAnswer({ ...ends, term: 6 }) },
    { why: 'a refused vote of a newer term', message: vote({ ...ends, term: 6, answer: 'refused' }) },
    {
      why: 'a refused pre-vote of a newer term',
      message: preVote({ ...ends, term: 6, answer: 'refused' }),
    },
    { why: 'a read request of a newer term', message: readRequest({ ...ends, term: 6, context: 1 }) },
    {
      why: 'a timeout-now of a newer term, whose leader is unknown here',
      message: timeoutNow({ ...ends, term: 6 }),
    },
  ];
  test.each(rows.flatMap((row) => ROLES.map((role) => ({ role, ...row }))))(
    '$role: $why',
    ({ role, message, leader }) => {
      const cluster = nodeIn(role);
      cluster.receive(message);
      expect(cluster.core('a')).toMatchObject({ term: 6, role: { kind: 'follower', leaderId: leader } });
      expect(cluster.onDisk('a').hardState).toEqual({ term: 6, votedFor: undefined });
    },
  );
});

describe('pre-votes for a higher term change no term', () => {
  const rows = [
    {
      why: 'a pre-vote request',
      message: preVoteRequest({ ...ends, term: 6, lastIndex: 9, lastTerm: 5 }),
    },
    {
      why: 'a granted pre-vote',
      message: preVote({ ...ends, term: 6, answer: 'granted' }),
    },
  ];
  test.each(rows.flatMap((row) => ROLES.map((role) => ({ role, ...row }))))('$role: $why', ({ role, message }) => {
    const cluster = nodeIn(role);
    cluster.receive(message);
    expect(cluster.core('a').term).toBe(4);
    expect(cluster.role('a')).toBe(role);
  });
});

describe('a request of an older term is refused with the current term', () => {
  const rows = [
    {
      why: 'Figure 2: reply false if term < currentTerm',
      message: append({ ...ends, term: 3, terms: [3] }),
      answer: ['a→b append-response t4 rejected 0'],
    },
    {
      why: 'a heartbeat of a replaced leader',
      message: heartbeat({ ...ends, term: 3 }),
      answer: ['a→b append-response t4 rejected 0'],
    },
    {
      why: 'a vote request of a late candidate',
      message: voteRequest({ ...ends, term: 3, lastIndex: 9, lastTerm: 3 }),
      answer: ['a→b vote-response t4 refused'],
    },
    {
      why: 'a late pre-vote request',
      message: preVoteRequest({ ...ends, term: 3, lastIndex: 9, lastTerm: 3 }),
      answer: ['a→b pre-vote-response t4 refused'],
    },
    { why: 'a vote of an older term', message: vote({ ...ends, term: 3, answer: 'granted' }), answer: [] },
    {
      why: 'an accepted append of an older term',
      message: accepted({ ...ends, term: 3, match: 1 }),
      answer: [],
    },
    { why: 'a timeout-now of a replaced leader', message: timeoutNow({ ...ends, term: 3 }), answer: [] },
    {
      why: 'a commit notice of a replaced leader',
      message: commitNotice({ ...ends, term: 3, commit: 1 }),
      answer: [],
    },
  ];
  test.each(rows.flatMap((row) => ROLES.map((role) => ({ role, ...row }))))(
    '$role: $why',
    ({ role, message, answer }) => {
      const cluster = nodeIn(role);
      const logBefore = cluster.log('a');
      expect(cluster.receive(message).map(formatMessage)).toEqual(answer);
      expect(cluster.core('a')).toMatchObject({ term: 4, role: { kind: role } });
      expect(cluster.log('a')).toEqual(logBefore);
    },
  );
});

describe('rules for servers (Figure 2)', () => {
  test('all: committed entries are applied once, in order', () => {
    const cluster = new Cluster({ voters: ['a', 'b', 'c'] });
    cluster.elect('a');
    cluster.propose('a', 'x', 'y');
    cluster.settle();
    for (const name of ['a', 'b', 'c']) expect(cluster.applied(name)).toEqual([1, 2, 3]);
  });

  test('followers: an election timeout without a message of the leader starts an election', () => {
    const cluster = new Cluster({ voters: ['a', 'b', 'c'] });
    cluster.receive(append({ from: 'b', to: 'a', term: 1 }));
    cluster.wait(cluster.deadline('a') - cluster.now - 1);
    cluster.step('a', { type: 'tick' });
    expect(cluster.role('a')).toBe('follower');
    cluster.tick('a');
    expect(cluster.role('a')).toBe('pre-candidate');
  });

  test('followers: each message of the leader postpones the election', () => {
    const cluster = new Cluster({ voters: ['a', 'b', 'c'] });
    cluster.receive(append({ from: 'b', to: 'a', term: 1 }));
    const first = cluster.deadline('a');
    cluster.wait(700);
    cluster.receive(heartbeat({ from: 'b', to: 'a', term: 1 }));
    expect(cluster.deadline('a')).toBe(first + 700);
  });

  test('candidates: a new term, a durable vote for oneself, and a request to every other voter', () => {
    const cluster = nodeIn('pre-candidate');
    for (const from of ['b', 'c']) cluster.receive(preVote({ from, to: 'a', term: 5, answer: 'granted' }));
    expect(cluster.onDisk('a').hardState).toEqual({ term: 5, votedFor: nodeId('a') });
    expect(cluster.wire().map(formatMessage)).toEqual(['b', 'c', 'd', 'e'].map((peer) => `a→${peer} vote-request t5`));
  });

  test('candidates: votes of a majority elect a leader', () => {
    const cluster = nodeIn('candidate');
    cluster.receive(vote({ from: 'b', to: 'a', term: 4, answer: 'granted' }));
    expect(cluster.role('a')).toBe('candidate');
    cluster.receive(vote({ from: 'c', to: 'a', term: 4, answer: 'granted' }));
    expect(cluster.role('a')).toBe('leader');
  });

  test('candidates: two votes of one voter count once', () => {
    const cluster = nodeIn('candidate');
    for (let i = 0; i < 4; i++) cluster.receive(vote({ from: 'b', to: 'a', term: 4, answer: 'granted' }));
    expect(cluster.role('a')).toBe('candidate');
  });

  test.each([
    { why: 'an append', message: append({ ...ends, term: 4 }) },
    { why: 'a heartbeat', message: heartbeat({ ...ends, term: 4 }) },
  ])('candidates: $why of the own term means that another node was elected', ({ message }) => {
    const cluster = nodeIn('candidate');
    cluster.receive(message);
    expect(cluster.core('a')).toMatchObject({ term: 4, role: { kind: 'follower', leaderId: 'b' } });
  });

  test('candidates: a round that times out starts again with a pre-vote', () => {
    const cluster = nodeIn('candidate');
    cluster.tick('a');
    expect(cluster.role('a')).toBe('follower');
    cluster.tick('a');
    expect(cluster.core('a')).toMatchObject({ term: 4, role: { kind: 'pre-candidate' } });
  });

  test('leaders: send an append at once after the election, and heartbeats when idle', () => {
    const cluster = nodeIn('candidate');
    for (const from of ['b', 'c']) cluster.receive(vote({ from, to: 'a', term: 4, answer: 'granted' }));
    expect(cluster.wire({ from: 'a' }).map(formatMessage)).toEqual(
      ['b', 'c', 'd', 'e'].map((peer) => `a→${peer} append-request t4 0/0 [4] c0`),
    );
    cluster.drop();
    cluster.tick('a');
    expect(cluster.wire({ from: 'a', type: 'heartbeat' })).toHaveLength(4);
  });

  test('leaders: answer a command only after they have applied it', () => {
    const cluster = new Cluster({ voters: ['a', 'b', 'c'] });
    cluster.elect('a');
    const effects = cluster.propose('a', 'x');
    expect(effects.proposal).toEqual({ kind: 'appended', firstIndex: 2 });
    expect(cluster.applied('a')).toEqual([1]);
    cluster.settle();
    expect(cluster.applied('a')).toEqual([1, 2]);
  });

  test('leaders: a second leader of the same term throws', () => {
    const cluster = nodeIn('leader');
    expect(() => cluster.receive(heartbeat({ ...ends, term: 4 }))).toThrow(/both leaders in term 4/);
  });

  test('followers: refuse commands', () => {
    const cluster = nodeIn('follower');
    expect(cluster.propose('a', 'x').proposal).toEqual({ kind: 'refused', code: 'NOT_LEADER' });
    expect(cluster.log('a')).toEqual([]);
  });
});
