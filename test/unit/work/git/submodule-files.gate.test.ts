import { rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { moveForward } from '#work/git/branches.ts';
import { read, TestRepository, write } from '../../../support/worktree/repository.ts';

test.each([
  { why: 'a link replaces an ignored directory', was: 'ignored', adds: 'link' },
  { why: 'a file replaces an ignored file', was: 'ignored', adds: 'lib/mine' },
  { why: 'a file replaces a nested repository', was: 'repository', adds: 'lib' },
  { why: 'a link replaces a submodule', was: 'submodule', adds: 'link' },
  { why: 'a directory replaces a submodule', was: 'submodule', adds: 'lib/mine' },
])("landing keeps the user's files when $why", async ({ adds, was }) => {
  const repository = new TestRepository();
  const { git, top } = repository;
  const first = repository.commit({ '.gitignore': 'lib\n' });
  if (was === 'submodule') git('update-index', '--add', '--cacheinfo', `160000,${first},lib`);
  git('commit', '--quiet', '--allow-empty', '--message', 'base');
  git('checkout', '--quiet', '-b', 'result');
  git('update-index', '--force-remove', 'lib');
  if (adds === 'link') symlinkSync('elsewhere', join(top, 'lib'));
  else write(top, { [adds]: 'theirs' });
  git('add', '--force', 'lib');
  git('commit', '--quiet', '--message', 'result');
  git('checkout', '--quiet', 'main');
  rmSync(join(top, 'lib'), { force: true, recursive: true });
  write(top, { 'lib/mine': 'mine' });
  if (was === 'repository') git('init', '--quiet', 'lib');
  const [from = '', to = ''] = git('rev-parse', 'main', 'result').split('\n');

  expect((await moveForward(repository.place, 'main', { from, to }))?.reason).toContain('lib');
  expect([git('rev-parse', 'main'), read(top, 'lib/mine')]).toEqual([from, 'mine']);
  rmSync(join(top, 'lib/mine'));
  if (was === 'repository') rmSync(join(top, 'lib'), { recursive: true });
  expect(await moveForward(repository.place, 'main', { from, to })).toBeUndefined();
});
