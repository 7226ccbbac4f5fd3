import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { RunPlace } from '#work/git/place.ts';
import { cleanWorktrees } from '#work/worktree/cleanup/clean-up.ts';
import { listWorktrees } from '#work/worktree/cleanup/inventory.ts';
import { closeWorktree } from '#work/worktree/cleanup/remove-worktree.ts';
import { openCheckout } from '#work/worktree/open/merge-checkout.ts';
import { openWorktree } from '#work/worktree/open/worktree.ts';
import { trimSetAside } from '#work/worktree/setup/store.ts';
import { prepareSpare } from '#work/worktree/spares/create.ts';
import { countSpares, removeSpares } from '#work/worktree/spares/pool.ts';
import { runSetup } from '#work/worktree/steps/step.ts';
import { PATH } from '../../../../support/shell/playground.ts';
import { finish, read, startedRun, write } from '../../../../support/worktree/repository.ts';

const FILES = { 'src/same.txt': 'same', 'a.txt': 'a', '.gitignore': 'build\n' };
const ONE = { limit: 1 };

function sparesOf({ root, run }: RunPlace): readonly string[] {
  const names = existsSync(join(root, run)) ? readdirSync(join(root, run)) : [];
  return names.filter((name) => name.includes('=')).map((name) => join(root, run, name));
}

/** Differs for a file that was written again. */
function identityIn(checkout = ''): string {
  const { ctimeNs, ino } = statSync(join(checkout, 'src/same.txt'), { bigint: true });
  return `${ino} ${ctimeNs}`;
}

test('the next task gets the unchanged files of a merged one, and nothing else of it', async () => {
  const repository = await startedRun(FILES);
  const { place, top } = repository;
  const first = await finish(place, 'first', { 'b.txt': 'b' });
  const identity = identityIn(first.path);
  repository.in(first.path, 'update-index', '--assume-unchanged', 'a.txt');
  repository.in(first.path, 'update-ref', 'refs/worktree/mark', 'HEAD');
  write(first.path, { 'a.txt': 'hidden', 'build/notes': 'notes' });
  expect(await closeWorktree(first, { spare: ONE })).toBeUndefined();
  expect(read(top, '.git/raft-manager/archive/r1/first/build/notes')).toBe('notes');
  expect(repository.git('worktree', 'list')).not.toMatch(/first|spare=/);
  expect(await listWorktrees(top)).toMatchObject([{ task: 'first', path: null }, { task: null }]);

  const next = await openWorktree(place, 'next');
  expect(next).toMatchObject({ path: join(place.root, 'r1/next'), isNew: true });
  expect(identityIn(next.path)).toBe(identity);
  expect([read(next.path, 'a.txt'), read(next.path, 'b.txt')]).toEqual(['a', 'b']);
  expect(repository.in(next.path, 'status', '--short', '--branch', '--ignored')).toBe('## raft/r1/task/next');
  expect(repository.in(next.path, 'for-each-ref', 'refs/worktree')).toBe('');
  expect(sparesOf(place)).toEqual([]);
});

test.each([
  { why: 'works in it', script: 'cd src' },
  { why: 'has one of its files open', script: 'exec 3>>a.txt; cd /' },
])('a directory is deleted instead if a process $why', async ({ script }) => {
  const { place } = await startedRun(FILES);
  const first = await openWorktree(place, 'first');
  const shell = spawn('bash', ['-c', `${script}; echo; read`], { cwd: first.path });
  onTestFinished(() => void shell.kill());
  await once(shell.stdout, 'data');
  await closeWorktree(first, { spare: ONE });
  expect(existsSync(place.root)).toBe(false);
});

