import { describe, expect, test } from 'vitest';
import { Cluster } from './cluster.ts';

function stalled(voters: readonly string[]): Cluster {
  const cluster = new Cluster({ voters });
  cluster.elect('a');
  cluster.holdDisk('a');
  cluster.propose('a', 'one');
  cluster.settle();
  return cluster;
}

describe('a leader whose disk does not complete a write', () => {
  test('keeps leading as long as the write may just be slow', () => {
    const cluster = stalled(['a', 'b', 'c']);
    expect(cluster.commit('a')).toBe(2);
    cluster.run(cluster.core('a').config.electionTimeoutMaxMs - 1);
    expect(cluster.role('a')).toBe('leader');
  });

  test('steps down after an election timeout, and a node with a working disk is elected at once', () => {
    const cluster = stalled(['a', 'b', 'c']);
    cluster.run(cluster.core('a').config.electionTimeoutMaxMs);
    cluster.settle();
    expect(cluster.role('a')).toBe('follower');
    expect(['b', 'c'].map((id) => cluster.role(id))).toContain('leader');
  });

  test('is not elected again while its disk stalls', () => {
    const cluster = stalled(['a', 'b', 'c']);
    cluster.run(60_000);
    expect(cluster.role('a')).toBe('follower');
  });

  test('keeps leading when it is the only voter', () => {
    const cluster = stalled(['a']);
    cluster.run(10_000);
    expect(cluster.role('a')).toBe('leader');
  });
});
