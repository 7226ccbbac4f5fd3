import { describe, expect, test } from 'vitest';
import type { NodeId } from '#base/values/ids.ts';
import { Lab } from './lab.ts';

const inc = (path: string, by = 1) => ({ op: 'inc', path, by }) as const;

/** Every site, or a few of a large swarm, writes at its own times. */
function writeEverywhere(lab: Lab, rounds: number): number {
  let sum = 0;
  for (let round = 0; round < rounds; round += 1) {
    for (const [index, site] of lab.sites.entries()) {
      site.write(inc('hits', index + 1));
      site.write({ op: 'add', path: 'seen', value: `${site.id}-${round}` });
      site.write({ op: 'insert', path: 'board/notes', values: [`${site.id} ${round}`] });
      site.write({ op: 'set', path: 'board/owner', value: site.id });
      sum += index + 1;
      lab.run(7);
    }
  }
  return sum;
}

describe('instances that are connected', () => {
  test('receive a change at once, without a comparison', () => {
    const lab = new Lab({ seed: 1, sites: 5 });
    lab.site(2).write(inc('hits', 5));
    const took = lab.runUntil(() => lab.isEqual, 10_000);
    expect(took).toBeLessThanOrEqual(50);
    expect(lab.site(4).documents.read('hits').value).toBe(5);
  });

  test('send little while nothing changes', () => {
    const lab = new Lab({ seed: 2, sites: 5 });
    writeEverywhere(lab, 5);
    lab.run(30_000);
    const before = { ...lab.traffic };
    lab.run(60_000);
    const requests = lab.traffic.requests - before.requests;
    // Five instances each compare about every six seconds.
    expect(requests).toBeLessThanOrEqual(5 * 14);
    expect((lab.traffic.bytes - before.bytes) / requests).toBeLessThan(1_500);
  });

  test('soon tell each other of a change in the swarm, however long they were quiet', () => {
    for (let seed = 20; seed < 30; seed += 1) {
      const lab = new Lab({ seed, sites: 3 });
      lab.run(60_000);
      const before = lab.traffic.requests;
      for (const { gossip } of lab.sites) gossip.onActivity();
      lab.run(1_300);
      expect(lab.traffic.requests - before, `seed ${seed}`).toBeGreaterThanOrEqual(3);
    }
  });

  test('deliver the change of one that dies at once, however long they were quiet', () => {
    for (let seed = 30; seed < 40; seed += 1) {
      const lab = new Lab({ seed, sites: 3 });
      lab.run(60_000);
      // The writer reaches only one of the others, and no instance afterwards.
      lab.cut([3]);
      lab.site(1).write(inc('hits'));
      lab.runUntil(() => lab.site(2).documents.find('hits') !== undefined, 1_000);
      lab.cut([1]);
      const took = lab.runUntil(() => lab.site(3).documents.find('hits') !== undefined, 30_000);
      expect(took, `seed ${seed}`).toBeLessThanOrEqual(8_000);
    }
  });

  test.each([0.1, 0.4])('converge with a frame loss of %d', (loss) => {
    for (let seed = 10; seed < 20; seed += 1) {
      const lab = new Lab({ seed, sites: 5, loss });
      const sum = writeEverywhere(lab, 4);
      lab.runUntil(() => lab.isEqual, 60_000);
      expect(lab.isEqual, `seed ${seed}`).toBe(true);
      expect(lab.site(1).documents.read('hits').value, `seed ${seed}`).toBe(sum);
      expect(lab.sites.flatMap(({ troubles }) => troubles)).toEqual([]);
    }
  });

  test('reach fifty members in a few hops, not with a link for every pair', () => {
    const lab = new Lab({ seed: 3, sites: 50 });
    lab.run(2_000);
    const before = lab.traffic.requests;
    lab.site(17).write(inc('hits'));
    const took = lab.runUntil(() => lab.isEqual, 10_000);
    expect(took).toBeLessThanOrEqual(300);
    // Each sends to at most six others, and compares from time to time.
    expect(lab.traffic.requests - before).toBeLessThanOrEqual(50 * 6 + 50);
  });
});

