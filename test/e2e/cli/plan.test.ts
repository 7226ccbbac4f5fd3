import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { plannedProject } from '../../support/cli/planned-project.ts';
import { eventually } from '../../support/process/harness.ts';
import { write } from '../../support/worktree/repository.ts';

test('what can fail without a planner fails before it is called', async () => {
  const { plan, plannerCalls, planText, repository } = plannedProject();
  write(repository.top, { 'plan.yaml': 'mine' });
  const cases = [
    { args: [' '], error: 'the goal is empty' },
    { args: ['goal', '--force', '--run'], error: 'add --yes' },
    { args: ['goal'], error: 'use --force' },
    { args: ['goal', '--run', '--yes', '--out', 'plan.yaml'], error: 'use --force' },
    { args: ['goal', '--force', '--budget-usd', '5'], error: '--budget-usd applies to the run' },
    { args: ['--from', './plan.yaml', '--force'], error: 'would overwrite the specification' },
    { args: ['goal', '--force', '--run', '--yes', '--agent-file', 'missing.md'], error: 'missing.md' },
  ];
  for (const { args, error } of cases) {
    expect(await plan(...args)).toEqual({ exitCode: 2, stdout: '', stderr: expect.stringContaining(error) });
  }
  expect([plannerCalls(), planText()]).toEqual([0, 'mine']);
});

test('--run stops without a test command, and after its remedy the report says that nothing was verified', async () => {
  const { plan, plannerCalls, planText, repository } = plannedProject();
  repository.commit({ 'package.json': '{}' });
  const night = ['goal', '--run', '--yes', '--agents', '1', '--no-review'];
  expect(await plan(...night)).toEqual({ exitCode: 2, stdout: '', stderr: expect.stringContaining('--verify ""') });
  expect([plannerCalls(), planText()]).toEqual([0, undefined]);
  const stdout = expect.stringContaining('not verified: no verify command was set');
  expect(await plan(...night, '--verify', '')).toMatchObject({ exitCode: 0, stdout });
});

test('without --run, the plan is only written', async () => {
  const { plan, planText, project, repository } = plannedProject();
  write(repository.top, { 'plan.yaml': 'mine' });
  const { exitCode, stderr, stdout } = await plan(
    'Write',
    'two',
    'files',
    '--force',
    '--json',
    '--no-into',
    '--verify',
    'true',
  );
  expect(exitCode).toBe(0);
  const printed = JSON.parse(stdout);
  expect(printed).toMatchObject({ goal: 'Write two files', text: planText(), stages: [['first'], ['second']] });
  expect(printed.choices).toContainEqual(expect.objectContaining({ what: 'verify', value: 'true' }));
  expect(printed).not.toHaveProperty('into');
  expect(repository.git('branch', '--list', 'raft/*')).toBe('');
  const preview = await project.run(['run', 'plan.yaml', '--dry-run'], { cwd: repository.top });
  expect(preview.exitCode).toBe(0);
  expect(`${stderr}${preview.stderr}${preview.stdout}`).not.toContain('uncommitted');
});

test('an interrupt during planning is STOPPED, with exit code 1', async () => {
  const { executor, planText, project, repository } = plannedProject();
  const planner = `exec: sh ${project.write('slow.sh', 'echo started > "$(dirname "$0")/started"; exec sleep 600')}`;
  const planning = project.start(['plan', 'goal', '--planner', planner, '--executor', executor], {
    cwd: repository.top,
  });
  await eventually('the planner to start', () => project.read('started') !== '');
  planning.signal('SIGINT');
  expect(await planning.ended).toMatchObject({ exitCode: 1, stderr: expect.stringContaining('[STOPPED]') });
  expect(planText()).toBeUndefined();
});

