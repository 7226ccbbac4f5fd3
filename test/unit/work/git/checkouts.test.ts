import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { listCheckouts } from '#work/git/checkouts.ts';
import { TestRepository, write } from '../../../support/worktree/repository.ts';

test.each(['project', 'bare.git'])('lists the checkouts of %s as git does', (name) => {
  const repository = new TestRepository();
  const at = (path: string) => join(repository.folder, path);
  repository.commit({ a: 'a' });
  repository.git('clone', '--quiet', '--bare', '.', at('bare.git'));
  for (const path of ['a b', 'x/same', 'y/same', 'gone'])
    repository.in(at(name), 'worktree', 'add', '--detach', at(path));
  rmSync(at('gone'), { recursive: true });
  write(at('project/.git/worktrees'), { '.DS_Store': '', 'unfinished/locked': '' });
  const listed = repository.in(at(name), 'worktree', 'list', '--porcelain').match(/(?<=^worktree ).+/gm) ?? [];
  const paths = listCheckouts({ repository: at('x/same') }).map(({ path }) => path);
  expect(paths[0]).toBe(at(name));
  expect(paths.sort()).toEqual([...listed].sort());
});
