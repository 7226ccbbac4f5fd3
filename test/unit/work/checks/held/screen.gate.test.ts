import { createHash } from 'node:crypto';
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { screenCommit } from '#work/checks/held/screen.ts';
import { openWorktree } from '#work/worktree/open/worktree.ts';
import { madeUp, madeUpKey, madeUpToken } from '../../../../support/worktree/made-up-secrets.ts';
import { startedRun, write } from '../../../../support/worktree/repository.ts';

type Files = Readonly<Record<string, string>>;

/** A task whose base has `tracked`, in a checkout that also has `own`. */
async function openTask(tracked: Files, own: Files = {}) {
  const repository = await startedRun({ 'a.txt': 'a\n', ...tracked });
  write(repository.top, own);
  const base = repository.git('rev-parse', 'HEAD');
  const worktree = await openWorktree(repository.place, 'a');
  const git = (...args: readonly string[]): string => repository.in(worktree.path, ...args);
  const commit = (files: Files, message = 'work'): string => {
    write(worktree.path, files);
    git('add', '--all');
    git('commit', '--quiet', '--allow-empty', '--message', message);
    return git('rev-parse', 'HEAD');
  };
  const screen = async (options: Partial<Parameters<typeof screenCommit>[1]> = {}) => {
    const screened = await screenCommit(worktree, { base, start: base, commit: git('rev-parse', 'HEAD'), ...options });
    const found = screened.findings.map(({ kind, line, path }) => `${path}${line ? `:${line}` : ''} ${kind}`);
    return { ...screened, found: found.sort() };
  };
  return { base, commit, git, path: worktree.path, repository, screen };
}

test("finds copies and values of the user's secret files, and nothing that is common", async () => {
  const env = `# Settings\nPORT=3000\nAPI_KEY=${madeUp(24)}\n`;
  const settings = 'import os\nDEBUG = True\nALLOWED_HOSTS = ["localhost"]\nTIME_ZONE = "Europe/Paris"\n';
  const { commit, path, screen } = await openTask(
    { '.gitignore': '.env\n.env.local\nlocal.py\nprivate/\n', '.worktreeinclude': 'local.py\n' },
    { '.env': env, '.env.local': '', 'local.py': settings, 'private/deep/master.key': madeUp(32, '9') },
  );
  writeFileSync(join(path, 'utf16.txt'), `\uFEFFa\n${madeUp(24)}`, 'utf16le');
  commit({
    'notes/ü "x".txt': env.replaceAll('\n', '\r\n'),
    'edited.txt': env.replace('3000', '4000'),
    'pointer.bin': `version https://git-lfs.github.com/spec/v1\noid sha256:${createHash('sha256').update(env).digest('hex')}\nsize 1\n`,
    'main.js': `\n\nconst key = '${madeUp(32, '9')}';\n`,
    'copy.py': settings,
    '.env.example': '# Settings\nPORT=3000\nAPI_KEY=\n',
    'settings.py': `${settings}LANGUAGE = "fr"\n`,
    empty: '',
  });
  expect((await screen()).found).toEqual([
    'copy.py a copy of local.py',
    'edited.txt:3 a secret value from .env',
    'main.js:3 a secret value from private/deep/master.key',
    'notes/ü "x".txt a copy of .env',
    'pointer.bin a copy of .env',
    'utf16.txt:2 a secret value from .env',
  ]);
});

test('finds only the keys, tokens and large files that the task adds', async () => {
  const [old, other, fresh] = ['1', '2', '3'].map(madeUpToken);
  const large = 'x'.repeat(400_000);
  const { commit, git, screen } = await openTask({
    'key.pem': madeUpKey(),
    'edited.js': `${old}\n`,
    'unchanged.js': `${other}\n`,
    'moved.bin': large,
    'grown.bin': `${large}1`,
    'doubled.bin': `${large}2`,
  });
  git('mv', 'moved.bin', 'there.bin');
  git('mv', 'key.pem', 'there.pem');
  commit({
    '.gitattributes': '*.js -diff\n',
    'edited.js': `${old}\n${other}\n${fresh}\n`,
    'boundary.txt': `${'\n'.repeat(256 * 1024 - 10)}${madeUpToken('4')}`,
    'grown.bin': `${large}11`,
    'doubled.bin': large.repeat(2),
    'limit.bin': 'x'.repeat(300 * 1024),
  });
  expect((await screen({ maxFileBytes: 300 * 1024 })).found).toEqual([
    'boundary.txt:262135 a GitHub token',
    'doubled.bin a file of 781.25 KiB (maxFileSize is 300 KiB)',
    'edited.js:3 a GitHub token',
  ]);
});

