import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { TaskDetail } from '#domain/task/task.ts';
import { runPlan } from '#index.ts';
import { ok } from '../../support/process/harness.ts';
import { openRepositoryProject } from '../../support/runs/repository-project.ts';

const RESULT = 'raft/tasks/result';

test('a task without a run starts from newer commits of the same branch, and afresh after a squash', async () => {
  const project = openRepositoryProject();
  const { repository } = project;
  const complete = async (id: string, run: string, ...flags: readonly string[]): Promise<TaskDetail> => {
    const task = await project.add(id, run, ...flags);
    await ok(project, ['task', 'watch', id]);
    return task;
  };
  await ok(project, ['up', '--agents', '1']);
  await complete('one', 'echo 1 >one.txt', '--batch', '1');
  const newer = repository.commit({ 'new.txt': 'new\n' });
  expect((await complete('two', 'cp new.txt two.txt')).worktree).toMatchObject({ base: newer, batch: 1 });
  expect(repository.git('log', '--format=%s', `main..${RESULT}`)).toBe('two\none');

  repository.git('checkout', '--quiet', '-b', 'feature');
  repository.commit({ 'feature.txt': 'unfinished\n' });
  const add = ['task', 'add', 'three', '--run', 'touch three.txt', '--workspace', 'worktree'];
  const mixed = await project.run([...add, '--history', 'merge']);
  expect(mixed).toMatchObject({ exitCode: 2, stderr: expect.stringContaining(`${RESULT} has \`history: linear\``) });
  expect((await project.run(add)).stderr).toContain(
    `do not see the commits of feature: ${RESULT} builds on branch main`,
  );
  await ok(project, ['task', 'watch', 'three']);
  expect(project.files(RESULT)).toEqual(['base.txt', 'new.txt', 'one.txt', 'three.txt', 'two.txt']);

  repository.git('checkout', '--quiet', 'main');
  repository.git('merge', '--quiet', '--squash', RESULT);
  repository.commit({});
  repository.commit({ 'one.txt': 'edited\n' });
  await complete('four', 'cp one.txt four.txt', '--history', 'merge');
  expect(repository.git('rev-parse', `${RESULT}^1`)).toBe(repository.git('rev-parse', 'main'));
  expect(repository.git('show', `${RESULT}^2:four.txt`)).toBe('edited');
  await ok(project, ['down']);
});

test('a task that is added to a run inherits its history and batch, and starts from the tip of into', async () => {
  const project = openRepositoryProject();
  const { repository } = project;
  const remote = join(repository.folder, 'remote.git');
  repository.git('init', '--quiet', '--bare', remote);
  repository.git('remote', 'add', 'origin', remote);
  const plan = project.plan({
    into: 'main',
    history: 'merge',
    tasks: [{ id: 'a', run: `${project.until('go')}; touch a` }],
  });
  const run = await runPlan(plan, { cwd: repository.top, dir: project.state, agents: 1, batch: 2, remote: 'origin' });
  const { id } = run;
  const newer = repository.commit({ 'new.txt': 'new\n' });
  repository.git('checkout', '--quiet', '-b', 'feature');
  repository.commit({ 'feature.txt': 'unfinished\n' });

  const { worktree } = await project.add('b', 'cp new.txt b', '--in', id);
  expect(worktree).toEqual({ run: id, base: newer, remote: 'origin', history: 'merge', batch: 2 });
  expect(repository.in(remote, 'rev-parse', `raft/${id}/base`)).toBe(newer);
  expect(repository.in(remote, 'rev-parse', `raft/${id}/result`)).not.toBe(newer);
  project.write('go', '');
  expect(await run.result()).toMatchObject({ succeeded: true });
  expect(project.files('main')).toEqual(['a', 'b', 'base.txt', 'new.txt']);
  expect(repository.git('log', '--first-parent', '--format=%s', 'main')).toMatch(/Merge task b.*Merge task a/s);
});
