import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { eventually, openProject } from '../../support/process/harness.ts';
import { TestRepository, write } from '../../support/worktree/repository.ts';

test('a script claims a task with its worktree, and completes it there once verify passes', async () => {
  const repository = new TestRepository();
  repository.commit({ 'a.txt': 'a\n' });
  const project = openProject({ RAFT_MANAGER_DIR: undefined });
  const run = (cwd: string, ...args: readonly string[]) => project.run(args, { cwd });
  const { top } = repository;
  const begun = join(project.folder, 'begun');
  const verify = `if [ -e hang ]; then touch '${begun}'; sleep 600; fi; grep -q good a.txt || { echo 'a.txt is wrong'; exit 1; }`;
  await run(top, 'up', '--agents', '1');
  await run(top, 'task', 'add', 't', '--prompt', 'edit', '--workspace', 'worktree', '--verify', verify);
  expect(await run(top, 'task', 'claim')).toMatchObject({
    exitCode: 1,
    stderr: expect.stringContaining('t is ready, but runs in a worktree'),
  });

  const { fence, worktree } = JSON.parse((await run(top, 'task', 'claim', 't', '--json')).stdout);
  const path = join(`${top}.worktrees`, 'tasks', 't');
  expect(worktree).toMatchObject({ path, verify, run: 'tasks' });
  expect((await run(top, 'worktrees', 'clean')).stdout).toContain('its task is claimed');
  expect(existsSync(path)).toBe(true);
  const complete = ['task', 'complete', 't', '--fence', String(fence)];
  write(path, { 'a.txt': 'bad\n' });
  expect(await run(path, ...complete)).toMatchObject({
    exitCode: 1,
    stderr: expect.stringMatching(/stays claimed[\s\S]*\na.txt is wrong\n[\s\S]*VERIFY_FAILED/),
  });

  write(path, { 'a.txt': 'good\n', hang: '' });
  const interrupted = project.start(complete, { cwd: path });
  await eventually('verify', () => existsSync(begun));
  interrupted.signal('SIGINT');
  expect((await interrupted.ended).stderr).toContain('interrupted while working on t');

  repository.in(path, 'rm', '--quiet', 'hang');
  expect(await run(path, ...complete)).toEqual({
    exitCode: 0,
    stderr: '',
    stdout: 't is completed; its changes were verified and merged\n',
  });
  expect(repository.git('show', 'raft/tasks/result:a.txt')).toBe('good');
  expect(existsSync(path)).toBe(false);
});
