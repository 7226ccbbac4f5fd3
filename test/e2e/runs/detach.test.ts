import { writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { expect, test } from 'vitest';
import { detachRun, UNATTENDED } from '#runs/host/detach.ts';
import { planRun } from '#runs/prepare/plan.ts';
import { openProject as openState } from '#swarm/data-dir/state-folder.ts';
import { allGone, openProject } from '../../support/process/harness.ts';
import { TestRepository } from '../../support/worktree/repository.ts';

test('the error of a detached host keeps its kind', async () => {
  const repository = new TestRepository();
  repository.commit({ 'base.txt': 'base\n' });
  const project = openProject();
  const place = { cwd: repository.top, environment: process.env };
  const context = {
    ...place,
    project: openState({ ...place, dir: project.state }),
    identity: { name: 'test', version: 'test' },
    warn: () => undefined,
    removeLog: () => Promise.reject(new Error('the log is not in etcd')),
  };
  const plan = { workspace: 'worktree', tasks: [{ id: 'a', run: 'true' }] };
  const run = await planRun({ name: 'plan', plan }, { agents: 1, port: 0, lease: 300_000 }, context);
  writeFileSync(join(project.folder, 'git'), '#!/bin/sh\nkill -KILL $$\n', { mode: 0o755 });
  const environment = { ...process.env, PATH: `${project.folder}${delimiter}${process.env.PATH}` };

  const starting = detachRun(run, UNATTENDED, { ...context, environment });

  await expect(starting).rejects.toMatchObject({ code: 'BAD_INPUT', kind: 'killed' });
  await allGone(project);
});