test('--run --yes warns once, keeps the plan of the user, and works again on the next evening', async () => {
  const { plan, planText, project, repository } = plannedProject();
  const scripts = { test: 'test -f dist', build: 'touch dist' };
  repository.commit({ 'package.json': JSON.stringify({ scripts }), '.gitignore': 'dist\n' });
  write(repository.top, { 'notes.txt': 'mine', 'plan.yaml': 'mine' });
  for (const id of ['monday', 'tuesday']) {
    project.write('plan.json', JSON.stringify({ tasks: [{ id, prompt: 'Write.' }] }));
    const { exitCode, stderr, stdout } = await plan('goal', '--run', '--yes', '--agents', '1', '--no-review');
    expect(exitCode, stderr + stdout).toBe(0);
    expect(`${stderr}${stdout}`.match(/uncommitted changes in .*/g)).toEqual(['uncommitted changes in notes.txt']);
    expect(stderr).toContain('the new plan is in plan-2.yaml');
    expect(stdout + stderr).toMatch(/us(?:es|ing) --verify 'npm run build && npm test'/);
  }
  expect(repository.git('ls-files', '*.txt')).toBe('monday.txt\ntuesday.txt');
  expect(repository.git('status', '--porcelain')).toBe('?? notes.txt\n?? plan-2.yaml\n?? plan.yaml');
  expect(planText()).toBe('mine');
});

/** What husky installs, in short, with a hook that needs a package. */
const HUSKY = {
  'package.json': JSON.stringify({
    scripts: { test: 'test -f package.json' },
    devDependencies: { 'lint-staged': 'file:tool' },
  }),
  '.husky/pre-commit': 'npx lint-staged\n',
  '.husky/_/pre-commit': '#!/bin/sh\nPATH="node_modules/.bin:$PATH" sh -e "$(dirname "$0")/../pre-commit"\n',
  '.husky/_/h': '',
  'tool/package.json': '{"name": "lint-staged", "version": "1.0.0"}',
  '.gitignore': 'node_modules\n',
};

test.each([
  { why: 'a hook that needs the detected setup', isAccepted: true },
  { why: 'a hook that needs the given setup', planning: ['--setup', 'true'], isAccepted: true },
  { why: 'a hook without a setup', planning: ['--setup', ''], isAccepted: false },
  {
    why: 'a verify that no worktree has',
    planning: ['--verify', 'lint-staged', '--setup', ''],
    isInPath: true,
    isAccepted: false,
  },
  {
    why: 'options that concern criteria, items and the reviewer',
    planning: ['--no-review', '--no-tester', '--no-into', '--model', 'small'],
    running: ['--history', 'items', '--batch', '2', '--retries', '1', '--no-into'],
    isAccepted: true,
  },
  { why: 'a remote that does not exist', running: ['--remote', 'missing'], isAccepted: false },
])(
  '--run accepts what plan and then run accept: $why',
  async ({ isAccepted, isInPath, planning = [], running = [] }) => {
    const { plan, plannerCalls, project, repository } = plannedProject();
    repository.commit(HUSKY);
    write(repository.top, { 'node_modules/.bin/lint-staged': '#!/bin/sh\n' });
    for (const file of ['node_modules/.bin/lint-staged', '.husky/_/pre-commit'])
      chmodSync(join(repository.top, file), 0o755);
    repository.git('config', 'core.hooksPath', '.husky/_');
    if (isInPath) project.env.PATH = `${repository.top}/node_modules/.bin:${project.env.PATH}`;
    expect(await plan('goal', ...planning)).toMatchObject({ exitCode: 0 });
    const apart = await project.run(['run', '--dry-run', ...running], { cwd: repository.top });
    // The planner fails, so no run starts.
    project.write('plan.json', '');
    const together = await plan('goal', ...planning, ...running, '--run', '--yes');
    expect([apart.exitCode === 0, plannerCalls() > 1], apart.stderr + together.stderr).toEqual([
      isAccepted,
      isAccepted,
    ]);
    expect(project.processes()).toEqual([]);
  },
);
