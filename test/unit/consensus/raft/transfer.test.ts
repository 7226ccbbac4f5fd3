import { describe, expect, test } from 'vitest';
import { nodeId } from '#base/values/ids.ts';
import { formatMessage, heartbeatAnswer, timeoutNow } from '../../../support/raft/messages.ts';
import { Cluster } from './cluster.ts';

const voters = ['a', 'b', 'c'];

function clusterLedByA(options: Partial<ConstructorParameters<typeof Cluster>[0]> = {}): Cluster {
  const cluster = new Cluster({ voters, ...options });
  cluster.elect('a');
  cluster.run(100);
  return cluster;
}

function transfer(cluster: Cluster, target: string | undefined): void {
  cluster.step('a', { type: 'transfer', target: target === undefined ? undefined : nodeId(target) });
}

describe('a leader transfers leadership (thesis §3.10)', () => {
  test('at once to a node that holds the whole log, which leads in the next term', () => {
    const cluster = clusterLedByA();
    transfer(cluster, 'b');
    expect(cluster.wire().map(formatMessage)).toEqual(['a→b timeout-now t1']);
    cluster.settle();
    expect(cluster.core('b')).toMatchObject({ term: 2, role: { kind: 'leader' } });
    expect(cluster.core('a').role).toMatchObject({ kind: 'follower', leaderId: 'b' });
    expect(cluster.transfers('a')).toEqual([{ kind: 'handed-over', target: 'b' }]);
  });

  test('without a pre-vote and past leader protection', () => {
    const cluster = clusterLedByA();
    transfer(cluster, 'b');
    cluster.deliver();
    expect(cluster.core('b')).toMatchObject({ term: 2, role: { kind: 'candidate' } });
    expect(cluster.wire({ type: 'pre-vote-request' })).toEqual([]);
    cluster.deliver({ to: 'c' });
    expect(cluster.wire({ from: 'c' }).map(formatMessage)).toEqual(['c→b vote-response t2 granted']);
  });

  test('to a node that lags only after it has caught up', () => {
    const cluster = clusterLedByA();
    cluster.propose('a', 'x');
    transfer(cluster, 'b');
    expect(cluster.wire({ type: 'timeout-now' })).toEqual([]);
    cluster.settle();
    expect(cluster.core('b')).toMatchObject({ term: 2, role: { kind: 'leader' } });
    expect(cluster.log('b')).toEqual([1, 1, 2]);
  });

  test('and refuses commands meanwhile, or the target might never catch up', () => {
    const cluster = clusterLedByA();
    cluster.propose('a', 'x');
    transfer(cluster, 'b');
    expect(cluster.propose('a', 'y').proposal).toEqual({ kind: 'refused', code: 'TRANSFER_IN_PROGRESS' });
  });

  test('without a given target to the connected node with the longest log', () => {
    const cluster = clusterLedByA();
    cluster.partition(['a', 'c'], ['b']);
    cluster.propose('a', 'x');
    cluster.settle();
    transfer(cluster, undefined);
    expect(cluster.wire({ type: 'timeout-now' })).toMatchObject([{ to: 'c' }]);
  });

  test('to a connected node with a shorter log rather than to a disconnected one', () => {
    const cluster = clusterLedByA();
    cluster.crash('b');
    cluster.run(1_500);
    transfer(cluster, undefined);
    cluster.settle();
    expect(cluster.role('c')).toBe('leader');
  });

  test('never to a node that does not stand for election', () => {
    const cluster = clusterLedByA({ configs: { b: { standing: 'never' } } });
    transfer(cluster, undefined);
    cluster.settle();
    expect(cluster.role('c')).toBe('leader');
  });

  test('to an eligible voter rather than to one of last resort', () => {
    const cluster = clusterLedByA({ configs: { b: { standing: 'last-resort' } } });
    transfer(cluster, undefined);
    cluster.settle();
    expect(cluster.role('c')).toBe('leader');
  });
});

describe('a leadership transfer is refused', () => {
  test.each([
    { why: 'to itself', target: 'a' },
    { why: 'to a learner', target: 'l' },
    { why: 'to an unknown node', target: 'x' },
  ])('$why', ({ target }) => {
    const cluster = clusterLedByA({ learners: ['l'] });
    transfer(cluster, target);
    expect(cluster.transfers('a')).toMatchObject([{ kind: 'refused', code: 'TRANSFER_FAILED' }]);
    expect(cluster.propose('a', 'x').proposal).toMatchObject({ kind: 'appended' });
  });

  test('when there is no other voter', () => {
    const cluster = new Cluster({ voters: ['a'], learners: ['l'] });
    cluster.elect('a');
    transfer(cluster, undefined);
    expect(cluster.transfers('a')).toMatchObject([{ kind: 'refused', code: 'TRANSFER_FAILED' }]);
  });

  test('on a node that does not lead', () => {
    const cluster = clusterLedByA();
    cluster.step('b', { type: 'transfer', target: nodeId('c') });
    expect(cluster.transfers('b')).toMatchObject([{ kind: 'refused', code: 'NOT_LEADER' }]);
  });
});

