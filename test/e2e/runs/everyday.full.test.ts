import { expect, test } from 'vitest';
import type { RunJson } from '#domain/run/run.ts';
import { WORK_VARIABLE } from '#work/executors/port.ts';
import { allGone, eventually, json, ok, openProject } from '../../support/process/harness.ts';
import { TestRepository } from '../../support/worktree/repository.ts';

test('a plan is run, stopped, resumed, decided on and landed without naming its file or run', async () => {
  const repository = new TestRepository();
  const opened = openProject();
  const { env, folder, read, write } = opened;
  const project = { run: (args: readonly string[]) => opened.run(args, { cwd: repository.top }) };
  const tasks = [
    { id: 'work', run: `echo new > b.txt; echo x > ${folder}/begun; until [ -e ${folder}/go ]; do sleep 0.05; done` },
    { id: 'leak', run: `printf 'ghp_%s\\n' aB3dE5gH7jK9mN1pQ2sT4vW6yZ8cF0hJ2kL4 > c.txt`, dependsOn: ['work'] },
  ];
  repository.commit({ 'plan.yaml': JSON.stringify({ workspace: 'worktree', tasks }) });
  const { id } = await json<RunJson>(project, ['run', '--agents', '1', '--detach']);
  await eventually('the task to start', () => read('begun') !== '');
  expect(await ok(project, ['task', 'diff', 'work'])).toMatch(/^\+new$/m);
  expect(await ok(project, ['stop'])).toContain(`run ${id} is interrupted; resume it`);

  write('go', '');
  await ok(project, ['runs', 'resume', '--detach']);
  expect((await project.run(['runs', 'watch'])).stdout).toContain(`run ${id}: needs-review`);
  await allGone(opened);
  expect(await project.run(['status'])).toMatchObject({
    exitCode: 3,
    stdout: expect.stringMatching(
      /^RUN .*\n.*\n\nneeds you\n {2}\S+\/leak \(parked\): .*\n\nnext: raft-manager review\n/,
    ),
  });
  expect(await project.run(['task', 'diff', 'leak'])).toMatchObject({
    stdout: '',
    stderr: expect.stringContaining('held back'),
  });

  Object.assign(env, { RAFT_MANAGER_RUN: id, [WORK_VARIABLE]: 'agent' });
  for (const command of ['task answer leak yes', 'task grant leak', `land ${id}`]) {
    expect((await project.run(command.split(' '))).stderr, command).toContain('[OWN_WORK]');
  }
  for (const name of ['RAFT_MANAGER_RUN', WORK_VARIABLE]) delete env[name];

  await project.run(['task', 'drop', 'leak']);
  expect((await project.run(['runs', 'watch'])).stdout).toContain(`land ${id}`);
  expect(await json(project, ['land'])).toMatchObject({ run: id, into: 'main' });
  expect(repository.git('show', 'main:b.txt')).toBe('new');
  expect(await ok(project, ['task', 'diff', 'work'])).toMatch(/^\+new$/m);
});

test('"stop --all" stops every run and the background swarm', async () => {
  const project = openProject();
  project.write('plan.yaml', JSON.stringify({ tasks: [{ id: 'wait', run: 'while sleep 0.05; do :; done' }] }));
  await ok(project, ['up', '--agents', '1']);
  await ok(project, ['run', '--agents', '1', '--detach']);
  const second = await project.run(['run', '--agents', '1', '--detach']);
  expect(second).toMatchObject({ exitCode: 0, stderr: expect.stringContaining('it has an unfinished run') });
  expect(await project.run(['stop'])).toMatchObject({ exitCode: 2, stderr: expect.stringContaining('specify one of') });
  expect(await json(project, ['stop', '--all'])).toMatchObject({
    runs: [{ state: 'interrupted' }, { state: 'interrupted' }],
    down: true,
  });
  await allGone(project);
});
