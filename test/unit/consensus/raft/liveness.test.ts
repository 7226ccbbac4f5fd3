import { describe, expect, test } from 'vitest';
import { Cluster, type ClusterOptions } from './cluster.ts';

/** The nodes among `ids` that lead and have committed their whole log after two minutes. */
function leadersOf(cluster: Cluster, ids: readonly string[]): readonly string[] {
  cluster.run(120_000);
  return ids.filter((id) => cluster.role(id) === 'leader' && cluster.commit(id) === cluster.core(id).log.lastIndex);
}

/** Steps `name` through its own election, and delivers nothing that it sends as a leader. */
function campaignAfterRejecting(cluster: Cluster, { name, candidate }: { name: string; candidate: string }): void {
  cluster.wait(5_000);
  while (cluster.role(candidate) !== 'pre-candidate') cluster.tick(candidate);
  cluster.settle();
  cluster.campaign(name);
}

describe('only a learner has the last entry of a dead leader, and a voter holds its uncommitted promotion', () => {
  interface History extends Partial<ClusterOptions> {
    /** Appended by a, and sent to no other node. */
    readonly changes?: readonly string[];
    /** The nodes that receive the first entry of b, the next leader. */
    readonly reached?: readonly string[];
  }

  function afterTwoLeaders({ changes = ['add-voter x'], reached = ['x'], ...options }: History = {}): Cluster {
    const cluster = new Cluster({ voters: ['a', 'b', 'c'], learners: ['x', 'y'], ...options });
    cluster.elect('a');
    expect(cluster.change('a', ...changes)).toMatchObject({ kind: 'appended' });
    cluster.drop();
    cluster.restart('a');
    cluster.wait(5_000);
    cluster.campaign('b');
    for (const to of reached) cluster.deliver({ from: 'b', to });
    cluster.drop();
    cluster.crash('b');
    return cluster;
  }

  const UP = ['a', 'c', 'x', 'y'];
  const A_VOTER = [expect.stringMatching(/^[ac]$/)];

  test.each<History & { why: string }>([
    { why: 'one promotion' },
    { why: 'two promotions in one change', changes: ['add-voter x', 'add-voter y'], reached: ['x', 'y'] },
    { why: 'a replaced voter', changes: ['add-voter x', 'remove c'] },
    { why: 'a swap of voter and learner', changes: ['add-voter x', 'add-learner a'] },
    { why: 'lease reads', config: { leaseReads: true } },
    { why: 'the learner is a last resort', configs: { x: { standing: 'last-resort' } } },
    { why: 'the learner has the standing "never"', configs: { x: { standing: 'never' } } },
  ])('a voter leads, and the promotion is discarded: $why', (history) => {
    const cluster = afterTwoLeaders(history);
    expect(leadersOf(cluster, UP)).toEqual(A_VOTER);
    for (const id of UP) expect(cluster.core(id).membership.voters).toEqual(['a', 'b', 'c']);
  });

  test('a voter leads after all remaining nodes have restarted', () => {
    const cluster = afterTwoLeaders();
    for (const id of UP) cluster.restart(id);
    cluster.openLinks(...UP);
    expect(leadersOf(cluster, UP)).toEqual(A_VOTER);
  });

  test('five voters survive the loss of two', () => {
    const cluster = afterTwoLeaders({ voters: ['a', 'b', 'c', 'd', 'e'] });
    cluster.crash('e');
    expect(leadersOf(cluster, [...UP, 'd'])).toEqual([expect.stringMatching(/^[acd]$/)]);
  });

  test('the learner needs a majority of the voters, and its own vote does not count', () => {
    const cluster = afterTwoLeaders();
    cluster.crash('c');
    expect(leadersOf(cluster, ['a', 'x', 'y'])).toEqual([]);
    expect(cluster.core('x').term).toBe(2);
  });

  test('the elected learner accepts no command or change, and steps down when the voters have its log', () => {
    const cluster = afterTwoLeaders();
    campaignAfterRejecting(cluster, { name: 'x', candidate: 'a' });
    expect(cluster.propose('x', 'command').proposal).toEqual({ kind: 'refused', code: 'TRANSFER_IN_PROGRESS' });
    expect(cluster.change('x', 'add-voter x')).toMatchObject({ kind: 'refused', code: 'TRANSFER_IN_PROGRESS' });
    cluster.settle();
    expect(cluster.role('x')).toBe('follower');
    expect([cluster.log('a'), cluster.log('c')]).toEqual([
      [1, 2, 3, 4],
      [1, 2, 3, 4],
    ]);
  });

  test('a learner that no candidate asks does not campaign', () => {
    const cluster = afterTwoLeaders({ reached: ['y'] });
    expect(cluster.deadline('y')).toBe(Number.POSITIVE_INFINITY);
    expect(leadersOf(cluster, UP)).toEqual(['a']);
    expect(cluster.core('a').term).toBe(3);
  });

  test('the learner does not campaign once it hears a leader', () => {
    const cluster = afterTwoLeaders();
    cluster.wait(5_000);
    cluster.tick('a');
    cluster.settle();
    expect(cluster.deadline('x')).toBeLessThan(Number.POSITIVE_INFINITY);
    cluster.restart('b');
    cluster.elect('b');
    expect(cluster.deadline('x')).toBe(Number.POSITIVE_INFINITY);
  });

  test('the learner campaigns once for each time that it was asked', () => {
    const cluster = afterTwoLeaders();
    cluster.wait(5_000);
    cluster.tick('a');
    cluster.settle();
    for (const id of ['a', 'c']) cluster.crash(id);
    cluster.run(10_000);
    expect(cluster.deadline('x')).toBe(Number.POSITIVE_INFINITY);
  });
});

