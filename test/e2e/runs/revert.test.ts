import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runPlan, type Work } from '../../../src/index.ts';
import type { Revert } from '../../../src/runs/act/revert.ts';
import type { RunJson } from '../../../src/tasks/run/run.ts';
import { says, use, wants } from '../../support/anthropic-api/script.ts';
import { startClaudeApi } from '../../support/anthropic-api/server.ts';
import { allGone, json, MAIN, ok, type Project } from '../../support/process/harness.ts';
import { connectMcp } from '../../support/process/mcp-client.ts';
import { openRepositoryProject } from '../../support/runs/repository-project.ts';

async function refusal(project: Project, id: string): Promise<string> {
  const { exitCode, stderr } = await project.run(['task', 'revert', id]);
  expect(exitCode, stderr).not.toBe(0);
  return stderr;
}

test.each(['linear', 'merge'])('reverts a task of a landed run with history %s, and lands that', async (history) => {
  const project = openRepositoryProject();
  const { repository } = project;
  const parser = `touch a; git add a; git commit -qm 'Add $(touch oops)'; echo "test('parses', () => {});" >a.test.js`;
  const tasks = [
    { id: 'a', run: parser },
    { id: 'b', run: 'touch b', dependsOn: ['a'] },
    { id: 'c', run: 'true', dependsOn: ['b'] },
    { id: 'd', run: 'touch d' },
  ];
  await ok(project, ['run', project.plan({ history, verify: 'test -e base.txt', tasks }), '--agents', '1']);
  const [{ id }] = await json<[RunJson]>(project, ['runs', 'list']);
  await ok(project, ['runs', 'land', id]);
  repository.commit({ 'later.txt': 'by the user\n' });

  const revert = await json<Revert>(project, ['task', 'revert', 'a']);
  expect(revert).toMatchObject({
    reverts: `${id}/a`,
    isNewRun: true,
    state: 'completed',
    branch: 'main',
    error: null,
  });
  expect(revert.dependents).toEqual(['b', 'c'].map((task) => ({ id: `${id}/${task}`, state: 'completed' })));
  expect(project.files('main')).toEqual(['b', 'base.txt', 'd', 'later.txt']);
  expect(repository.git('status', '--porcelain')).toBe('');
  const message = repository.git('log', '-1', '--format=%B', revert.commit ?? '');
  expect(message).toMatch(/^Revert "Add \$\(touch oops\)"\n\nThis reverts commit \w{40}\.\n\nRaft-Task: /);

  expect(await refusal(project, 'a')).toContain(`already reverted by ${revert.taskId}`);
  expect(await refusal(project, 'c')).toContain('it has merged no changes');
  expect(await refusal(project, 'e')).toContain('task e does not exist');
  await allGone(project);
});

test('reverts in a result that has not landed build on each other', async () => {
  const project = openRepositoryProject();
  const tasks = ['a', 'b', 'c'].map((id) => ({ id, run: `touch ${id}` }));
  await ok(project, ['run', project.plan({ tasks }), '--agents', '1']);
  await ok(project, ['task', 'revert', 'a']);
  const { branch, next, runId } = await json<Revert>(project, ['task', 'revert', 'b']);
  expect(next).toContain(`land ${runId}`);
  expect(project.files(branch)).toEqual(['base.txt', 'c']);
  expect(project.files('main')).toEqual(['base.txt']);
  await allGone(project);
});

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

test('without an agent, a revert that conflicts or fails verify is parked, and can be retried', async () => {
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

test('an agent gets only the reverts that conflict', async () => {
  const api = await startClaudeApi([
    says('Resolved.'),
    wants(use('Read', { file_path: 'base.txt' })),
    wants(use('Write', { file_path: 'base.txt', content: 'resolved\n' })),
    says('Now it is resolved.'),
  ]);
  const project = openRepositoryProject({ ANTHROPIC_API_KEY: 'sk-test', ANTHROPIC_BASE_URL: api.url });
  const tasks = [
    { id: 'a', run: 'echo a >base.txt' },
    { id: 'b', run: 'echo b >base.txt', dependsOn: ['a'] },
    { id: 'c', run: 'touch c' },
  ];
  await ok(project, ['run', project.plan({ into: 'main', tasks }), '--agents', '1', '--executor', 'claude']);
  await ok(project, ['task', 'revert', 'c']);
  expect(api.requests).toEqual([]);
  await ok(project, ['task', 'revert', 'a']);
  expect(JSON.stringify(api.requests.at(-1)?.body.messages)).toMatch(/conflicts with later work.*markers remain/);
  expect(project.files('main')).toEqual(['base.txt']);
  expect(project.repository.git('log', '-1', '--format=%s', 'main')).toBe('Revert "a"');
  expect(project.repository.git('show', 'main:base.txt')).toBe('resolved');
  await allGone(project);
});

test('a revert is made by git even if new commits of the user conflict with the result', async () => {
  const project = openRepositoryProject();
  const tasks = [
    { id: 'a', run: 'echo a >base.txt' },
    { id: 'b', run: 'touch b' },
    { id: 'fails', run: 'false', retries: 0, dependsOn: ['a', 'b'] },
  ];
  const flags = ['--agents', '1', '--executor', 'exec: true {promptFile}'];
  await project.run(['run', project.plan({ into: 'main', tasks }), ...flags]);
  project.repository.commit({ 'base.txt': 'by the user\n' });
  const { branch } = await json<Revert>(project, ['task', 'revert', 'b']);
  await allGone(project);
  expect(project.files(branch)).toEqual(['base.txt']);
  expect(project.repository.git('show', `${branch}:base.txt`)).toBe('a');
});

test('a program reverts a task of a run that its function has executed', async () => {
  const { files, repository, state } = openRepositoryProject();
  const called: string[] = [];
  const executor: Work = ({ taskId, worktree }) => {
    called.push(taskId);
    writeFileSync(join(worktree?.path ?? '/nonexistent', taskId), '');
    return 'written';
  };
  const tasks = [
    { id: 'a', prompt: 'Write.' },
    { id: 'b', prompt: 'Write.', dependsOn: ['a'] },
  ];
  const options = { cwd: repository.top, dir: state, agents: 1, executor, into: 'main', history: 'merge' } as const;
  const run = await runPlan({ workspace: 'worktree', tasks }, options);
  await run.result();
  expect(await run.revert('a')).toMatchObject({ branch: 'main', dependents: ['b'] });
  expect([files('main'), called]).toEqual([
    ['b', 'base.txt'],
    ['a', 'b'],
  ]);
  expect(repository.git('log', '-1', '--format=%s', 'main')).toMatch(/^Merge task revert-a: Revert "/);
  await expect(run.revert('a')).rejects.toMatchObject({ code: 'WRONG_STATE' });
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