describe('instances that are partitioned', () => {
  test.each([
    { why: 'two of five', sites: 5, apart: [4, 5], withinMs: 1_000 },
    { why: 'one of three', sites: 3, apart: [2], withinMs: 1_000 },
    {
      why: 'half of fifty',
      sites: 50,
      apart: Array.from({ length: 25 }, (_, index) => 2 * index + 1),
      withinMs: 1_500,
    },
  ])('keep reading and writing, and converge soon after it heals: $why', ({ apart, sites, withinMs }) => {
    for (let seed = 100; seed < (sites > 10 ? 102 : 112); seed += 1) {
      const lab = new Lab({ seed, sites });
      lab.run(500);
      lab.cut(apart);
      const sum = writeEverywhere(lab, 2);
      lab.run(3_000);
      expect(lab.isEqual, `seed ${seed}`).toBe(false);
      // Each side converges by itself.
      const sides = [true, false].map((side) => lab.sites.filter((_, index) => apart.includes(index + 1) === side));
      for (const side of sides) expect(new Set(side.map(({ documents }) => documents.root)).size).toBe(1);
      lab.heal();
      const took = lab.runUntil(() => lab.isEqual, 30_000);
      expect(lab.site(1).documents.read('hits').value, `seed ${seed}`).toBe(sum);
      expect(took, `seed ${seed}`).toBeLessThanOrEqual(withinMs);
    }
  });

  test('queue no updates for each other', () => {
    const lab = new Lab({ seed: 5, sites: 3 });
    lab.cut([3]);
    for (let round = 0; round < 200; round += 1) {
      lab.site(1).write({ op: 'insert', path: 'text', values: 'x'.repeat(500) });
      lab.run(5);
    }
    lab.run(2_000);
    const before = lab.traffic.bytes;
    lab.run(10_000);
    // Unreachable peers are asked four times a second with a few hundred bytes, without the text.
    expect(lab.traffic.bytes - before).toBeLessThan(200_000);
    lab.heal();
    lab.runUntil(() => lab.isEqual, 5_000);
    expect(String(lab.site(3).documents.read('text').value).length).toBe(100_000);
  });
});

test('fifty instances, half of them unreachable, retry about once a second each', () => {
  const lab = new Lab({ seed: 7, sites: 50 });
  lab.cut(Array.from({ length: 25 }, (_, index) => 2 * index + 1));
  lab.run(2_000);
  const before = lab.traffic.requests;
  lab.run(10_000);
  // In addition to the comparisons between reachable instances.
  expect(lab.traffic.requests - before).toBeLessThanOrEqual(50 * (14 + 14));
});

describe('a document that was cleared', () => {
  const clear = { op: 'clear', path: 'board' } as const;

  test('is removed once every member has the tombstone', () => {
    const lab = new Lab({ seed: 6, sites: 5 });
    writeEverywhere(lab, 2);
    lab.run(3_000);
    lab.site(1).write(clear);
    lab.run(1_000);
    for (const { documents } of lab.sites) expect(documents.find('board')?.isDeleted).toBe(true);
    lab.runUntil(() => lab.sites.every(({ documents }) => documents.find('board') === undefined), 600_000);
    for (const { documents } of lab.sites) expect(documents.all.map((one) => one.name)).toEqual(['hits', 'seen']);
    lab.run(120_000);
    for (const { documents } of lab.sites) expect(documents.all.map((one) => one.name)).toEqual(['hits', 'seen']);
  });

  test('is kept while a member lacks the tombstone, with what that member writes', () => {
    const lab = new Lab({ seed: 7, sites: 5 });
    writeEverywhere(lab, 2);
    lab.run(3_000);
    lab.cut([5]);
    lab.site(1).write(clear);
    lab.run(300_000);
    for (const { id, documents } of lab.sites) {
      expect(documents.find('board'), id).toBeDefined();
    }
    lab.site(5).write({ op: 'insert', path: 'board/notes', values: ['not gone'] });
    lab.heal();
    lab.run(3_000);
    expect(lab.isEqual).toBe(true);
    expect(lab.site(1).documents.read('board').value).toEqual({ notes: ['not gone'] });
  });

  test('does not wait for a removed member', () => {
    const lab = new Lab({ seed: 8, sites: 5 });
    writeEverywhere(lab, 2);
    lab.run(3_000);
    lab.cut([5]);
    lab.site(1).write(clear);
    lab.run(10_000);
    lab.members = lab.members.filter((id) => id !== ('n5' as NodeId));
    for (const { gossip } of lab.sites) gossip.onMembership();
    const there = lab.sites.slice(0, 4);
    lab.runUntil(() => there.every(({ documents }) => documents.find('board') === undefined), 600_000);
    for (const { documents } of there) expect(documents.all.map((one) => one.name)).toEqual(['hits', 'seen']);
    // The removed member disappears from presence too.
    for (const { presence } of there) expect(presence.all.map(({ id }) => id)).not.toContain('n5');
  });
});

test('presence reaches every member, relayed if necessary, without growing a document', () => {
  const lab = new Lab({ seed: 9, sites: 5 });
  lab.run(30_000);
  for (const { documents, presence } of lab.sites) {
    expect(presence.all.map(({ id }) => id).sort()).toEqual(['n1', 'n2', 'n3', 'n4', 'n5']);
    for (const { ageMs } of presence.all) expect(ageMs).toBeLessThan(10_000);
    expect(documents.all).toEqual([]);
  }
  lab.cut([5]);
  lab.run(30_000);
  const [, ...others] = lab.site(5).presence.all;
  expect(others.length).toBe(4);
  for (const { ageMs } of others) expect(ageMs).toBeGreaterThan(25_000);
});
