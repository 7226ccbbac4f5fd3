import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { captureFiles } from '#work/attempt/snapshot/capture.ts';
import { gitFile } from '#work/worktree/commit/reflog.ts';
import { openWorktree } from '#work/worktree/open/worktree.ts';
import { fetchSnapshot, pushSnapshot, removeSnapshots } from '#work/worktree/result/snapshot-ref.ts';
import { madeUpToken } from '../../../../support/worktree/made-up-secrets.ts';
import { addRemote } from '../../../../support/worktree/queue.ts';
import { read, startedRun, write } from '../../../../support/worktree/repository.ts';

async function setUp() {
  const repository = await startedRun({
    a: 'a\n',
    'd/b': 'b\n',
    '.gitignore': '*.local\n',
    '.worktreeinclude': 'my.*\n',
  });
  write(repository.top, { 'my.local': 'mine\n' });
  const base = repository.git('rev-parse', 'HEAD');
  const worktree = await openWorktree(repository.place, 't');
  const options = { base, maxFileBytes: 100, listHookFiles: async () => ['hook.log'] };
  const sh = (script: string) =>
    execFileSync('bash', ['-ec', script], { cwd: worktree.path, stdio: 'pipe' }).toString();
  const changesIn = (tree = '') =>
    repository.git('diff', '--name-status', '--no-renames', base, tree).replace(/\s/g, ' ');
  return { base, changesIn, options, repository, sh, worktree };
}

test.each([
  { why: 'edits and deletions', script: 'echo 1 >a; rm d/b', changes: 'M a D d/b' },
  { why: 'commits on any branch', script: 'git checkout -b x; git mv a c; git commit -m x', changes: 'D a A c' },
  { why: 'swapped types', script: 'rm -r a d; mkdir a; echo 1 >a/b; ln -s a d', changes: 'D a A a/b A d D d/b' },
  { why: 'no secret', script: `echo ${madeUpToken()} | tee a c; git commit -am x` },
  { why: 'no large file, leaving link or log of a hook', script: 'seq 99 >a; ln -s /tmp c; echo 1 >hook.log' },
  { why: 'no ignored file', script: 'echo 1 | tee c.local e.local; git add -f c.local my.local' },
  { why: 'no included file', script: 'rm .gitignore; echo 1 >>my.local; git add .', changes: 'D .gitignore' },
  { why: 'no copy of long output', script: 'mkdir .raft-manager-output; echo 1 >.raft-manager-output/c; git add .' },
  { why: 'no nested repository', script: 'git init c; git -C c commit --allow-empty -m x; git add c' },
  {
    why: 'no file that bypasses or fails its filter',
    script: `printf 'a filter=git-crypt\nc filter=x' >.gitattributes; git config filter.x.required true; echo 1 | tee a c`,
    changes: 'A .gitattributes',
  },
])('a snapshot has $why, and leaves the worktree as it is', async ({ changes = '', script }) => {
  const { base, changesIn, options, sh, worktree } = await setUp();
  sh(`${script}; echo new >z`);
  const state = () => [read(gitFile(worktree, 'index')), sh('git for-each-ref; git reflog; ls -lAR')];
  const before = state();
  const files = await captureFiles(worktree, options);
  expect(files).toMatchObject({ start: base, tip: base });
  expect(changesIn(files?.tree)).toBe(`${changes} A z`.trim());
  expect(state()).toEqual(before);
});

test('work stays in the snapshot while it is stashed, but not once it is discarded', async () => {
  const { changesIn, options, sh, worktree } = await setUp();
  sh('echo 1 >a');
  const later = { ...options, previous: await captureFiles(worktree, options) };
  sh('git stash; echo 1 >z');
  expect(changesIn((await captureFiles(worktree, later))?.tree)).toBe('M a A z');
  sh('git stash drop');
  expect(changesIn((await captureFiles(worktree, later))?.tree)).toBe('A z');
});

test("the user's later commits never pass for the agent's work", async () => {
  const { options, repository, sh, worktree } = await setUp();
  repository.commit({ private: '1' });
  sh('git merge main');
  expect(await captureFiles(worktree, options)).toBeUndefined();
});

test('a task has one snapshot, which a stale lease cannot replace', async () => {
  const { base, repository, worktree } = await setUp();
  const path = addRemote(repository);
  write(repository.top, { '.git/hooks/pre-push': '#!/bin/sh\nexit 1' });
  execFileSync('chmod', ['+x', '.git/hooks/pre-push'], { cwd: repository.top });
  const tree = repository.git('rev-parse', 'HEAD^{tree}');
  const snapshot = { pushed: undefined, start: base, tip: base, tree, writer: 'author' } as const;
  const push = (fence: number) => pushSnapshot(worktree, { ...snapshot, fence }, { remote: 'origin' });
  const refs = () => repository.in(path, 'for-each-ref', '--format=%(refname)', 'refs/raft-manager');
  await push(9);
  await push(10);
  await expect(push(9)).rejects.toMatchObject({ code: 'STALE_FENCE' });
  expect((await fetchSnapshot(worktree, { remote: 'origin' })).snapshot).toEqual({ ...snapshot, fence: 10 });
  await removeSnapshots(repository.place, 'origin', new Set(['raft/r1/task/other', 'raft/r2/task/t']));
  expect(refs()).toBe('refs/raft-manager/r1/snapshot/t');
  await removeSnapshots(repository.place, 'origin', new Set([worktree.branch]));
  expect(refs()).toBe('');
  await push(11);
  await removeSnapshots(repository.place, 'origin', 'all');
  expect(refs()).toBe('');
});
