import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { applyUpdate, Doc, encodeStateAsUpdate, mergeUpdates } from 'yjs';
import { covers } from '#siblings/crdt-synchronizer/anti-entropy.ts';
import { SharedDocument } from '#siblings/crdt-synchronizer/document.ts';
import type { Operation } from '#siblings/crdt-synchronizer/operation.ts';
import { checkUpdate, isStateVector, splitUpdate } from '#siblings/crdt-synchronizer/update-format.ts';
import { heal, operation, Replica } from '../../../support/siblings/crdt-synchronizer/replicas.ts';

/** 200 bytes that claim to have 13 million structs: Yjs would allocate them, in some 60 ms each time. */
const CLAIMS_MILLIONS = Buffer.from(
  'Ae+7vwbQ86TOAgAoAQZzY2gAbWEBYQF3Bm9yLXNldCgBAXgBawF2AQFhfQEEAQF0AmhlgdDzpM4CAwOE0POkzgIGBiB3b3JsZAgBAXEDfQF9AncFdGhyZWXQ86TOAgMDhNDzpM4CBgYgd29ybGQIAQFxA30BfQJ3BXRocmVlAdDzpM4CAQQD',
  'base64',
);

function blank(): SharedDocument {
  return new SharedDocument({ name: 'd', onUpdate: () => undefined });
}

/** All updates of two replicas that apply `steps`, merged ones and ones with gaps included. */
function updatesOf(steps: readonly (readonly [number, Operation])[]): readonly Uint8Array[] {
  const replicas = [new Replica(1), new Replica(2)];
  for (const [at, wish] of steps) replicas[at]?.try(wish);
  const made = replicas.flatMap(({ updates }) => updates);
  const names = [...new Set(made.map(([name]) => name))];
  heal(replicas);
  const documents = replicas.flatMap(({ documents: store }) => store.all);
  for (const { stateVector } of documents) expect(isStateVector(stateVector)).toBe(true);
  return [
    ...names.flatMap((name) => withGaps(made.flatMap(([one, update]) => (one === name ? [update] : [])))),
    ...documents.map((document) => document.updateSince()),
  ];
}

function withGaps(updates: readonly Uint8Array[]): readonly Uint8Array[] {
  const gapped = new Doc();
  for (const update of updates.slice(1)) applyUpdate(gapped, update);
  return [...updates, mergeUpdates([...updates]), encodeStateAsUpdate(gapped)];
}

/** An update of one struct, given by its bytes. */
const piece = (...bytes: readonly number[]): Uint8Array => Uint8Array.from([1, 1, 1, 0, ...bytes, 0]);

describe('an update', () => {
  test('that claims more than it can have is refused before any allocation', () => {
    expect(() => blank().apply(CLAIMS_MILLIONS)).toThrow(
      expect.objectContaining({
        code: 'MALFORMED',
        message: expect.stringMatching(
          /failed to decode the update for document d: the update declares 136\d{5} items, but only 1\d\d bytes remain/,
        ),
      }),
    );
  });

  test.each([
    { why: 'clients', bytes: [9] },
    { why: 'pieces', bytes: [1, 9, 1, 0, 0, 1, 0] },
    { why: 'clients that delete', bytes: [0, 9] },
    { why: 'deletions', bytes: [0, 1, 1, 9, 0, 1] },
    { why: 'values', bytes: [...piece(8, 1, 1, 97, 9, 126)] },
    { why: 'list elements', bytes: [...piece(8, 1, 1, 97, 1, 117, 9)] },
    { why: 'object fields', bytes: [...piece(8, 1, 1, 97, 1, 118, 9)] },
  ])('that announces more $why than it has is refused', ({ bytes }) => {
    expect(() => checkUpdate(Uint8Array.from(bytes))).toThrow(/declares 9 items/);
  });

  test.each([
    { why: 'a nested document', bytes: piece(9, 1, 1, 97, 1, 97, 126), says: 'type 9' },
    { why: 'a nested shared type', bytes: piece(7, 1, 1, 97, 0), says: 'type 7' },
    { why: 'a struct of length 0', bytes: piece(0, 0), says: 'length 0' },
    { why: 'an oversized integer', bytes: new Uint8Array(12).fill(255), says: 'too large' },
    {
      why: 'a value nested too deeply',
      bytes: piece(8, 1, 1, 97, 1, ...Array(40).fill([117, 1]).flat(), 126),
      says: 'levels',
    },
    { why: 'trailing bytes', bytes: Uint8Array.from([0, 0, 0]), says: 'trailing bytes after the end' },
    { why: 'no bytes', bytes: new Uint8Array(), says: 'truncated' },
  ])('with $why is refused', ({ bytes, says }) => {
    expect(() => checkUpdate(bytes)).toThrow(says);
  });

  test('that is truncated anywhere is refused and changes nothing', () => {
    const from = new Replica(1);
    from.try({ op: 'add', path: 'd', value: 'a' });
    from.try({ op: 'remove', path: 'd', value: 'a' });
    const whole = from.documents.find('d')?.updateSince() ?? new Uint8Array();
    for (let end = 0; end < whole.length; end += 1) {
      const document = blank();
      expect(() => document.apply(whole.subarray(0, end))).toThrow('failed to decode');
      expect(document.isBlank).toBe(true);
    }
  });

  test('of a document here is accepted, alone, merged with others, and with gaps', async () => {
    const script = fc.array(fc.tuple(fc.nat(1), operation), { minLength: 1, maxLength: 40 });
    await fc.assert(
      fc.property(script, (steps) => {
        for (const update of updatesOf(steps)) checkUpdate(update);
      }),
    );
  });
});