describe('only a voter with the standing "never" has the last entry of a dead leader', () => {
  function afterLeaderDied(options: Partial<ClusterOptions> = {}): Cluster {
    const configs = { c: { standing: 'never' }, ...options.configs } as const;
    const cluster = new Cluster({ voters: ['a', 'b', 'c'], ...options, configs });
    cluster.elect('a');
    cluster.propose('a', 'committed');
    for (const [to, { standing }] of Object.entries(configs)) if (standing === 'never') cluster.deliver({ to });
    cluster.drop();
    cluster.crash('a');
    return cluster;
  }

  test.each(['eligible', 'last-resort'] as const)('the %s voter leads, and has that entry', (standing) => {
    const cluster = afterLeaderDied({ configs: { b: { standing } } });
    expect(leadersOf(cluster, ['b', 'c'])).toEqual(['b']);
    expect(cluster.log('b')).toEqual([1, 1, 2, 3]);
  });

  test('leadership passes over other voters that never lead', () => {
    const never = { standing: 'never' } as const;
    const cluster = afterLeaderDied({ voters: ['a', 'b', 'c', 'd', 'e'], configs: { b: never, d: never } });
    cluster.crash('d');
    expect(leadersOf(cluster, ['b', 'c', 'e'])).toEqual(['e']);
  });

  test('it accepts no command or change, even when its term has a committed entry', () => {
    const cluster = afterLeaderDied();
    campaignAfterRejecting(cluster, { name: 'c', candidate: 'b' });
    cluster.settle();
    expect(cluster.commit('c')).toBe(3);
    expect(cluster.propose('c', 'command').proposal).toEqual({ kind: 'refused', code: 'TRANSFER_IN_PROGRESS' });
    expect(cluster.change('c', 'remove a')).toMatchObject({ kind: 'refused', code: 'TRANSFER_IN_PROGRESS' });
  });

  test('it steps down when no voter that could take over responds', () => {
    const never = { standing: 'never' } as const;
    const cluster = afterLeaderDied({ voters: ['a', 'b', 'c', 'd', 'e'], configs: { d: never, e: never } });
    campaignAfterRejecting(cluster, { name: 'c', candidate: 'b' });
    cluster.crash('b');
    expect(leadersOf(cluster, ['c', 'd', 'e'])).toEqual([]);
    expect(cluster.deadline('c')).toBe(Number.POSITIVE_INFINITY);
  });

  test('it does not campaign when another voter has the entry too', () => {
    const configs = { c: { standing: 'never' } } as const;
    const logs = { b: [1], c: [1, 1], d: [1, 1] };
    const cluster = new Cluster({ voters: ['a', 'b', 'c', 'd', 'e'], configs, logs });
    for (const id of ['a', 'e']) cluster.crash(id);
    cluster.openLinks('b', 'c', 'd');
    expect(leadersOf(cluster, ['b', 'c', 'd'])).toEqual(['d']);
    expect(cluster.log('d')).toEqual([1, 1, 2]);
  });
});

test('a node that knows no voters does not elect itself when it rejects a candidate', () => {
  const cluster = new Cluster({ voters: ['a'], nonMembers: ['x'], logs: { x: [1] }, terms: { a: 1 } });
  const [a, x] = [cluster.core('a'), cluster.core('x')];
  const emptyLog = { lastLogIndex: a.log.lastIndex, lastLogTerm: a.log.lastTerm, transfer: false };
  const responses = cluster.receive({ type: 'vote-request', from: a.id, to: x.id, term: a.term, ...emptyLog });
  expect(responses).toMatchObject([{ granted: false }]);
  expect(cluster.deadline('x')).toBe(Number.POSITIVE_INFINITY);
});
