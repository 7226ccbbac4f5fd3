import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { RunningHash } from '#domain/machine/hash.ts';

describe('the hash equals the published test vectors of FNV-1a, 64 bit', () => {
  test.each([
    { why: 'the offset basis', text: '', hex: 'cbf29ce484222325' },
    { why: 'one octet', text: 'a', hex: 'af63dc4c8601ec8c' },
    { why: 'several octets', text: 'foobar', hex: '85944171f73967e8' },
  ])('$why', ({ text, hex }) => {
    const hash = new RunningHash();
    hash.text(text);
    expect(hash.hex).toBe(hex);
  });
});

const hexOf = (...values: readonly unknown[]): string => {
  const hash = new RunningHash();
  for (const value of values) hash.value(value);
  return hash.hex;
};

describe('hashes of plain data differ', () => {
  test.each([
    { why: 'by the boundary between texts', one: ['ab', 'c'], other: ['a', 'bc'] },
    { why: 'between a number and its text', one: [1], other: ['1'] },
    { why: 'between an empty list and an empty object', one: [[]], other: [{}] },
    { why: 'by nesting', one: [['a'], 'b'], other: [['a', 'b']] },
    { why: 'by field names', one: [{ a: 1 }], other: [{ b: 1 }] },
    { why: 'by the high bits of a number', one: [1], other: [2 ** 32 + 1] },
    { why: 'between missing and false', one: [undefined], other: [false] },
    { why: 'by characters beyond ASCII', one: ['é'], other: ['è'] },
  ])('$why', ({ one, other }) => {
    expect(hexOf(...one)).not.toBe(hexOf(...other));
  });

  const { data } = fc.letrec((tie) => ({
    data: fc.oneof(
      { depthSize: 'small' },
      fc.integer(),
      fc.maxSafeNat(),
      fc.string({ maxLength: 3 }),
      fc.boolean(),
      fc.array(tie('data'), { maxLength: 3 }),
      fc.dictionary(fc.string({ maxLength: 2 }), tie('data'), { maxKeys: 3 }),
    ),
  }));

  test('are equal exactly for equal data', async () => {
    await fc.assert(
      fc.property(data, data, (one, other) => {
        expect(hexOf(one)).toBe(hexOf(structuredClone(one)));
        expect(hexOf(one) === hexOf(other)).toBe(JSON.stringify(one) === JSON.stringify(other));
      }),
      { numRuns: 2_000 },
    );
  });
});
