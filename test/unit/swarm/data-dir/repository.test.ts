import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { locateProject, swarmFolder } from '#base/state/state-layout.ts';

let home = '';

/** Every layout that git offers, in one folder. */
beforeAll(() => {
  home = realpathSync(mkdtempSync(join(tmpdir(), 'raft-manager-test-')));
  const settings = ['user.name=a', 'user.email=a@example.com', 'protocol.file.allow=always'];
  const git = (cwd: string, ...args: string[]) =>
    execFileSync('git', [...settings.flatMap((setting) => ['-c', setting]), ...args], {
      cwd: join(home, cwd),
      stdio: 'pipe',
    });
  for (const name of ['lib', 'app']) {
    git('.', 'init', '--quiet', name);
    git(name, 'commit', '--quiet', '--allow-empty', '--message', 'x');
  }
  for (const name of ['a', 'b']) git('app', 'submodule', '--quiet', 'add', join(home, 'lib'), name);
  git('app/a', 'worktree', 'add', '--quiet', join(home, 'tree-of-a'));
  git('app', 'worktree', 'add', '--quiet', join(home, 'tree-of-app'));
  for (const bare of ['one.git', 'two.git', 'project/.bare']) git('.', 'clone', '--quiet', '--bare', 'lib', bare);
  git('project/.bare', 'worktree', 'add', '--quiet', join(home, 'project/main'));
  mkdirSync(join(home, 'metadata'));
  git('.', 'init', '--quiet', '--separate-git-dir', join(home, 'metadata/apart'), 'apart');
  mkdirSync(join(home, 'app/src/deep'), { recursive: true });
  mkdirSync(join(home, 'plain'));
});

afterAll(() => rmSync(home, { recursive: true, force: true }));

const stateOf = (cwd: string, environment = {}) =>
  relative(home, locateProject(undefined, environment, join(home, cwd)).state);

describe('a repository has one state folder, and shares it with no other', () => {
  test.each([
    { why: 'a folder of a clone', cwd: 'app/src/deep', state: 'app/.git/.raft-manager' },
    { why: 'a linked working tree', cwd: 'tree-of-app', state: 'app/.git/.raft-manager' },
    { why: 'a submodule', cwd: 'app/a', state: 'app/.git/modules/a/.raft-manager' },
    { why: 'its neighbour', cwd: 'app/b', state: 'app/.git/modules/b/.raft-manager' },
    { why: 'a linked working tree of a submodule', cwd: 'tree-of-a', state: 'app/.git/modules/a/.raft-manager' },
    { why: 'a bare repository', cwd: 'one.git', state: 'one.git/.raft-manager' },
    { why: 'a folder of another bare one', cwd: 'two.git/objects', state: 'two.git/.raft-manager' },
    { why: 'a project with .bare', cwd: 'project/main', state: 'project/.bare/.raft-manager' },
    { why: 'the .bare itself', cwd: 'project/.bare', state: 'project/.bare/.raft-manager' },
    { why: 'a repository whose data lie elsewhere', cwd: 'apart', state: 'metadata/apart/.raft-manager' },
    { why: 'no repository', cwd: 'plain', state: 'plain/.raft-manager' },
  ])('$why', ({ cwd, state }) => {
    expect(stateOf(cwd)).toBe(state);
  });

  test('GIT_DIR names it, as git does for its hooks', () => {
    expect(stateOf('plain', { GIT_DIR: '../app/.git/worktrees/tree-of-app' })).toBe('app/.git/.raft-manager');
    expect(stateOf('app', { GIT_DIR: '.git' })).toBe('app/.git/.raft-manager');
    expect(stateOf('app', { GIT_DIR: join(home, 'nothing') })).toBe('app/.git/.raft-manager');
  });
});

test('a swarm that the first release shared between repositories is found beside the new place', () => {
  const shared = join(home, 'app/.git/modules/.raft-manager');
  const { root, roster } = swarmFolder(join(shared, 'swarm'));
  mkdirSync(root, { recursive: true });
  writeFileSync(roster, '{}');
  expect(locateProject(undefined, {}, join(home, 'app/a')).shared).toBe(shared);
  expect(locateProject(undefined, {}, join(home, 'app')).shared).toBeUndefined();
  expect(locateProject(shared, {}, join(home, 'app/a')).shared).toBeUndefined();
});
