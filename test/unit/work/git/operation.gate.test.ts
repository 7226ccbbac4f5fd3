import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { advanceBranch } from '#work/git/branches.ts';
import { operationOn } from '#work/git/operation.ts';
import { commitOn } from '../../../support/worktree/queue.ts';
import { TestRepository } from '../../../support/worktree/repository.ts';

describe.each(['main', 'linked'])('in the %s worktree', (kind) => {
  test.each([
    { start: 'rebase other', end: 'rebase --abort' },
    { start: 'rebase --whitespace=fix other', end: 'rebase --abort' },
    { start: 'rebase --exec false HEAD~1', end: 'rebase --continue' },
    { start: 'bisect start HEAD HEAD~2', end: 'bisect reset' },
    { start: 'merge --no-commit --strategy=ours other', end: 'merge --abort' },
    { start: 'cherry-pick other', end: 'cherry-pick --abort' },
    { start: 'revert HEAD~1', end: 'revert --abort' },
  ])('a branch stays from "git $start" until "git $end"', async ({ end, start }) => {
    const repository = new TestRepository();
    const { folder, git, place, top } = repository;
    git('branch', 'other', commitOn(repository, repository.commit({ a: '0\n' }), { a: 'other\n' }));
    repository.commit({ a: '1\n' });
    const from = repository.commit({ a: '2\n' });
    const to = commitOn(repository, from, { b: '' });
    const cwd = kind === 'main' ? top : join(folder, 'linked');
    if (kind === 'linked') {
      git('checkout', '--quiet', '--detach');
      git('worktree', 'add', cwd, 'main');
    }

    spawnSync('git', start.split(' '), { cwd });
    const reason = `git ${start.split(' ')[0]} is in progress on main in ${cwd}`;
    expect(await advanceBranch(place, 'refs/heads/main', { from, to })).toMatchObject({ reason });
    expect([git('rev-parse', 'main'), await operationOn(place, 'other')]).toEqual([from, undefined]);

    repository.in(cwd, ...end.split(' '));
    expect(await advanceBranch(place, 'main', { from, to })).toBe('moved');
  });
});
