import { describe, expect, test } from 'vitest';
import type { Entry } from '#base/protocol/state.ts';
import { logIndex, term } from '#base/values/ids.ts';
import { LOG_START, RaftLog } from '#consensus/raft/log.ts';
import { entries } from '../../../support/raft/messages.ts';

const log = (terms: readonly number[]): RaftLog => new RaftLog(LOG_START, entries(0, terms));
const indexes = (found: readonly Entry[]): number[] => found.map((entry) => entry.index);

describe('an empty log starts after index 0 of term 0', () => {
  test('that position is its end', () => {
    expect(log([])).toMatchObject({ lastIndex: 0, lastTerm: 0, commitIndex: 0 });
    expect(log([]).termAt(logIndex(0))).toBe(0);
  });

  test('an index beyond the end has no term', () => {
    expect(log([1]).termAt(logIndex(2))).toBe(undefined);
    expect(log([1]).entryAt(logIndex(2))).toBe(undefined);
  });
});

describe('a log has no gaps', () => {
  test('entries that do not follow its base are refused', () => {
    expect(() => new RaftLog(LOG_START, entries(1, [1]))).toThrow(/must be contiguous/);
  });

  test.each([
    { why: 'a gap', at: 3, terms: [2], message: /must be contiguous/ },
    { why: 'an overlap', at: 0, terms: [2], message: /must be contiguous/ },
    { why: 'a falling term', at: 2, terms: [1], message: /terms in the log must not decrease/ },
    { why: 'a falling term inside', at: 2, terms: [4, 3], message: /terms in the log must not decrease/ },
  ])('$why is refused', ({ at, terms, message }) => {
    expect(() => log([1, 2]).append(entries(at, terms))).toThrow(message);
  });
});

describe('committed entries are never removed', () => {
  test.each([
    { why: 'an index below it', from: 2 },
    { why: 'below it', from: 1 },
  ])('truncating from $why throws', ({ from }) => {
    const some = log([1, 1, 1]);
    some.commit(logIndex(2));
    expect(() => some.truncate(logIndex(from))).toThrow(/must not be truncated/);
  });

  test('entries after the commit index can be truncated', () => {
    const some = log([1, 1, 1]);
    some.commit(logIndex(2));
    some.truncate(logIndex(3));
    expect(some.lastIndex).toBe(2);
  });

  test('the commit index never falls and never exceeds the log', () => {
    const some = log([1, 1, 1]);
    some.commit(logIndex(2));
    expect(() => some.commit(logIndex(1))).toThrow(/commitIndex must not decrease/);
    expect(() => some.commit(logIndex(4))).toThrow(/past the last index/);
  });
});

describe('slice: entries of one append', () => {
  // An entry without data weighs 32 bytes.
  test.each([
    { why: 'all fit', from: 1, to: 4, max: 128, found: [1, 2, 3, 4] },
    { why: 'cut by bytes', from: 1, to: 4, max: 127, found: [1, 2, 3] },
    { why: 'at least one entry, however small the bound', from: 2, to: 4, max: 1, found: [2] },
    { why: 'cut by `to`', from: 2, to: 3, max: 999, found: [2, 3] },
    { why: 'nothing to send', from: 5, to: 4, max: 999, found: [] },
    { why: 'beyond the end', from: 3, to: 9, max: 999, found: [3, 4] },
  ])('$why', ({ from, to, max, found }) => {
    expect(indexes(log([1, 1, 1, 1]).slice(logIndex(from), logIndex(to), max))).toEqual(found);
  });
});

describe('agreementBelow: the last index at which two logs may agree', () => {
  test.each([
    { why: 'the given index itself', own: [1, 1, 4, 4], index: 4, term: 4, found: [4, 4] },
    {
      why: 'skips a whole term that the other log lacks',
      own: [1, 1, 4, 4, 4],
      index: 5,
      term: 3,
      found: [2, 1],
    },
    { why: 'a shorter log ends the search', own: [1, 2], index: 9, term: 5, found: [2, 2] },
    { why: 'a newer own term is skipped', own: [1, 3, 3], index: 2, term: 3, found: [2, 3] },
    { why: 'nothing in common', own: [4, 4], index: 2, term: 3, found: [0, 0] },
    { why: 'an empty log', own: [], index: 7, term: 3, found: [0, 0] },
  ])('$why', ({ own, index, term: at, found }) => {
    expect(log(own).agreementBelow(logIndex(index), term(at))).toEqual({ index: found[0], term: found[1] });
  });
});
