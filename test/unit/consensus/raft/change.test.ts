import { describe, expect, test } from 'vitest';
import { members } from '#base/protocol/state.ts';
import { Cluster, type ClusterOptions } from './cluster.ts';

function clusterLedByA(options: ClusterOptions): Cluster {
  const cluster = new Cluster(options);
  const [first = ''] = options.voters;
  cluster.elect(first);
  cluster.settle();
  return cluster;
}

describe('a simple membership change', () => {
  test('a new member is added as a learner, promoted, and then counts for the quorum', () => {
    const cluster = clusterLedByA({ voters: ['a'], nonMembers: ['b'] });
    cluster.propose('a', 'one');
    expect(cluster.change('a', 'add-learner b')).toMatchObject({ kind: 'appended' });
    cluster.settle();
    expect(cluster.core('b').membership).toEqual(cluster.core('a').membership);
    expect(cluster.log('b')).toEqual(cluster.log('a'));
    cluster.change('a', 'add-voter b');
    cluster.settle();
    expect(cluster.core('b').membership.voters).toEqual(['a', 'b']);
    cluster.partition(['a'], ['b']);
    cluster.propose('a', 'two');
    cluster.settle();
    expect(cluster.commit('a')).toBeLessThan(cluster.core('a').log.lastIndex);
  });

  test('the new configuration counts from its append, committed or not (thesis §4.1)', () => {
    const cluster = clusterLedByA({ voters: ['a', 'b', 'c'], nonMembers: ['d'] });
    cluster.partition(['a'], ['b', 'c', 'd']);
    cluster.change('a', 'add-voter d');
    expect(cluster.core('a').membership.voters).toHaveLength(4);
    expect(cluster.commit('a')).toBe(1);
  });

  test('a removed follower receives its removal, and the leader stops replicating to it', () => {
    const cluster = clusterLedByA({ voters: ['a', 'b', 'c'] });
    cluster.change('a', 'remove c');
    cluster.settle();
    expect(members(cluster.core('c').membership)).toEqual(['a', 'b']);
    expect(cluster.core('c').log.commitIndex).toBe(2);
    expect([...cluster.leaderState('a').progress.keys()]).toEqual(['b']);
  });

  test('the leader stops replicating to a removed, silent follower after an election timeout', () => {
    const cluster = clusterLedByA({ voters: ['a', 'b', 'c'] });
    cluster.partition(['a', 'b'], ['c']);
    cluster.change('a', 'remove c');
    cluster.settle();
    expect([...cluster.leaderState('a').progress.keys()]).toEqual(['b', 'c']);
    cluster.run(cluster.core('a').config.electionTimeoutMaxMs + 1);
    expect([...cluster.leaderState('a').progress.keys()]).toEqual(['b']);
  });

  test('the leader drops a removed, silent follower in time, also during the next change', () => {
    const cluster = clusterLedByA({ voters: ['a', 'b', 'c', 'd'], nonMembers: ['e'] });
    cluster.crash('d');
    cluster.change('a', 'remove d');
    cluster.settle();
    cluster.holdDisk('b');
    cluster.holdDisk('c');
    cluster.change('a', 'add-learner e');
    cluster.run(5_000);
    expect(cluster.role('a')).toBe('leader');
    expect([...cluster.leaderState('a').progress.keys()]).not.toContain('d');
  });

  test('a removed follower that was briefly disconnected still receives its removal', () => {
    const cluster = clusterLedByA({ voters: ['a', 'b', 'c', 'd'] });
    cluster.partition(['a', 'b', 'c'], ['d']);
    cluster.change('a', 'remove d');
    cluster.run(500);
    cluster.heal();
    cluster.run(300);
    expect(members(cluster.core('d').membership)).not.toContain('d');
  });

  test('a change that is already in effect appends no entry', () => {
    const cluster = clusterLedByA({ voters: ['a', 'b', 'c'] });
    expect(cluster.change('a', 'add-voter b')).toMatchObject({ kind: 'unchanged' });
    expect(cluster.core('a').log.lastIndex).toBe(1);
  });
});

describe('a membership change is refused', () => {
  test('by a node that is not the leader', () => {
    const cluster = clusterLedByA({ voters: ['a', 'b', 'c'] });
    expect(cluster.change('b', 'remove c')).toMatchObject({ kind: 'refused', code: 'NOT_LEADER' });
  });

  test('before the leader has committed an entry of its term', () => {
    const cluster = new Cluster({ voters: ['a', 'b', 'c'] });
    cluster.campaign('a');
    expect(cluster.change('a', 'remove c')).toMatchObject({ kind: 'refused', code: 'NOT_READY' });
  });

  test('while another change is in flight, joint phase included', () => {
    const cluster = clusterLedByA({ voters: ['a', 'b', 'c'], nonMembers: ['d', 'e'] });
    cluster.change('a', 'add-learner d');
    expect(cluster.change('a', 'add-learner e')).toMatchObject({ code: 'CHANGE_IN_FLIGHT' });
  });

  test('during a leadership transfer', () => {
    const cluster = clusterLedByA({ voters: ['a', 'b', 'c'] });
    cluster.partition(['a'], ['b', 'c']);
    cluster.propose('a', 'one');
    cluster.step('a', { type: 'transfer', target: undefined });
    expect(cluster.change('a', 'remove c')).toMatchObject({ code: 'TRANSFER_IN_PROGRESS' });
  });

  test('when it would leave no voters', () => {
    const cluster = clusterLedByA({ voters: ['a', 'b'] });
    expect(cluster.change('a', 'remove a', 'remove b')).toMatchObject({ code: 'NO_VOTERS_LEFT' });
  });
});

