import { chmodSync, mkdirSync, rmdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { checkRepository, checkSpace } from '#work/worktree/checkout/check.ts';
import { read, TestRepository, write } from '../../../../support/worktree/repository.ts';

const FILES = { 'a.txt': 'a' };

interface Refusal {
  readonly why: string;
  /** Returns the folder in which the command was called. */
  prepare(repository: TestRepository): string | undefined;
  readonly options?: { readonly base?: string; readonly worktrees?: string; readonly count?: number };
  readonly message: RegExp;
}

const REFUSALS: readonly Refusal[] = [
  { why: 'no repository', prepare: ({ folder }) => folder, message: /is not in a git repository.*git init/ },
  { why: 'no commit yet', prepare: () => undefined, message: /has no commits yet.*git commit/ },
  {
    why: 'a base that does not exist',
    prepare: (repository) => void repository.commit(FILES),
    options: { base: 'mian' },
    message: /no branch, tag or commit "mian"/,
  },
  {
    why: 'a branch called raft',
    prepare: (repository) => {
      repository.commit(FILES);
      repository.git('branch', 'raft');
      return undefined;
    },
    message: /git branch -m raft/,
  },
  {
    why: 'worktrees inside of the repository',
    prepare: (repository) => void repository.commit(FILES),
    options: { worktrees: 'project/worktrees' },
    message: /is inside the repository.*--worktrees/,
  },
  {
    why: 'a full disk',
    prepare: (repository) => void repository.commit(FILES),
    options: { count: 1e15 },
    message: /not enough disk space.* MiB free/,
  },
  {
    why: 'no git',
    prepare: ({ folder }) => {
      vi.stubEnv('PATH', folder);
      return undefined;
    },
    message: /git was not found; install it/,
  },
  {
    why: 'an old git',
    prepare: ({ folder }) => {
      write(folder, { git: '#!/bin/sh\necho git version 2.17.1\n' });
      chmodSync(join(folder, 'git'), 0o755);
      vi.stubEnv('PATH', folder);
      return undefined;
    },
    message: /require git 2\.\d+ or newer/,
  },
];

test.each(REFUSALS)('refuses $why', async ({ message, options = {}, prepare }) => {
  const repository = new TestRepository();
  const cwd = prepare(repository) ?? repository.top;
  const worktrees = options.worktrees === undefined ? {} : { worktrees: join(repository.folder, options.worktrees) };
  await expect(checkRepository(cwd, { ...options, ...worktrees })).rejects.toThrow(message);
});

test('finds the repository and the commit from a folder in it, also with a detached head', async () => {
  const repository = new TestRepository();
  const first = repository.commit({ 'deep/a.txt': 'a' });
  repository.commit({ 'b.txt': '' });
  repository.git('checkout', '--quiet', '--detach', first);
  expect(await checkRepository(join(repository.top, 'deep'))).toEqual({
    repository: repository.top,
    root: repository.place.root,
    base: first,
    notes: [],
  });
  expect((await checkRepository(repository.top, { base: 'main~1' })).base).toBe(first);
});

test('a linked worktree and a bare repository are fine', async () => {
  const repository = new TestRepository();
  const first = repository.commit(FILES);
  const [linked, bare] = [join(repository.folder, 'linked'), join(repository.folder, 'bare.git')];
  repository.git('worktree', 'add', '--quiet', '-b', 'other', linked);
  write(linked, { 'b.txt': '' });
  repository.in(linked, 'add', '.');
  repository.in(linked, 'commit', '--quiet', '-m', 'b');
  const second = repository.in(linked, 'rev-parse', 'HEAD');
  repository.git('clone', '--quiet', '--bare', '.', bare);
  expect(await checkRepository(linked)).toMatchObject({ repository: linked, base: second });
  expect(await checkRepository(bare)).toMatchObject({ repository: bare, base: first });
});

test('tells what worktrees will lack', async () => {
  const repository = TestRepository.withFiles({
    ...FILES,
    '.gitattributes': '*.png filter=lfs\n',
    'a.png': '',
    '.gitmodules': '',
  });
  write(repository.top, { 'a.txt': 'b', '.gitmodules': '[submodule "x"]' });
  repository.git('commit', '--quiet', '-m', 'x', '.gitmodules');
  expect((await checkRepository(repository.top)).notes).toEqual([
    'Task worktrees do not contain your uncommitted changes in a.txt',
    expect.stringContaining('git submodule update'),
    expect.stringContaining('git lfs install'),
  ]);
});

test('the task file does not count as an uncommitted change', async () => {
  const repository = TestRepository.withFiles(FILES);
  const notesFor = async (taskFile: string) => (await checkRepository(repository.top, { taskFile })).notes;
  const oneFile = [expect.stringMatching(/uncommitted changes in plans\/\S*$/)];
  write(repository.top, { 'plans/*.yaml': '' });
  write(repository.folder, { 'outside.yaml': '' });
  expect(await notesFor('plans/*.yaml')).toEqual([]);
  expect(await notesFor('../outside.yaml')).toEqual(oneFile);
  write(repository.top, { 'plans/other.yaml': '' });
  expect(await notesFor('plans/*.yaml')).toEqual(oneFile);
});

test('uncommitted files are named, except for the project file, the default plan and the goal', async () => {
  const { top } = TestRepository.withFiles(FILES);
  write(top, { 'raft-manager.yaml': '', 'plan.yaml': '', e: '' });
  expect((await checkRepository(top, { goalFile: 'e', taskFile: 'other.yaml' })).notes).toEqual([]);
  write(top, { 'b\u001B[2J': '', c: '', d: '' });
  expect((await checkRepository(top)).notes).toEqual([expect.stringMatching(/changes in b, c, d and 1 more$/)]);
});

test('tells that the branch is behind its upstream', async () => {
  const repository = TestRepository.withFiles(FILES);
  const clone = join(repository.folder, 'clone');
  repository.git('clone', '--quiet', '.', clone);
  repository.commit({ 'b.txt': '' });
  repository.in(clone, 'fetch', '--quiet');
  expect((await checkRepository(clone)).notes).toEqual([expect.stringContaining('is 1 commit behind its upstream')]);
});

test('the size of a large commit is measured once per machine', async () => {
  const names = Array.from({ length: 400 }, (_, at) => String(at).padEnd(200, 'x'));
  const { folder, git, top } = TestRepository.withFiles(Object.fromEntries(names.map((name) => [name, 'ab'])));
  const { base } = await checkRepository(top);
  const file = 'state/worktrees/sizes/latest';
  expect(read(folder, file)).toBe(`${base} 800\n`);
  git('commit', '--quiet', '--allow-empty', '--message', 'measured by another process');
  write(folder, { [file]: `${git('rev-parse', 'HEAD')} ${1e18}\n` });
  await expect(checkRepository(top)).rejects.toThrow('not enough disk space');
});

test('measures the space for worktrees while other tasks create and remove their directory', async () => {
  const repository = TestRepository.withFiles(FILES);
  const place = { repository: repository.top, root: join(repository.folder, 'worktrees') };
  const base = repository.git('rev-parse', 'HEAD');
  for (let round = 0; round < 300; round++) {
    mkdirSync(place.root);
    const checked = checkSpace(place, base);
    // The removal comes at each step of the check in turn.
    for (let step = 0; step < round % 10; step++) await undefined;
    rmdirSync(place.root);
    await expect(checked).resolves.toBeUndefined();
  }
});
