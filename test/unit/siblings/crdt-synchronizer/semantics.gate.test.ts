import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { applyUpdate, Doc, encodeStateAsUpdate } from 'yjs';
import { parseOperations, parsePath } from '#siblings/crdt-synchronizer/operation.ts';
import { heal, Replica } from '../../../support/siblings/crdt-synchronizer/replicas.ts';

const inc = (path: string, by = 1) => ({ op: 'inc', path, by }) as const;
const add = (path: string, value: string) => ({ op: 'add', path, value }) as const;
const remove = (path: string, value: string) => ({ op: 'remove', path, value }) as const;
const set = (path: string, value: string) => ({ op: 'set', path, value }) as const;
const clear = (path: string) => ({ op: 'clear', path }) as const;

/** Replicas with equal documents, which do not exchange updates afterwards. */
function apart(count: number, before: (first: Replica) => void = () => undefined): readonly Replica[] {
  // Each replica's clock is behind that of the one before.
  const replicas = Array.from({ length: count }, (_, index) => new Replica(index + 1, 100_000 - 10_000 * index));
  const [first] = replicas;
  if (first !== undefined) before(first);
  heal(replicas);
  return replicas;
}

function pair(before?: (first: Replica) => void): readonly [Replica, Replica] {
  const [one, other] = apart(2, before);
  if (one === undefined || other === undefined) throw new Error('expected two replicas');
  return [one, other];
}

describe('a counter', () => {
  test('is the sum of all increments, each counted once', async () => {
    const amount = fc.integer({ min: -1_000, max: 1_000 }).filter((by) => by !== 0);
    await fc.assert(
      fc.property(fc.array(fc.tuple(fc.nat(3), amount), { maxLength: 50 }), (counted) => {
        const replicas = apart(4);
        for (const [at, by] of counted) replicas[at]?.try(inc('count', by));
        heal(replicas);
        heal(replicas);
        const sum = counted.reduce((total, [, by]) => total + by, 0);
        for (const replica of replicas) expect(replica.read('count') ?? 0).toBe(sum);
      }),
    );
  });

  test('loses by a clear what the clearing replica saw, and no concurrent increment', () => {
    const [one, other] = pair((first) => first.try(inc('count', 5)));
    one.try(clear('count'));
    other.try(inc('count', 2));
    heal([one, other]);
    expect([one.read('count'), other.read('count')]).toEqual([2, 2]);
  });

  test('only grows if it is a g-counter', () => {
    const one = new Replica(1);
    one.try({ ...inc('grow', 3), type: 'g-counter' });
    expect(() => one.documents.mutate(inc('grow', -1))).toThrow('cannot decrement a g-counter');
    expect(one.read('grow')).toBe(3);
  });
});

/** The definition of an observed-remove set: tags seen, and tags removed. */
class SetByDefinition {
  readonly #seen = new Map<number, string>();
  readonly #gone = new Set<number>();

  add(tag: number, value: string): void {
    this.#seen.set(tag, value);
  }

