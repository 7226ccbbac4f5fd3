import { describe, expect, test } from 'vitest';
import { configuration } from '#base/protocol/state.ts';
import { logIndex, nodeId, term } from '#base/values/ids.ts';
import { RaftLog } from '#consensus/raft/log.ts';
import { entries } from '../../../support/raft/messages.ts';
import { Cluster } from './cluster.ts';

const NO_TAIL = { snapshotTailEntries: 0 };

/** `a` leads and has committed `proposals` commands that `c` has not received. */
function lagging(proposals: number): Cluster {
  const cluster = new Cluster({ voters: ['a', 'b', 'c'], config: NO_TAIL });
  cluster.elect('a');
  cluster.partition(['a', 'b'], ['c']);
  for (let at = 0; at < proposals; at++) cluster.propose('a', `p${at}`);
  cluster.settle();
  return cluster;
}

describe('a log that starts after a snapshot', () => {
  const log = (): RaftLog => {
    const made = new RaftLog({ index: logIndex(5), term: term(2) }, entries(5, [2, 3, 3]));
    made.commit(logIndex(7));
    return made;
  };

  test.each([
    { why: 'its base', at: 5, term: 2 },
    { why: 'below its base', at: 4, term: undefined },
    { why: 'an entry', at: 7, term: 3 },
    { why: 'beyond the end', at: 9, term: undefined },
  ])('$why: term at $at', ({ at, term: known }) => {
    expect(log().termAt(logIndex(at))).toBe(known);
  });

  test.each([
    { why: 'wholly below the base', from: 1, to: 5, found: [] },
    { why: 'starting below the base', from: 3, to: 6, found: [6] },
    { why: 'all', from: 6, to: 8, found: [6, 7, 8] },
    { why: 'beyond the end', from: 8, to: 12, found: [8] },
  ])('range $from…$to: $why', ({ from, to, found }) => {
    const range = log().range(logIndex(from), logIndex(to));
    expect(range.map(({ index }) => index)).toEqual(found);
    const slice = log().slice(logIndex(from), logIndex(to), Number.POSITIVE_INFINITY);
    expect(slice.map(({ index }) => index)).toEqual(found);
  });

  test('is compacted up to the commit index, and updates its size', () => {
    const made = log();
    const before = made.bytes;
    made.compact(logIndex(7));
    expect(made.base).toEqual({ index: 7, term: 3 });
    expect(made.bytes).toBeLessThan(before);
    made.compact(logIndex(6));
    expect(made.firstIndex).toBe(8);
    expect(() => made.compact(logIndex(8))).toThrow(/not committed/);
  });

  test('refuses a snapshot below the commit index', () => {
    expect(() => log().restart({ index: logIndex(6), term: term(3) })).toThrow(/must not decrease commitIndex/);
  });
});

describe('compaction', () => {
  test('keeps the newest entries, so that a slow follower needs no snapshot', () => {
    const cluster = new Cluster({ voters: ['a', 'b', 'c'], config: { snapshotTailEntries: 3 } });
    cluster.elect('a');
    for (let at = 0; at < 9; at++) cluster.propose('a', `p${at}`);
    cluster.settle();
    cluster.saveSnapshot('a');
    expect(cluster.core('a').log.firstIndex).toBe(8);
  });

  test('a node restarts from its snapshot and the entries after it', () => {
    const cluster = lagging(5);
    cluster.saveSnapshot('a');
    cluster.propose('a', 'after');
    cluster.settle();
    cluster.restart('a');
    const { log, snapshot } = cluster.core('a');
    expect([log.lastIndex, snapshot?.index, log.commitIndex]).toEqual([7, 6, 6]);
    cluster.run(5_000);
    expect(cluster.applied('a')).toEqual([7, 8]);
  });
});

