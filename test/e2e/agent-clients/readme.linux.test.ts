import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { plainLines } from '#base/shell/plain-text.ts';
import { stepsOf } from '../../support/cli/page-steps.ts';
import { NIGHT_WITH_FAILURE } from '../../support/guides/backlog.ts';
import { followPage, openScene } from '../../support/guides/reader.ts';
import { watchProcess } from '../../support/process/command.ts';
import { eventually, ROOT } from '../../support/process/harness.ts';

const [COLUMNS, ROWS] = [80, 40];

/** The answer, the end of the frame and the cursor. */
const ROWS_BELOW_QUESTION = 3;

const criterion = (id: string, args: string, total: string, why: string) => ({
  id,
  text: `"node checkout.js ${args}" prints ${total}, because ${why}.`,
});

const task = (id: string, title: string, dependsOn: readonly string[] = []) => ({
  id,
  title,
  prompt: `${title}.\nFollow the style of price.js, add tests beside the module, and run them.`,
  dependsOn,
});

const PLAN = {
  title: 'Discount codes and free shipping at the checkout',
  criteria: [
    criterion('discount', '40 SAVE10', '41.00', 'the code takes 10% off the goods, but not off shipping'),
    criterion('unknown', '40 SAVE99', '45.00', 'a code that the shop does not know changes nothing'),
    criterion('paid', '49', '54.00', 'an order below the limit still pays for its shipping'),
    criterion('free', '50', '50.00', 'shipping is free for an order that reaches the limit'),
    criterion('both', '50 SAVE10', '45.00', 'the limit applies to the sum before the discount'),
  ],
  assumptions: [
    'Shipping costs 5, and is free for orders of 50 or more, whatever their weight and destination.',
    'An order has at most one code.',
  ],
  tasks: [
    task('discount', 'Add discount codes that take a percentage off the sum of an order'),
    task('shipping', 'Charge for shipping, except for orders above a limit'),
    task('checkout', 'Add a checkout command that prints the total', ['discount', 'shipping']),
  ],
};

/** The text under a heading of the README. */
function sectionOf(heading: string): string {
  return readFileSync(join(ROOT, 'README.md'), 'utf8').split(`## ${heading}\n`)[1].split('\n## ')[0];
}

test("the README's backlog prints what it shows", () =>
  followPage(sectionOf('Your issues, by morning'), {
    ...NIGHT_WITH_FAILURE,
    failing: ['plan --label ready --limit 4 --run --yes'],
  }));

test("the README's agent file runs a task without a warning", async () => {
  const { project, top } = await openScene({});
  const shell = project.start([stepsOf(sectionOf('An agent file that coordinates'))[0].script], {
    cwd: top,
    program: ['bash', '-ec'],
  });
  const stdout = expect.stringMatching(/hello from raft-manager-\d.*3 of 3 members match.*down:/s);
  expect(await shell.ended).toMatchObject({ exitCode: 0, stderr: '', stdout });
});

test('the first steps give no warning and repeat nothing, and the plan fits a terminal with its question', async () => {
  const init = 'raft-manager config --init';
  const plan = 'raft-manager plan "Add a checkout" --run --budget-usd 5';
  const { project, top } = await openScene({ plans: [PLAN] });
  /** Runs a command in a terminal. Returns its lines, and those up to and including the question. */
  const type = async (command: string, dialogue?: { readonly question: string; readonly answer: string }) => {
    const args = ['-qfec', `stty cols ${COLUMNS} rows ${ROWS}; ${command}`, '/dev/null'];
    const terminal = spawn('script', args, { cwd: top, env: { ...project.env, TERM: 'xterm' } });
    const { ended, stdout } = watchProcess(terminal);
    if (dialogue !== undefined) {
      await eventually(
        () => `the question in ${stdout()}`,
        () => stdout().includes(dialogue.question),
      );
      terminal.stdin.write(`${dialogue.answer}\r`);
    }
    await ended;
    const lines = plainLines(stdout());
    expect(lines.filter((line) => /^raft-manager: |warning|uncommitted|packaged/i.test(line))).toEqual([]);
    const asked = lines.slice(0, lines.findIndex((line) => dialogue && line.includes(dialogue.question)) + 1);
    expect(asked.filter((line) => line.length > COLUMNS)).toEqual([]);
    return { asked, lines };
  };
  const count = (lines: readonly string[], text: string): number => lines.join('\n').split(text).length - 1;

  const { lines: setUp } = await type(init, { question: 'Use these settings?', answer: 't' });
  expect([count(setUp, 'npm test'), count(setUp, 'no dependencies')]).toEqual([1, 1]);

  const { asked, lines: run } = await type(plan, { question: 'Run this plan?', answer: 'r' });
  const shown = asked.slice(asked.findIndex((line) => line.startsWith('title ')));
  expect(shown.length + ROWS_BELOW_QUESTION, shown.join('\n')).toBeLessThanOrEqual(ROWS);
  expect(shown.at(-1)).toMatch(/\[q\]uit$/);
  const words = shown.join(' ').replaceAll(/ +/g, ' ');
  const texts = [
    ...PLAN.criteria.map(({ text }) => text),
    ...PLAN.assumptions,
    ...PLAN.tasks.map(({ title }) => title),
  ];
  for (const text of [...texts, 'after discount, shipping', 'verify npm run lint && npm test'])
    expect(words).toContain(text);
  expect(count(asked, 'npm test')).toBe(1);

  expect(run).toContain('goal met: 5 of 5 criteria');

  expect((await type('raft-manager status')).lines.join('\n')).toContain('finished');
});
