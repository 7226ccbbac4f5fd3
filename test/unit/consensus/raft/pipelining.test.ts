import { describe, expect, test } from 'vitest';
import type { AppendRequest, Message } from '#base/protocol/message.ts';
import { entrySize } from '#base/protocol/state.ts';
import { accepted, heartbeatAnswer } from '../../../support/raft/messages.ts';
import { Cluster } from './cluster.ts';

const voters = ['a', 'b', 'c'];

function appendsTo(cluster: Cluster, peer: string): readonly AppendRequest[] {
  const isAppend = (message: Message): message is AppendRequest => message.type === 'append-request';
  return cluster.wire({ to: peer }).filter(isAppend);
}

function bytesOf(appends: readonly AppendRequest[]): number {
  return appends.flatMap(({ entries }) => entries).reduce((sum, entry) => sum + entrySize(entry), 0);
}

describe('appends in flight to one peer are bounded', () => {
  test('in number', () => {
    const cluster = new Cluster({ voters, config: { maxInflightAppends: 4 } });
    cluster.elect('a');
    for (let i = 0; i < 20; i++) cluster.propose('a', `command ${i}`);
    expect(appendsTo(cluster, 'b')).toHaveLength(4);
  });

  test('in bytes, exceeded by at most one append', () => {
    const cluster = new Cluster({ voters, config: { maxInflightBytes: 1_000, maxAppendBytes: 300 } });
    cluster.elect('a');
    for (let i = 0; i < 40; i++) cluster.propose('a', new Uint8Array(100));
    const bytes = bytesOf(appendsTo(cluster, 'b'));
    expect(bytes).toBeGreaterThanOrEqual(1_000);
    expect(bytes).toBeLessThanOrEqual(1_300);
  });

  test('each answer lets the next one be sent, and all arrive in order', () => {
    const cluster = new Cluster({ voters, config: { maxInflightAppends: 2, maxAppendBytes: 100 } });
    cluster.elect('a');
    for (let i = 0; i < 50; i++) cluster.propose('a', new Uint8Array(20));
    let most = 0;
    while (cluster.wire({ to: 'b', type: 'append-request' }).length > 0) {
      most = Math.max(most, appendsTo(cluster, 'b').length);
      cluster.deliver({ to: 'b' });
      cluster.deliver({ from: 'b' });
    }
    expect(most).toBe(2);
    expect(cluster.log('b')).toHaveLength(51);
  });

  test('a slow peer does not delay the others', () => {
    const cluster = new Cluster({ voters, config: { maxInflightAppends: 2 } });
    cluster.elect('a');
    for (let i = 0; i < 10; i++) {
      cluster.propose('a', `command ${i}`);
      cluster.settle({ from: 'a', to: 'c' });
      cluster.settle({ from: 'c' });
    }
    expect(appendsTo(cluster, 'b').length).toBeLessThanOrEqual(2);
    cluster.settle({ to: 'c' });
    cluster.settle({ from: 'c' });
    expect(cluster.commit('a')).toBe(11);
  });
});

describe('batches', () => {
  test('entries that waited for a full pipeline are sent in one append', () => {
    const cluster = new Cluster({ voters, config: { maxInflightAppends: 1 } });
    cluster.elect('a');
    for (let i = 0; i < 10; i++) cluster.propose('a', `command ${i}`);
    cluster.deliver({ to: 'b' });
    cluster.deliver({ from: 'b' });
    expect(appendsTo(cluster, 'b').map(({ entries }) => entries.length)).toEqual([9]);
  });

  test('an append stays within its limit of bytes', () => {
    const cluster = new Cluster({ voters, config: { maxAppendBytes: 300 } });
    cluster.elect('a');
    cluster.propose('a', ...Array.from({ length: 10 }, () => new Uint8Array(100)));
    expect(appendsTo(cluster, 'b').map(({ entries }) => entries.length)).toEqual([2, 2, 2, 2, 2]);
  });

  test('an entry larger than that limit is sent alone', () => {
    const cluster = new Cluster({ voters, config: { maxAppendBytes: 300 } });
    cluster.elect('a');
    cluster.propose('a', new Uint8Array(10), new Uint8Array(5_000), new Uint8Array(10));
    expect(appendsTo(cluster, 'b').map(({ entries }) => entries.length)).toEqual([1, 1, 1]);
    cluster.settle();
    expect(cluster.commit('b')).toBe(4);
  });
});

describe('probing a peer', () => {
  test('one append at a time is in flight, however much is proposed meanwhile', () => {
    const cluster = new Cluster({ voters });
    cluster.campaign('a');
    for (let i = 0; i < 5; i++) cluster.propose('a', `command ${i}`);
    expect(appendsTo(cluster, 'b')).toHaveLength(1);
  });

  test('each answered heartbeat sends the probe again', () => {
    const cluster = new Cluster({ voters });
    cluster.campaign('a');
    cluster.drop();
    cluster.propose('a', 'x');
    expect(appendsTo(cluster, 'b')).toEqual([]);
    cluster.receive(heartbeatAnswer({ from: 'b', to: 'a', term: 1 }));
    expect(appendsTo(cluster, 'b').map(({ entries }) => entries.length)).toEqual([2]);
  });
});

describe('a replicating pipeline', () => {
  test('sends no appends with heartbeats when everything is acknowledged', () => {
    const cluster = new Cluster({ voters });
    cluster.elect('a');
    cluster.propose('a', 'x');
    cluster.settle();
    cluster.receive(heartbeatAnswer({ from: 'b', to: 'a', term: 1 }));
    expect(appendsTo(cluster, 'b')).toEqual([]);
  });

  test('finds a lost last append by an empty append after the next heartbeat', () => {
    const cluster = new Cluster({ voters });
    cluster.elect('a');
    cluster.propose('a', 'x');
    cluster.drop({ to: 'b' });
    cluster.receive(heartbeatAnswer({ from: 'b', to: 'a', term: 1 }));
    expect(appendsTo(cluster, 'b')).toMatchObject([{ prevLogIndex: 2, entries: [] }]);
    cluster.settle();
    expect(cluster.log('b')).toEqual([1, 1]);
  });

  test('ignores answers from unknown nodes', () => {
    const cluster = new Cluster({ voters });
    cluster.elect('a');
    cluster.receive(accepted({ from: 'x', to: 'a', term: 1, match: 1 }));
    cluster.receive(heartbeatAnswer({ from: 'x', to: 'a', term: 1 }));
    expect(cluster.leaderState('a').progress.size).toBe(2);
  });
});
