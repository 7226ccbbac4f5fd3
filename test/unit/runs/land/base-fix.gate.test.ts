import { expect, test } from 'vitest';
import { HostedProject, task } from '../../../support/runs/hosted-project.ts';
import { TestRepository } from '../../../support/worktree/repository.ts';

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
