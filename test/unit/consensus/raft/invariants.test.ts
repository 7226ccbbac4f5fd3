import { describe, expect, test } from 'vitest';
import { logIndex, nodeId, term } from '#base/values/ids.ts';
import type { Core, Leader } from '#consensus/raft/core.ts';
import { checkDelta, checkState, type Observation, observe } from '../../../support/raft/invariants.ts';
import { Cluster } from './cluster.ts';

/** The checks must be able to fail: each row breaks one invariant in the core's state. */

function leadingThree(): Cluster {
  const cluster = new Cluster({ voters: ['a', 'b', 'c'] });
  cluster.elect('a');
  cluster.propose('a', 'x');
  cluster.deliver({ to: 'b' });
  return cluster;
}

describe('checkState', () => {
  const B = nodeId('b');
  const rows: readonly { why: string; corrupt: (core: Core, leader: Leader) => void; message: RegExp }[] = [
    {
      why: "a log whose last term is newer than the node's",
      corrupt: (core) => {
        core.term = term(0);
      },
      message: /ahead of the node/,
    },
    {
      why: 'a leader that voted for another node',
      corrupt: (core) => {
        core.votedFor = B;
      },
      message: /leader a voted for b/,
    },
    {
      why: 'a leader without an entry of its term',
      corrupt: (core) => {
        core.term = term(2);
      },
      message: /no entry of its term/,
    },
    {
      why: 'a matchIndex at or above nextIndex',
      corrupt: (_, leader) =>
        leader.progress.set(B, {
          mode: 'probe',
          matchIndex: logIndex(2),
          nextIndex: logIndex(2),
          paused: false,
        }),
      message: /not below nextIndex/,
    },
    {
      why: 'a matchIndex beyond the log',
      corrupt: (_, leader) =>
        leader.progress.set(B, {
          mode: 'probe',
          matchIndex: logIndex(8),
          nextIndex: logIndex(9),
          paused: false,
        }),
      message: /beyond the log/,
    },
    {
      why: 'in-flight appends out of order',
      corrupt: (_, leader) =>
        leader.progress.set(B, {
          mode: 'replicate',
          matchIndex: logIndex(1),
          nextIndex: logIndex(3),
          inflight: [
            { lastIndex: logIndex(2), bytes: 1 },
            { lastIndex: logIndex(2), bytes: 1 },
          ],
        }),
      message: /do not ascend/,
    },
    {
      why: 'a peer without progress',
      corrupt: (_, leader) => leader.progress.delete(B),
      message: /does not track b/,
    },
    {
      why: 'a wrong count of uncommitted bytes',
      corrupt: (_, leader) => {
        leader.uncommittedBytes += 1;
      },
      message: /uncommitted bytes/,
    },
    {
      why: 'a commit that no quorum holds',
      corrupt: (core) => {
        core.log.commit(logIndex(2));
        core.out.committedFrom = logIndex(2);
      },
      message: /a quorum holds 1|uncommitted bytes/,
    },
    {
      why: 'an answer to a round that was never started',
      corrupt: (_, leader) => {
        const b = leader.contacts.get(B);
        if (b !== undefined) b.answeredRound = 9;
      },
      message: /never started/,
    },
    {
      why: 'entries that were never sent to the disk',
      corrupt: (core) => {
        core.durability.durableIndex = logIndex(1);
      },
      message: /never sent to the disk/,
    },
    {
      why: 'a leadership transfer to itself',
      corrupt: (core, leader) => {
        leader.transfer = { target: core.id, deadline: 0, sent: false };
      },
      message: /to itself/,
    },
    {
      why: 'effects that were not taken',
      corrupt: (core) => {
        core.out.hardStateChanged = true;
      },
      message: /not taken/,
    },
  ];

  test.each(rows)('finds $why', ({ corrupt, message }) => {
    const cluster = leadingThree();
    const core = cluster.core('a');
    expect(() => checkState(core)).not.toThrow();
    corrupt(core, cluster.leaderState('a'));
    expect(() => checkState(core)).toThrow(message);
  });

  test('finds an own vote that counts before it is durable', () => {
    const cluster = new Cluster({ voters: ['a', 'b', 'c'] });
    cluster.holdDisk('a');
    cluster.tick('a');
    cluster.settle();
    const { role } = cluster.core('a');
    expect(role.kind).toBe('candidate');
    if (role.kind === 'candidate') role.votes.set(nodeId('a'), true);
    expect(() => checkState(cluster.core('a'))).toThrow(/before it is durable/);
  });
});

