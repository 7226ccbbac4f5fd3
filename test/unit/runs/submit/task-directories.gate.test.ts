import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parseTaskFile } from '#definitions/task-file/task-file.ts';
import { levelOf } from '#domain/commands/level.ts';
import { parseCommand } from '#domain/commands/schema.ts';
import { planWorktrees } from '#runs/submit/worktree-plan.ts';
import { watchCheckout } from '#work/git/changes.ts';
import { TestRepository, write } from '../../../support/worktree/repository.ts';

function openMonorepo() {
  const repository = new TestRepository();
  write(repository.top, { 'packages/web/a': '', 'packages/[lib]/a': '', 'build/a': '' });
  symlinkSync('packages', join(repository.top, 'link'));
  repository.commit({ '.gitignore': 'build\n' });
  write(repository.top, { 'scratch/a': '' });
  const warnings: string[] = [];
  const plan = async (cwd: string, tasks: readonly object[]) => {
    const named = tasks.map((task, at) => ({ id: `t${at}`, run: 'true', ...task }));
    const file = parseTaskFile('plan.json', JSON.stringify({ workspace: 'worktree', tasks: named }));
    const request = { cwd: join(repository.top, cwd), environment: {}, agents: 1, name: 'r1', options: {} };
    const { taskFile } = await planWorktrees(file, { ...request, warn: (text) => warnings.push(text) });
    return taskFile.tasks.map(({ worktree }) => worktree?.directory);
  };
  return { plan, repository, warnings };
}

test('tasks work where the run starts, unless they name a directory from the top', async () => {
  const tasks = [{}, { directory: '/' }, { directory: './packages/[lib]/' }];
  expect(await openMonorepo().plan('link/web', tasks)).toEqual(['packages/web', undefined, 'packages/[lib]']);
});

test.each([
  { why: 'untracked', cwd: 'scratch', task: {}, cause: 'commit its files first' },
  { why: 'ignored', cwd: 'build', task: {}, cause: 'git ignores it' },
  { why: 'missing', cwd: '', task: { directory: 'packages/wbe' }, cause: 'does not exist in commit' },
  { why: 'behind a link', cwd: '', task: { directory: 'link/web' }, cause: 'link is a symbolic link' },
  { why: 'a file', cwd: '', task: { directory: 'packages/web/a' }, cause: 'packages/web/a is a file' },
  { why: 'outside', cwd: '', task: { directory: 'packages/../..' }, cause: 'invalid directory' },
])('a directory that is $why is rejected', async ({ cause, cwd, task }) => {
  await expect(openMonorepo().plan(cwd, [task])).rejects.toThrow(cause);
});

test('a directory outside the sparse checkout is accepted', async () => {
  const { plan, repository } = openMonorepo();
  repository.git('config', 'core.sparseCheckout', 'true');
  write(repository.top, { '.git/info/sparse-checkout': '/*\n!/packages/web/\n' });
  repository.git('read-tree', '-mu', 'HEAD');
  await expect(plan('', [{ directory: 'packages/web' }])).resolves.toEqual(['packages/web']);
});

test('a dependency may create the directory', async () => {
  const { plan, warnings } = openMonorepo();
  expect(await plan('', [{}, { directory: 'packages/new', dependsOn: ['t0'] }])).toEqual([undefined, 'packages/new']);
  expect(warnings).toContain('task t1 will fail unless one of its dependencies creates packages/new');
});

test('a state directory in a package is no change of the checkout', async () => {
  const { repository } = openMonorepo();
  const changes = await watchCheckout(repository.top);
  write(repository.top, { 'packages/web/.raft-manager/swarm/log': '', 'packages/web/b': '' });
  expect(await changes()).toEqual(['packages/web/b has changed']);
});

function submission(directory: string) {
  const worktree = { run: 'r1', base: 'a'.repeat(40), directory };
  return parseCommand({ kind: 'submit', key: 'k', tasks: [{ id: 'a', run: 'true', worktree }] });
}

test('a directory requires log level 6', () => {
  expect(levelOf(submission('packages/web'))).toBe(6);
});

test.each(['', '/etc', '..', 'a/../../b', 'a//b', 'a/', '.GIT/hooks', 'a\nb'])('the log rejects %j', (directory) => {
  expect(() => submission(directory)).toThrow('relative path inside the repository');
});