describe('after a failed transfer the leader accepts commands again', () => {
  test('the target does not catch up in time', () => {
    const cluster = clusterLedByA();
    cluster.partition(['a', 'c'], ['b']);
    cluster.propose('a', 'x');
    transfer(cluster, 'b');
    cluster.run(2_000);
    expect(cluster.transfers('a')).toMatchObject([{ kind: 'failed', code: 'TRANSFER_FAILED' }]);
    expect(cluster.propose('a', 'y').proposal).toMatchObject({ kind: 'appended' });
  });

  test('the target received timeout-now and did not stand', () => {
    const cluster = clusterLedByA();
    transfer(cluster, 'b');
    cluster.drop({ type: 'timeout-now' });
    cluster.run(2_000);
    expect(cluster.role('a')).toBe('leader');
    expect(cluster.propose('a', 'y').proposal).toMatchObject({ kind: 'appended' });
  });

  test('the link to the target closed: at once', () => {
    const cluster = clusterLedByA();
    cluster.propose('a', 'x');
    transfer(cluster, 'b');
    cluster.closeLink('a', 'b');
    expect(cluster.transfers('a')).toMatchObject([{ kind: 'failed', code: 'TRANSFER_FAILED' }]);
    expect(cluster.propose('a', 'y').proposal).toMatchObject({ kind: 'appended' });
  });

  test('leadership is lost while the target catches up', () => {
    const cluster = clusterLedByA();
    cluster.partition(['a'], ['b', 'c']);
    cluster.propose('a', 'x');
    cluster.run(1_900);
    transfer(cluster, 'b');
    cluster.run(200);
    expect(cluster.role('a')).not.toBe('leader');
    expect(cluster.transfers('a')).toMatchObject([{ kind: 'failed', code: 'TRANSFER_FAILED' }]);
  });

  test('a second transfer is refused, and the first continues', () => {
    const cluster = clusterLedByA();
    cluster.propose('a', 'x');
    transfer(cluster, 'b');
    transfer(cluster, 'c');
    expect(cluster.transfers('a')).toMatchObject([{ kind: 'refused' }]);
    cluster.settle();
    expect(cluster.role('b')).toBe('leader');
  });
});

describe('a node that receives timeout-now', () => {
  test.each([
    { why: 'from a node that is not its leader', from: 'c', term: 1 },
    { why: 'from a leader of an older term', from: 'a', term: 0 },
  ])('ignores it $why', ({ from, term }) => {
    const cluster = clusterLedByA();
    cluster.receive(timeoutNow({ from, to: 'b', term }));
    expect(cluster.core('b')).toMatchObject({ term: 1, role: { kind: 'follower' } });
  });

  test('ignores it as a learner', () => {
    const cluster = clusterLedByA({ learners: ['l'] });
    cluster.receive(timeoutNow({ from: 'a', to: 'l', term: 1 }));
    expect(cluster.role('l')).toBe('follower');
  });

  test('follows again when it loses the election', () => {
    const cluster = clusterLedByA();
    cluster.partition(['a'], ['b'], ['c']);
    cluster.receive(timeoutNow({ from: 'a', to: 'b', term: 1 }));
    cluster.run(2_000);
    expect(['follower', 'pre-candidate']).toContain(cluster.role('b'));
    cluster.heal();
    cluster.run(10_000);
    expect(voters.filter((name) => cluster.role(name) === 'leader')).toHaveLength(1);
  });
});

describe('a leader of last resort', () => {
  const configs = { a: { standing: 'last-resort' } } as const;

  test('transfers leadership by itself once an eligible voter has caught up', () => {
    const cluster = new Cluster({ voters, configs });
    cluster.elect('a');
    cluster.run(3_000);
    expect(cluster.role('a')).toBe('follower');
    expect(['b', 'c'].filter((name) => cluster.role(name) === 'leader')).toHaveLength(1);
  });

  test('keeps leading without an eligible voter', () => {
    const cluster = new Cluster({
      voters,
      config: { standing: 'last-resort' },
    });
    cluster.elect('a');
    cluster.run(10_000);
    expect(cluster.core('a')).toMatchObject({ term: 1, role: { kind: 'leader' } });
  });

  test('does not transfer to a learner, however eligible', () => {
    const cluster = new Cluster({ voters: ['a'], learners: ['l'], configs });
    cluster.elect('a');
    cluster.run(10_000);
    expect(cluster.role('a')).toBe('leader');
    expect(cluster.propose('a', 'x').proposal).toMatchObject({ kind: 'appended' });
  });

  test('does not transfer to a node that lags', () => {
    const cluster = new Cluster({ voters, configs });
    cluster.elect('a');
    cluster.partition(['a', 'b'], ['c']);
    cluster.wait(2_100);
    cluster.propose('a', 'x');
    cluster.settle();
    cluster.drop();
    cluster.receive(heartbeatAnswer({ from: 'c', to: 'a', term: 1 }));
    expect(cluster.leaderState('a').transfer).toBe(undefined);
  });
});

describe('leadership is not transferred to a node that would have to step down or would not stand', () => {
  test('a voter that the joint phase removes', () => {
    const cluster = new Cluster({ voters: ['a', 'b', 'c'], nonMembers: ['d'] });
    cluster.elect('a');
    cluster.run(300);
    cluster.change('a', 'remove b', 'add-voter d');
    cluster.step('a', { type: 'transfer', target: nodeId('b') });
    expect(cluster.transfers('a')).toMatchObject([{ kind: 'refused', code: 'TRANSFER_FAILED' }]);
  });

  test('a node that never stands', () => {
    const cluster = new Cluster({ voters: ['a', 'b', 'c'], configs: { b: { standing: 'never' } } });
    cluster.elect('a');
    cluster.run(300);
    cluster.step('a', { type: 'transfer', target: nodeId('b') });
    expect(cluster.transfers('a')).toMatchObject([{ kind: 'refused', code: 'TRANSFER_FAILED' }]);
  });
});
