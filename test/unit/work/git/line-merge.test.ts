import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { mergeLines as mergeWith } from '#work/git/line-merge.ts';

const mergeLines = (texts) => mergeWith(texts, () => true);

/** One line for each character. */
const textOf = (letters: string) => [...letters].map((letter) => `${letter}\n`).join('');

test.each([
  { why: 'neighbouring lines are replaced', base: 'ab', ours: 'Ab', theirs: 'aB', merged: 'AB' },
  { why: 'both add at one place', base: 'a', ours: 'ax', theirs: 'ay', merged: 'axy' },
  { why: 'a line goes, after which we have added one', base: 'ax', ours: 'axy', theirs: 'a', merged: 'ay' },
  { why: 'a block goes whose neighbour ends alike', base: 'a(x)', ours: 'a(x)(y)', theirs: 'a', merged: 'a(y)' },
  { why: 'a block goes whose neighbour begins alike', base: '(x)z', ours: '(y)(x)z', theirs: 'z', merged: '(y)z' },
  { why: 'we remove a block, and they the next', base: 'a_(x)_(y)', ours: 'a_(y)', theirs: 'a_(x)', merged: 'a' },
  { why: 'they remove a block, and we the next', base: 'a_(x)_(y)', ours: 'a_(x)', theirs: 'a_(y)', merged: 'a' },
  { why: 'they add a block before one that we remove', base: 'a_(y)', ours: 'a', theirs: 'a_(x)_(y)', merged: 'a_(x)' },
  { why: 'both remove lines, some of them the same', base: 'axyz', ours: 'az', theirs: 'ax', merged: undefined },
  { why: 'both change one line', base: 'a', ours: 'x', theirs: 'y', merged: undefined },
  { why: 'we have changed a line that goes', base: 'axy', ours: 'aXy', theirs: 'a', merged: undefined },
  { why: 'we have added among lines that go', base: 'axy', ours: 'ax+y', theirs: 'a', merged: undefined },
  { why: 'both add the same line', base: 'a', ours: 'ax', theirs: 'ax', merged: undefined },
])('$why', ({ base, merged, ours, theirs }) => {
  expect(mergeLines({ base: textOf(base), ours: textOf(ours), theirs: textOf(theirs) })).toBe(merged && textOf(merged));
});

test('a last line without a line ending does not run into the next', () => {
  expect(mergeLines({ base: 'a\n', ours: 'a\nx', theirs: 'a\ny\n' })).toBeUndefined();
});

test('a side with more than 2,000 changed lines is not merged', () => {
  const sides = (count: number) => ({ base: 'a\n', ours: `${'x\n'.repeat(count)}a\n`, theirs: 'b\n' });
  expect([mergeLines(sides(2_000))?.length, mergeLines(sides(2_001))]).toEqual([4_002, undefined]);
});

test('edits of different lines are all applied', async () => {
  const edit = fc.record({ side: fc.constantFrom('none', 'ours', 'theirs'), lines: fc.nat(2) });
  await fc.assert(
    fc.property(fc.array(edit, { maxLength: 12 }), (edits) => {
      const version = (...sides: readonly string[]) =>
        edits
          .map(({ lines, side }, at) => (sides.includes(side) ? `new ${at}\n`.repeat(lines) : `old ${at}\n`))
          .join('');
      const merged = mergeLines({ base: version(), ours: version('ours'), theirs: version('theirs') });
      expect(merged).toBe(version('ours', 'theirs'));
    }),
  );
});
