import { describe, expect, test } from 'vitest';
import {
  appendOutput,
  arrange,
  dependentsOf,
  initiallyExpanded,
  NO_OUTPUT,
  prependOutput,
} from '#surfaces/board/page/arrange.ts';
import type { ChangedFile, OutputLine } from '#surfaces/board/task-wire.ts';
import type { Card } from '#surfaces/board/wire.ts';
import { card } from '../../../../support/board/scripted-server.ts';

const ids = (cards: readonly Card[]) => cards.map(({ id }) => id).join(' ');

describe('columns', () => {
  test('have the most urgent task first, and of equal ones the one that waits longest', () => {
    const cards = [
      card('late', { since: 300 }),
      card('early', { since: 200 }),
      card('low', { since: 100, priority: 'low' }),
      card('critical', { since: 400, priority: 'critical' }),
      card('not-yet', { since: 50, priority: 'critical', waitsFor: ['early'] }),
    ];
    expect(ids(arrange(cards, '').ready)).toBe('critical early late low not-yet');
  });

  test('at work keep their order, whatever the priority; the latest done is first', () => {
    const at = (column: Card['column'], since: number, priority: Card['priority'] = 'medium') =>
      card(`${column}-${since}`, { column, since, priority });
    const columns = arrange([at('at-work', 2, 'critical'), at('at-work', 1), at('done', 1), at('done', 2)], '');
    expect(ids(columns['at-work'])).toBe('at-work-1 at-work-2');
    expect(ids(columns.done)).toBe('done-2 done-1');
  });

  test('have only the tasks with every word of the filter', () => {
    const cards = [card('a', { title: 'Fix the Login', agent: 'coder-1' }), card('b', { title: 'Login page' })];
    expect(ids(arrange(cards, ' login  CODER ').ready)).toBe('a');
    expect(ids(arrange(cards, 'login').ready)).toBe('a b');
    expect(ids(arrange(cards, 'logout').ready)).toBe('');
  });
});

test('a column in which nothing has changed stays the same list', () => {
  const cards = [card('a'), card('b'), card('c', { column: 'done' })];
  const before = arrange(cards, '');
  const after = arrange([...cards.slice(0, 2), card('c', { column: 'done', reason: 'merged' })], '', before);
  expect(after.ready).toBe(before.ready);
  expect(after.done).not.toBe(before.done);
});

test('tasks that need another one are found through others, also in a loop', () => {
  const cards = [
    card('a'),
    card('b', { waitsFor: ['a'] }),
    card('c', { waitsFor: ['b', 'd'] }),
    card('d', { waitsFor: ['c'] }),
    card('e'),
  ];
  expect(ids(dependentsOf('a', cards))).toBe('b c d');
  expect(ids(dependentsOf('e', cards))).toBe('');
});

test('files are unfolded as long as they can be drawn at once, and the first one always', () => {
  const line = { kind: '+', from: null, to: 1, text: '' } as const;
  const file = (path: string, length: number): ChangedFile => ({
    path,
    was: null,
    added: length,
    removed: 0,
    omitted: null,
    hunks: [{ header: '', lines: Array.from({ length }, () => line) }],
  });
  expect([...initiallyExpanded([file('huge', 5000), file('small', 1)])]).toEqual(['huge']);
  expect([...initiallyExpanded([file('a', 700), file('b', 700), file('c', 700), file('d', 1)])]).toEqual(['a', 'b']);
});

describe('output', () => {
  const lines = (from: number, to: number): OutputLine[] =>
    Array.from({ length: to - from }, (_, at) => ({ n: from + at, kind: 'text', text: '' }));
  const numbers = ({ blocks }: { readonly blocks: readonly (readonly OutputLine[])[] }) =>
    blocks.flat().map(({ n }) => n);
  const range = (from: number, to: number) => lines(from, to).map(({ n }) => n);
  const first = { isFirst: true, maxLines: 1000 };
  const next = { isFirst: false, maxLines: 1000 };

  test('grows at its end, and leaves full blocks as they are', () => {
    const before = appendOutput(NO_OUTPUT, { lines: lines(0, 250), hasOlder: false }, first);
    const after = appendOutput(before, { lines: lines(250, 420), hasOlder: false }, next);
    expect(numbers(after)).toEqual(range(0, 420));
    expect(after.blocks.map(({ length }) => length)).toEqual([100, 100, 100, 100, 20]);
    expect(after.blocks[1]).toBe(before.blocks[1]);
  });

  test('goes on after a lost connection without repeating lines', () => {
    const before = appendOutput(NO_OUTPUT, { lines: lines(0, 30), hasOlder: false }, first);
    const after = appendOutput(before, { lines: lines(20, 40), hasOlder: true }, first);
    expect(numbers(after)).toEqual(range(0, 40));
    expect(after.hasOlder).toBe(false);
  });

  test.each([
    { why: 'a lost connection', isFirst: true },
    { why: 'a page that was too slow', isFirst: false },
  ])('begins anew behind a gap: $why', ({ isFirst }) => {
    const before = appendOutput(NO_OUTPUT, { lines: lines(0, 30), hasOlder: false }, first);
    const after = appendOutput(before, { lines: lines(50, 60), hasOlder: true }, { isFirst, maxLines: 1000 });
    expect(numbers(after)).toEqual(range(50, 60));
    expect(after.hasOlder).toBe(true);
  });

  test('forgets the oldest lines, which can be asked for again', () => {
    const after = appendOutput(NO_OUTPUT, { lines: lines(0, 1000), hasOlder: false }, { isFirst: true, maxLines: 300 });
    expect(numbers(after)).toEqual(range(700, 1000));
    expect(after.hasOlder).toBe(true);
    const whole = prependOutput(after, { lines: lines(650, 705), hasOlder: false });
    expect(numbers(whole)).toEqual(range(650, 1000));
    expect(whole.hasOlder).toBe(false);
  });

  test('still offers older lines after the same page arrives twice, and none after an empty page', () => {
    const page = { lines: lines(500, 600), hasOlder: true };
    const once = prependOutput({ blocks: [lines(600, 700)], hasOlder: true }, page);
    const twice = prependOutput(once, page);
    expect(numbers(twice)).toEqual(range(500, 700));
    expect(twice.hasOlder).toBe(true);
    expect(prependOutput(twice, { lines: [], hasOlder: false }).hasOlder).toBe(false);
  });
});
