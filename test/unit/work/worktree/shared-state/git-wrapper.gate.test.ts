// Also runs with bash as sh: see .ci/bash-as-sh.
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { commitTask } from '#work/worktree/commit/commit.ts';
import { stageWork } from '#work/worktree/commit/stage.ts';
import { attributeRepositories } from '#work/worktree/files/nested-repositories.ts';
import { makeClean } from '#work/worktree/open/clean-checkout.ts';
import { openWorktree } from '#work/worktree/open/worktree.ts';
import { taskEnvironment } from '#work/worktree/steps/task-environment.ts';
import { read, write } from '../../../../support/worktree/repository.ts';
import { withSubmodule } from '../../../../support/worktree/submodule.ts';
import { guarded, guardedRun, shell } from './guarded-run.ts';

test('git config in a task changes the configuration of its worktree only', async () => {
  const { common, open, report, repository, worktree } = await guardedRun(`it's [a] "$HOME" %{x}`);
  repository.git('config', 'pull.rebase', 'true');
  const files = () => [read(common, 'config'), read(repository.folder, '.gitconfig')];
  const before = files();
  const script = `
    git config user.email bot@example.com
    git -C . config --local --add alias.x "log --format='%s'"
    git config --type bool --worktree a.b yes
    git config --global user.name Bot
    git config --unset pull.rebase
    git config user.email; git config --local alias.x; git config --get a.b; git config --global user.name
    git config --local pull.rebase; git config --global user.email; git config --local --list | grep -c '^a[.l]'
    git config no.such || echo "missing $?"`;
  expect((await guarded(worktree, script)).stdout.split('\n')).toEqual([
    ...['bot@example.com', "log --format='%s'", 'true', 'Bot'],
    ...['true', 'ann@example.com', '2', 'missing 1'],
  ]);
  expect(files()).toEqual(before);
  expect((await guarded(await open('two'), 'git config user.email')).stdout).toBe('ann@example.com');
  expect(await report()).toEqual([]);
});

test("our commit has the user's identity and hooks, whatever the task has configured", async () => {
  const { common, repository, worktree } = await guardedRun();
  shell(
    worktree,
    `cd '${common}'; printf '#!/bin/sh\\necho checked >>"$1"' >hooks/commit-msg; chmod +x hooks/commit-msg`,
  );
  await guarded(worktree, 'git config user.email bot@example.com; git config core.hooksPath none; echo b >b.txt');
  const environment = taskEnvironment({ env: {} }, process.env, worktree);
  await commitTask(worktree, { task: { id: 'one', title: 'work' }, output: '', environment });
  expect(repository.git('log', '-1', '--format=%ae %ce %B', worktree.branch)).toMatch(
    /^(ann@example.com ){2}.*checked/s,
  );
});

test('an installer that asks git for the hooks gets a copy of them', async () => {
  const { common, report, worktree } = await guardedRun();
  write(common, { 'hooks/pre-commit': 'mine' });
  const script = `
    cat "$(git rev-parse --git-path hooks/pre-commit)"; echo; echo theirs >"$(git rev-parse --git-path hooks)/pre-commit"
    git config core.hooksPath .husky/_; git rev-parse --git-path hooks`;
  expect((await guarded(worktree, script)).stdout).toBe('mine\n.husky/_');
  expect([read(common, 'hooks/pre-commit'), await report()]).toEqual(['mine', []]);
});

test("submodules, also nested ones, are registered in the task's configuration only", async () => {
  const { git, place, sh, top } = withSubmodule();
  sh(top, 'cd lib; git submodule -q add "$LIB" inner; git commit -qm inner; git push -q origin HEAD:refs/heads/inner');
  sh(top, 'git commit -qam inner; git submodule -q deinit --all; git remote add origin "$LIB"');
  const worktree = await openWorktree({ ...place, head: git('rev-parse', 'HEAD') }, 'one');
  onTestFinished(() => worktree.release());
  const before = read(top, '.git/config');
  const setup = `
    git submodule -q init lib; git submodule -q sync; git submodule -q update --init --recursive
    git submodule status --recursive | cut -c 1,43- | cut -d '(' -f 1; git submodule -q update none || echo "failed $?"`;
  const { stdout } = await attributeRepositories(worktree, () => guarded(worktree, setup));
  expect([stdout, read(top, '.git/config')]).toEqual(['lib \n lib/inner \nfailed 1', before]);
  expect(await stageWork(worktree, undefined)).toBeUndefined();
});

test('git lfs install changes nothing if the user has set up Git LFS', async () => {
  const { common, repository, worktree } = await guardedRun();
  repository.git('config', '--global', 'filter.lfs.process', 'git-lfs filter-process');
  const before = read(common, 'config');
  expect([(await guarded(worktree, 'git lfs install --local')).status, read(common, 'config')]).toEqual([0, before]);
});

test('a clean checkout forgets the configuration of the previous one', async () => {
  const { repository, worktree } = await guardedRun();
  await guarded(worktree, 'git config user.email bot@example.com');
  await makeClean(worktree, repository.git('rev-parse', 'HEAD'));
  expect((await guarded(worktree, 'git config user.email')).stdout).toBe('ann@example.com');
});

test('other repositories and home directories behave as without the wrapper', async () => {
  const { repository, worktree } = await guardedRun();
  const script = `
    git config user.email bot@example.com; git config a.b c
    git init -q inner; cd inner; git config user.email test@example.com
    git config user.email; git config a.b || echo unset
    git commit -q --allow-empty -m one; git branch main2; git tag v1; git tag -d v1 >/dev/null
    HOME=$PWD git config --global user.name Test`;
  repository.git('tag', 'v1');
  expect(await guarded(worktree, script)).toMatchObject({ status: 0, stdout: 'test@example.com\nunset' });
  expect(read(worktree.path, 'inner/.git/config')).toContain('test@example.com');
  expect(read(worktree.path, 'inner/.gitconfig')).toContain('Test');
});

test("a task may change its own refs, stash entries and remotes, and not the user's", async () => {
  const { repository, worktree } = await guardedRun();
  repository.git('branch', 'develop');
  repository.git('tag', 'v1');
  repository.git('remote', 'add', 'origin', join(repository.folder, 'origin.git'));
  write(repository.top, { 'a.txt': 'unfinished\n' });
  repository.git('stash');
  const state = () => [repository.git('for-each-ref'), repository.git('stash', 'list'), repository.git('remote', '-v')];
  const before = state();
  const own = `
    git branch tmp; git branch -f tmp develop; git branch -m tmp tmp2; git branch -D tmp2; git tag t; git tag -f t v1; git tag -d t
    git remote add up .; git remote remove up
    echo b >a.txt; git stash; git stash apply; git checkout -q a.txt; git stash pop; grep b a.txt; git checkout -q a.txt`;
  expect(await guarded(worktree, own)).toMatchObject({ status: 0 });
  for (const command of [
    ...['branch -D develop', 'branch -m develop x', 'branch --force develop', 'checkout -B develop'],
    ...['tag -d v1', 'tag -fam x v1', 'update-ref -d refs/heads/develop', '-C . stash pop', 'stash drop 0'],
    ...['stash clear', 'stash apply', 'submodule deinit --all', 'remote set-url origin x', 'remote rm origin'],
  ]) {
    const refusal = { status: 128, stderr: expect.stringContaining('raft-manager does not let a task') };
    expect(shell(worktree, `git ${command}`), command).toMatchObject(refusal);
  }
  expect(state()).toEqual(before);
});
