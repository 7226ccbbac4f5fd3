import { expect, test } from 'vitest';
import { FAILS, HostedProject, task } from '../../../support/runs/hosted-project.ts';
import { TestRepository } from '../../../support/worktree/repository.ts';

test('a resumed run keeps its options, base and history, takes an edit of batch, and cannot become strict', async () => {
  const repository = TestRepository.withFiles({ 'base.txt': 'base\n' });
  const project = await HostedProject.open(repository);
  project.work.set('a', FAILS);
  const steps = { workspace: 'worktree', verify: 'test -s a.txt' } as const;
  const { run } = await project.run(project.writePlan({ history: 'merge', batch: 3, tasks: [task('a')] }), steps);
  const base = repository.git('rev-parse', 'main');
  repository.commit({ 'later.txt': 'by the user\n' });
  const checkout = repository.state();

  await expect(project.resume({ sandbox: 'strict' })).rejects.toThrow('cannot add `sandbox: strict`');
  project.writePlan({ batch: 1, tasks: [task('a')] });
  project.work.clear();
  expect((await project.resume()).tasks).toMatchObject([{ merged: true, verified: true }]);
  expect(project.warnings).toContain('ignoring the change of `history`: the run keeps `history: merge`');
  const { task: merged } = await project.services.task('a', { run: run.id });
  expect(merged.worktree).toMatchObject({ base, history: 'merge', batch: 1, verify: steps.verify });
  expect(repository.state()).toEqual(checkout);
});
