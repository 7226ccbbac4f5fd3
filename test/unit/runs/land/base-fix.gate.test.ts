import { expect, test } from 'vitest';
import { HostedProject, task } from '../../../support/runs/hosted-project.ts';
import { TestRepository, write } from '../../../support/worktree/repository.ts';

test('a resumed run takes the fix of its failing base before it would call an agent again', async () => {
  const repository = TestRepository.withFiles({ 'base.txt': 'base\n' });
  const project = await HostedProject.open(repository);
  const verify = 'test -e fix.txt || { echo "1 failed"; exit 1; }';
  const plan = project.writePlan({ workspace: 'worktree', into: 'main', verify, tasks: [task('a')] });
  expect((await project.run(plan)).tasks).toMatchObject([{ state: 'parked', code: 'BASE_FAILING' }]);
  const calls = [...project.calls];
  repository.commit({ 'fix.txt': '' });
  expect((await project.resume()).tasks).toMatchObject([{ merged: true, attempts: 1 }]);
  expect([repository.git('ls-tree', '--name-only', 'main'), project.calls]).toEqual([
    'a.txt\nbase.txt\nfix.txt',
    calls,
  ]);
});

/** A stopped run of the task `a`, whose `commands` need `.env`. Only the user's checkout has that file. */
async function withoutEnv(commands: object) {
  const repository = TestRepository.withFiles({ '.gitignore': '.env' });
  write(repository.top, { '.env': 'A=1' });
  const project = await HostedProject.open(repository);
  const plan = (one: object) => project.writePlan({ workspace: 'worktree', into: 'main', ...commands, tasks: [one] });
  const report = await project.run(plan(task('a')));
  return { include: () => write(repository.top, { '.worktreeinclude': '.env' }), plan, project, report, repository };
}

test('work is kept without its agent until the user follows the remedy', async () => {
  const { include, project, report } = await withoutEnv({ verify: 'test -e .env' });
  expect(report.run.queue?.baseFailure).toMatch(/\.env: .*\.worktreeinclude/);
  expect((await project.resume()).tasks).toMatchObject([{ state: 'parked', code: 'BASE_FAILING' }]);
  include();
  expect([(await project.resume()).tasks[0]?.merged, project.calls]).toEqual([true, ['a']]);
});

test('kept work does not answer a new prompt', async () => {
  const { include, plan, project, repository } = await withoutEnv({ verify: 'test -e .env' });
  include();
  plan({ id: 'a', prompt: 'Other.' });
  await project.resume();
  expect(repository.git('show', 'main:a.txt')).toBe('Other.');
});

test.each(['file', 'commit'])('a setup that fails on the base passes after the user has added a %s', async (fix) => {
  const { include, project, report, repository } = await withoutEnv({ setup: 'test -e .env || test -e fix' });
  expect(report.tasks).toMatchObject([{ state: 'failed', reason: expect.stringContaining('.worktreeinclude') }]);
  if (fix === 'file') include();
  else repository.commit({ fix: '' });
  expect([(await project.resume()).tasks[0]?.merged, project.calls]).toEqual([true, ['a']]);
});
