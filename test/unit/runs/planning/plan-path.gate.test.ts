import { appendFileSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { freePlanPath, recordUnedited } from '#runs/planning/plan-path.ts';
import { savePlan } from '#runs/planning/save.ts';
import { ASKS, HostedProject } from '../../../support/runs/hosted-project.ts';
import { TestRepository, write } from '../../../support/worktree/repository.ts';

test('a plan file is replaced only if it is ours, unedited and untracked, and its run has ended', async () => {
  const repository = TestRepository.withFiles({ 'README.md': '' });
  const project = await HostedProject.open(repository);
  const { context } = project;
  const at = (name: string) => join(repository.top, name);
  const textOf = (id: string) => `retries: 0\ntasks: [{id: ${id}, prompt: Do it.}]\n`;
  const save = (path: string, id: string) =>
    recordUnedited(savePlan(textOf(id), { path, overwrite: true }, context), context);
  const expectFree = async (why: string, path: string) => expect(await freePlanPath(context), why).toBe(path);

  await expectFree('no file', 'plan.yaml');
  write(repository.top, { 'plan.yaml': textOf('mine') });
  await project.run(at('plan.yaml'));
  await expectFree('written by the user', 'plan-2.yaml');
  save('plan.yaml', 'first');
  await expectFree('only an earlier content has run', 'plan-2.yaml');
  await project.run(at('plan.yaml'));
  await expectFree('its run has ended', 'plan.yaml');
  expect(await freePlanPath(context, './plan.yaml'), 'it is the specification').toBe('plan-2.yaml');
  repository.git('add', 'plan.yaml');
  await expectFree('tracked', 'plan-2.yaml');
  rmSync(at('plan.yaml'));
  await expectFree('tracked, but deleted', 'plan-2.yaml');
  repository.git('reset', '-q');

  save('plan.yaml', 'second');
  appendFileSync(at('plan.yaml'), '# Mine.\n');
  await project.run(at('plan.yaml'));
  await expectFree('edited before its run', 'plan-2.yaml');
  save('plan-2.yaml', 'third');
  await project.run(at('plan-2.yaml'));
  await expectFree('the name beside it is reused', 'plan-2.yaml');
  project.work.set('third', ASKS);
  await project.run(at('plan-2.yaml'));
  await expectFree('a second run waits', 'plan-3.yaml');
  rmSync(at('plan-2.yaml'));
  mkdirSync(at('plan-3.yaml'));
  await expectFree('the deleted file of a waiting run, and a directory', 'plan-4.yaml');
});
