// What the agent does for each task of plan.yaml: `work` as its author, `secondPass` in a new conversation, and `revise`
// if the merge queue returns the change.
// The first three tasks wait for the failover, so that the coordinator is always killed in the middle of a task.

import { call, done, read, runTests, say, verdict, waitFor, write } from './tools.mjs';

const ITEMS = [{ name: 'Coffee', price: 1250, quantity: 2 }];

// Overlooks an empty code, which its second pass finds and repairs.
const discount = {
  async work() {
    await say('I will keep the codes in a separate module, and apply them in total().');
    await read('src/total.js');
    await waitFor('failover');
    await write('discount', 'src/discount.js');
    await write('discount', 'src/total.js');
    await write('discount', 'test/discount.test.js');
    await runTests('test/discount.test.js');
    done('total() takes a discount code, and throws for an unknown one.', 'Apply discount codes (ticket 1)');
  },
  async secondPass() {
    await say('A form sends an empty code if the customer has none.');
    const evidence = await call('src/total.js', 'total', ITEMS, { code: '' });
    await write('discount-repaired', 'src/discount.js');
    await write('discount-repaired', 'test/discount.test.js');
    await runTests('test/discount.test.js');
    const finding = { summary: 'an empty code is rejected', kind: 'defect', severity: 'medium', state: 'repaired' };
    console.log(`FINDING: ${JSON.stringify({ ...finding, evidence })}`);
    done('An empty code now gives no discount.');
  },
};

// Changes the same lines as `discount` and finishes after it, so it always conflicts.
const tax = {
  async work() {
    await say('The tax belongs in total(), rounded once at the end.');
    await read('src/total.js');
    await waitFor('failover');
    await write('tax', 'src/total.js');
    await write('tax', 'test/tax.test.js');
    await runTests('test/tax.test.js');
    await waitFor('discount-merged');
    done('total() takes a tax rate.', 'Add sales tax to the total (ticket 2)');
  },
  async secondPass() {
    done(`Without a rate, the total is still ${await call('src/total.js', 'total', ITEMS)}.`);
  },
  async revise() {
    await say('Discount codes were merged first, and changed the same lines of total().');
    await read('src/total.js');
    await write('tax-resolved', 'src/total.js');
    await write('tax-resolved', 'test/tax.test.js');
    await runTests();
    done('Kept both changes: tax applies after the discount.');
  },
};

// Runs only its new test, and so misses that it breaks an existing one. Its second pass tries no refund either.
const currency = {
  async work() {
    await say('Intl.NumberFormat knows the symbols, so it can replace the manual formatting.');
    await read('src/money.js');
    await waitFor('failover');
    await write('currency', 'src/money.js');
    await write('currency', 'test/currency.test.js');
    await runTests('test/currency.test.js');
    done('formatMoney() takes a currency code.', 'Format amounts in other currencies (ticket 3)');
  },
  async secondPass() {
    done(`Pounds work too: ${await call('src/money.js', 'formatMoney', 123456, 'GBP')}.`);
  },
  async revise() {
    await say('The test is right: my change prints a refund as -$5.00 instead of ($5.00).');
    await read('test/shop.test.js');
    await write('currency-fixed', 'src/money.js');
    await runTests();
    done('Refunds are in parentheses again.');
  },
};

// Does two issues, so a further conversation divides its change into one commit for each.
const receipt = {
  async work() {
    await say('Discounts, tax and currencies are merged, so the receipt can build on them.');
    await read('src/total.js');
    await write('receipt', 'src/receipt.js');
    await write('receipt', 'test/receipt.test.js');
    await runTests('test/receipt.test.js');
    await write('readme', 'README.md');
    done('receipt() lists the items and the total, and the README has the options.', 'Add a receipt');
  },
  async secondPass() {
    await call('src/receipt.js', 'receipt', []);
    done('An empty cart has a receipt too.');
  },
  divide(prompt) {
    const [readme, ...code] = prompt.split(/^### /m).slice(1);
    const numbersIn = (diff) => diff.match(/^\d+(?= [-+])/gm).join();
    verdict({
      commits: [
        { message: 'Print an itemized receipt (ticket 4)', items: ['item-4'], lines: numbersIn(code.join('')) },
        { message: 'Document discounts, tax and currencies (ticket 5)', items: ['item-5'], lines: numbersIn(readme) },
      ],
    });
  },
};

// The tester, which the run adds after the last merge.
const check = {
  async work() {
    const options = { code: 'STAFF25', taxRate: 0.2, currency: 'EUR' };
    const total = (settings) => call('src/total.js', 'total', ITEMS, settings);
    const format = (...args) => call('src/money.js', 'formatMoney', ...args);
    const [printed, readme] = [await call('src/receipt.js', 'receipt', ITEMS, options), await read('README.md')];
    const criteria = [
      judge('item-1', '2500 cents with WELCOME10 are', await total({ code: 'WELCOME10' }), '2250'),
      judge('item-2', '2500 cents with 8% tax are', await total({ taxRate: 0.08 }), '2700'),
      judge('item-3', '2500 cents in euros are shown as', await format(2500, 'EUR'), '€25.00'),
      judge('item-4', 'The receipt ends with', printed.split(/\s/).at(-1), '€22.50'),
      judge('item-5', 'The README describes', readme.match(/taxRate/)?.[0], 'taxRate'),
      { ...judge('item-6', 'A refund is shown as', await format(-500), '($5.00)'), outcome: { is: 'no-change' } },
    ];
    verdict({ criteria });
  },
};

function judge(id, observation, actual, expected) {
  return { id, evidence: `${observation} ${actual}.`, status: actual === expected ? 'met' : 'unmet' };
}

export const SCRIPTS = new Map(Object.entries({ discount, tax, currency, receipt, check }));
