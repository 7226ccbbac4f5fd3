// What the agent does for each task of plan.yaml: `work` as its author, `secondPass` in a new conversation, and `revise`
// if the merge queue returns the change.
// The first three tasks wait for the failover, so that the coordinator is always killed in the middle of a task.

import { call, done, read, runTests, say, waitFor, write } from './tools.mjs';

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
    done('total() takes a discount code, and throws for an unknown one.', 'Apply discount codes');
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
    done('total() takes a tax rate.', 'Add sales tax to the total');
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
    done('formatMoney() takes a currency code.', 'Format amounts in other currencies');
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

const receipt = {
  async work() {
    await say('Discounts, tax and currencies are merged, so the receipt can build on them.');
    await read('src/total.js');
    await write('receipt', 'src/receipt.js');
    await write('receipt', 'test/receipt.test.js');
    await runTests('test/receipt.test.js');
    done('receipt() lists the items and the total.', 'Print an itemized receipt');
  },
  async secondPass() {
    await call('src/receipt.js', 'receipt', []);
    done('An empty cart has a receipt too.');
  },
};

const readme = {
  async work() {
    await say('I will take the options from the merged code.');
    await read('src/total.js');
    await read('src/money.js');
    await write('readme', 'README.md');
    done('The README has a table of the options, and an example.', 'Document discounts, tax and currencies');
  },
  async secondPass() {
    await read('README.md');
    await call('src/total.js', 'total', ITEMS, { code: 'WELCOME10', taxRate: 0.08 });
    done('The options work as described.');
  },
};

// The tester, which the run adds after the last merge.
const check = {
  async work() {
    const options = { code: 'STAFF25', taxRate: 0.2, currency: 'EUR' };
    const evidence = await call('src/receipt.js', 'receipt', ITEMS, options);
    const criteria = [{ id: 'receipt', status: evidence.endsWith('€22.50') ? 'met' : 'unmet', evidence }];
    console.log(`VERDICT ${process.env.RAFT_REVIEW_ID}: ${JSON.stringify({ criteria })}`);
  },
};

export const SCRIPTS = new Map(Object.entries({ discount, tax, currency, receipt, readme, check }));
