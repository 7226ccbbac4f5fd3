import { chmodSync, existsSync, mkdirSync, renameSync, rmdirSync, rmSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { watchCheckout } from '#work/git/changes.ts';
import { commitTask } from '#work/worktree/commit/commit.ts';
import { openWorktree, type TaskWorktree } from '#work/worktree/open/worktree.ts';
import { eventually } from '../../../../support/claude-code/playground.ts';
import { freezeClock } from '../../../../support/freeze-clock.ts';
import { preparedTask } from '../../../../support/worktree/prepared.ts';
import { startedRun, type TestRepository, write } from '../../../../support/worktree/repository.ts';

const startedTask = preparedTask({ 'a.txt': 'a' });

const OPTIONS = { task: { id: 't', title: 'x' }, output: '' };

interface Refused {
  readonly why: string;
  prepare(repository: TestRepository, worktree: TaskWorktree): void;
  readonly refused: RegExp;
  /** What an agent does about it. */
  fix(repository: TestRepository, worktree: TaskWorktree): void;
}

function hook({ top }: TestRepository, text: string): void {
  write(top, { '.git/hooks/pre-commit': `#!/bin/sh\n${text}\n` });
  chmodSync(join(top, '.git/hooks/pre-commit'), 0o755);
}

const REFUSED: readonly Refused[] = [
  {
    why: 'a git hook says no',
    prepare: (repository) =>
      hook(repository, 'if grep -q TODO a.txt; then echo "$AGENT_ID: a.txt has a TODO"; exit 1; fi'),
    refused: /^builder-1: a\.txt has a TODO$/,
    fix: (_, { path }) => write(path, { 'a.txt': 'done' }),
  },
  {
    why: 'the agent made a repository in it',
    prepare: ({ in: git }, { path }) => {
      write(path, { 'app/x.txt': '' });
      git(join(path, 'app'), 'init', '--quiet');
      git(join(path, 'app'), 'add', '.');
      git(join(path, 'app'), 'commit', '--quiet', '-m', 'x');
    },
    refused: /^work in a nested git repository cannot be merged: app has commits/,
    fix: (_, { path }) => rmSync(join(path, 'app/.git'), { recursive: true }),
  },
  {
    why: 'a rebase has not ended',
    prepare: ({ top }) => mkdirSync(join(top, '.git/worktrees/t/rebase-merge')),
    refused: /git rebase --continue/,
    fix: ({ top }) => rmdirSync(join(top, '.git/worktrees/t/rebase-merge')),
  },
];

test.each(REFUSED)('the agent can fix it when $why', async ({ fix, prepare, refused }) => {
  const { repository, worktree } = await startedTask();
  write(worktree.path, { 'a.txt': 'TODO' });
  prepare(repository, worktree);
  const options = { ...OPTIONS, environment: { AGENT_ID: 'builder-1' } };
  expect(await commitTask(worktree, options)).toMatchObject({ refused: expect.stringMatching(refused) });
  fix(repository, worktree);
  expect(await commitTask(worktree, options)).toEqual({ commit: expect.any(String) });
  expect(repository.in(worktree.path, 'status', '--porcelain')).toBe('');
  worktree.release();
});

test('the agent can fix it when a git hook does not end', async () => {
  const { repository, worktree } = await startedTask();
  write(worktree.path, { 'a.txt': 'b' });
  const printed = join(repository.folder, 'printed');
  hook(repository, `echo waiting; touch '${printed}'; sleep 1000`);
  // The clock of the timeout stands still until the hook has printed.
  const resumeClock = freezeClock();
  const committing = commitTask(worktree, { ...OPTIONS, timeoutMs: 500 });
  await eventually('the hook to print', () => existsSync(printed));
  resumeClock();
  expect(await committing).toMatchObject({ refused: expect.stringMatching(/timed out after 0\.5 s(.|\n)*waiting/) });
  hook(repository, 'true');
  expect(await commitTask(worktree, OPTIONS)).toEqual({ commit: expect.any(String) });
  expect(repository.in(worktree.path, 'status', '--porcelain')).toBe('');
  worktree.release();
});

test('commits as the person, or under a made-up name where git knows none', async () => {
  const { repository, worktree } = await startedTask();
  const author = async (text: string): Promise<string> => {
    write(worktree.path, { 'a.txt': text });
    await commitTask(worktree, { ...OPTIONS, output: 'COMMIT: #1 is fixed\n\nBecause.' });
    return repository.in(worktree.path, 'log', '-1', '--format=%an <%ae> %s');
  };
  expect(await author('b')).toBe('Ann <ann@example.com> #1 is fixed');
  write(repository.folder, { '.gitconfig': '[user]\n\tuseConfigOnly = true\n' });
  expect(await author('c')).toBe('raft-manager <raft-manager@localhost> #1 is fixed');
  worktree.release();
});

test('signs where the configuration wants it and no question is asked', async () => {
  const { repository, worktree } = await startedTask();
  const program = join(repository.folder, 'gpg');
  repository.git('config', 'commit.gpgSign', 'true');
  repository.git('config', 'gpg.program', program);
  const signature = async (script: string): Promise<boolean> => {
    write(repository.folder, { gpg: `#!/bin/sh\n${script}\n` });
    chmodSync(program, 0o755);
    write(worktree.path, { 'a.txt': script });
    expect(await commitTask(worktree, OPTIONS)).toEqual({ commit: expect.any(String) });
    return repository.in(worktree.path, 'cat-file', 'commit', 'HEAD').includes('\ngpgsig ');
  };
  const sign = 'cat > /dev/null; printf "\\n[GNUPG:] SIG_CREATED \\n" >&2; echo SIGNATURE';
  expect(await signature(sign)).toBe(true);
  expect(await signature(`case "$*" in *"--pinentry-mode error"*) exit 2;; esac; ${sign}`)).toBe(false);
  worktree.release();
});

test('commits in the repository of the worktree also when a git hook started this program', async () => {
  const repository = await startedRun({ 'a.txt': 'a' });
  vi.stubEnv('GIT_DIR', join(repository.top, '.git'));
  vi.stubEnv('GIT_INDEX_FILE', join(repository.top, '.git/index'));
  const worktree = await openWorktree(repository.place, 't');
  write(worktree.path, { 'b.txt': 'b' });
  await commitTask(worktree, OPTIONS);
  vi.stubEnv('GIT_DIR', undefined);
  vi.stubEnv('GIT_INDEX_FILE', undefined);
  expect(repository.git('status', '--porcelain')).toBe('');
  expect(repository.in(worktree.path, 'show', '--format=', '--name-only')).toBe('b.txt');
  worktree.release();
});

test('tells what has changed in the checkout of the person', async () => {
  const repository = await startedRun({ 'a.txt': 'a', 'b.txt': 'b', 'c.txt': 'c' });
  const { top } = repository;
  write(top, { 'a.txt': 'mine', 'new.txt': '' });
  const unchanged = await watchCheckout(top);
  expect(await unchanged()).toEqual([]);
  write(top, { 'a.txt': 'theirs', 'b.txt': '', 'ü x.txt': '' });
  repository.git('add', 'new.txt');
  expect(await unchanged()).toEqual([
    'a.txt has changed',
    'b.txt has changed',
    'new.txt has changed',
    'ü x.txt has changed',
  ]);
  repository.git('checkout', '--quiet', '-b', 'other');
  repository.git('commit', '--quiet', '-m', 'x');
  expect(await unchanged()).toEqual(
    expect.arrayContaining([
      expect.stringMatching(/^the commit changed from /),
      'the branch changed from main to other',
    ]),
  );
});

test("a client's scratch directory is no change of an untracked directory, but a new file is", async () => {
  const { top } = await startedRun({ 'a.txt': 'a' });
  write(top, { '.claude/settings.json': '{}' });
  const changes = await watchCheckout(top);
  mkdirSync(join(top, '.claude/.cc-writes'));
  expect(await changes()).toEqual([]);
  write(top, { '.claude/notes.md': '' });
  expect(await changes()).toEqual(['.claude/ has changed']);
});

test.each(['.claude', 'notes'])('tells of a file that is replaced in the untracked directory %s', async (name) => {
  const { top } = await startedRun({ 'a.txt': 'a' });
  write(top, { [`${name}/a.md`]: 'mine' });
  utimesSync(join(top, name), 0, 0);
  const changes = await watchCheckout(top);
  write(top, { 'draft.md': 'theirs' });
  renameSync(join(top, 'draft.md'), join(top, name, 'a.md'));
  expect(await changes()).toEqual([`${name}/ has changed`]);
});

test("neither the agent's commits nor its final message close an unrelated issue", async () => {
  const { repository, worktree } = await startedTask();
  write(worktree.path, { 'a.txt': 'b' });
  repository.in(worktree.path, 'commit', '--quiet', '--all', '--message=Fixes #1');
  write(worktree.path, { 'a.txt': 'c' });
  const task = { id: 't', title: 'x', prompt: 'x', source: 'acme/app#3' };
  await commitTask(worktree, { task, output: 'COMMIT: Fixes #2, closes #3' });
  expect(repository.in(worktree.path, 'log', '-2', '--format=%s')).toBe('Fixes (#2), closes #3\nFixes (#1)');
});

test('the messages of the agent name no path of this machine', async () => {
  const { repository, worktree } = await startedTask();
  write(worktree.path, { 'a.txt': 'first' });
  repository.in(worktree.path, 'commit', '--quiet', '--all', '--message', `Read ${repository.top}/b.txt`);
  write(worktree.path, { 'a.txt': 'second' });
  await commitTask(worktree, { ...OPTIONS, output: `COMMIT: Change ${worktree.path}/a.txt` });
  expect(repository.in(worktree.path, 'log', '-2', '--format=%s')).toBe('Change a.txt\nRead b.txt');
  worktree.release();
});
