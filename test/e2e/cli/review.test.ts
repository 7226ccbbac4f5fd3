import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { eventually, openProject, type Project } from '../../support/process/harness.ts';

/** A repository beside the state folder, with a plan whose tasks work in worktrees. */
function repositoryIn({ folder }: Project, tasks: readonly string[]) {
  const top = join(folder, 'repository');
  const git = (...args: readonly string[]): string =>
    execFileSync('git', args, { cwd: top, encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] });
  mkdirSync(top);
  git('init', '--quiet');
  git('config', 'user.name', 'Ann');
  git('config', 'user.email', 'ann@example.com');
  writeFileSync(join(top, 'a.test.js'), "test('a', () => {});\n");
  const plan = ['workspace: worktree', 'verify: "true"', 'into: done', 'tasks:', ...tasks.map((task) => `  - ${task}`)];
  writeFileSync(join(top, 'plan.yaml'), plan.join('\n'));
  git('add', '--all');
  git('commit', '--quiet', '--message', 'Begin');
  return { top, git };
}

test('a run ends with a task that waits for a person, and goes on with the decision', async () => {
  const project = openProject();
  const { git, top: cwd } = repositoryIn(project, [
    '{ id: weaker, run: rm a.test.js }',
    '{ id: after, run: "ls > files.txt", dependsOn: [weaker] }',
  ]);
  const run = await project.run(['run', 'plan.yaml', '--agents', '1'], { cwd });
  expect(run).toMatchObject({
    exitCode: 1,
    stdout: expect.stringContaining('next: raft-manager review'),
  });
  const waiting = await project.run(['review', '--json'], { cwd });
  expect(JSON.parse(waiting.stdout)).toMatchObject([
    { id: 'weaker', code: 'NEEDS_APPROVAL', swarm: 'stopped', choices: ['approve', 'retry', 'drop'] },
  ]);
  const { exitCode, stdout } = await project.run(['review', 'approve', 'weaker'], { cwd });
  expect({ exitCode, stdout }).toEqual({
    exitCode: 0,
    stdout: expect.stringContaining('merged 2 of 2 tasks into done'),
  });
  expect(git('show', 'done:files.txt')).toBe('files.txt\nplan.yaml\n');
  expect(await project.run(['review'], { cwd })).toMatchObject({ stdout: 'no tasks need review\n' });
});

test('Ctrl-C loses nothing of the work in a worktree, and --resume continues it', async () => {
  const project = openProject();
  const { git, top: cwd } = repositoryIn(project, [
    `{ id: long, run: 'echo x >> work.txt; echo x >> ${project.folder}/begun; while [ ! -e ${project.folder}/go ]; do sleep 0.05; done' }`,
  ]);
  const run = project.start(['run', 'plan.yaml', '--agents', '1'], { cwd });
  await eventually('the task to be at work', () => project.read('begun') !== '');
  run.signal('SIGINT');
  expect(await run.ended).toMatchObject({
    exitCode: 1,
    stdout: expect.stringContaining('next: raft-manager runs resume '),
  });
  project.write('go', '');
  expect(await project.run(['run', '--resume'], { cwd })).toMatchObject({ exitCode: 0 });
  expect(git('show', 'done:work.txt')).toBe('x\nx\n');
});
