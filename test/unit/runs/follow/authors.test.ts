import { expect, test } from 'vitest';
import { changedByBoth, tasksBehind } from '#runs/follow/authors.ts';
import { TestRepository, write } from '../../../support/worktree/repository.ts';

test('a line belongs to the task that wrote it, and otherwise to the last one that changed its file', async () => {
  const repository = TestRepository.withFiles({ 'a.txt': 'base\n', 'old.txt': 'old\n' });
  const { git, place } = repository;
  const commitAs = (task: string, files: Record<string, string>) => {
    write(repository.top, files);
    git('add', '--all');
    git('commit', '--quiet', '-m', `work\n\nRaft-Task: r/${task}`);
  };
  git('checkout', '--quiet', '-b', 'work');
  commitAs('first', { 'a.txt': 'base\none\n', '*': 'star\n' });
  commitAs('second', { 'a.txt': 'base\none\ntwo\n' });
  git('checkout', '--quiet', 'main');
  commitAs('landed', { 'a.txt': 'moved\n', 'old.txt': 'new\n' });
  const range = { base: git('rev-parse', 'main'), head: git('rev-parse', 'work') };
  const authorOf = async (path: string, line?: number) =>
    (await tasksBehind(place, range, [{ path, ...(line && { line }) }]))[0];

  expect([await authorOf('a.txt', 2), await authorOf('a.txt', 3), await authorOf('*')]).toEqual([
    'r/first',
    'r/second',
    'r/first',
  ]);
  expect([await authorOf('a.txt', 1), await authorOf('a.txt', 99), await authorOf('a.txt')]).toEqual(
    Array(3).fill('r/second'),
  );
  for (const path of ['old.txt', '.github', '../outside', '/etc/passwd', '--help', ''])
    expect(await authorOf(path, 1)).toBeUndefined();
  expect(await changedByBoth(place, range)).toEqual([{ path: 'a.txt' }]);
});
