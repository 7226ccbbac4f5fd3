import { describe, expect, test } from 'vitest';
import { preVoteRequest } from '../../../support/raft/messages.ts';
import { Cluster } from './cluster.ts';

/** A leader `a` whose swarm has had nothing to do for a while. `silent`: its release does not send `patience`. */
function resting({ silent }: { readonly silent?: string | undefined } = {}): Cluster {
  const cluster = new Cluster({ voters: ['a', 'b', 'c'] });
  cluster.openLinks('a', 'b', 'c');
  cluster.elect('a');
  for (let beats = 0; beats < 20; beats += 1) {
    cluster.tick('a');
    cluster.deliver();
    if (silent !== undefined) cluster.drop({ from: silent, type: 'patience' });
    cluster.settle();
  }
  return cluster;
}

const untilNext = (cluster: Cluster, name: string): number => cluster.deadline(name) - cluster.now;

describe('an idle leader sends two heartbeats in the time that its followers wait', () => {
  test.each([
    { why: 'all have said that they wait longer', silent: undefined, everyMs: 900 },
    { why: 'one of them has not', silent: 'c', everyMs: 400 },
  ])('$why', ({ silent, everyMs }) => {
    expect(untilNext(resting({ silent }), 'a')).toBe(everyMs);
  });

  test('a new link to one of them ends the rest', () => {
    const cluster = resting();
    cluster.closeLink('a', 'c');
    cluster.openLink('a', 'c');
    expect(untilNext(cluster, 'a')).toBe(100);
  });
});

describe('a resting leader that vanishes without closing its links', () => {
  test('is replaced within little more than the longest election timeout', () => {
    const cluster = resting();
    cluster.partition(['a'], ['b', 'c']);
    cluster.run(2_300);
    expect([cluster.role('b'), cluster.role('c')].sort()).toEqual(['follower', 'leader']);
  });

  test.each([
    { what: 'a command', event: { type: 'forwarded' } },
    { what: 'a read', event: { type: 'read', context: 1, trust: 'quorum' } },
  ] as const)('is waited for no longer than usual while $what waits for it', ({ event }) => {
    const cluster = resting();
    expect(untilNext(cluster, 'b')).toBeGreaterThanOrEqual(2_000);
    cluster.step('b', event);
    expect(untilNext(cluster, 'b')).toBeLessThan(2_000);
  });
});

test('a follower that waits longer answers no other candidate meanwhile', () => {
  const cluster = resting();
  cluster.wait(1_500);
  const candidate = { from: 'c', to: 'b', term: 2, lastIndex: 1, lastTerm: 1 };
  expect(cluster.receive(preVoteRequest(candidate))).toEqual([]);
});
