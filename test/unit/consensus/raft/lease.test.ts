import { describe, expect, test } from 'vitest';
import { nodeId } from '#base/values/ids.ts';
import { Cluster } from './cluster.ts';

const CONFIG = { leaseReads: true, clockDriftPercent: 10 };

function clusterLedByA(config: object = CONFIG): Cluster {
  const cluster = new Cluster({ voters: ['a', 'b', 'c'], config });
  cluster.elect('a');
  cluster.run(300);
  return cluster;
}

/** Whether `a` answers a lease read at once, without asking a quorum. */
function isServed(cluster: Cluster): boolean {
  const { reads } = cluster.step('a', { type: 'read', context: 7, trust: 'lease' });
  return reads.some(({ index }) => index !== undefined);
}

describe('a lease read', () => {
  test('is answered at once while a quorum has promised not to vote', () => {
    expect(isServed(clusterLedByA())).toBe(true);
  });

  test('asks a quorum when leases are off', () => {
    const cluster = clusterLedByA({});
    expect(isServed(cluster)).toBe(false);
    cluster.settle();
    expect(cluster.reads('a')).toHaveLength(1);
  });

  test('is no longer answered at once before the promise ends, by the margin for clock drift', () => {
    const cluster = clusterLedByA();
    cluster.partition(['a'], ['b', 'c']);
    const { electionTimeoutMinMs } = cluster.core('a').config;
    cluster.wait(0.8 * electionTimeoutMinMs - 100);
    expect(isServed(cluster)).toBe(true);
    cluster.wait(0.1 * electionTimeoutMinMs + 100);
    expect(isServed(cluster)).toBe(false);
  });

  test('relies on a lease that starts when the heartbeat was sent, not when it was answered', () => {
    const cluster = clusterLedByA();
    cluster.tick('a');
    const { electionTimeoutMinMs } = cluster.core('a').config;
    cluster.deliver({ type: 'heartbeat' });
    cluster.wait(0.95 * electionTimeoutMinMs);
    cluster.deliver({ type: 'heartbeat-response' });
    expect(isServed(cluster)).toBe(false);
  });

  test('asks a quorum after a sleep, until a heartbeat sent afterwards is answered', () => {
    const cluster = clusterLedByA();
    cluster.tick('a');
    expect(isServed(cluster)).toBe(true);
    cluster.step('a', { type: 'slept' });
    cluster.settle();
    expect(isServed(cluster)).toBe(false);
    cluster.settle();
    expect(isServed(cluster)).toBe(true);
  });

  test('is refused after a sleep in which another leader was elected', () => {
    const cluster = clusterLedByA();
    cluster.sleep('a', () => cluster.run(5_000));
    expect([cluster.role('a'), cluster.role('b'), cluster.role('c')].sort()).toEqual(['follower', 'leader', 'leader']);
    expect(isServed(cluster)).toBe(false);
    cluster.settle();
    expect(cluster.role('a')).toBe('follower');
    expect(cluster.reads('a')).toEqual([{ context: 7, index: undefined }]);
  });

  test('asks a quorum during a leadership transfer, and for the rest of that term', () => {
    const cluster = clusterLedByA();
    cluster.step('a', { type: 'transfer', target: nodeId('b') });
    cluster.drop({ type: 'timeout-now' });
    expect(isServed(cluster)).toBe(false);
    cluster.run(3_000);
    expect(cluster.role('a')).toBe('leader');
    expect(isServed(cluster)).toBe(false);
  });

  test('is refused before the leader has committed an entry of its term', () => {
    const cluster = new Cluster({ voters: ['a', 'b', 'c'], config: CONFIG });
    cluster.campaign('a');
    expect(isServed(cluster)).toBe(false);
  });
});

test('a promise not to vote outlives its term: a newer term elects no rival before it ends', () => {
  const cluster = new Cluster({ voters: ['a', 'b', 'c'], config: CONFIG });
  cluster.elect('a');
  cluster.run(300);
  cluster.partition(['a'], ['b', 'c']);
  const [first, second] = cluster.deadline('b') < cluster.deadline('c') ? ['b', 'c'] : ['c', 'b'];
  cluster.holdDisk(second);
  cluster.tick(first);
  cluster.tick(second);
  cluster.deliver({ to: first, type: 'pre-vote-request' });
  cluster.deliver({ to: second, type: 'pre-vote-response' });
  cluster.deliver({ to: second, type: 'pre-vote-request' });
  cluster.heal();
  cluster.mute('a', second);
  cluster.mute(second, 'a');
  cluster.tick('a');
  cluster.settle({ from: 'a', to: first });
  cluster.settle({ from: first, to: 'a' });
  expect(isServed(cluster)).toBe(true);
  cluster.partition(['a'], ['b', 'c']);
  cluster.wait(100);
  cluster.releaseDisk(second);
  cluster.settle();
  expect(cluster.role(second)).not.toBe('leader');
  expect(cluster.role('a')).toBe('leader');
});

describe('with leases on', () => {
  test('a closed link does not shorten the election timeout: the leader may still serve reads', () => {
    const cluster = clusterLedByA();
    cluster.closeLink('a', 'b');
    const { electionTimeoutMinMs } = cluster.core('b').config;
    expect(cluster.deadline('b')).toBeGreaterThan(cluster.now + electionTimeoutMinMs / 2);
  });

  test('a restarted node grants no vote until a promise from before the restart has ended', () => {
    const cluster = clusterLedByA();
    cluster.partition(['a'], ['b', 'c']);
    cluster.restart('c');
    const request = {
      type: 'vote-request',
      from: nodeId('b'),
      to: nodeId('c'),
      term: cluster.core('b').term,
      lastLogIndex: cluster.core('b').log.lastIndex,
      lastLogTerm: cluster.core('b').log.lastTerm,
      transfer: false,
    } as const;
    const later = { ...request, term: (request.term + 1) as typeof request.term };
    expect(cluster.receive(later)).toEqual([]);
    const sameTerm = { ...request, term: cluster.core('c').term };
    expect(cluster.receive(sameTerm)).toMatchObject([{ type: 'vote-response', granted: false }]);
    cluster.wait(cluster.core('c').config.electionTimeoutMinMs);
    expect(cluster.receive(later)).toMatchObject([{ type: 'vote-response', granted: true }]);
  });
});
