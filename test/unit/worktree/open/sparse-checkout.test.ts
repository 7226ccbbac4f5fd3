import { existsSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { checkRepository } from '../../../../src/worktree/open/check.ts';
import { makeClean } from '../../../../src/worktree/open/clean-checkout.ts';
import { openCheckout } from '../../../../src/worktree/open/merge-checkout.ts';
import { runSetup } from '../../../../src/worktree/steps/step.ts';
import { openWorktree } from '../../../../src/worktree/worktree.ts';
import { committed, read, startedRun, type TestRepository, write } from '../../../support/worktree/repository.ts';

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

test('a sparse partial clone announces the download of the other files', async () => {
  const repository = await startedRun(FILES);
  const { folder, git, top } = repository;
  const clone = join(folder, 'clone');
  runAll(repository, top, ['config uploadpack.allowFilter true', 'config uploadpack.allowAnySHA1InWant true']);
  git('clone', '--no-checkout', '--filter=blob:none', `file://${top}`, clone);
  write(clone, { '.git/info/sparse-checkout': '/lib/\n' });
  runAll(repository, clone, ['config core.sparseCheckout true', 'reset --hard']);
  const { base, notes, root } = await checkRepository(clone);
  expect(notes).toEqual([expect.stringContaining('Git downloads')]);
  const { path, release } = await openCheckout({ repository: clone, root, run: 'r1', head: base });
  release();
  expect(missingIn(path)).toEqual([]);
});
