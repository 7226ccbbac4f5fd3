/** The project in the examples of the guides, and what its scripted agents do. */
export type Files = Readonly<Record<string, string>>;

/** One call of a coder. */
export interface Turn {
  readonly files?: Files;
  /** Fields of its structured answer. The status is `done` by default. */
  readonly result?: Readonly<Record<string, string>>;
  /** After it has written the files, it waits until the test releases it. */
  readonly waits?: true;
  /** A command that the client has denied. */
  readonly denied?: string;
  /** The account is at its usage limit. */
  readonly isLimited?: true;
}

/** The turns of each task, and the answers of the planner. The last of each list repeats. */
export interface Cast {
  readonly tasks: Readonly<Record<string, readonly Turn[]>>;
  readonly plans: readonly object[];
  /** The commits into which a task is divided. Each has the files of its `module`. */
  readonly commits?: readonly object[];
  /** The tester's evidence against items, by their ids. */
  readonly unmet?: Readonly<Record<string, string>>;
  /** Every call of Claude Code meets the usage limit, whatever its role. */
  readonly isLimited?: true;
}

/** A module that exports the function `name`, and its test. */
export function tested(name: string, source: string, assertion: string): Files {
  const imports = `import assert from 'node:assert';\nimport { test } from 'node:test';\nimport { ${name} } from './${name}.js';`;
  return {
    [`${name}.js`]: `export const ${name} = ${source};\n`,
    [`${name}.test.js`]: `${imports}\n\ntest('${name}', () => assert.equal(${assertion}));\n`,
  };
}

/** A turn that writes `files` and reports that the task is done. */
export const done = (commitMessage: string, summary: string, files: Files): Turn => ({
  files,
  result: { commitMessage, summary },
});

export const SHOP: Files = {
  'package.json': '{ "name": "shop", "type": "module", "scripts": { "test": "node --test", "lint": "true" } }\n',
  ...tested('price', '(amount) => amount.toFixed(2)', "price(1.5), '1.50'"),
};

export const discount = (factor = 0.9, code = 'code'): Turn =>
  done(
    'Add discount codes',
    'SAVE10 takes 10% off.',
    tested('discount', `(sum, code) => (${code} === 'SAVE10' ? sum * ${factor} : sum)`, "discount(40, 'SAVE10'), 36"),
  );

export const SHIPPING = done(
  'Add free shipping',
  'Orders from 50 ship for free.',
  tested('shipping', '(sum) => (sum < 50 ? 5 : 0)', 'shipping(50), 0'),
);

/** `shipped` is the amount that decides whether shipping is free. */
export const checkout = (shipped = 'sum', subject = 'Add the checkout'): Turn =>
  done(subject, 'checkout.js prints the total.', {
    'checkout.js': `import { discount } from './discount.js';
import { shipping } from './shipping.js';
const sum = Number(process.argv[2]);
const due = discount(sum, process.argv[3]);
console.log((due + shipping(${shipped})).toFixed(2));
`,
  });

export const RECEIPT = done('Print a receipt', 'Added receipt.js.', { 'receipt.js': "console.log('Thank you');\n" });

export const ROUNDING: Turn = {
  files: tested('price', '(amount) => amount.toFixed(0)', "price(1.5), '2'"),
  result: {
    commitMessage: 'Round prices',
    summary: 'Prices are whole numbers.',
    testChanges: 'The old test expected cents.',
  },
};

const TASKS = [
  { id: 'discount', title: 'Add discount codes', prompt: 'In discount.js, take 10% off with the code SAVE10.' },
  { id: 'shipping', title: 'Add free shipping', prompt: 'In shipping.js, charge 5 for orders below 50.' },
  {
    id: 'checkout',
    title: 'Add the checkout',
    prompt: 'Use both in checkout.js.',
    dependsOn: ['discount', 'shipping'],
  },
];

const SETTINGS = { workspace: 'worktree', verify: 'npm test', into: 'main' };

/** A task file with one task. */
export const planOf = (id: string, prompt: string): string =>
  JSON.stringify({ goal: prompt, ...SETTINGS, tasks: [{ id, prompt }] });

/** Like the one in task-files.md. */
export const PLAN = JSON.stringify({ goal: 'Add discount codes and free shipping', ...SETTINGS, tasks: TASKS });

export const CAST: Cast = {
  tasks: { discount: [discount()], shipping: [SHIPPING], checkout: [checkout()] },
  plans: [
    {
      title: 'Discount codes and free shipping',
      criteria: [
        { id: 'discount', text: '"node checkout.js 40 SAVE10" prints 41.00.' },
        { id: 'shipping', text: '"node checkout.js 60" prints 60.00.' },
      ],
      assumptions: ['Shipping costs 5, and is free for orders of 50 or more.'],
      tasks: TASKS,
    },
    { title: 'Gift wrapping', tasks: [{ id: 'wrap', title: 'Offer gift wrapping', prompt: 'Charge 2 for it.' }] },
  ],
};
