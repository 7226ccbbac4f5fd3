import { chmodSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { makeClean } from '../../../../src/worktree/open/clean-checkout.ts';
import { MERGE_FOLDER, openFolder } from '../../../../src/worktree/worktree.ts';
import { read, startedRun, write } from '../../../support/worktree/repository.ts';

test('a clean checkout has nothing that git clean and git reset leave', async () => {
  const repository = await startedRun({ 'a.txt': 'a', '.gitignore': 'cache\n.env\n', '.worktreeinclude': '.env\n' });
  const { folder, git, place, top } = repository;
  const allow = ['-c', 'protocol.file.allow=always'];
  git('clone', '--quiet', '.', join(folder, 'library'));
  git(...allow, 'submodule', '--quiet', 'add', join(folder, 'library'), 'library');
  const commit = repository.commit({ '.env': 'mine' });
  const worktree = await openFolder(place, { name: MERGE_FOLDER, branch: undefined, signal: undefined });
  const { path } = worktree;
  const setup = () => repository.in(path, ...allow, 'submodule', '--quiet', 'update', '--init');
  await makeClean(worktree, commit);
  setup();
  repository.in(path, 'update-index', '--skip-worktree', 'a.txt');
  write(path, { 'a.txt': 'changed', '.env': 'changed', 'library/a.txt': 'changed', 'library/new': '', 'cache/x': '' });
  chmodSync(join(path, 'cache'), 0o555);

  await makeClean(worktree, commit);
  expect(readdirSync(path).sort()).toEqual(readdirSync(top).sort());
  expect([read(path, 'a.txt'), read(path, '.env')]).toEqual(['a', 'mine']);
  setup();
  expect(readdirSync(join(path, 'library')).sort()).toEqual(['.git', '.gitignore', '.worktreeinclude', 'a.txt']);
  expect(read(path, 'library/a.txt')).toBe('a');
  worktree.release();
});
