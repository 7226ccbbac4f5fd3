import { expect, test } from 'vitest';
import { cancelRun } from '#runs/act/cancel.ts';
import { FAILS, HostedProject, task } from '../../../support/runs/hosted-project.ts';
import { TestRepository } from '../../../support/worktree/repository.ts';

test.each([true, false])('a cancel warns of a landing only if it was decided: %s', async (isDecided) => {
  const repository = new TestRepository();
  repository.commit({ 'base.txt': '' });
  const project = await HostedProject.open(repository);
  project.work.set('b', FAILS);
  const plan = project.writePlan({ workspace: 'worktree', verify: 'true', tasks: [task('a'), task('b')] });
  const { id, queue } = (await project.run(plan)).run;
  const run = await project.services.run(id);
  const to = queue?.head ?? '';
  if (isDecided) {
    const { fence } = await run.execute({ kind: 'take-queue', queue: id, holder: 'host' });
    await run.execute({ kind: 'decide-landing', queue: id, fence, into: 'main', to });
    await run.execute({ kind: 'release-queue', queue: id, fence });
  }

  expect((await cancelRun(run, 'ann')).state).toBe('cancelled');
  const warning = `the landing of commit ${to.slice(0, 12)} had already begun, so main may have it despite the cancel`;
  expect(project.warnings.filter((text) => text.includes('landing'))).toEqual(isDecided ? [warning] : []);
  expect(repository.git('rev-parse', 'main')).not.toBe(to);
});
