/** Git commands that read the list of worktrees while another process changes it. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runGit } from '#base/shell/git.ts';
import { metIncompleteWorktree } from '#base/shell/git-errors.ts';
import { openWorktree } from '#work/worktree/open/worktree.ts';
import { wrapGit } from '../../../support/worktree/git-wrapper.ts';
import { read, startedRun, write } from '../../../support/worktree/repository.ts';

/** A run in whose repository `git worktree add` has just created the file `commondir`, and not yet written it. */
async function withIncompleteWorktree() {
  const repository = await startedRun({ 'a.txt': 'a\n' });
  const entry = join(repository.top, '.git/worktrees/other');
  write(entry, { gitdir: `${repository.folder}/other/.git\n`, commondir: '' });
  return { repository, entry };
}

/** The same, but the entry disappears once git has died on it. */
async function withPassingWorktree() {
  const { entry, repository } = await withIncompleteWorktree();
  wrapGit(repository.folder, `git "$@"; status=$?; [ $status != 128 ] || rm -rf '${entry}'; exit $status`);
  return { repository, entry };
}

test('a task gets its worktree and branch while another worktree is added', async () => {
  const { entry, repository } = await withPassingWorktree();
  const { branch, path, release } = await openWorktree(repository.place, 'a');
  release();
  expect([existsSync(entry), read(path, 'a.txt')]).toEqual([false, 'a\n']);
  expect(repository.in(path, 'symbolic-ref', '--short', 'HEAD')).toBe(branch);
});

test('the failure is not taken for an expected exit code', async () => {
  const { repository } = await withPassingWorktree();
  const answer = await runGit(['worktree', 'list'], { cwd: repository.top, exitCodes: [128] });
  expect(answer).toMatchObject({ exitCode: 0, stdout: expect.stringContaining('[main]') });
});

test('a command that may run hooks is not repeated', async () => {
  const { repository } = await withPassingWorktree();
  await expect(runGit(['worktree', 'list'], { cwd: repository.top, hooks: 'configured' })).rejects.toThrow('commondir');
});

test('an entry that stays incomplete is reported', async () => {
  const { repository } = await withIncompleteWorktree();
  await expect(runGit(['worktree', 'list'], { cwd: repository.top })).rejects.toThrow('worktrees/other/commondir');
});

test.each([
  ["Invalid path '/my app/.git/worktrees/a': No such file or directory", true],
  ['failed to read .git/worktrees/a/commondir: No such file or directory', true],
  ["failed to read '/app/.git/worktrees/a/locked': No such file or directory", true],
  ["could not create directory of '.git/worktrees/a': No such file or directory", true],
  ['bad object worktrees/a/HEAD', true],
  ["Invalid path '/app.worktrees/r1/a': No such file or directory", false],
  ['bad object refs/heads/worktrees/a', false],
])('"fatal: %s" is about an incomplete worktree: %s', (message, expected) => {
  expect(metIncompleteWorktree(`Preparing worktree\nfatal: ${message}\n`)).toBe(expected);
});
