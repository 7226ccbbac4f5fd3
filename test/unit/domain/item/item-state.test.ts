import { expect, test } from 'vitest';
import type { ItemJson } from '#domain/item/item.ts';
import { isClaimed, itemState, listItemActions, ownState, withState } from '#domain/item/item-state.ts';

const BARE = { id: 'item-1', title: 'Export', tasks: ['export'] };
const commits = [{ commit: 'c1', task: 'export' }];
const takenOutBy = 'take-out';

interface Row {
  readonly why: string;
  readonly fields: Pick<ItemJson, 'state'> & Partial<ItemJson>;
  readonly is: string;
  readonly actions: readonly string[];
}

const ROWS: readonly Row[] = [
  { why: 'its task works', fields: { state: 'pending', delivery: 'skipped' }, is: 'pending', actions: [] },
  { why: 'its repair works', fields: { state: 'pending', commits }, is: 'pending', actions: ['revert'] },
  {
    why: 'another try has merged nothing yet',
    fields: { state: 'pending', delivery: 'skipped', commits, takenOutBy },
    is: 'pending',
    actions: [],
  },
  {
    why: 'a tester has seen it',
    fields: { state: 'done', evidence: 'ran', commits },
    is: 'done',
    actions: ['follow-up', 'revert'],
  },
  {
    why: 'another try has landed',
    fields: { state: 'done', delivery: 'landed', commits, takenOutBy },
    is: 'done',
    actions: ['follow-up', 'revert'],
  },
  { why: 'another item does its work', fields: { state: 'done' }, is: 'done', actions: [] },
  { why: 'it was true before', fields: { state: 'no-change' }, is: 'no-change', actions: [] },
  { why: 'it repeats another', fields: { state: 'duplicate', of: 'item-2' }, is: 'duplicate', actions: [] },
  { why: 'it has a question', fields: { state: 'open', reason: 'Red?' }, is: 'open', actions: ['answer'] },
  { why: 'it may be repaired', fields: { state: 'unmet', commits }, is: 'unmet', actions: ['revert'] },
  {
    why: 'the maintainer has merged it anyway',
    fields: { state: 'unmet', delivery: 'landed', commits },
    is: 'unmet',
    actions: ['revert'],
  },
  {
    why: 'its removal is due',
    fields: { state: 'unmet', delivery: 'to-take-out', commits },
    is: 'to-take-out',
    actions: [],
  },
  {
    why: 'its removal is merged',
    fields: { state: 'unmet', delivery: 'skipped', evidence: 'fails', commits, takenOutBy },
    is: 'taken-out',
    actions: ['try-again'],
  },
  {
    why: 'it has done damage',
    fields: { state: 'unmet', delivery: 'skipped', damage: ['It crashes.'], commits, takenOutBy },
    is: 'taken-out',
    actions: ['try-again', 'accept'],
  },
  {
    why: 'its task was dropped',
    fields: { state: 'unmet', delivery: 'skipped' },
    is: 'left-out',
    actions: ['try-again'],
  },
  {
    why: 'it was given up after an early landing',
    fields: { state: 'unmet', delivery: 'skipped', commits },
    is: 'left-out',
    actions: ['try-again', 'revert'],
  },
  { why: 'a user has undone it', fields: { state: 'reverted', commits }, is: 'reverted', actions: [] },
  {
    why: 'a user has undone one of its tasks',
    fields: { state: 'reverted', delivery: 'to-take-out', commits },
    is: 'reverted',
    actions: [],
  },
];

test.each(ROWS)('an item is $is if $why', ({ actions, fields, is }) => {
  const item = { ...BARE, ...fields };
  expect([itemState(item).is, ownState(item).is, listItemActions(item)]).toEqual([is, is, actions]);
});

test.each(ROWS)('the state replaces every field of an earlier one if $why', ({ fields }) => {
  const item = { ...BARE, ...fields };
  const earlier = { ...item, state: 'unmet', delivery: 'skipped', evidence: 'old', takenOutBy: 'old' } as const;
  expect(withState(earlier, itemState(item))).toStrictEqual(item);
});

test('an item that a later run has taken over has its state there, and is continued for the first', () => {
  const item = { ...BARE, state: 'open', run: 'later' } as const;
  expect([itemState(item).is, ownState(item)]).toEqual(['open', { is: 'continued', run: 'later' }]);
});

test.each([
  { why: 'only its coder says that it is done', fields: { state: 'done' }, expected: true },
  { why: 'only the planner has asked its question', fields: { state: 'open' }, expected: true },
  { why: 'a tester has seen it', fields: { state: 'done', evidence: 'ran' }, expected: false },
  { why: 'it has no outcome', fields: { state: 'pending' }, expected: false },
  { why: 'nobody says that it is done', fields: { state: 'unmet' }, expected: false },
] as const)('claimed is $expected if $why', ({ expected, fields }) => {
  expect(isClaimed({ ...BARE, ...fields })).toBe(expected);
});
