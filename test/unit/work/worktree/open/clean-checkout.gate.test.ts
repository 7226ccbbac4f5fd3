import { execFileSync } from 'node:child_process';
import { chmodSync, lstatSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { makeClean } from '#work/worktree/open/clean-checkout.ts';
import { openCheckout } from '#work/worktree/open/merge-checkout.ts';
import { MERGE_FOLDER, openFolder } from '#work/worktree/open/worktree.ts';
import { checkoutStateFile } from '#work/worktree/record/checkout-state.ts';
import { read, startedRun, write } from '../../../../support/worktree/repository.ts';

test('a clean checkout has nothing that git clean and git reset leave', async () => {
  const repository = await startedRun({ 'a.txt': 'a', '.gitignore': 'cache\n.env\n', '.worktreeinclude': '.env\n' });
  const { folder, git, place, top } = repository;
  const allow = ['-c', 'protocol.file.allow=always'];
  git('clone', '--quiet', '.', join(folder, 'library'));
  git(...allow, 'submodule', '--quiet', 'add', join(folder, 'library'), 'library');
  const commit = repository.commit({ '.env': 'mine' });
  const worktree = await openFolder(place, { name: MERGE_FOLDER, branch: undefined, signal: undefined });
  const { path } = worktree;
  const setup = () => repository.in(path, ...allow, 'submodule', '--quiet', 'update', '--init');
  await makeClean(worktree, commit);
  setup();
  repository.in(path, 'update-index', '--skip-worktree', 'a.txt');
  write(path, { 'a.txt': 'changed', '.env': 'changed', 'library/a.txt': 'changed', 'library/new': '', 'cache/x': '' });
  chmodSync(join(path, 'cache'), 0o555);

  await makeClean(worktree, commit);
  expect(readdirSync(path).sort()).toEqual(readdirSync(top).sort());
  expect([read(path, 'a.txt'), read(path, '.env')]).toEqual(['a', 'mine']);
  setup();
  expect(readdirSync(join(path, 'library')).sort()).toEqual(['.git', '.gitignore', '.worktreeinclude', 'a.txt']);
  expect(read(path, 'library/a.txt')).toBe('a');
  worktree.release();
});

const FILES = { top: 'top\n', 'a/one': '1\n', 'a/b/two': '2\n', 'c/three': '3\n', '.gitignore': 'cache\n' };

/** Each is committed on top of the one before. */
const COMMITS = [
  'echo changed >a/one; chmod +x c/three',
  'rm -r a/b top; echo file >a/b; mkdir top; echo 4 >top/four',
  'git mv c moved; git mv moved C; ln -s a link',
  'echo "* eol=crlf" >a/.gitattributes',
  'git rm -qr a',
];

/** What a test or an agent may do. `edit` keeps the size and the modification time. */
const DAMAGE = {
  'a disguised edit': 'edit a/one; git update-index --refresh',
  'bits in the index':
    'git update-index --assume-unchanged top; git update-index --skip-worktree a/one; edit top a/one',
  'staged files': 'echo new >a/new; git add a/new; git rm -q c/three',
  modes: 'chmod 600 a/one; chmod 700 c; chmod 500 .',
  'a hard link': 'ln a/one "$OUTSIDE/link$$"',
  'a link for a directory': 'mv a "$OUTSIDE/a$$" && ln -s "$OUTSIDE/a$$" a',
  'a nested repository': 'git init -q a/b',
  'odd files': String.raw`mkdir -p a/empty cache/x; chmod 0 cache; mkfifo c/fifo; touch a/$'\xff'`,
  'a deleted directory': 'rm -r a/b',
  'untracked attributes': 'echo "* eol=crlf" >.gitattributes; rm top; git checkout top',
  'its own settings': 'git config --worktree core.autocrlf true; rm top',
  'sparse patterns': 'git sparse-checkout set c',
  'a rebase in progress': 'git commit -qm x --allow-empty; git rebase --exec false HEAD~',
  'a killed git': 'cd "$(git rev-parse --git-dir)" && touch index.lock HEAD.lock && echo x >index',
};

function bash(cwd: string, script: string, variables: Record<string, string> = {}): void {
  const edit = 'edit() { for f; do cp -p $f "$OUTSIDE/time"; printf X 1<>$f; touch -r "$OUTSIDE/time" $f; done; }';
  execFileSync('bash', ['-c', `${edit}; ${script}; true`], {
    cwd,
    env: { ...process.env, ...variables },
    stdio: 'pipe',
  });
}

function describeTree(path: string, names = readdirSync(path).filter((name) => name !== '.git')): unknown {
  const entries = names.sort().map((name) => {
    const file = join(path, name);
    const stats = lstatSync(file);
    if (stats.isDirectory()) return [name, describeTree(file, readdirSync(file))];
    return [name, stats.mode, stats.nlink, stats.isFile() ? readFileSync(file, 'utf8') : readlinkSync(file)];
  });
  return [lstatSync(path).mode, entries];
}

async function usedCheckout(files: Record<string, string> = FILES) {
  const repository = await startedRun(files);
  const { folder, git, place } = repository;
  // With these, git itself overlooks most changes.
  git('config', 'core.trustctime', 'false');
  git('config', 'core.checkStat', 'minimal');
  git('config', 'extensions.worktreeConfig', 'true');
  const checkout = await openCheckout(place);
  onTestFinished(checkout.release);
  const stateIn = (path: string) => [
    describeTree(path),
    repository.in(path, 'ls-files', '-v', '--stage'),
    repository.in(path, 'status').replace(/^(?:HEAD detached|Not currently|You are in a sparse).*\n+/gm, ''),
  ];
  let count = 0;
  return {
    ...repository,
    commit: (changed: Record<string, string>) => repository.commit(changed),
    checkout,
    damage: (script: string) =>
      bash(checkout.path, script, { OUTSIDE: folder, STATE: checkoutStateFile(checkout.record) }),
    async expectFreshAt(commit: string, why?: string) {
      const fresh = join(folder, `fresh${count++}`);
      git('worktree', 'add', '--quiet', '--detach', fresh, commit);
      await makeClean(checkout, commit);
      expect(stateIn(checkout.path), why).toEqual(stateIn(fresh));
    },
  };
}

test('only the files that differ are written', async () => {
  const { checkout, commit, expectFreshAt } = await usedCheckout();
  const times = () => ['top', 'a/b/two', 'c/three'].map((file) => lstatSync(join(checkout.path, file)).ctimeMs);
  const before = times();
  await expectFreshAt(commit({ 'a/one': 'second' }));
  await expectFreshAt(commit({ 'a/one': 'third' }));
  expect(times()).toEqual(before);
});

test('Rust sources are newer than any earlier build', async () => {
  const { checkout } = await usedCheckout({ 'lib.rs': '' });
  const modifiedAt = () => lstatSync(join(checkout.path, 'lib.rs')).mtimeMs;
  const before = modifiedAt();
  await makeClean(checkout, 'main');
  expect(modifiedAt()).toBeGreaterThan(before);
});

test('no kind of damage survives', async () => {
  const { damage, expectFreshAt } = await usedCheckout();
  for (const [why, script] of Object.entries({ ...DAMAGE, 'a damaged record': 'echo x >"$STATE"; edit top' })) {
    damage(script);
    await expectFreshAt('main', why);
  }
});

test('after any damage, a move to any commit equals a new checkout', async () => {
  const { damage, expectFreshAt, git, top } = await usedCheckout();
  for (const script of COMMITS) {
    bash(top, `${script}; git add --all`);
    git('commit', '--quiet', '-m', 'change');
    await expectFreshAt('main', script);
  }
  const moves = fc.property(
    fc.shuffledSubarray(Object.values(DAMAGE), { maxLength: 4 }),
    fc.nat(COMMITS.length),
    async (scripts, age) => {
      for (const script of scripts) damage(script);
      await expectFreshAt(`main~${age}`);
    },
  );
  await fc.assert(moves, { numRuns: 10, endOnFailure: true });
});

test('unchanged files follow changed settings, attributes and filters', async () => {
  const { expectFreshAt, top } = await usedCheckout({ ...FILES, 'c/.gitattributes': 'three filter=case\n' });
  for (const script of [
    `echo x >~/key; git config filter.case.smudge 'cat - ~/key'; git config filter.case.clean 'head -n 1'`,
    'echo y >~/key',
    'git config core.autocrlf true',
    'mkdir -p .git/info; echo "top -text" >.git/info/attributes',
    'git config core.ignoreStat true; git config core.splitIndex true',
    'echo z >~/key',
  ]) {
    bash(top, script);
    await expectFreshAt('main', script);
  }
});

test('the state from before an interrupted move still gives the right files', async () => {
  const { commit, damage, expectFreshAt } = await usedCheckout();
  damage('cp "$STATE" "$OUTSIDE/state"');
  await expectFreshAt(commit({ 'a/one': '9\n', 'a/new': '' }));
  damage('cp "$OUTSIDE/state" "$STATE"');
  await expectFreshAt('main~');
});

test("a checkout whose .git leads to the user's is not cleaned", async () => {
  const { checkout, git, top } = await usedCheckout();
  write(checkout.path, { '.git': `gitdir: ${top}/.git\n` });
  await expect(makeClean(checkout, 'main')).rejects.toThrow('is no longer a worktree');
  expect(git('symbolic-ref', 'HEAD')).toBe('refs/heads/main');
});