  remove(value: string): void {
    for (const [tag, one] of this.#seen) if (one === value) this.#gone.add(tag);
  }

  meet(other: SetByDefinition): void {
    for (const [tag, value] of other.#seen) this.#seen.set(tag, value);
    for (const tag of other.#gone) this.#gone.add(tag);
  }

  get values(): readonly string[] {
    const live = [...this.#seen].filter(([tag]) => !this.#gone.has(tag));
    return [...new Set(live.map(([, value]) => value))].sort();
  }
}

interface Wish {
  readonly at: number;
  readonly kind: 'add' | 'remove' | 'meet';
  readonly value: string;
  readonly with: number;
}

function applyOperation(
  { at, kind, value, with: other }: Wish,
  tag: number,
  replicas: readonly Replica[],
  models: readonly SetByDefinition[],
): void {
  const [replica, model, from, source] = [replicas[at], models[at], replicas[other], models[other]];
  if (kind === 'add') {
    replica?.try(add('set', value));
    model?.add(tag, value);
  } else if (kind === 'remove') {
    replica?.try(remove('set', value));
    model?.remove(value);
  } else if (from !== undefined && source !== undefined && other !== at) {
    replica?.pull(from);
    model?.meet(source);
  }
}

describe('a set', () => {
  test('keeps an element that is added and removed concurrently', () => {
    const [one, other] = pair((first) => first.try(add('set', 'x')));
    one.try(remove('set', 'x'));
    other.try(add('set', 'x'));
    heal([one, other]);
    expect([one.read('set'), other.read('set')]).toEqual([['x'], ['x']]);
  });

  test('equals an observed-remove set by its definition', async () => {
    const wish = fc.record({
      at: fc.nat(3),
      kind: fc.constantFrom('add' as const, 'remove' as const, 'meet' as const),
      value: fc.constantFrom('x', 'y'),
      with: fc.nat(3),
    });
    await fc.assert(
      fc.property(fc.array(wish, { maxLength: 40 }), (wishes) => {
        const replicas = apart(4);
        const models = replicas.map(() => new SetByDefinition());
        for (const [tag, one] of wishes.entries()) {
          applyOperation(one, tag, replicas, models);
        }
        for (const [index, replica] of replicas.entries()) {
          expect(replica.read('set') ?? []).toEqual(models[index]?.values);
        }
      }),
      { numRuns: 300 },
    );
  });
});

describe('a register', () => {
  test('has the last value written by a replica that had read the previous one, however wrong its clock', () => {
    const [one, other] = pair((first) => first.try(set('reg', 'early')));
    // This replica's clock is ten seconds behind.
    other.try(set('reg', 'late'));
    heal([one, other]);
    expect([one.read('reg'), other.read('reg')]).toEqual(['late', 'late']);
  });

  test('has of concurrent values the one with the later clock, on every replica', () => {
    const [one, other] = pair();
    other.try(set('reg', 'behind'));
    one.try(set('reg', 'ahead'));
    heal([one, other]);
    expect([one.read('reg'), other.read('reg')]).toEqual(['ahead', 'ahead']);
  });

  test('decides by actor between equal clocks', () => {
    const replicas = [new Replica(1, 500), new Replica(2, 500), new Replica(3, 500)];
    for (const [index, replica] of replicas.entries()) replica.try(set('reg', `by ${index + 1}`));
    heal(replicas);
    for (const replica of replicas) expect(replica.read('reg')).toBe('by 3');
  });
});

describe('a map', () => {
  test('merges a field that two replicas create concurrently', () => {
    const [one, other] = pair();
    one.try(inc('board/hits', 2));
    one.try(add('board/tags', 'x'));
    other.try(inc('board/hits', 3));
    other.try(add('board/tags', 'y'));
    heal([one, other]);
    const both = { hits: 5, tags: ['x', 'y'] };
    expect([one.read('board'), other.read('board')]).toEqual([both, both]);
  });

  test('keeps of a field that is changed and cleared concurrently the change alone', () => {
    const [one, other] = pair((first) => {
      first.try(add('board/tags', 'old'));
      first.try(inc('board/deep/hits', 7));
    });
    one.try(clear('board'));
    other.try(add('board/tags', 'new'));
    heal([one, other]);
    expect([one.read('board'), other.read('board')]).toEqual([{ tags: ['new'] }, { tags: ['new'] }]);
  });

  test('has a maximum depth, and fields of any name without separators', () => {
    const one = new Replica(1);
    one.documents.mutate(set('d/a/b/c/__proto__', 'x'));
    expect(JSON.stringify(one.read('d'))).toBe('{"a":{"b":{"c":{"__proto__":"x"}}}}');
    expect(() => parsePath('d/a/b/c/d/e')).toThrow('the maximum is 4');
    expect(() => parsePath('d//b')).toThrow('invalid field name');
    expect(() => parsePath('/etc')).toThrow('invalid path');
  });
});

describe('a sequence', () => {
  test('does not interleave texts that are inserted concurrently at one position', () => {
    const [one, other] = pair((first) => first.try({ op: 'insert', path: 'text', values: '[]' }));
    for (const [at, letter] of [...'abc'].entries())
      one.try({ op: 'insert', path: 'text', values: letter, at: 1 + at });
    for (const [at, letter] of [...'xyz'].entries())
      other.try({ op: 'insert', path: 'text', values: letter, at: 1 + at });
    heal([one, other]);
    expect(one.read('text')).toBe(other.read('text'));
    expect(['[abcxyz]', '[xyzabc]']).toContain(one.read('text'));
  });

  test('merges overlapping concurrent deletions', () => {
    const [one, other] = pair((first) => first.try({ op: 'insert', path: 'list', values: [1, 2, 3, 4] }));
    one.try({ op: 'cut', path: 'list', at: 0, count: 2 });
    other.try({ op: 'cut', path: 'list', at: 1, count: 2 });
    heal([one, other]);
    expect([one.read('list'), other.read('list')]).toEqual([[4], [4]]);
  });
});

describe('a type', () => {
  test('is the same on every replica after concurrent creations, and the other value is hidden', () => {
    const [one, other] = pair();
    one.try(inc('clash', 3));
    other.try(add('clash', 'x'));
    heal([one, other]);
    for (const { documents } of [one, other]) {
      expect(documents.read('clash')).toEqual({ type: 'or-set', value: ['x'], hidden: ['pn-counter'] });
    }
    expect(() => one.documents.mutate(inc('clash'))).toThrow(
      'clash is of type or-set; "inc" applies only to pn-counter',
    );
  });

  test('of a document never changes', () => {
    const one = new Replica(1);
    one.documents.mutate(add('set', 'x'));
    expect(() => one.documents.mutate({ op: 'create', path: 'set', type: 'rga-list' })).toThrow(
      'cannot change the type of set from or-set to rga-list',
    );
    expect(() => one.documents.mutate(set('set/field', 'y'))).toThrow('only an or-map has fields');
    expect(one.documents.read('set').value).toEqual(['x']);
  });
});

describe('bounds', () => {
  test.each([
    { why: 'a value that is no JSON', given: [{ op: 'set', path: 'a', value: () => 1 }] },
    { why: 'a value that is too long', given: [{ op: 'set', path: 'a', value: 'x'.repeat(20_000) }] },
    {
      why: 'a value that is too deep',
      given: [{ op: 'set', path: 'a', value: JSON.parse('['.repeat(17) + ']'.repeat(17)) }],
    },
    { why: 'an increment of 0', given: [inc('a', 0)] },
    { why: 'a fractional increment', given: [inc('a', 0.5)] },
    { why: 'an unknown operation', given: [{ op: 'drop', path: 'a' }] },
    { why: 'an unknown key', given: [{ ...inc('a'), force: true }] },
    { why: 'nothing', given: [] },
    { why: 'too many operations', given: Array.from({ length: 1_001 }, () => inc('a')) },
  ])('refuse $why', ({ given }) => {
    expect(() => parseOperations(given)).toThrow(expect.objectContaining({ code: 'BAD_INPUT' }));
  });

  test('refuse one document or field too many, and change nothing', () => {
    const one = new Replica(1);
    for (let number = 0; number < 1_000; number += 1) one.documents.mutate(inc(`doc-${number}`));
    const before = one.documents.root;
    expect(() => one.documents.mutate(inc('one-more'))).toThrow(expect.objectContaining({ code: 'LIMIT_EXCEEDED' }));
    const fields = new Replica(2);
    for (let number = 0; number < 999; number += 1) fields.documents.mutate(inc(`map/f${number}`));
    expect(() => fields.documents.mutate(inc('map/more'))).toThrow('at most 1000 fields');
    expect(one.documents.root).toBe(before);
  });

  test('refuse to let a document grow beyond its maximum size, and let it shrink', () => {
    const one = new Replica(1);
    const lot = 'x'.repeat(100_000);
    const grow = (): void => {
      for (let number = 0; number < 10; number += 1)
        one.documents.mutate({ op: 'insert', path: `map/t${number % 5}`, values: lot });
    };
    expect(() => {
      for (let round = 0; round < 5; round += 1) grow();
    }).toThrow(expect.objectContaining({ code: 'LIMIT_EXCEEDED' }));
    one.documents.mutate(clear('map/t0'));
    one.documents.mutate(inc('map/hits'));
  });

  test('refuse a single operation that is larger than a document, which no other instance would merge', () => {
    const one = new Replica(1);
    const values = Array.from({ length: 200 }, () => 'ü'.repeat(16_000));
    const refused = expect.objectContaining({ code: 'LIMIT_EXCEEDED' });
    expect(() => one.documents.mutate({ op: 'insert', path: 'list', values })).toThrow(refused);
    expect(one.documents.all).toEqual([]);
    one.documents.mutate({ op: 'insert', path: 'list', values: values.slice(0, 50) });
    expect(() => one.documents.mutate({ op: 'insert', path: 'list', values })).toThrow(refused);
  });

  test('allow merging again what a replica has already, whatever its size', () => {
    const [one, other, third] = [new Replica(1), new Replica(2), new Replica(3)];
    for (const replica of [one, other, third]) {
      const fill = (): boolean =>
        replica.try({ op: 'insert', path: 'big', values: ['x'.repeat(16_000), 'y'.repeat(16_000)] });
      while (fill()) expect(replica.documents.all).toHaveLength(1);
    }
    for (const replica of [other, third]) one.pull(replica);
    const whole = one.documents.find('big')?.updateSince() ?? new Uint8Array(0);
    expect(whole.length).toBeGreaterThan(5_900_000);
    const { root } = one.documents;
    one.documents.apply('big', whole);
    expect(one.documents.root).toBe(root);
  });
});

/** Plausible designs that lose data: the properties above detect each. */
describe('a naive design', () => {
  function exchange(one: Doc, other: Doc): void {
    applyUpdate(other, encodeStateAsUpdate(one));
    applyUpdate(one, encodeStateAsUpdate(other));
  }

  test('with a counter in one cell loses concurrent increments', () => {
    const [one, other] = [new Doc(), new Doc()];
    one.getMap<number>('c').set('n', 1);
    other.getMap<number>('c').set('n', 1);
    exchange(one, other);
    expect(one.getMap('c').get('n')).not.toBe(2);
  });

  test('with a set keyed by its elements loses a concurrent addition', () => {
    const [one, other, third] = [1, 2, 3].map((client) => {
      const doc = new Doc();
      doc.clientID = client;
      return doc;
    }) as [Doc, Doc, Doc];
    // Two replicas add it concurrently; the third sees only the winning addition, and removes that.
    one.getMap('s').set('x', 1);
    other.getMap('s').set('x', 1);
    applyUpdate(third, encodeStateAsUpdate(other));
    third.getMap('s').delete('x');
    applyUpdate(third, encodeStateAsUpdate(one));
    expect(third.getMap('s').has('x')).toBe(false);
  });

  test('with fields as nested shared types loses one of two that were created concurrently', () => {
    const [one, other] = [new Doc(), new Doc()];
    for (const [index, doc] of [one, other].entries()) {
      const inner = new Doc().getMap<number>('x').clone();
      doc.getMap('m').set('f', inner);
      inner.set(`from ${index}`, 1);
    }
    exchange(one, other);
    expect(Object.keys(one.getMap('m').toJSON().f as object)).toHaveLength(1);
  });
});
