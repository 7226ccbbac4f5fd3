import { describe, expect, test } from 'vitest';
import { MAX_CRDT_FRAME_BYTES } from '#base/limits/documents.ts';
import { encodePeer, type PeerRequest, parsePushed } from '#siblings/crdt-synchronizer/peers.ts';
import { Replica } from '../../../support/siblings/crdt-synchronizer/replicas.ts';
import { Lab, type Site } from './lab.ts';

/** Fills a document up to its maximum size, in structs that Yjs does not merge. */
function fill({ documents }: Pick<Site, 'documents'>, name: string): void {
  for (let number = 0; ; number += 1) {
    try {
      documents.mutate({ op: 'insert', path: `${name}/l${number % 2}`, values: ['x'.repeat(16_000)] });
    } catch {
      return;
    }
  }
}

test('a peer is not taken to have what was written while its answer was on the way', () => {
  let lab: Lab | undefined;
  let isOpen = true;
  let requests = 0;
  let isAsking = false;
  const passes = (from: string): boolean => {
    const { traffic } = lab ?? { traffic: { requests } };
    isAsking = traffic.requests > requests && from === 'n1';
    requests = traffic.requests;
    return isOpen;
  };
  lab = new Lab({ seed: 1, sites: 2, passes });
  const [one, two] = [lab.site(1), lab.site(2)];
  lab.run(5_000);
  isAsking = false;
  lab.runUntil(() => isAsking, 10_000);
  one.write({ op: 'set', path: 'notes', value: 'late' });
  // Long enough for the answer, too short for the broadcast.
  lab.run(15);
  isOpen = false;
  lab.run(1_000);
  isOpen = true;
  expect(two.documents.find('notes')).toBeUndefined();
  one.gossip.pushTo(two.id, ['notes'], () => undefined);
  lab.run(6);
  expect(two.documents.read('notes').value).toBe('late');
});

describe('a document at its limit', () => {
  test('is transferred in both directions, in frames of the usual size', () => {
    const lab = new Lab({ seed: 21, sites: 3 });
    lab.cut([3]);
    fill(lab.site(1), 'big');
    fill(lab.site(3), 'big');
    lab.run(3_000);
    lab.heal();
    lab.runUntil(() => lab.isEqual, 60_000);
    expect(lab.isEqual).toBe(true);
    expect(lab.site(2).documents.find('big')?.measure()).toBeGreaterThan(4_000_000);
    expect(lab.traffic.largest).toBeLessThan(MAX_CRDT_FRAME_BYTES + 40_000);
    expect(lab.sites.flatMap(({ troubles }) => troubles)).toEqual([]);
  });

  test('is transferred although 40% of all frames are lost', () => {
    const lab = new Lab({ seed: 22, sites: 2, loss: 0.4 });
    fill(lab.site(1), 'big');
    lab.runUntil(() => lab.isEqual, 600_000);
    expect(lab.isEqual).toBe(true);
    expect(lab.site(2).documents.read('big').value).toEqual(lab.site(1).documents.read('big').value);
  });
});

describe('a document that is refused', () => {
  test('does not block the others, and is merged itself once there is room', () => {
    let isWhole = false;
    const lab = new Lab({ seed: 23, sites: 5, passes: () => isWhole });
    // Five instances without contact: their changes together exceed the size of a document.
    for (const site of lab.sites) fill(site, 'big');
    for (const site of lab.sites) site.write({ op: 'inc', path: 'hits', by: 1 });
    lab.run(2_000);
    isWhole = true;
    lab.runUntil(() => lab.sites.every(({ documents }) => documents.read('hits').value === 5), 5_000);
    for (const { documents } of lab.sites) expect(documents.read('hits').value).toBe(5);
    lab.run(30_000);
    const troubles = lab.sites.flatMap((site) => site.troubles);
    expect(new Set(troubles.map(({ code }) => code))).toEqual(new Set(['LIMIT_EXCEEDED']));
    for (const { message } of troubles) expect(message).toMatch(/into big: the document has \d+ bytes/);
    // It is not sent again at once.
    const { bytes } = lab.traffic;
    lab.run(20_000);
    expect(lab.traffic.bytes - bytes).toBeLessThan(2_000_000);
    for (const site of lab.sites) site.write({ op: 'clear', path: 'big' });
    lab.runUntil(() => lab.isEqual, 300_000);
    expect(lab.isEqual).toBe(true);
  });

  test('is named in the answer; the updates sent with it are merged', () => {
    const lab = new Lab({ seed: 24, sites: 2 });
    const writer = new Replica(9);
    writer.documents.mutate({ op: 'inc', path: 'good', by: 3 });
    const [[name, update] = ['', new Uint8Array(0)]] = writer.updates;
    const updates: [string, Uint8Array][] = [
      ['bad', Uint8Array.from([1, 2, 3])],
      [name, update],
    ];
    let answer: unknown;
    lab.site(1).gossip.handle({ kind: 'push', from: 'n2', updates }, (outcome) => {
      answer = outcome.ok ? parsePushed(outcome.value) : outcome;
    });
    lab.run(10);
    expect(answer).toMatchObject({ ok: true, value: { refused: [{ name: 'bad', code: 'MALFORMED' }] } });
    expect(lab.site(1).documents.all.map((one) => one.name)).toEqual(['good']);
    lab.runUntil(() => lab.isEqual, 1_000);
    expect(lab.site(2).documents.read('good').value).toBe(3);
    expect(encodePeer({ refused: [] }).length).toBeLessThan(20);
  });
});

test('an instance that is not a member can neither read nor write documents', () => {
  const lab = new Lab({ seed: 25, sites: 3 });
  lab.site(1).write({ op: 'inc', path: 'hits', by: 1 });
  lab.run(1_000);
  lab.members = lab.members.filter((id) => id !== lab.site(3).id);
  for (const { gossip } of lab.sites) gossip.onMembership();
  lab.site(3).write({ op: 'inc', path: 'hits', by: 5 });
  lab.site(3).write({ op: 'inc', path: 'late', by: 5 });
  lab.site(1).write({ op: 'inc', path: 'secret', by: 1 });
  const answers: unknown[] = [];
  const from = lab.site(3).id;
  const requests: readonly PeerRequest[] = [
    { kind: 'pull', from, root: '', presence: [] },
    { kind: 'fetch', from, wants: [] },
    { kind: 'push', from, updates: [] },
  ];
  for (const request of requests) {
    lab.site(2).gossip.handle(request, (outcome) => answers.push(outcome));
  }
  lab.run(20_000);
  expect(answers).toHaveLength(3);
  for (const answer of answers) expect(answer).toMatchObject({ ok: false, error: { code: 'UNKNOWN_NODE' } });
  for (const site of [lab.site(1), lab.site(2)]) {
    expect(site.documents.read('hits').value).toBe(1);
    expect(site.documents.all.map((one) => one.name)).toEqual(['hits', 'secret']);
  }
  expect(lab.site(3).documents.all.map((one) => one.name)).toEqual(['hits', 'late']);
});
