import { expect, test } from 'vitest';
import { writeLongReport } from '#views/report.ts';
import { deriveReport } from '#views/report-facts.ts';
import { read, write } from '../../../../support/worktree/repository.ts';
import { mergedRun } from '../../../runs/land/merged-run.ts';

const testOf = (name: string) =>
  `const { test } = require('node:test');\ntest('${name}', () => require('node:assert')(require('./${name}.json')));\n`;

/** What the task of each item writes. */
const WORK = {
  fixed: { 'fixed.json': 'true', 'fixed.test.js': testOf('fixed') },
  vacuous: { 'vacuous.json': '2', 'vacuous.test.js': testOf('vacuous') },
  uncollected: { 'uncollected.json': 'false', 'uncollected.spec.js': testOf('uncollected') },
  untested: { 'untested.json': 'true' },
};

test.each([
  { why: 'linear', worktree: {} },
  { why: 'merges', worktree: { history: 'merge' } },
])(
  'with a history of $why, each item says what its tests prove, and the tester is told which did not run',
  async ({ worktree }) => {
    const criteria = Object.keys(WORK).map((id) => ({ id, text: id, coveredBy: [id], item: {} }));
    const run = await mergedRun({
      ...{ executors: ['exec: agent'], tasks: {}, worktree, goal: { criteria, assumptions: [], tester: {} } },
      verify: `echo >>"$HOME/runs"; '${process.execPath}' --test *.test.js`,
      before: (repository) =>
        void repository.commit({
          'fixed.json': 'false',
          'vacuous.json': '1',
          'old.json': '1',
          'old.test.js': testOf('old'),
        }),
    });
    for (const [id, files] of Object.entries(WORK)) {
      await run.work({ id, prompt: id, sandbox: 'off', worktree: run.worktree() }, ({ cwd }) => {
        write(cwd, files);
        return 'DONE';
      });
    }
    const countRuns = () => read(run.repository.folder, 'runs').length;
    const [before, told] = [countRuns(), [] as string[]];
    await run.work(
      { id: 'check', prompt: 'Check.', role: { name: 'tester' }, sandbox: 'off', worktree: run.worktree() },
      ({ prompt }) => {
        told.push(...(prompt.match(/^\{"item".*/gm) ?? []));
        return { structured: { criteria: criteria.map(({ id }) => ({ id, status: 'met', evidence: 'Ran it.' })) } };
      },
    );
    expect([countRuns() - before, told.map((line) => JSON.parse(line))]).toEqual([
      1,
      [{ item: 'uncollected', path: 'uncollected.spec.js', name: 'uncollected' }],
    ]);
    const { goal } = await run.store.run();
    expect([goal.status, ...goal.items.map(({ tests }) => tests.outcome)]).toEqual([
      'met',
      'fail-without',
      'pass-without',
      'not-run',
      'absent',
    ]);
    const { backlog, unchecked } = writeLongReport(deriveReport(goal, await run.store.tasks()));
    expect(backlog[0].items[0].evidence).toBe('Ran it.\nTests fail without the change: "fixed"');
    expect(unchecked[0].items.map(({ text }) => text)).toEqual([
      'vacuous: tests pass without the change',
      'uncollected: tests did not run',
      'untested: no test was added or changed',
    ]);
  },
);

test('a new test that never ends on the base holds up neither the verdict nor the proof of another item', async () => {
  const criteria = ['hang', 'fixed'].map((id) => ({ id, text: id, coveredBy: [id], item: {} }));
  const run = await mergedRun({
    ...{ executors: ['exec: agent'], tasks: {}, goal: { criteria, assumptions: [], tester: {} } },
    verify: `'${process.execPath}' --test *.test.js`,
    before: (repository) =>
      void repository.commit({
        'fixed.json': 'false',
        'hang.js': 'setInterval(() => {}, 1000);\n',
        'old.json': '1',
        'old.test.js': testOf('old'),
      }),
  });
  await run.work({ id: 'hang', prompt: 'End.', worktree: run.worktree() }, ({ cwd }) => {
    write(cwd, { 'hang.js': '', 'hang.test.js': "require('node:test')('ends', () => require('./hang.js'));\n" });
    return 'DONE';
  });
  await run.work({ id: 'fixed', prompt: 'Fix.', worktree: run.worktree() }, ({ cwd }) => {
    write(cwd, WORK.fixed);
    return 'DONE';
  });
  await run.work(
    { id: 'check', prompt: 'Check.', role: { name: 'tester' }, sandbox: 'off', worktree: run.worktree() },
    () => ({ structured: { criteria: criteria.map(({ id }) => ({ id, status: 'met', evidence: 'Ran it.' })) } }),
  );
  const { goal } = await run.store.run();
  expect([goal.status, ...goal.items.map(({ tests }) => tests.outcome)]).toEqual([
    'met',
    'inconclusive',
    'fail-without',
  ]);
});