describe('a joint membership change', () => {
  test('two voters are added at once through a joint phase, which ends by itself', () => {
    const cluster = clusterLedByA({ voters: ['a'], nonMembers: ['b', 'c'] });
    const reply = cluster.change('a', 'add-voter b', 'add-voter c');
    expect(reply).toMatchObject({ configuration: { votersOutgoing: ['a'], autoLeave: true } });
    cluster.settle();
    for (const id of ['a', 'b', 'c']) {
      expect(cluster.core(id).membership).toMatchObject({ voters: ['a', 'b', 'c'], votersOutgoing: [] });
    }
  });

  test.each([
    { half: 'the former voters', within: ['a', 'b', 'c'], outside: ['d', 'e'] },
    { half: 'the new voters', within: ['a', 'd', 'e'], outside: ['b', 'c'] },
  ])('a majority of $half alone commits nothing (§6)', ({ within, outside }) => {
    const cluster = clusterLedByA({ voters: ['a', 'b', 'c'], nonMembers: ['d', 'e'] });
    cluster.partition(within, outside);
    const { index } = cluster.change('a', 'add-voter d', 'add-voter e', 'remove b') as { index: number };
    cluster.settle();
    expect(cluster.commit('a')).toBeLessThan(index);
    cluster.heal();
    cluster.run(1_000);
    expect(cluster.core('a').membership).toMatchObject({ voters: ['a', 'c', 'd', 'e'], votersOutgoing: [] });
  });

  test('a new leader ends the joint phase, with a single entry', () => {
    const cluster = clusterLedByA({ voters: ['a', 'b', 'c'], nonMembers: ['d', 'e'] });
    cluster.change('a', 'add-voter d', 'add-voter e');
    cluster.deliver({ type: 'append-request' });
    cluster.crash('a');
    cluster.drop();
    cluster.run(10_000);
    const leader = ['b', 'c', 'd', 'e'].find((id) => cluster.role(id) === 'leader') ?? '';
    expect(cluster.core(leader).membership).toMatchObject({ votersOutgoing: [], autoLeave: false });
    const { log } = cluster.core(leader);
    const kinds = log.range(log.firstIndex, log.lastIndex).map(({ kind }) => kind);
    expect(kinds.filter((kind) => kind === 'config')).toHaveLength(2);
  });

  test('truncating an uncommitted change restores the former configuration', () => {
    const cluster = clusterLedByA({ voters: ['a', 'b', 'c'], nonMembers: ['d'] });
    cluster.partition(['a'], ['b', 'c', 'd']);
    cluster.change('a', 'add-voter d');
    cluster.elect('b');
    cluster.heal();
    cluster.run(5_000);
    expect(cluster.core('a').membership.voters).toEqual(['a', 'b', 'c']);
  });
});

describe('a change that removes the leader', () => {
  test.each([
    { why: 'three voters', voters: ['a', 'b', 'c'] },
    { why: 'two voters', voters: ['a', 'b'] },
  ])('$why: the leader commits its own removal, steps down, and another is elected at once', ({ voters }) => {
    const cluster = clusterLedByA({ voters });
    cluster.change('a', 'remove a');
    const before = cluster.now;
    cluster.settle();
    expect(cluster.role('a')).toBe('follower');
    expect(members(cluster.core('a').membership)).not.toContain('a');
    expect(cluster.role('b')).toBe('leader');
    expect(cluster.now).toBe(before);
    cluster.run(10_000);
    expect(cluster.wire({ from: 'a' })).toEqual([]);
    expect(cluster.role('a')).toBe('follower');
    expect(cluster.core('b').term).toBe(2);
  });

  test('a demoted leader leads until its demotion is committed, and is a learner from then on', () => {
    const cluster = clusterLedByA({ voters: ['a', 'b', 'c'] });
    cluster.change('a', 'add-learner a');
    cluster.settle();
    expect(cluster.role('a')).toBe('follower');
    cluster.propose('b', 'one');
    cluster.settle();
    expect(cluster.log('a')).toEqual(cluster.log('b'));
  });

  test('the leader is replaced in one change', () => {
    const cluster = clusterLedByA({ voters: ['a', 'b', 'c'], nonMembers: ['d'] });
    cluster.change('a', 'add-voter d', 'remove a');
    cluster.settle();
    cluster.run(5_000);
    const leader = ['b', 'c', 'd'].find((id) => cluster.role(id) === 'leader') ?? '';
    expect([...cluster.core(leader).membership.voters].sort()).toEqual(['b', 'c', 'd']);
  });
});

describe('a voter that alone holds a change', () => {
  test.each([
    { why: 'its own demotion', change: 'add-learner b' },
    { why: 'its own removal', change: 'remove b' },
  ])('$why: it still stands for election, or no leader could ever be elected (thesis §4.2.2)', ({ change }) => {
    const cluster = new Cluster({ voters: ['a', 'b'] });
    cluster.elect('b');
    cluster.settle();
    cluster.partition(['a'], ['b']);
    cluster.change('b', change);
    cluster.crash('b');
    cluster.heal();
    cluster.restart('b');
    cluster.run(10_000);
    expect(cluster.role('a')).toBe('leader');
    expect(cluster.core('a').membership.voters).toEqual(['a']);
    expect(cluster.role('b')).toBe('follower');
  });
});

test('a learner that has not yet received its promotion votes when asked', () => {
  const cluster = clusterLedByA({ voters: ['a', 'b'], learners: ['c'] });
  cluster.change('a', 'add-voter c');
  cluster.deliver({ to: 'b' });
  cluster.drop({ to: 'c' });
  cluster.settle();
  cluster.crash('a');
  cluster.drop();
  expect(cluster.core('c').membership.voters).not.toContain('c');
  cluster.run(10_000);
  expect(cluster.role('b')).toBe('leader');
});