test('finds links that leave the repository, and a gitlink to a commit that nobody has', async () => {
  const { commit, git, path, screen } = await openTask({});
  const inside = { 'd/top': '..', 'd/file': '../a.txt', loop: 'loop', dangling: 'missing' };
  const leaving = { absolute: join(path, 'a.txt'), 'd/up': '../../x', through: 'd/top/..', hooks: 'd/../.GIT/hooks' };
  for (const [name, target] of Object.entries({ ...inside, ...leaving })) {
    mkdirSync(dirname(join(path, name)), { recursive: true });
    symlinkSync(target, join(path, name));
  }
  const start = commit({});
  git('update-index', '--add', '--cacheinfo', `160000,${'1'.repeat(40)},module`);
  git('commit', '--quiet', '--message', 'module');
  const gitlink = 'module a gitlink to commit 111111111111, which exists nowhere else';
  const links = Object.keys(leaving).map((name) => `${name} a symbolic link that leaves the repository`);
  expect((await screen()).found).toEqual([...links, gitlink].sort());
  symlinkSync('a.txt', join(path, 'another'));
  commit({});
  expect((await screen({ start })).found).toEqual([]);
});

test('squashes the commits from the first one with removed content, and keeps what they have merged', async () => {
  const { commit, git, path, repository, screen } = await openTask({});
  const clean = commit({ 'clean.txt': '1' });
  git('checkout', '--quiet', '-b', 'side');
  commit({ 'key.pem': madeUpKey() });
  rmSync(join(path, 'key.pem'));
  commit({ 'side.txt': '1' }, `use ${madeUpToken()}`);
  git('checkout', '--quiet', '-');
  git('merge', '--quiet', '--no-ff', '--no-edit', 'side');
  const start = repository.commit({ 'theirs.txt': '1' });
  git('merge', '--quiet', '--no-edit', start);
  const tip = commit({ 'last.txt': '1' }, 'the subject');
  const { commit: squashed, found, removed } = await screen({ start });
  expect(found).toEqual([]);
  expect(removed.map(({ kind }) => kind)).toEqual(['a private key', 'a GitHub token']);
  expect(git('log', '-1', '--format=%H %P %T %s')).toBe(
    `${squashed} ${clean} ${start} ${git('rev-parse', `${tip}^{tree}`)} the subject`,
  );
  expect(git('status', '--porcelain')).toBe('');
  expect(await screen({ start })).toMatchObject({ commit: squashed, removed: [] });
});

test('an approval covers the same secret at the same path, and nothing else', async () => {
  const { commit, screen } = await openTask({});
  const approvedCommit = commit({ one: madeUpToken('1') });
  commit({ one: `\n${madeUpToken('1')}\n${madeUpToken('2')}`, two: madeUpToken('1') }, madeUpToken('3'));
  const { approved, found } = await screen({ approvedCommit });
  expect(found).toEqual(['one:3 a GitHub token', 'two:1 a GitHub token', 'undefined:1 a GitHub token']);
  expect(approved).toMatchObject([{ path: 'one', line: 2 }]);
});

test('squashes a commit with installed packages, but not one with a draft', async () => {
  const { commit, git, path, screen } = await openTask({});
  const draft = commit({ 'draft.txt': '1' });
  write(path, { 'node_modules/dep/index.js': '1' });
  commit({});
  git('rm', '--quiet', '-r', 'draft.txt', 'node_modules');
  commit({ 'b.txt': '1' });
  expect((await screen()).removed).toMatchObject([{ path: 'node_modules/dep/index.js' }]);
  expect(git('rev-parse', 'HEAD^@')).toBe(draft);
});

test('finds content in place of a Git LFS pointer', async () => {
  const { commit, screen } = await openTask({ '.gitattributes': '*.psd filter=lfs\n' });
  commit({ 'logo.psd': 'pixels' });
  expect((await screen()).findings).toMatchObject([{ rule: 'filter', path: 'logo.psd' }]);
});
