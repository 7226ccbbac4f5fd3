/** The issues of the shop, as the README and the guide to issues have them. */
import { discount, done, RECEIPT, SHIPPING, tested } from './shop.ts';

const TITLES = { 11: 'Discount codes', 12: 'Free shipping', 13: 'Gift wrapping', 14: 'Show cents' };

const item = (number, coveredBy, outcome?) => ({
  id: `item-${number}`,
  text: 'A title',
  item: true,
  coveredBy,
  outcome,
});
const wrapping = tested('wrap', '(sum) => sum + 2', 'wrap(40), 42');

/** What is opened on the day after the first run. */
export const LATER_ISSUE = { number: 15, title: 'Print a receipt' };

const SECOND_NIGHT = {
  title: 'More issues of the shop',
  criteria: [
    item(12, ['second']),
    item(14, [], { is: 'no-change', reason: 'price() shows them already.' }),
    item(15, ['second']),
  ],
  tasks: [{ id: 'second', title: 'Add free shipping and a receipt', prompt: 'Do #12 and #15.' }],
};

export const BACKLOG = {
  issues: Object.entries(TITLES).map(([number, title]) => ({ number: Number(number), title })),
  plans: [
    {
      title: 'Issues of the shop',
      criteria: [
        item(11, ['pricing']),
        item(12, ['pricing']),
        item(13, [], { is: 'open', reason: 'What should wrapping cost? The issue leaves that to you.' }),
        item(14, [], { is: 'no-change', reason: 'price() shows them already.' }),
      ],
      tasks: [{ id: 'pricing', title: 'Add discount codes and free shipping', prompt: 'Do #11 and #12.' }],
    },
    SECOND_NIGHT,
    { ...SECOND_NIGHT, criteria: SECOND_NIGHT.criteria.filter(({ coveredBy }) => coveredBy.length > 0) },
  ],
  tasks: {
    pricing: [done('Add discount codes and free shipping', 'Added both.', { ...discount().files, ...SHIPPING.files })],
    second: [done('Add free shipping and a receipt', 'Added both.', { ...SHIPPING.files, ...RECEIPT.files })],
    'item-13-follow-up': [done('Offer gift wrapping', 'It costs 2.', wrapping)],
  },
  commits: [
    { module: 'discount', message: 'Add discount codes', items: ['item-11'] },
    { module: 'shipping', message: 'Add free shipping', items: ['item-12'] },
    { module: 'receipt', message: 'Print a receipt', items: ['item-15'] },
  ],
};

/** A night in which the tester rejects one issue, and the planner has no repair for it. */
export const NIGHT_WITH_FAILURE = {
  ...BACKLOG,
  issues: [...BACKLOG.issues.slice(0, 3), LATER_ISSUE],
  plans: [
    {
      title: 'Issues of the shop',
      criteria: [...BACKLOG.plans[0].criteria.slice(0, 3), item(15, ['receipt'])],
      tasks: [...BACKLOG.plans[0].tasks, { id: 'receipt', title: 'Print a receipt', prompt: 'Do #15.' }],
    },
    { summary: 'I have no repair.', tasks: [] },
  ],
  tasks: { ...BACKLOG.tasks, receipt: [RECEIPT] },
  unmet: { 'item-15': 'The receipt has no total.' },
};
