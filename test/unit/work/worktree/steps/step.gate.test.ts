import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { runVerify } from '#work/checks/verify.ts';
import { openWorktree } from '#work/worktree/open/worktree.ts';
import { runSetup, type Step } from '#work/worktree/steps/step.ts';
import { pathWith } from '../../../../support/worktree/isolation.ts';
import { preparedTask } from '../../../../support/worktree/prepared.ts';
import { commitWork, read, startedRun, write } from '../../../../support/worktree/repository.ts';

const startedTask = preparedTask({ 'a.txt': 'a' });

function step(command: string, changed: Partial<Step> = {}): Step {
  const environment = { PATH: process.env.PATH ?? '' };
  return {
    command,
    environment,
    confinement: undefined,
    timeoutMs: 60_000,
    signal: new AbortController().signal,
    ...changed,
  };
}

/** Stands for npm: logs each run, and installs a package whose script runs `$SCRIPT`. */
const NPM = `#!/bin/sh
echo run >>../log; mkdir -p node_modules/a; cd node_modules/a
echo '{"scripts":{"postinstall":"x"}}' >package.json; eval "$SCRIPT"`;

test.for([
  { why: 'unknown inputs', command: 'npm run generate', changed: 'a.txt', runs: 2 },
  { why: 'inputs that are turned off', inputs: false as const, changed: 'a.txt', runs: 2 },
  { why: 'a pattern that matches nothing', inputs: ['*.md'], changed: 'a.txt', runs: 2 },
  { why: 'a listed input', inputs: ['*.txt'], changed: 'a.txt', runs: 2 },
  { why: 'a manifest that is not listed', inputs: ['*.txt'], changed: 'package.json', runs: 1 },
  { why: 'an inferred input', changed: 'package.json', runs: 2 },
  { why: 'a file that is no inferred input', changed: 'a.txt', runs: 1 },
  { why: 'a source that an install script reads', script: 'cat ../../a.txt >client', changed: 'a.txt', runs: 2 },
])(
  'after a change, setup has run $runs times: $why',
  async ({ changed, command = 'npm ci', inputs, runs, script = '' }) => {
    const files = { '.gitignore': 'node_modules', 'package.json': '{}', 'package-lock.json': '{}', 'a.txt': 'a' };
    const { folder, place } = await startedRun(files);
    writeFileSync(join(folder, 'npm'), script === '' ? NPM.replace('postinstall', 'test') : NPM, { mode: 0o755 });
    const worktree = await openWorktree(place, 't');
    onTestFinished(() => worktree.release());
    const setup = step(command, { inputs, environment: { ...pathWith(folder), SCRIPT: script } });
    for (const _ of [1, 2]) expect(await runSetup(worktree, setup)).toMatchObject({ kind: 'passed' });
    write(worktree.path, { [changed]: '{"type":"module"}' });
    await commitWork(worktree);
    for (const _ of [1, 2]) await runSetup(worktree, setup);
    expect(read(worktree.path, '../log')).toBe('run\n'.repeat(runs));
  },
);

test('setup runs again after a failure, even if the dependencies are back at their earlier state', async () => {
  const { worktree } = await startedTask();
  await runSetup(worktree, step('echo run >> ../log'));
  await runSetup(worktree, step('exit 1'));
  await runSetup(worktree, step('echo run >> ../log'));
  expect(read(worktree.path, '../log')).toBe('run\nrun\n');
});

test('one verify runs at a time, unless more are allowed', async () => {
  const { place } = await startedRun({ 'a.txt': '1' });
  const worktrees = await Promise.all(['a', 'b', 'c'].map((id) => openWorktree(place, id)));
  // Fails where another one has not ended.
  const verify = step('mkdir ../busy && sleep 0.05 && rmdir ../busy');
  const results = await Promise.all(worktrees.map((worktree) => runVerify(worktree, verify)));
  expect(results.map(({ kind }) => kind)).toEqual(['passed', 'passed', 'passed']);
  // Each waits for the other.
  const meeting = (own: string, other: string) =>
    step(`touch ../${own}; until [ -e ../${other} ]; do sleep 0.01; done`);
  const [a, b] = worktrees;
  if (a === undefined || b === undefined) throw new Error('two are needed');
  const together = [
    runVerify(a, { ...meeting('a1', 'b1'), jobs: 2 }),
    runVerify(b, { ...meeting('b1', 'a1'), jobs: 2 }),
  ];
  expect((await Promise.all(together)).map(({ kind }) => kind)).toEqual(['passed', 'passed']);
  for (const { release } of worktrees) release();
});

test.each([
  { command: 'exit 1', kind: 'failed' },
  { command: 'no-such-program', kind: 'could-not-start' },
  { command: 'sleep 60', timeoutMs: 50, kind: 'timed-out', says: /^timed out after 50 ms$/ },
  {
    command: 'echo "No test files found, exiting with code 1"; exit 1',
    kind: 'could-not-start',
    says: /^no tests ran/,
  },
])('verify "$command": $kind', async ({ command, kind, says = /./, timeoutMs = 60_000 }) => {
  const { worktree } = await startedTask();
  expect(await runVerify(worktree, step(command, { timeoutMs }))).toMatchObject({
    kind,
    reason: expect.stringMatching(says),
  });
});
