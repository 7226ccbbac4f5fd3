import { expect, test } from 'vitest';
import { chooseDivision, listDivisions, withoutPassages } from '#runs/planning/tickets.ts';

const TITLES = ['Discounts', 'Receipts'];
const ticketsOf = (text: string, titles = TITLES) => chooseDivision(listDivisions(text), titles);

test.each([
  { why: 'a numbered list', text: '# Tickets\n\n1. Add discounts.\n2. Add receipts.', rest: '# Tickets' },
  { why: 'sections with lists', text: '# T\n## Discounts\n- a\n### Why\nb\n## Receipts\n- c', rest: '# T' },
  { why: 'lists under headings', text: '## A\n- Add discounts.\n  - x\n- Add receipts.\n## B', rest: '## A\n## B' },
  {
    why: 'conventions first',
    text: '- Use tabs.\n- Be brief.\n\n1. Discounts\n2. Receipts',
    rest: '- Use tabs.\n- Be brief.',
  },
  { why: 'paragraphs after a list', text: 'Add\ndiscounts.\n\nAdd receipts.\n\n- a\n- b', rest: '- a\n- b' },
  { why: 'plain lines', text: 'Add discounts.\nAdd receipts.', rest: '' },
  { why: 'a checked entry', text: '- [x] Sell.\n- [ ] Discounts\n- [ ] Receipts', rest: '- [x] Sell.' },
  { why: 'a heading in code', text: '## Discounts\n```\n## no\n```\n## Receipts', rest: '' },
  { why: 'a single ticket', text: '# Discounts\n\n1. Add discounts.', titles: ['Discounts'], rest: '# Discounts' },
])('the tickets of a file with $why are found', ({ rest, text, titles }) => {
  expect(withoutPassages(text, ticketsOf(text, titles) ?? [])).toBe(rest);
});

test('no division fits a plan with another number of items', () => {
  expect(ticketsOf('1. a\n2. b\n3. c')).toBeUndefined();
});

test.each([
  { why: 'renumbered and reordered', text: '1. New.\n2. Add receipts.\n3. Add discounts.', rest: '1. New.' },
  { why: 'wrapped and checked', text: '- [x] Add\n  discounts.\n- [ ]  Add receipts.', rest: '' },
  { why: 'edited', text: '1. Add discounts.\n2. Add two receipts.', rest: '2. Add two receipts.' },
  {
    why: 'extended',
    text: '1. Add discounts.\n   - In euros.\n2. Add receipts.',
    rest: '1. Add discounts.\n   - In euros.',
  },
  { why: 'repeated', text: '1. Add discounts.\n2. Add receipts.\n3. Add discounts.', rest: '3. Add discounts.' },
])('a ticket is known by its text: $why', ({ rest, text }) => {
  const done = ticketsOf('1. Add discounts.\n2. Add receipts.')?.map(({ digest }) => digest);
  const known = listDivisions(text).flatMap((all) => all.filter(({ digest }) => done?.includes(digest)));
  expect(withoutPassages(text, known)).toBe(rest);
});

test.each([
  { why: 'the order of the file', titles: ['Discount codes work', 'Receipts print', 'It ships'], order: [1, 2, 3] },
  { why: 'another order', titles: ['Receipts print', 'Shipping is free', 'Discount codes work'], order: [2, 3, 1] },
  { why: 'the numbers of the tickets', titles: ['#303', '#101', '#202'], order: [3, 1, 2] },
  { why: 'only words that all tickets have', titles: ['Please', 'Please', 'Please'], order: [1, 2, 3] },
  { why: 'a word of another ticket', titles: ['Discount codes on receipts', 'Paper', 'Cost'], order: [1, 2, 3] },
])('items with $why get their own tickets', ({ order, titles }) => {
  const text =
    '1. Please add discount codes (#101).\n2. Please print receipts (#202).\n3. Please, free shipping (#303).';
  expect(ticketsOf(text, titles)?.map((ticket) => Number(ticket.text[0]))).toEqual(order);
});

test('a ticket stays the same in another Unicode normalization form', () => {
  const [composed, decomposed] = ['NFC', 'NFD'].map((form) => ticketsOf('- Café\n- Receipts'.normalize(form)));
  expect(decomposed?.[0]?.digest).toBe(composed?.[0]?.digest ?? '');
});
