import { expect, test } from 'vitest';
import type { TaskJson } from '#domain/task/task.ts';
import { openProject } from '../../support/process/harness.ts';
import { TestRepository } from '../../support/worktree/repository.ts';

test('npm installs once, and again before a failure is blamed on a task', async () => {
  const [repository, project] = [new TestRepository(), openProject()];
  repository.commit({
    '.gitignore': 'node_modules',
    '.npmrc': 'audit=false\nfund=false\nupdate-notifier=false',
    'package.json': '{"dependencies": {"local": "file:local"}}',
    'local/package.json': '{"name": "local", "version": "1.0.0"}',
  });
  const setup = 'npm install --no-package-lock --offline';
  const failsOnceWithB = `[ ! -e b ] || ! mkdir '${project.folder}/failed'`;
  const verify = `test -e node_modules/local/package.json && { ${failsOnceWithB}; }`;
  const tasks = [
    { id: 'a', run: 'touch a' },
    { id: 'b', run: 'touch b', dependsOn: ['a'] },
  ];
  const plan = project.write('plan.json', JSON.stringify({ workspace: 'worktree', setup, verify, tasks }));
  const stdoutOf = async (...args: string[]) => (await project.run(args, { cwd: repository.top })).stdout;

  const report = await stdoutOf('run', plan, '--agents', '1', '--verbose');
  expect(report).toContain(`| setup: ${setup} (reused)\n`);
  expect(report).toContain('1 task verified with a reused setup');
  expect(report).not.toContain('flaky');
  const shown: readonly TaskJson[] = JSON.parse(await stdoutOf('runs', 'show', '--json')).tasks;
  expect(
    shown.map(({ attempts, evidence, merged }) => [attempts, merged, evidence?.verification?.setupReused]),
  ).toEqual([
    [1, true, true],
    [1, true, undefined],
  ]);
  expect(await stdoutOf('task', 'show', 'a')).toMatch(/^ +setup +reused/m);
});