describe('checkDelta', () => {
  const before: Observation = {
    id: nodeId('a'),
    role: 'follower',
    term: term(3),
    votedFor: nodeId('b'),
    commitIndex: logIndex(2),
    lastIndex: logIndex(3),
    terms: [1, 2, 3].map(term),
    baseIndex: logIndex(0),
  };
  const leading: Observation = { ...before, role: 'leader', votedFor: nodeId('a') };

  test.each([
    { why: 'a falling term', from: before, to: { ...before, term: term(2) }, message: /term fell/ },
    {
      why: 'a falling commit index',
      from: before,
      to: { ...before, commitIndex: logIndex(1) },
      message: /commitIndex fell/,
    },
    {
      why: 'a second vote in one term',
      from: before,
      to: { ...before, votedFor: nodeId('c') },
      message: /voted for b and for c/,
    },
    {
      why: 'a withdrawn vote',
      from: before,
      to: { ...before, votedFor: undefined },
      message: /voted for b/,
    },
    {
      why: 'a committed entry replaced',
      from: before,
      to: { ...before, terms: [1, 3, 3].map(term) },
      message: /changed after/,
    },
    {
      why: 'a committed entry removed',
      from: before,
      to: { ...before, terms: [1].map(term) },
      message: /changed after/,
    },
    {
      why: 'a leader that truncated its log',
      from: leading,
      to: { ...leading, terms: [1, 2].map(term) },
      message: /its own log/,
    },
    {
      why: 'a leader that was never a candidate',
      from: before,
      to: { ...before, role: 'leader' as const },
      message: /without an election/,
    },
    {
      why: 'a leader of a term in which it was no candidate',
      from: leading,
      to: { ...leading, term: term(4) },
      message: /without an election/,
    },
    { why: 'another node', from: before, to: { ...before, id: nodeId('b') }, message: /compared a with b/ },
  ])('finds $why', ({ from, to, message }) => {
    expect(() => checkDelta(from, to)).toThrow(message);
  });

  test.each([
    { why: 'nothing changed', to: before },
    { why: 'a new term frees the vote', to: { ...before, term: term(4), votedFor: undefined } },
    {
      why: 'an uncommitted entry may be replaced',
      to: { ...before, term: term(4), terms: [1, 2, 4].map(term) },
    },
    {
      why: 'committed entries are compacted into a snapshot',
      to: { ...before, baseIndex: logIndex(2), terms: [3].map(term) },
    },
    {
      why: 'a snapshot replaces the whole log',
      to: { ...before, commitIndex: logIndex(9), lastIndex: logIndex(9), baseIndex: logIndex(9), terms: [] },
    },
    { why: 'the commit index rises', to: { ...before, commitIndex: logIndex(3) } },
  ])('allows: $why', ({ to }) => {
    expect(() => checkDelta(before, to)).not.toThrow();
  });

  test('observe reads what checkDelta compares from a core', () => {
    const cluster = leadingThree();
    expect(observe(cluster.core('a'))).toEqual({
      id: 'a',
      role: 'leader',
      term: 1,
      votedFor: 'a',
      commitIndex: 1,
      lastIndex: 2,
      terms: [1, 1],
      baseIndex: 0,
    });
  });
});