test.each([
  { checkout: 'complete', command: ['status'] },
  { checkout: 'sparse', command: ['sparse-checkout', 'init', '--cone'] },
])('a spare prepared beside a $checkout checkout goes to a task, never to verify', async ({ command }) => {
  const repository = await startedRun(FILES);
  const { place } = repository;
  repository.git(...command);
  expect(await prepareSpare(await openWorktree(place, 'first'), ONE)).toBe(true);
  const identity = identityIn(sparesOf(place)[0]);
  expect(identityIn((await openCheckout(place)).path)).not.toBe(identity);
  const next = await openWorktree({ ...place, head: repository.commit({ 'a.txt': 'later' }) }, 'next');
  expect([identityIn(next.path), read(next.path, 'a.txt')]).toEqual([identity, 'later']);
});

test('concurrent workers keep to the limit, and cleaning leaves nothing', async () => {
  const { place, top } = await startedRun(FILES);
  const first = await openWorktree(place, 'first');
  await Promise.all([1, 2, 3].map(() => prepareSpare(first, { limit: 2 })));
  await closeWorktree(first, { spare: { limit: 2 } });
  expect(sparesOf(place)).toHaveLength(2);
  await removeSpares(place, { keep: 1 });
  expect(sparesOf(place)).toHaveLength(1);
  expect(await cleanWorktrees(top)).toMatchObject({ kept: [], keptRuns: [] });
  expect(existsSync(place.root)).toBe(false);
  expect(readdirSync(join(top, '.git/raft-manager/spares'))).toEqual([]);
});

test.each(['.', 'src'])('a task gets all files after "%s" of a spare was deleted', async (path) => {
  const { place } = await startedRun(FILES);
  expect(await prepareSpare(await openWorktree(place, 'first'), ONE)).toBe(true);
  for (const spare of sparesOf(place)) rmSync(join(spare, path), { recursive: true });
  expect(read((await openWorktree(place, 'next')).path, 'src/same.txt')).toBe('same');
  expect(countSpares(place)).toBe(0);
});

test('what a process leaves when it is killed during a preparation is neither used nor taken for work', async () => {
  const repository = await startedRun({ ...FILES, '.gitattributes': 'same.txt filter=kill\n' });
  const { place, top } = repository;
  const first = await openWorktree(place, 'first');
  const source = new URL('../../../../../src/work/worktree/spares/create.ts', import.meta.url);
  const script = `const { prepareSpare } = await import('${source}');
    process.stdin.once('data', () => prepareSpare(${JSON.stringify(first)}, { limit: 1 }));`;
  const worker = spawn(process.execPath, ['--import', 'tsx', '--input-type=module', '--eval', script]);
  repository.git('config', 'filter.kill.smudge', `kill -9 ${worker.pid} $PPID`);
  worker.stdin.end('\n');
  expect(await once(worker, 'exit')).toEqual([null, 'SIGKILL']);
  repository.git('config', '--remove-section', 'filter.kill');

  const next = await openWorktree(place, 'next');
  expect(read(next.path, 'src/same.txt')).toBe('same');
  expect(sparesOf(place)).toHaveLength(1);
  for (const worktree of [first, next]) worktree.release();
  expect(await cleanWorktrees(top)).toMatchObject({ kept: [], archived: [] });
  expect(existsSync(place.root)).toBe(false);
});

test('the output of setup is copied ahead from the store, renamed into the next task, and trimmed', async () => {
  const { place } = await startedRun(FILES);
  const step = {
    command: 'mkdir build; cp -R src build',
    inputs: ['src'],
    environment: { PATH },
    confinement: undefined,
    timeoutMs: 60_000,
    signal: new AbortController().signal,
  };
  const first = await openWorktree(place, 'first');
  await runSetup(first, step);
  write(first.path, { 'build/src/same.txt': 'edited' });
  for (const limit of [1, 2]) await prepareSpare(first, { limit });
  expect(await trimSetAside(first, 9)).toBe(2);
  expect(await trimSetAside(first, 1)).toBe(1);
  const next = await openWorktree(place, 'next');
  expect(await runSetup(next, step)).toMatchObject({ isReused: true });
  expect(read(next.path, 'build/src/same.txt')).toBe('same');
  expect(await trimSetAside(first, 9)).toBe(0);
});
