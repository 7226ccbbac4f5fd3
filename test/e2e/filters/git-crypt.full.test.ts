import { execFileSync } from 'node:child_process';
import { appendFileSync, existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { checkRepository } from '#work/worktree/checkout/check.ts';
import { catchUpWithHead } from '#work/worktree/commit/catch-up.ts';
import { openWorktree } from '#work/worktree/open/worktree.ts';
import { readResultTip } from '#work/worktree/result/result-branch.ts';
import { ok, openProject } from '../../support/process/harness.ts';
import { commitIn } from '../../support/worktree/landing.ts';
import { committed, finish, read, TestRepository, write } from '../../support/worktree/repository.ts';
import { unfilteredIn } from './unfiltered.ts';

const SECRET = 'one\n\n\n\n\ntwo\n';
const ATTRIBUTES = '*.conf filter=git-crypt diff=git-crypt\n*.ops filter=git-crypt-ops\n';

async function unlocked() {
  const repository = new TestRepository();
  const crypt = (cwd: string, ...args: readonly string[]) => execFileSync('git-crypt', args, { cwd, stdio: 'pipe' });
  crypt(repository.top, 'init');
  crypt(repository.top, 'init', '--key-name', 'ops');
  crypt(repository.top, 'export-key', '../key');
  const base = repository.commit({ '.gitattributes': ATTRIBUTES, 'a.conf': SECRET, 'a.ops': 'ops\n' });
  await readResultTip(repository.place, { base });
  const plaintext = (name: string): string => `${repository.git('cat-file', '--filters', name)}\n`;
  const isEncrypted = (name: string): boolean => repository.git('cat-file', 'blob', name).startsWith('\0GITCRYPT\0');
  return { repository, base, crypt, plaintext, isEncrypted };
}

test('a run reads and changes encrypted files, and lands them encrypted', async () => {
  const { repository, isEncrypted } = await unlocked();
  const project = openProject({ HOME: repository.folder });
  const tasks = [{ id: 'edit', run: 'echo three >>a.conf; cp a.ops b.ops' }];
  const plan = { workspace: 'worktree', into: 'main', verify: 'grep -q two a.conf', tasks };
  const inside = { run: (args: readonly string[]) => project.run(args, { cwd: repository.top }) };
  await ok(inside, ['run', project.write('plan.json', JSON.stringify(plan)), '--agents', '1']);
  expect([read(repository.top, 'a.conf'), read(repository.top, 'b.ops')]).toEqual([`${SECRET}three\n`, 'ops\n']);
  expect(['main:a.conf', 'main:b.ops'].map(isEncrypted)).toEqual([true, true]);
  expect(repository.git('status', '--porcelain')).toBe('');
});

test('a worktree that git has forgotten gets the keys again', async () => {
  const { repository, plaintext } = await unlocked();
  (await openWorktree(repository.place, 't')).release();
  rmSync(join(repository.top, '.git', 'worktrees'), { recursive: true });
  const worktree = await openWorktree(repository.place, 't');
  write(worktree.path, { 'a.conf': 'new\n' });
  expect(plaintext(`${await committed(worktree)}:a.conf`)).toBe('new\n');
});

test("locking in a worktree keeps the user's key, and the user's lock leaves no copy", async () => {
  const { repository, crypt } = await unlocked();
  const { path } = await openWorktree(repository.place, 't');
  crypt(path, 'lock');
  expect(existsSync(join(repository.top, '.git/git-crypt/keys/default'))).toBe(true);
  const link = join(repository.top, '.git/worktrees/t/git-crypt/keys/ops');
  expect(existsSync(link)).toBe(true);
  crypt(repository.top, 'lock', '--force', '--key-name', 'ops');
  expect(existsSync(link)).toBe(false);
});

test.each([
  { why: 'the program is missing', setting: 'no-git-crypt smudge', cause: /no-git-crypt.* not found/ },
  { why: 'the key is missing', setting: 'git-crypt smudge --key-name=lost', cause: /Unable to open key file/ },
])('a run is rejected if $why', async ({ cause, setting }) => {
  const { repository } = await unlocked();
  repository.git('config', 'filter.git-crypt.smudge', setting);
  await expect(checkRepository(repository.top)).rejects.toThrow(cause);
});

test('a run is rejected if git-crypt would empty an unencrypted file', async () => {
  const { repository } = await unlocked();
  repository.commit({ 'short.txt': 'short\n' });
  write(repository.top, { '.gitattributes': `${ATTRIBUTES}*.txt filter=git-crypt\n` });
  repository.git('add', '.gitattributes');
  repository.git('commit', '--quiet', '--message', 'Encrypt text files');
  await expect(checkRepository(repository.top)).rejects.toThrow('short.txt was committed unencrypted');
});

test('in a locked repository, tasks can change only files that are not encrypted', async () => {
  const { repository, base, crypt } = await unlocked();
  crypt(repository.top, 'lock');
  expect((await checkRepository(repository.top)).notes).toEqual([expect.stringContaining('git-crypt unlock')]);
  const worktree = await openWorktree(repository.place, 't');
  appendFileSync(join(worktree.path, 'a.conf'), 'plaintext\n');
  commitIn(repository, worktree.path, { 'b.conf': 'plaintext\n', 'b.txt': 'b\n' });
  const locked = expect.stringContaining('is locked');
  expect(await unfilteredIn(worktree, base)).toEqual({ 'a.conf': locked, 'b.conf': locked });
});

test('a file that was checked out while locked must not be encrypted twice', async () => {
  const { repository, base, crypt } = await unlocked();
  crypt(repository.top, 'lock');
  (await openWorktree(repository.place, 't')).release();
  crypt(repository.top, 'unlock', '../key');
  const worktree = await openWorktree(repository.place, 't');
  appendFileSync(join(worktree.path, 'a.conf'), 'three\n');
  commitIn(repository, worktree.path, { 'b.conf': 'b\n' });
  expect(await unfilteredIn(worktree, base)).toEqual({ 'a.conf': expect.stringContaining('while it was encrypted') });
});

test('a file must stay encrypted if a task removes its rule', async () => {
  const { repository, base } = await unlocked();
  const worktree = await openWorktree(repository.place, 't');
  commitIn(repository, worktree.path, { '.gitattributes': '*.ops filter=git-crypt-ops\n', 'a.conf': 'new\n' });
  expect(await unfilteredIn(worktree, base)).toEqual({ 'a.conf': expect.stringContaining('is not encrypted') });
});

test('changes to different lines of an encrypted file are merged', async () => {
  const { repository, base, isEncrypted, plaintext } = await unlocked();
  const worktree = await openWorktree(repository.place, 't');
  write(worktree.path, { 'a.conf': SECRET.replace('two', 'ours') });
  await committed(worktree);
  (await finish(repository.place, 'first', { 'a.conf': SECRET.replace('one', 'theirs') })).release();
  const head = repository.git('rev-parse', 'raft/r1/result');
  expect(await catchUpWithHead(worktree, { base, head })).toEqual({ conflicts: [] });
  const merged = `${await committed(worktree)}:a.conf`;
  expect([plaintext(merged), isEncrypted(merged)]).toEqual(['theirs\n\n\n\n\nours\n', true]);
});

test('a conflict in an encrypted file has markers in the plaintext, which cannot be committed', async () => {
  const { repository, base, isEncrypted } = await unlocked();
  const worktree = await openWorktree(repository.place, 't');
  write(worktree.path, { 'a.conf': SECRET.replace('one', 'ours') });
  await committed(worktree);
  (await finish(repository.place, 'first', { 'a.conf': SECRET.replace('one', 'theirs') })).release();
  const head = repository.git('rev-parse', 'raft/r1/result');
  expect(await catchUpWithHead(worktree, { base, head })).toMatchObject({ conflicts: [{ file: 'a.conf' }] });
  expect(read(worktree.path, 'a.conf')).toMatch(/^<{7} HEAD\nours\n\|{7} base\none\n={7}\ntheirs\n>{7}/);
  await expect(committed(worktree)).rejects.toThrow(/a\.conf/);
  write(worktree.path, { 'a.conf': SECRET.replace('one', 'both') });
  expect(isEncrypted(`${await committed(worktree)}:a.conf`)).toBe(true);
});
