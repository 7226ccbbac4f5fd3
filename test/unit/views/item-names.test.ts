import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { findNamedItems, formatItemArgument, nameItem, withItemNames, withItemNamesIn } from '#views/item-names.ts';

const ITEMS = [
  { id: 'item-11', source: 'acme/app#11', name: '#11', argument: 'r/11', tasks: ['2', 'item-5'] },
  { id: 'csv-1', source: 'acme/app#9', name: '#9', argument: 'r/9' },
  { id: 'item-101', name: '#101', argument: 'r/101' },
  { id: 'APP-7', name: 'APP-7', argument: 'r/APP-7' },
  // A task has the id `2`.
  { id: 'item-2', name: '#2', argument: "'r/#2'" },
  { id: 'item-5', name: '#5', argument: 'r/5' },
  { id: 'app-12', source: 'acme/app#12', name: 'acme/app#12', argument: "'r/acme/app#12'" },
  { id: 'lib-12', source: 'acme/lib#12', name: 'acme/lib#12', argument: "'r/acme/lib#12'" },
  { id: 'item-12', name: 'ticket-12', argument: 'r/ticket-12' },
];

test.each(ITEMS)('$id is called $name, and is found by that and by its argument', (item) => {
  const { argument, id, name } = item;
  expect([nameItem(id, ITEMS), formatItemArgument('r', id, ITEMS)]).toEqual([name, argument]);
  const pasted = execFileSync('bash', ['-c', `printf %s ${argument}`], { encoding: 'utf8' });
  for (const typed of [id, `#${id}`, name, pasted.slice('r/'.length)])
    expect(findNamedItems(typed, ITEMS)).toEqual([item]);
});

test('a number that several items have finds them all', () => {
  expect(findNamedItems('#12', ITEMS).map(({ id }) => id)).toEqual(['app-12', 'lib-12', 'item-12']);
  expect(findNamedItems('#1', ITEMS)).toEqual([]);
});

test.each([
  { why: 'ids become names', text: 'item-11 needs `item-101`, (lib-12).', named: '#11 needs `#101`, (acme/lib#12).' },
  { why: 'paths and commands stay', text: 'cat docs/item-11 item-11.txt; raft-manager task diff r/item-11' },
  { why: 'code stays', text: 'Run `npm test -- item-11`:\n```\nnot ok item-11\n```' },
  { why: 'selectors, options and directories stay', text: '.item-11, #item-11, --only=item-11 and item-11/a.ts' },
  { why: 'an id between code becomes a name', text: '`a` breaks item-11 in `b`', named: '`a` breaks #11 in `b`' },
  { why: 'the ids of tasks stay', text: 'item-11-follow-up, revert-item-11 and item-5' },
  { why: 'what is no item stays', text: 'the product item-500' },
])('in a text, $why', ({ text, named = text }) => {
  expect(withItemNames(text, ITEMS)).toBe(named);
});

test('in data, only the prose changes', () => {
  const task = {
    title: 'Do item-11',
    run: 'cat item-11',
    result: { concerns: ['item-101'], items: [{ id: 'item-11' }] },
  };
  expect(withItemNamesIn(task, ITEMS)).toEqual({
    title: 'Do #11',
    run: 'cat item-11',
    result: { concerns: ['#101'], items: [{ id: 'item-11' }] },
  });
});
