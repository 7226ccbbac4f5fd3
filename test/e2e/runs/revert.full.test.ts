/** The reverts that need a detached host or a second process. The others are in `test/unit/runs/land`. */
import { expect, test } from 'vitest';
import type { RunJson } from '#domain/run/run.ts';
import { allGone, json, MAIN, ok, type Project } from '../../support/process/harness.ts';
import { connectMcp } from '../../support/process/mcp-client.ts';
import { openRepositoryProject } from '../../support/runs/repository-project.ts';

async function refusal(project: Project, id: string): Promise<string> {
  const { exitCode, stderr } = await project.run(['task', 'revert', id]);
  expect(exitCode, stderr).not.toBe(0);
  return stderr;
}

test('a revert joins a running run, and resumes a stopped one', async () => {
  const project = openRepositoryProject();
  const tasks = [
    { id: 'a', run: 'touch a' },
    { id: 'b', run: 'touch b' },
    { id: 'slow', run: `${project.until('go')}; false`, retries: 0, dependsOn: ['a', 'b'] },
  ];
  const { branch, id } = await json<RunJson>(project, ['run', project.plan({ tasks }), '--agents', '2', '--detach']);
  for (const task of ['a', 'b']) await ok(project, ['task', 'watch', task]);
  expect(await refusal(project, 'slow')).toContain('not merged');
  const running = await project.run(['task', 'revert', 'a']);
  expect(running).toMatchObject({ exitCode: 0, stderr: expect.stringContaining(`are not reverted: ${id}/slow (`) });
  project.write('go', '');
  await allGone(project);

  expect(await json(project, ['task', 'revert', 'b', '--run', id])).toMatchObject({ taskId: `${id}/revert-b`, branch });
  await allGone(project);
  expect(project.files(branch ?? '')).toEqual(['base.txt']);
  expect(await json(project, ['task', 'show', 'slow'])).toMatchObject({ state: 'failed', attempts: 1 });
});

test('a swarm without an agent parks a revert that conflicts or fails verify, and the user can retry it', async () => {
  const project = openRepositoryProject();
  await ok(project, ['up', '--agents', '1']);
  await project.add('a', 'echo a >base.txt');
  await project.add('b', 'echo b >base.txt', '--depends-on', 'a');
  await project.add('c', 'touch c', '--verify', 'test -e c');
  for (const task of ['b', 'c']) await ok(project, ['task', 'watch', task]);
  expect(await refusal(project, 'c')).toMatch(/revert-c is parked: "test -e c" failed/);
  expect(await refusal(project, 'a')).toMatch(/revert-a is parked: the revert conflicts.*base\.txt/);
  expect(await refusal(project, 'a')).toContain('already being reverted by revert-a');

  project.repository.commit({ 'later.txt': 'by the user\n' });
  await ok(project, ['task', 'revert', 'b']);
  await ok(project, ['task', 'retry', 'revert-a']);
  await ok(project, ['task', 'watch', 'revert-a']);
  expect(project.repository.git('diff', '--name-only', 'main', 'raft/tasks/result')).toBe('c');
  await ok(project, ['down']);
});

test('a task cannot revert the work of its run, and a session cannot while the swarm is paused', async () => {
  const project = openRepositoryProject();
  await ok(project, ['up', '--agents', '1']);
  const inside = `"${process.execPath}" "${MAIN}" task revert a 2>${project.folder}/rejected || true`;
  const tasks = [
    { id: 'a', run: 'touch a' },
    { id: 'b', run: inside, dependsOn: ['a'] },
  ];
  await ok(project, ['run', project.plan({ into: 'main', tasks }), '--agents', '1']);
  expect(project.read('rejected')).toContain('cannot revert its work');

  const session = await connectMcp(project, { cwd: project.repository.top });
  const revert = () => session.call<{ run: string }>('task_review', { taskId: 'a', action: 'revert' });
  await ok(project, ['swarm', 'pause']);
  await expect(revert()).rejects.toThrow('paused');
  await ok(project, ['swarm', 'resume']);
  await ok(project, ['task', 'watch', '--run', (await revert()).run]);
  expect(project.files('main')).toEqual(['base.txt']);
  await ok(project, ['down']);
});
