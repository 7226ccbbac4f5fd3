import { expect, test } from 'vitest';
import { findNeededDuplicates } from '#integrations/issues/unwanted-work.ts';

const item = (number: number, fields = {}) => ({
  ...{ id: `i${number}`, title: '', source: `acme/app#${number}`, state: 'done', tasks: [`t${number}`] },
  ...{ commits: [{ commit: `c${number}`, task: `t${number}` }], ...fields },
});
const SHARED = { commits: item(2).commits };
const NONE = { commits: undefined };
const OF_FIRST = { as: 'duplicate', original: 'Acme/app#1' };
const ELSEWHERE = { as: 'duplicate', original: 'acme/app#9' };

test.each([
  { why: 'the original has its own work', first: {} },
  { why: 'the original shares its commit', first: SHARED, needs: { i2: 'i1' } },
  {
    why: 'the original needs its commit',
    first: { needs: [{ commit: 'c2', task: 't2', item: 'i2' }] },
    needs: { i2: 'i1' },
  },
  { why: 'the original has no commit', first: NONE, needs: { i2: 'i1' } },
  {
    why: 'the run found that the other repeats it',
    first: { ...NONE, state: 'duplicate', of: 'i2' },
    needs: { i2: 'i1' },
  },
  { why: 'the original repeats a third', first: { ...NONE, state: 'duplicate', of: 'i3' } },
  { why: 'the original is unmet', first: { ...SHARED, state: 'unmet' } },
  { why: 'the original is not planned', first: SHARED, closed: { i1: { as: 'not-planned' } } },
  { why: 'an unrelated item shares its commit', first: SHARED, closed: { i2: ELSEWHERE } },
  { why: 'an unknown original may share it', first: SHARED, closed: { i2: { as: 'duplicate' } }, needs: { i2: 'i1' } },
  {
    why: 'an unknown original, and an item without work',
    first: { ...NONE, state: 'no-change' },
    closed: { i2: { as: 'duplicate' } },
  },
  { why: 'a task depends on it through another', after: { t1: ['t3'], t3: ['t2'] }, needs: { i2: 'i1' } },
  { why: 'the awaited task has two items', first: { tasks: ['t2'] }, after: { t3: ['t2'] } },
  { why: 'it is not planned, although needed', first: SHARED, closed: { i2: { as: 'not-planned' } } },
  {
    why: 'a needed duplicate needs another',
    first: SHARED,
    after: { t2: ['t3'] },
    closed: { i3: ELSEWHERE },
    needs: { i2: 'i1', i3: 'i2' },
  },
])('whose work stays after an issue is closed as a duplicate: $why', ({ after = {}, closed, first, needs = {} }) => {
  const work = { items: [item(1, first), item(2), item(3)], dependencies: new Map(Object.entries(after)) };
  const needed = findNeededDuplicates(new Map(Object.entries({ i2: OF_FIRST, ...closed })), work);
  expect(Object.fromEntries(needed)).toEqual(needs);
});
