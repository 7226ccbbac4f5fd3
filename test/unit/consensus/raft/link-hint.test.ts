import { describe, expect, test } from 'vitest';
import { Cluster } from './cluster.ts';

const voters = ['a', 'b', 'c'];

/** All nodes linked to each other, `a` leading. */
function linked(seed?: number): Cluster {
  const cluster = new Cluster({ voters, ...(seed === undefined ? {} : { seed }) });
  cluster.openLinks(...voters);
  cluster.campaign('a');
  cluster.run(500);
  return cluster;
}

function kill(cluster: Cluster, name: string): void {
  cluster.crash(name);
  for (const other of voters) if (other !== name) cluster.closeLink(name, other);
}

describe('a leader whose links all closed is replaced within tens of milliseconds', () => {
  test('well before the election timeout', () => {
    const cluster = linked();
    kill(cluster, 'a');
    cluster.run(100);
    expect([cluster.role('b'), cluster.role('c')]).toContain('leader');
    expect(cluster.core('b').term).toBe(cluster.core('c').term);
  });

  test('a split vote ends when every connected voter has answered, not after the time for a round', () => {
    const cluster = linked();
    kill(cluster, 'a');
    for (const name of ['b', 'c']) cluster.tick(name);
    for (const type of ['pre-vote-request', 'pre-vote-response', 'vote-request'] as const) cluster.deliver({ type });
    expect([cluster.role('b'), cluster.role('c')]).toEqual(['candidate', 'candidate']);
    cluster.deliver({ type: 'vote-response' });
    for (const name of ['b', 'c']) {
      expect(cluster.role(name)).toBe('follower');
      expect(cluster.deadline(name) - cluster.now).toBeLessThanOrEqual(110);
    }
  });

  test('a node whose link to the leader closed grants a pre-vote against it', () => {
    const cluster = linked();
    kill(cluster, 'a');
    cluster.tick('b');
    cluster.deliver({ to: 'c' });
    expect(cluster.role('c')).toBe('follower');
    expect(cluster.wire({ from: 'c' })).toMatchObject([{ type: 'pre-vote-response', granted: true }]);
  });

  test.each([1, 2, 3, 4, 5])('the first connected voter campaigns well before the other (seed %i)', (seed) => {
    const cluster = linked(seed);
    kill(cluster, 'a');
    expect(cluster.deadline('b') - cluster.now).toBeLessThanOrEqual(15);
    expect(cluster.deadline('c') - cluster.now).toBeGreaterThanOrEqual(25);
  });

  test('for every seed, and seldom after more than one failed round', () => {
    const slow = Array.from({ length: 30 }, (_, at) => at + 1).filter((seed) => {
      const cluster = linked(seed);
      kill(cluster, 'a');
      cluster.run(300);
      return cluster.role('b') !== 'leader' && cluster.role('c') !== 'leader';
    });
    expect(slow).toEqual([]);
  });
});

describe('a single closed link does not depose a leader', () => {
  test('a follower whose link closed gets no pre-vote from those that still hear the leader', () => {
    const cluster = linked();
    cluster.mute('a', 'c');
    cluster.mute('c', 'a');
    cluster.closeLink('a', 'c');
    cluster.run(30_000);
    expect(cluster.core('a')).toMatchObject({ term: 1, role: { kind: 'leader' } });
    expect(cluster.core('c').term).toBe(1);
  });

  test('the first message of the leader over a reopened link ends the fast election', () => {
    const cluster = linked();
    cluster.closeLink('a', 'b');
    expect(cluster.core('b').fastElection).toBe(true);
    cluster.openLink('a', 'b');
    cluster.settle();
    expect(cluster.core('b').fastElection).toBe(false);
    expect(cluster.deadline('b') - cluster.now).toBeGreaterThanOrEqual(1_000);
  });

  test('a closed link to a node that is not the leader changes no deadline', () => {
    const cluster = linked();
    const before = cluster.deadline('b');
    cluster.closeLink('b', 'c');
    expect(cluster.deadline('b')).toBe(before);
    expect(cluster.core('b').fastElection).toBe(false);
  });

  test('without a reachable quorum the fast election ends after a few rounds', () => {
    const cluster = linked();
    cluster.crash('c');
    kill(cluster, 'a');
    cluster.run(10_000);
    expect(cluster.core('b')).toMatchObject({ term: 1, fastElection: false });
  });
});

describe('a starting node', () => {
  test('does not wait for a full election timeout once a quorum is connected', () => {
    const cluster = new Cluster({ voters });
    cluster.openLink('a', 'b');
    cluster.run(100);
    expect([cluster.role('a'), cluster.role('b')]).toContain('leader');
  });

  test('starts no fast election while a quorum is out of reach', () => {
    const cluster = new Cluster({ voters: ['a', 'b', 'c', 'd', 'e'] });
    cluster.openLink('a', 'b');
    expect(cluster.core('a').fastElection).toBe(false);
  });

  test('elects itself at once when it is the only voter', () => {
    const cluster = new Cluster({ voters: ['a'] });
    cluster.run(60);
    expect(cluster.role('a')).toBe('leader');
  });

  test('does not depose the leader of a running cluster', () => {
    const cluster = linked();
    kill(cluster, 'c');
    cluster.run(5_000);
    cluster.restart('c');
    cluster.openLink('a', 'c');
    cluster.openLink('b', 'c');
    cluster.run(2_000);
    expect(cluster.core('a')).toMatchObject({ term: 1, role: { kind: 'leader' } });
    expect(cluster.core('c').role).toMatchObject({ leaderId: 'a' });
  });

  test('starts no fast election as a learner', () => {
    const cluster = new Cluster({ voters: ['a', 'b'], learners: ['l'] });
    cluster.openLink('l', 'a');
    cluster.openLink('l', 'b');
    expect(cluster.core('l').fastElection).toBe(false);
    expect(cluster.deadline('l')).toBe(Number.POSITIVE_INFINITY);
  });
});
