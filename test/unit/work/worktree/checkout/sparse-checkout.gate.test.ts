import { existsSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { detectCommands } from '#runs/config/detect/commands.ts';
import { screenCommit } from '#work/checks/held/screen.ts';
import { findWeakenedChecks } from '#work/checks/weakened/find.ts';
import { Objects } from '#work/git/objects.ts';
import { editTree } from '#work/git/versions.ts';
import { checkRepository } from '#work/worktree/checkout/check.ts';
import { readDiffstat } from '#work/worktree/diff/diffstat.ts';
import { checkDirectory } from '#work/worktree/files/directory.ts';
import { makeClean } from '#work/worktree/open/clean-checkout.ts';
import { openCheckout } from '#work/worktree/open/merge-checkout.ts';
import { openWorktree } from '#work/worktree/open/worktree.ts';
import { readResultTip } from '#work/worktree/result/result-branch.ts';
import { runSetup } from '#work/worktree/steps/step.ts';
import { committed, finish, read, startedRun, TestRepository, write } from '../../../../support/worktree/repository.ts';

const FILES = { readme: '', 'lib/a': 'a', 'lib/b': 'b', 'shop/c': 'c', 'shop/ü d': 'd', 'web/e': 'e' };
const CONE = ['sparse-checkout init --cone', 'sparse-checkout set lib'];
const MODES = [
  { why: 'cone mode', commands: CONE },
  { why: 'a sparse index', commands: ['config index.sparse true', ...CONE] },
  { why: 'patterns', commands: ['sparse-checkout init --no-cone', 'sparse-checkout set /lib/'] },
];

function runAll(repository: TestRepository, path: string, commands: readonly string[]): void {
  // Git 2.25 does not create it in a linked worktree.
  mkdirSync(join(repository.in(path, 'rev-parse', '--absolute-git-dir'), 'info'), { recursive: true });
  for (const command of commands) repository.in(path, ...command.split(' '));
}

const missingIn = (path: string) => Object.keys(FILES).filter((file) => !existsSync(join(path, file)));

test.each([...MODES, { why: 'a shared setting', commands: ['config core.sparseCheckout true', 'read-tree -mu HEAD'] }])(
  "with $why, worktrees have all files and the user's checkout stays sparse",
  async ({ commands }) => {
    const repository = await startedRun(FILES);
    const { git, place, top } = repository;
    const earlier = await openCheckout(place);
    write(top, { '.git/info/sparse-checkout': '/lib/\n' });
    runAll(repository, top, commands);
    const settings = () => [git('config', '--list'), read(top, '.git/info/sparse-checkout'), git('ls-files', '-t')];
    const before = settings();
    expect((await checkRepository(top)).notes).toEqual([expect.stringMatching(/sparse.*all files of the repository$/)]);
    await makeClean(earlier, git('rev-parse', 'HEAD'));
    for (const { path, release } of [earlier, await openCheckout(place), await openWorktree(place, 't')]) {
      release();
      expect(missingIn(path)).toEqual([]);
    }
    expect(missingIn(top)).toContain('shop/c');
    expect(settings()).toEqual(before);
  },
);

test.each(MODES)(
  'an agent that narrows its worktree with $why loses no change and deletes no file',
  async ({ commands }) => {
    const repository = await startedRun(FILES);
    const worktree = await openWorktree(repository.place, 't');
    runAll(repository, worktree.path, commands);
    write(worktree.path, { 'shop/c': 'changed', 'shop/new': 'new' });
    rmSync(join(worktree.path, 'lib/b'));
    const commit = await committed(worktree);
    worktree.release();
    expect(repository.git('diff', '--name-status', 'main', commit)).toBe('D\tlib/b\nM\tshop/c\nA\tshop/new');
    expect(missingIn(worktree.path)).toEqual(['lib/b']);
  },
);

test('checkouts that a command has narrowed have all files at their next use', async () => {
  const repository = await startedRun(FILES);
  const { git, place } = repository;
  const [checkout, worktree] = [await openCheckout(place), await openWorktree(place, 't')];
  for (const { path } of [checkout, worktree]) runAll(repository, path, CONE);
  await makeClean(checkout, git('rev-parse', 'HEAD'));
  checkout.release();
  worktree.release();
  (await openWorktree(place, 't')).release();
  expect([checkout.path, worktree.path].flatMap(missingIn)).toEqual([]);
});

test('a setup that narrows the checkout hides nothing from verify', async () => {
  const checkout = await openCheckout((await startedRun(FILES)).place);
  const command = ['mkdir -p "$(git rev-parse --git-dir)/info"', ...CONE].join(' && git ');
  const environment = { PATH: process.env.PATH ?? '' };
  const result = await runSetup(checkout, {
    command,
    environment,
    confinement: undefined,
    timeoutMs: 60_000,
    signal: new AbortController().signal,
  });
  checkout.release();
  expect(result.kind, result.output).toBe('passed');
  expect(missingIn(checkout.path)).toEqual([]);
});

const OUTSIDE = ['shop/c', 'shop/ü d', 'web/e'];

/** A blobless clone that has only `lib` and the files at the top. */
async function partialClone() {
  const origin = TestRepository.withFiles({
    ...FILES,
    'package.json': '{"workspaces": ["web"]}',
    'web/package.json': '{}',
    'web/.gitattributes': '* text\n',
    '[id] */f': 'f',
    'lib/a.test.js': "test('a', () => {});\n",
    'shop/test/c.test.js': "test('c', () => {});\n",
  });
  const clone = join(origin.folder, 'clone');
  runAll(origin, origin.top, ['config uploadpack.allowFilter true', 'config uploadpack.allowAnySHA1InWant true']);
  origin.git('clone', '--no-checkout', '--filter=blob:none', `file://${origin.top}`, clone);
  write(clone, { '.git/info/sparse-checkout': '/*\n!/*/\n/lib/\n' });
  runAll(origin, clone, ['config core.sparseCheckout true', 'reset --hard']);
  const git = (...args: readonly string[]) => origin.in(clone, ...args);
  const place = { ...origin.place, repository: clone };
  await readResultTip(place, { base: git('rev-parse', 'HEAD') });
  const absent = () => git('rev-list', '--objects', '--missing=print', 'main').match(/^\?/gm)?.length;
  return { absent, clone, git, origin, place };
}

test('work inside a sparse partial clone is checked and merged without a download', async () => {
  const { absent, clone, git, place } = await partialClone();
  expect((await checkRepository(clone)).notes).toEqual([expect.stringContaining('verify runs no tests outside')]);
  expect((await checkDirectory(place, { commit: 'main', directory: 'web' }))?.cause).toContain('sparse-checkout add');
  await detectCommands(clone);
  (await openWorktree(place, 'second')).release();
  (await finish(place, 'first', { 'lib/a': 'changed' })).release();
  const worktree = await finish(place, 'second', { 'new/file': 'new' });
  const commit = git('rev-parse', worktree.branch);
  await findWeakenedChecks(worktree, { commit, spec: { verify: 'npm test --workspaces' } });
  await editTree(worktree, commit, new Map([['lib/b', undefined]]));
  await new Objects(place, undefined).occurring(['secret'], [commit]);
  worktree.release();
  expect(git('diff-tree', '-r', '--name-only', 'main', 'raft/r1/result')).toBe('lib/a\nnew/file');
  expect(absent()).toBe(7);
});

test('a change outside a sparse partial clone is committed, and verified with its whole directory', async () => {
  const { git, place } = await partialClone();
  const worktree = await openWorktree(place, 't');
  expect(missingIn(worktree.path)).toEqual(OUTSIDE);
  write(worktree.path, { 'shop/test/c.test.js': '', 'shop/new': 'new' });
  const commit = await committed(worktree);
  expect(git('diff', '--name-status', 'main', commit)).toBe('A\tshop/new\nM\tshop/test/c.test.js');
  const findings = await findWeakenedChecks(worktree, { commit, spec: { verify: 'node --test' } });
  expect(findings).toMatchObject([{ about: 'tests' }]);
  const checkout = await openCheckout(place);
  await makeClean(checkout, commit);
  for (const { release } of [checkout, worktree]) release();
  expect(missingIn(checkout.path)).toEqual(['web/e']);
});

test('a pushed branch that a task has merged is verified with the directories that it changes', async () => {
  const { git, origin, place } = await partialClone();
  origin.git('checkout', '--quiet', '-b', 'feature');
  const feature = origin.commit({ 'shop/c': 'broken' });
  origin.git('checkout', '--quiet', 'main');
  git('fetch', '--quiet');
  const checkout = await openCheckout(place);
  await makeClean(checkout, git('commit-tree', '-m', 'task', '-p', 'main', '-p', feature, `${feature}^{tree}`));
  expect(missingIn(checkout.path)).toEqual(['web/e']);
  // As the base of a run, it is not the work of a task.
  await makeClean(checkout, git('commit-tree', '-m', 'task', '-p', feature, `${feature}^{tree}`));
  checkout.release();
  expect(missingIn(checkout.path)).toEqual(OUTSIDE);
});

test('the tests of a directory that a task brings into a sparse partial clone do not make up for removed ones', async () => {
  const worktree = await openWorktree((await partialClone()).place, 't');
  write(worktree.path, { 'lib/a.test.js': '', 'shop/new': 'new' });
  const commit = await committed(worktree);
  const findings = await findWeakenedChecks(worktree, { commit, spec: { verify: 'node --test' } });
  worktree.release();
  expect(findings).toMatchObject([{ about: 'tests' }]);
});

test('the files that a merged base has outside a sparse partial clone are not downloaded', async () => {
  const { absent, git, origin, place } = await partialClone();
  const [start, base] = [git('rev-parse', 'main'), origin.commit({ 'web/new': 'new' })];
  git('pull', '--quiet', '--ff-only');
  // Git 2.25 downloads changed files even to list their names.
  git('diff-tree', '-r', '--name-only', start, base);
  const before = absent();
  const worktree = await openWorktree(place, 't');
  await screenCommit(worktree, { base, commit: base, start });
  await readDiffstat(place, { commit: base, start });
  worktree.release();
  expect(absent()).toBe(before);
});

test('a worktree that git has forgotten does not delete the files that a partial clone lacks', async () => {
  const { clone, git, place } = await partialClone();
  (await openWorktree(place, 't')).release();
  rmSync(join(clone, '.git/worktrees'), { recursive: true });
  (await finish(place, 't', { 'web/e': 'changed' })).release();
  expect(git('diff-tree', '-r', '--name-only', 'main', 'raft/r1/result')).toBe('web/e');
});

test('a file that cannot be downloaded is not taken for empty', async () => {
  const { git, origin, place } = await partialClone();
  git('remote', 'set-url', 'origin', join(origin.folder, 'absent'));
  for (const id of [origin.git('rev-parse', 'main:web/e'), '1'.repeat(40)])
    await expect(new Objects(place, undefined).sizes([id])).rejects.toThrow(/remote/);
});