describe('a follower that needs entries already compacted', () => {
  test('receives the snapshot, and replicates from there', () => {
    const cluster = lagging(5);
    cluster.saveSnapshot('a');
    cluster.heal();
    cluster.run(300);
    expect(cluster.progress('a', 'c')).toMatchObject({ mode: 'snapshot', pendingIndex: 6 });
    cluster.propose('a', 'meanwhile');
    cluster.sendSnapshot('a', 'c');
    cluster.settle();
    expect(cluster.progress('a', 'c')).toMatchObject({ mode: 'replicate', matchIndex: 7 });
    cluster.run(300);
    expect(cluster.commit('c')).toBe(7);
    expect(cluster.applied('c')).toEqual([1, 7]);
  });

  test('receives one also when its pipeline stalled during the compaction', () => {
    const cluster = new Cluster({ voters: ['a', 'b', 'c'], config: { ...NO_TAIL, maxInflightAppends: 1 } });
    cluster.elect('a');
    cluster.propose('a', 'lost');
    cluster.drop({ to: 'c' });
    for (let at = 0; at < 4; at++) cluster.propose('a', `p${at}`);
    cluster.settle({ to: 'b' });
    cluster.settle({ from: 'b' });
    cluster.drop({ to: 'c' });
    cluster.saveSnapshot('a');
    expect(cluster.progress('a', 'c').mode).toBe('replicate');
    cluster.run(300);
    expect(cluster.progress('a', 'c').mode).toBe('snapshot');
  });

  test('acknowledges nothing of it before it is installed', () => {
    const cluster = lagging(5);
    cluster.saveSnapshot('a');
    cluster.heal();
    cluster.run(300);
    expect(cluster.progress('a', 'c').matchIndex).toBeLessThanOrEqual(1);
  });

  test('finds the entries after it, because the log keeps them for a reachable peer', () => {
    const cluster = lagging(5);
    cluster.saveSnapshot('a');
    cluster.heal();
    cluster.openLink('a', 'c');
    cluster.run(300);
    cluster.propose('a', 'more');
    cluster.settle();
    cluster.saveSnapshot('a');
    expect(cluster.core('a').log.firstIndex).toBe(7);
    cluster.closeLink('a', 'c');
    cluster.propose('a', 'and more');
    cluster.settle();
    cluster.saveSnapshot('a');
    expect(cluster.core('a').log.firstIndex).toBe(9);
  });

  test('receives a newer one when the log was compacted again meanwhile', () => {
    const cluster = lagging(5);
    const first = cluster.saveSnapshot('a');
    cluster.heal();
    cluster.run(300);
    cluster.closeLink('a', 'c');
    cluster.propose('a', 'more');
    cluster.settle({ to: 'b' });
    cluster.settle({ to: 'a' });
    cluster.saveSnapshot('a');
    cluster.sendSnapshot('a', 'c', first);
    cluster.settle();
    cluster.run(300);
    expect(cluster.progress('a', 'c')).toMatchObject({ mode: 'snapshot', pendingIndex: 7 });
  });

  test('loses a conflicting log wholly when it installs the snapshot', () => {
    const cluster = new Cluster({
      voters: ['a', 'b', 'c'],
      config: NO_TAIL,
      logs: { a: [1, 2, 2], b: [1, 2, 2], c: [1, 1, 1, 1, 1, 1, 1, 1] },
      terms: { c: 1 },
    });
    cluster.partition(['a', 'b'], ['c']);
    cluster.elect('a');
    cluster.propose('a', 'x');
    cluster.settle();
    cluster.saveSnapshot('a');
    cluster.heal();
    cluster.run(300);
    cluster.sendSnapshot('a', 'c');
    expect(cluster.log('c')).toEqual([]);
    expect(cluster.onDisk('c').log).toEqual([]);
    cluster.settle();
    cluster.run(500);
    expect(cluster.core('c').log.lastIndex).toBe(cluster.core('a').log.lastIndex);
  });

  test("keeps its log when that already holds the snapshot's last entry", () => {
    const cluster = lagging(3);
    const snapshot = cluster.saveSnapshot('a');
    cluster.sendSnapshot('a', 'b', { ...snapshot, index: logIndex(3) });
    expect(cluster.log('b')).toHaveLength(4);
  });

  test('ignores an older snapshot', () => {
    const cluster = lagging(3);
    const before = cluster.log('b');
    cluster.sendSnapshot('a', 'b', { index: logIndex(1), term: term(1), configuration: configuration([]) });
    expect(cluster.log('b')).toEqual(before);
  });

  test('takes the configuration from it, joint phase included', () => {
    const cluster = lagging(3);
    const joint = {
      ...configuration(['a', 'b', 'd'].map(nodeId)),
      votersOutgoing: ['a', 'b', 'c'].map(nodeId),
      autoLeave: true,
    };
    cluster.sendSnapshot('a', 'c', { index: logIndex(4), term: term(1), configuration: joint });
    expect(cluster.core('c').membership).toEqual(joint);
    cluster.restart('c');
    expect(cluster.core('c').membership).toEqual(joint);
  });
});

test('a term that was lost in a crash is restored from the snapshot', () => {
  const cluster = lagging(3);
  cluster.holdDisk('c');
  const snapshot = {
    index: logIndex(4),
    term: term(7),
    configuration: configuration(['a', 'b', 'c'].map(nodeId)),
  };
  cluster.receive({
    type: 'heartbeat',
    from: nodeId('b'),
    to: nodeId('c'),
    term: term(7),
    commitIndex: logIndex(0),
    round: 1,
  });
  cluster.sendSnapshot('b', 'c', snapshot);
  cluster.restart('c');
  expect(cluster.core('c')).toMatchObject({ term: 7, votedFor: undefined });
});
