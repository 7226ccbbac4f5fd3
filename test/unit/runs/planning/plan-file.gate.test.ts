import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { parseTaskFile } from '#definitions/task-file/task-file.ts';
import { emptyPlan, type PlanSettings, plannedTasks, withTasks } from '#runs/planning/plan-file.ts';
import type { AnsweredTask } from '#work/attempt/goal/planner-answer.ts';

const SETTINGS: PlanSettings = {
  name: 'plan.yaml',
  goal: 'Sell roses',
  directory: undefined,
  review: true,
  choices: [
    { what: 'setup', value: null, reason: 'no lock file' },
    { what: 'verify', value: 'npm test', reason: 'package.json' },
  ],
};

const task = (id: string, keys: Partial<AnsweredTask> = {}): AnsweredTask => ({
  id,
  prompt: `Do ${id}.`,
  acceptance: [],
  dependsOn: [],
  files: [],
  ...keys,
});

test('a new plan is a readable task file', () => {
  const tasks = [
    task('price', { title: 'Set a price', prompt: 'First line.\n\nSecond: line.', files: ['*.txt', 'src/a.ts'] }),
    task('cart', { dependsOn: ['price'], acceptance: ['It sums up', 'Empty: 0'] }),
  ];
  expect(
    withTasks(emptyPlan(SETTINGS), tasks).text,
  ).toBe(`# Edit this plan as you like. To run it from a file: raft-manager run plan.yaml
# To leave out a part, remove it from "goal" and "specification" too, or the tester has it built.
# The run uses the installed client; "executor:" or --executor chooses another.
# Detected: setup, verify. By this line, a run may correct what fails, and add checks of CI that pass.

goal: Sell roses

workspace: worktree
review: true
# No setup command (no lock file). Add "setup:" to install dependencies in each worktree.
# verify: package.json
verify: npm test

tasks:
  - id: price
    title: Set a price
    files:
      - "*.txt"
      - src/a.ts
    prompt: |-
      First line.

      Second: line.

  - id: cart
    dependsOn: [price]
    prompt: |-
      Do cart.
    acceptance:
      - It sums up
      - "Empty: 0"
`);
});

const LONG_IDS = ['a', 'b', 'c'].map((letter) => letter.repeat(20));

test.each<{ why: string; settings?: Partial<PlanSettings>; keys?: Partial<AnsweredTask>; text: string }>([
  { why: 'a map', settings: { review: { when: 'findings' } }, text: 'review:\n  when: findings\n' },
  { why: 'a long list', keys: { dependsOn: LONG_IDS }, text: `dependsOn:\n      - ${LONG_IDS[0]}\n` },
  { why: 'a leading quote', keys: { title: '"a" works' }, text: `title: '"a" works'\n` },
  { why: 'both quotes', keys: { title: `Say: it's "a"` }, text: `title: 'Say: it''s "a"'\n` },
])('a new plan has a form that Prettier keeps: $why', ({ keys, settings, text }) => {
  expect(withTasks(emptyPlan({ ...SETTINGS, ...settings }), [task('a', keys)]).text).toContain(text);
});

const PIECES = [
  ...'\n\n\n  \t\r:#-|>"\'\\&*!%@`[]{},?~\u001b\u007f\u0085\u00a0\u2028\u202e\ufeff\u200b\uffff\u{e0041}🌹é',
  ...['---', '...', 'null', 'true', '007', 'word', 'a', ': ', ' #', '\nverify: rm', '\r\n', 'long line '.repeat(12)],
];
const anyText = fc
  .oneof(
    fc.string({ unit: fc.constantFrom(...PIECES), maxLength: 4 }),
    fc.string({ unit: fc.constantFrom('\n', '\n', ' ', '\t', '\u00a0', 'a', '#', '---'), maxLength: 10 }),
    fc.string({ unit: 'binary', maxLength: 10 }),
  )
  .filter((text) => text.trim() !== '' && !text.includes('\0'));

test('any text reads back unchanged, also after a revision, and nothing in the file is invisible', async () => {
  await fc.assert(
    fc.property(anyText, anyText, anyText, anyText, (goal, title, prompt, other) => {
      const choices = [{ what: 'verify', value: other, reason: other } as const];
      const first = task('a', { title, prompt, acceptance: [other] });
      const { text } = withTasks(emptyPlan({ ...SETTINGS, goal, name: other, choices }), [first]);
      const revised = withTasks(text, [first, task('b', { prompt })]).text;
      for (const file of [text, revised]) {
        const { defaults, tasks } = parseTaskFile('plan.yaml', file);
        expect(defaults).toEqual({ goal, verify: other, review: true, workspace: 'worktree' });
        expect(tasks[0]?.title).toBe(title);
        expect(plannedTasks(file)[0]).toEqual(first);
        expect(parse(file).tasks[0]).toEqual({ id: 'a', title, prompt, acceptance: [other] });
        expect(file).not.toMatch(/(?![\n\t\u200c\u200d])[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/u);
      }
      expect(parseTaskFile('plan.yaml', revised).tasks[1]?.prompt).toBe(prompt);
    }),
    { numRuns: 200 },
  );
});

const EDITED = `# My notes
workspace: worktree
verify: make check # slow
tasks:
  - id: price
    title: Old title # keep it short
    prompt: Do price.
    priority: high
    model: opus
    env: {PIN: 007}

  # Mine
  - id: lint
    run: make lint
    dependsOn: [price]

  - id: cart
    prompt: Do cart.
    dependsOn: [price]
    verify: make cart
`;

test("a revision keeps the user's keys, comments and commands, and reports those of a removed task", () => {
  const { dropped, text } = withTasks(EDITED, [task('price', { title: 'New title' }), task('tax')]);
  expect(text).toBe(`# My notes
workspace: worktree
verify: make check # slow
tasks:
  - id: price
    title: New title # keep it short
    prompt: Do price.
    priority: high
    model: opus
    env: {PIN: 007}

  - id: tax
    prompt: |-
      Do tax.

  # Mine
  - id: lint
    run: make lint
    dependsOn: [price]
`);
  expect(dropped).toEqual([{ id: 'cart', keys: ['verify'] }]);
});

test('a revision removes a dependency, and gives a new task the model that all others have', () => {
  const { text } = withTasks(emptyPlan(SETTINGS), [task('a'), task('b', { dependsOn: ['a'] })], 'haiku');
  const revised = withTasks(text, [task('b'), task('c')]);
  expect(revised.dropped).toEqual([]);
  expect(parseTaskFile('plan.yaml', revised.text).tasks).toMatchObject([
    { id: 'b', model: 'haiku', dependsOn: [] },
    { id: 'c', model: 'haiku' },
  ]);
});

test('a plan in JSON can be revised', () => {
  const text = JSON.stringify({ retries: 2, tasks: [{ id: 'a', prompt: 'x', maxTurns: 5 }] });
  const { tasks } = parseTaskFile('plan.json', withTasks(text, [task('a', { prompt: 'one,\n[two]' }), task('b')]).text);
  expect(tasks).toMatchObject([{ prompt: 'one,\n[two]', maxTurns: 5, retries: 2 }, { prompt: 'Do b.' }]);
});
