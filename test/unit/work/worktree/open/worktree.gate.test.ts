import { existsSync, readdirSync, readlinkSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { agentEnvironment, idOf, refName } from '#work/git/place.ts';
import { openWorktree } from '#work/worktree/open/worktree.ts';
import { commitWork, read, startedRun, type TestRepository, write } from '../../../../support/worktree/repository.ts';

test('every id has a name that git accepts, also where case is ignored', async () => {
  const ids = [
    'a..b',
    'a...b',
    'x.lock',
    '.x',
    'x.',
    '..',
    'X',
    'x',
    'Fix.Lock',
    '-x',
    'a.b',
    'lock',
    'HEAD',
    'a_b-c.1',
  ];
  const names = ids.map(refName);
  expect(new Set(names.map((name) => name.toLowerCase())).size).toBe(ids.length);
  expect(names.map(idOf)).toEqual(ids);
  const { git } = await startedRun({ a: '' });
  for (const name of names) git('check-ref-format', '--branch', `raft/r/task/${name}`);
});

test('worktrees opened at the same time have slots of their own', async () => {
  const { place } = await startedRun({ a: '' });
  const worktrees = await Promise.all(['a', 'b', 'c', 'd'].map((id) => openWorktree(place, id)));
  expect(worktrees.map(({ slot }) => slot).sort()).toEqual([1, 2, 3, 4]);
  for (const { release } of worktrees) release();
});

interface Damage {
  readonly why: string;
  damage(repository: TestRepository, path: string): void;
  /** What was not committed is still there. */
  readonly keepsAll: boolean;
}

const DAMAGES: readonly Damage[] = [
  { why: 'nothing', damage: () => undefined, keepsAll: true },
  { why: 'the folder was deleted', damage: (_, path) => rmSync(path, { recursive: true }), keepsAll: false },
  {
    why: 'all worktrees were deleted, and pruned',
    damage: (repository) => {
      rmSync(repository.place.root, { recursive: true });
      repository.git('worktree', 'prune');
    },
    keepsAll: false,
  },
  {
    why: 'git has forgotten it',
    damage: ({ top }) => rmSync(join(top, '.git/worktrees'), { recursive: true }),
    keepsAll: true,
  },
  { why: 'the agent deleted .git', damage: (_, path) => rmSync(join(path, '.git')), keepsAll: true },
  {
    why: 'a killed git left its lock',
    damage: ({ top }) => write(join(top, '.git/worktrees/t'), { 'index.lock': '' }),
    keepsAll: true,
  },
  {
    why: 'the record is lost',
    damage: ({ top }) => rmSync(join(top, '.git/raft-manager'), { recursive: true }),
    keepsAll: true,
  },
];

test.each(DAMAGES)('the next attempt goes on after: $why', async ({ damage, keepsAll }) => {
  const repository = await startedRun({ 'a.txt': 'a\n' });
  const first = await openWorktree(repository.place, 't');
  write(first.path, { 'committed.txt': '1' });
  await commitWork(first, 'half');
  write(first.path, { 'a.txt': 'changed\n', 'new.txt': '2' });
  first.release();
  damage(repository, first.path);
  const second = await openWorktree(repository.place, 't');
  expect({ ...second, release: undefined, isNew: undefined }).toEqual({
    ...first,
    release: undefined,
    isNew: undefined,
  });
  expect(second.isNew).toBe(!keepsAll);
  expect(readdirSync(second.path).sort()).toEqual(['.git', 'a.txt', 'committed.txt', ...(keepsAll ? ['new.txt'] : [])]);
  expect(read(second.path, 'a.txt')).toBe(keepsAll ? 'changed\n' : 'a\n');
  expect(await commitWork(second, 'rest')).toEqual({ commit: expect.any(String) });
  expect(repository.in(second.path, 'status', '--porcelain')).toBe('');
  second.release();
  expect(readdirSync(join(repository.place.root, 'r1'))).toEqual(['t']);
});

test('a folder of another program is never used', async () => {
  const { place } = await startedRun({ a: '' });
  write(join(place.root, 'r1/t'), { 'thesis.txt': 'the only copy' });
  await expect(openWorktree(place, 't')).rejects.toThrow('already exists and is not a worktree');
  expect(read(place.root, 'r1/t/thesis.txt')).toBe('the only copy');
});

test('copies the ignored files that .worktreeinclude names, and tells what is missing', async () => {
  const { place, top } = await startedRun({
    '.gitignore': '.env*\n/config\n',
    '.worktreeinclude':
      '# secrets\r\n.env\r\n.env.link\r\n/config/*.json\r\n!config/b.json\r\n.envrc\r\na.txt\r\nnot-ignored\r\n',
    'a.txt': '',
  });
  write(top, { '.env': 'KEY=1', 'config/a.json': '{}', 'config/b.json': '{}', 'not-ignored': '' });
  symlinkSync('.env', join(top, '.env.link'));
  const { missing, path, release } = await openWorktree(place, 't');
  expect(missing).toEqual(['.envrc', 'not-ignored']);
  expect(read(path, '.env')).toBe('KEY=1');
  expect(readlinkSync(join(path, '.env.link'))).toBe('.env');
  expect(readdirSync(join(path, 'config'))).toEqual(['a.json']);
  expect(existsSync(join(path, 'not-ignored'))).toBe(false);
  release();
});

test('files in Git LFS are not downloaded', async () => {
  const repository = await startedRun({ '.gitattributes': '*.bin filter=lfs\n', 'a.bin': 'pointer\n' });
  repository.git('config', 'filter.lfs.smudge', 'cat; test -n "$GIT_LFS_SKIP_SMUDGE" || echo content');
  const { path, release } = await openWorktree(repository.place, 't');
  expect(read(path, 'a.bin')).toBe('pointer\n');
  release();
});

test('git calls of an agent ask nothing, and keep the configuration of the environment', async () => {
  const repository = await startedRun({ a: '' });
  const { path, release, ...worktree } = await openWorktree(repository.place, 't');
  vi.stubEnv('GIT_CONFIG_COUNT', '1');
  vi.stubEnv('GIT_CONFIG_KEY_0', 'user.name');
  vi.stubEnv('GIT_CONFIG_VALUE_0', 'Container');
  // Git before 2.31 ignores these variables.
  const user = repository.git('config', 'user.name');
  const environment = agentEnvironment(worktree);
  expect(environment).toMatchObject({ GIT_CONFIG_COUNT: '1', GIT_CONFIG_VALUE_0: 'Container' });
  for (const [name, value] of Object.entries(environment)) vi.stubEnv(name, value);
  const settings = ['user.name', 'commit.gpgSign', 'gc.auto'].map((name) => repository.in(path, 'config', name));
  expect(settings).toEqual([user, 'false', '0']);
  expect(process.env.RAFT_SLOT).toBe('1');
  release();
});
