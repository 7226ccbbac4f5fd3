import { expect, test } from 'vitest';
import { runVerify } from '../../../../src/checks/verify.ts';
import { runSetup, type Step } from '../../../../src/worktree/steps/step.ts';
import { openWorktree } from '../../../../src/worktree/worktree.ts';
import { preparedTask } from '../../../support/worktree/prepared.ts';
import { commitWork, read, startedRun, write } from '../../../support/worktree/repository.ts';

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

test('setup runs once, and again when the dependencies have changed', async () => {
  const { place } = await startedRun({ 'package.json': '{}', 'a.txt': 'a' });
  const worktree = await openWorktree(place, 't');
  const setup = step('echo run >> "../$RAFT_SLOT.log"');
  for (const _ of [1, 2]) expect(await runSetup(worktree, setup)).toMatchObject({ kind: 'passed' });
  write(worktree.path, { 'package.json': '{"type":"module"}', 'a.txt': 'b' });
  await commitWork(worktree, 'x');
  await runSetup(worktree, setup);
  expect(read(worktree.path, '../1.log')).toBe('run\nrun\n');
  expect(await runSetup(worktree, step('exit 3'))).toMatchObject({ kind: 'failed', exitCode: 3 });
  worktree.release();
});

test('setup runs again when one of its listed inputs has changed', async () => {
  const { worktree } = await startedTask();
  const setup = step('cat a.txt >> ../log', { inputs: ['*.txt'] });
  await runSetup(worktree, setup);
  write(worktree.path, { 'a.txt': 'b' });
  await commitWork(worktree);
  for (const _ of [1, 2]) await runSetup(worktree, setup);
  expect(read(worktree.path, '../log')).toBe('ab');
});

test('setup runs again after a failure, even if the dependencies are back at their earlier state', async () => {
  const { worktree } = await startedTask();
  await runSetup(worktree, step('echo run >> ../log'));
  await runSetup(worktree, step('exit 1'));
  await runSetup(worktree, step('echo run >> ../log'));
  expect(read(worktree.path, '../log')).toBe('run\nrun\n');
});

test.each(['pnpm-workspace.yaml', 'web/.npmrc', '.yarnrc.yml', '.yarn/patches/a.patch', 'go.work'])(
  'setup runs again when %s has changed',
  async (path) => {
    const { repository, worktree } = await startedTask();
    await runSetup(worktree, step('echo run >> ../log'));
    write(worktree.path, { [path]: '' });
    repository.in(worktree.path, 'add', '--all');
    await runSetup(worktree, step('echo run >> ../log'));
    expect(read(worktree.path, '../log')).toBe('run\nrun\n');
  },
);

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
