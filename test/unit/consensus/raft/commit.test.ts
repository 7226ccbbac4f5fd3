import { describe, expect, test } from 'vitest';
import { accepted, formatMessage } from '../../../support/raft/messages.ts';
import { Cluster } from './cluster.ts';

describe('commit', () => {
  test('a single node acknowledges nothing before its own disk has it', () => {
    const cluster = new Cluster({ voters: ['a'] });
    cluster.elect('a');
    cluster.holdDisk('a');
    cluster.propose('a', 'x');
    expect(cluster.applied('a')).toEqual([1]);
    cluster.sync('a');
    expect(cluster.applied('a')).toEqual([1, 2]);
  });

  test('the leader counts its own entries only once they are durable', () => {
    const cluster = new Cluster({ voters: ['a', 'b', 'c'] });
    cluster.elect('a');
    cluster.crash('c');
    cluster.holdDisk('a');
    cluster.propose('a', 'x');
    cluster.settle();
    expect(cluster.progress('a', 'b').matchIndex).toBe(2);
    expect(cluster.commit('a')).toBe(1);
    cluster.sync('a');
    expect(cluster.commit('a')).toBe(2);
  });

  test('learners replicate the log and do not count for the quorum', () => {
    const cluster = new Cluster({ voters: ['a', 'b', 'c'], learners: ['l', 'm'] });
    cluster.elect('a');
    cluster.partition(['a', 'l', 'm'], ['b', 'c']);
    cluster.propose('a', 'x');
    cluster.settle();
    expect(cluster.log('l')).toEqual([1, 1]);
    expect(cluster.commit('a')).toBe(1);
  });

  test('a single voter commits without its learners, and replicates to them', () => {
    const cluster = new Cluster({ voters: ['a'], learners: ['l'] });
    cluster.mute('l', 'a');
    cluster.elect('a');
    cluster.propose('a', 'x');
    expect(cluster.commit('a')).toBe(2);
    cluster.heal();
    cluster.run(300);
    expect(cluster.applied('l')).toEqual([1, 2]);
  });

  test('an answer to an earlier leader does not count', () => {
    const cluster = new Cluster({ voters: ['a', 'b', 'c'] });
    cluster.elect('a');
    cluster.wait(5_000);
    cluster.elect('b');
    cluster.wait(5_000);
    cluster.elect('a');
    cluster.partition(['a'], ['b', 'c']);
    cluster.propose('a', 'x');
    cluster.receive(accepted({ from: 'b', to: 'a', term: 1, match: 4 }));
    expect(cluster.commit('a')).toBe(3);
  });

  test('followers receive a new commit index at once, in one small message each', () => {
    const cluster = new Cluster({ voters: ['a', 'b', 'c'] });
    cluster.elect('a');
    cluster.propose('a', 'x');
    cluster.deliver({ to: 'b' });
    cluster.deliver({ from: 'b' });
    expect(cluster.wire({ to: 'b' }).map(formatMessage)).toEqual(['a→b commit-notice t1 c2']);
    cluster.settle();
    expect([cluster.commit('b'), cluster.commit('c')]).toEqual([2, 2]);
  });

  test('the next heartbeat carries the commit index of a lost notice', () => {
    const cluster = new Cluster({ voters: ['a', 'b', 'c'] });
    cluster.elect('a');
    cluster.propose('a', 'x');
    cluster.deliver({ to: 'b' });
    cluster.deliver({ from: 'b' });
    cluster.drop({ to: 'b' });
    cluster.run(150);
    expect(cluster.commit('b')).toBe(2);
  });

  test('a heartbeat commits only what the follower is known to hold', () => {
    const cluster = new Cluster({ voters: ['a', 'b', 'c'] });
    cluster.elect('a');
    cluster.partition(['a', 'b'], ['c']);
    cluster.propose('a', 'x');
    cluster.settle();
    cluster.heal();
    cluster.tick('a');
    const beats = cluster.wire({ type: 'heartbeat' });
    expect(beats).toMatchObject([
      { to: 'b', commitIndex: 2 },
      { to: 'c', commitIndex: 1 },
    ]);
  });

  test('the leader refuses commands beyond the bound of uncommitted bytes, and accepts them after a commit', () => {
    const cluster = new Cluster({ voters: ['a', 'b', 'c'], config: { maxUncommittedBytes: 100 } });
    cluster.elect('a');
    cluster.partition(['a'], ['b', 'c']);
    const answers = [1, 2, 3].map(() => cluster.propose('a', new Uint8Array(60)).proposal);
    expect(answers).toEqual([
      { kind: 'appended', firstIndex: 2 },
      { kind: 'appended', firstIndex: 3 },
      { kind: 'refused', code: 'BUSY' },
    ]);
    cluster.heal();
    cluster.run(300);
    expect(cluster.commit('a')).toBe(3);
    expect(cluster.propose('a', 'x').proposal).toMatchObject({ kind: 'appended' });
  });

  test('entries of an earlier leader do not count for that bound', () => {
    const cluster = new Cluster({
      voters: ['a', 'b', 'c'],
      logs: { a: Array.from({ length: 50 }, () => 1) },
      config: { maxUncommittedBytes: 100 },
    });
    cluster.elect('a');
    expect(cluster.leaderState('a').uncommittedBytes).toBe(0);
    expect(cluster.propose('a', 'x').proposal).toMatchObject({ kind: 'appended' });
  });
});
