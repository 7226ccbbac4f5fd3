import { execFileSync } from 'node:child_process';
import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { grantAccess, rm } from '#base/shell/files.ts';
import { cleanWorktrees } from '#work/worktree/cleanup/clean-up.ts';
import { commitTask } from '#work/worktree/commit/commit.ts';
import { asSetup } from '#work/worktree/files/provenance.ts';
import { openWorktree } from '#work/worktree/open/worktree.ts';
import { startedRun, write } from '../../../../support/worktree/repository.ts';

const shell = (cwd: string, script: string): unknown => execFileSync('bash', ['-ec', script], { cwd });
const modesOf = (top: string, ...paths: string[]): string[] =>
  paths.map((path) => (statSync(join(top, path)).mode & 0o777).toString(8));

test('access and removal change no mode through a symbolic or hard link', async () => {
  const { folder } = await startedRun({ a: '' });
  write(folder, { 'top/a/b/file': '', shared: '' });
  shell(
    folder,
    'mkdir -m 500 outside; ln -s ../../outside top/a; ln shared top/a; chmod 0 shared top/a/b/file top/a/b top/a',
  );
  const restoreModes = await grantAccess(join(folder, 'top'));
  expect(modesOf(folder, 'top/a', 'top/a/b', 'top/a/b/file')).toEqual(['700', '700', '400']);
  expect(modesOf(folder, 'outside', 'shared')).toEqual(['500', '0']);
  restoreModes();
  await rm(join(folder, 'top'), { recursive: true });
  expect(existsSync(join(folder, 'top'))).toBe(false);
  expect(modesOf(folder, 'outside', 'shared')).toEqual(['500', '0']);
});

test("a commit has the agent's files from unreadable directories, and not those of setup", async () => {
  const repository = await startedRun({ 'old/file': '' });
  const worktree = await openWorktree(repository.place, 't');
  const { path } = worktree;
  await asSetup(worktree, async () => shell(path, 'mkdir cache; echo >cache/file; chmod 0 cache'));
  expect(modesOf(path, 'cache')).toEqual(['0']);
  shell(path, 'mkdir new; echo >new/file; echo >old/file; chmod 0 new/file new old');
  await commitTask(worktree, { task: { id: 't', title: 'work' }, output: '' });
  expect(repository.in(path, 'show', '--format=', '--name-only')).toBe('new/file\nold/file');
  expect(modesOf(path, 'old')).toEqual(['700']);
  worktree.release();
});

test('clean-up archives ignored files and keeps uncommitted changes in unreadable directories', async () => {
  const { place, top } = await startedRun({ 'src/file': '', '.gitignore': 'notes\n' });
  for (const name of ['notes', 'src']) {
    const worktree = await openWorktree(place, name);
    shell(worktree.path, `mkdir -p ${name}; echo >${name}/file; chmod 0 ${name}; chmod a-w .`);
    worktree.release();
  }
  expect(await cleanWorktrees(top)).toMatchObject({
    removed: [{ task: 'notes' }],
    archived: [{ paths: ['notes/file'] }],
    kept: [{ task: 'src', state: 'uncommitted' }],
  });
});