test.each([
  { why: 'more clients than announced', bytes: [9, 1, 1] },
  { why: 'no clock', bytes: [1, 1] },
  { why: 'trailing bytes', bytes: [0, 0] },
  { why: 'no bytes', bytes: [] },
])('a state vector with $why is refused', ({ bytes }) => {
  expect(isStateVector(Uint8Array.from(bytes))).toBe(false);
});

type Steps = readonly (readonly [number, Parameters<Replica['try']>[0]])[];

function play([one, other]: readonly [Replica, Replica], steps: Steps): void {
  for (const [at, wish] of steps) {
    (at === 0 ? one : other).try(wish);
    one.pull(other);
  }
}

const NOTHING = Uint8Array.from([0, 0]);

/**
 * Applies some parts of what `copy` lacks. The sender splits the update again for each answer, and its document may
 * have changed since.
 */
function interrupt(
  document: SharedDocument,
  copy: SharedDocument,
  { atMost, cut, meanwhile }: { readonly atMost: number; readonly cut: number; meanwhile(): void },
): void {
  const { vector: upto } = document;
  const { stateVector } = copy;
  const parts = splitUpdate(document.updateSince(stateVector), { atMost, upto });
  const end = cut % (parts.length + 1);
  const middle = Math.ceil(end / 2);
  for (const part of parts.slice(0, middle)) copy.apply(part);
  meanwhile();
  const later = splitUpdate(document.updateSince(stateVector), { atMost, upto });
  for (const part of later.slice(middle, end)) copy.apply(part);
}

/** All documents that two replicas wrote together. */
function documentsOf(steps: Steps) {
  const replicas = [new Replica(1), new Replica(2)] as const;
  for (const [at, wish] of steps) {
    replicas[at]?.try(wish);
    if (at === 1) replicas[1].pull(replicas[0]);
  }
  heal(replicas);
  const { documents } = replicas[0];
  return documents.all;
}

describe('an update split into parts', () => {
  test('is equivalent to the whole, in any order of the parts and with duplicates', async () => {
    const steps = fc.array(fc.tuple(fc.nat(1), operation), { minLength: 1, maxLength: 40 });
    await fc.assert(
      fc.property(steps, fc.integer({ min: 1, max: 300 }), fc.nat(), (wishes, atMost, turn) => {
        for (const document of documentsOf(wishes)) {
          const whole = document.updateSince();
          const parts = splitUpdate(whole, { atMost, upto: document.vector });
          const first = turn % parts.length;
          const mixed = [...parts.slice(first), ...parts.slice(0, first), ...parts].reverse();
          for (const order of [parts, mixed]) {
            const copy = blank();
            for (const part of order) copy.apply(part);
            expect(copy.digest).toBe(document.digest);
            expect(copy.peek([])).toEqual(document.peek([]));
            expect(copy.updateSince().length).toBe(whole.length);
          }
        }
      }),
      { numRuns: 200 },
    );
  });

  test('may be interrupted anywhere: the next comparison transfers the rest, deletions included', async () => {
    const steps = (maxLength: number) => fc.array(fc.tuple(fc.nat(1), operation), { maxLength });
    const half = fc.tuple(steps(20), steps(8), steps(2), fc.nat(), fc.integer({ min: 1, max: 60 }));
    await fc.assert(
      fc.property(half, ([before, between, after, cut, atMost]) => {
        const replicas = [new Replica(1), new Replica(2)] as const;
        play(replicas, before);
        const { documents } = replicas[0];
        const former = new Map(documents.all.map((one) => [one.name, one.updateSince()]));
        play(replicas, between);
        for (const document of documents.all) {
          const copy = blank();
          copy.apply(former.get(document.name) ?? NOTHING);
          interrupt(document, copy, { cut, atMost, meanwhile: () => play(replicas, after) });
          if (!covers(copy.vector, document.vector)) copy.apply(document.updateSince(copy.stateVector));
          expect(copy.digest).toBe(document.digest);
          expect(copy.peek([])).toEqual(document.peek([]));
        }
      }),
      { numRuns: 500 },
    );
  });

  test('has parts of the requested size, as far as its structs allow', () => {
    const one = new Replica(1);
    for (let number = 0; number < 200; number += 1) {
      one.documents.mutate({ op: 'insert', path: `d/t${number % 2}`, values: 'x'.repeat(1_000) });
    }
    const whole = one.documents.find('d')?.updateSince() ?? new Uint8Array(0);
    const upto = one.documents.find('d')?.vector ?? new Map();
    const parts = splitUpdate(whole, { atMost: 10_000, upto });
    expect(parts.length).toBeGreaterThan(20);
    for (const { length } of parts) expect(length).toBeLessThan(10_500);
    expect(splitUpdate(whole, { atMost: whole.length, upto })).toEqual([whole]);
  });
});
