import { expect, onTestFinished, test } from 'vitest';
import type { TaskJson } from '#domain/task/task.ts';
import { EtcdMembers } from '../../support/etcd/cluster.ts';
import { json, ok } from '../../support/process/harness.ts';
import { addMember } from '../../support/runs/member.ts';
import { openRepositoryProject } from '../../support/runs/repository-project.ts';
import { addRemote } from '../../support/worktree/queue.ts';

test('a member that joined by invitation works for a run whose log is in etcd', async () => {
  const etcd = await EtcdMembers.start({ size: 1 });
  onTestFinished(() => etcd.stop());
  const project = openRepositoryProject();
  const { folder, repository } = project;
  addRemote(repository);
  await ok(project, ['up', '--agents', '1', '--engine', etcd.engine]);
  const member = await addMember(project, repository, 'command');

  // Each task waits for the other, so one agent cannot do both.
  const meet = (id: string, other: string) => ({ id, run: `touch ${folder}/${id} ${id}.txt; ${project.until(other)}` });
  const plan = project.plan({
    into: 'main',
    verify: 'true',
    remote: 'origin',
    tasks: [meet('a', 'b'), meet('b', 'a')],
  });
  const { tasks } = await json<{ tasks: readonly TaskJson[] }>(project, ['run', plan, '--agents', '1']);
  expect(new Set(tasks.map(({ agent }) => agent)).size).toBe(2);
  expect(project.files('main')).toEqual(['a.txt', 'b.txt', 'base.txt']);
  expect(await ok(member, ['runs'])).toContain('merged into main');
});
