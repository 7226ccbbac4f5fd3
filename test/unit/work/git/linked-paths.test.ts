import { rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Checkout } from '#work/checks/test-results/checkout.ts';
import { runVerify } from '#work/checks/verify.ts';
import { textInWorktree } from '#work/git/versions.ts';
import { openWorktree } from '#work/worktree/open/worktree.ts';
import { startedRun, write } from '../../../support/worktree/repository.ts';

const TAP = '1..1\nok 1 - outside\n';

async function opened() {
  const { folder, place } = await startedRun({ 'out/report.tap': '1..0\n', 'own.txt': 'own' });
  write(folder, { 'outside/report.tap': TAP });
  const worktree = await openWorktree(place, 't');
  onTestFinished(() => worktree.release());
  return { outside: join(folder, 'outside'), worktree };
}

test('a file beyond a link out of the worktree is not read', async () => {
  const { outside, worktree } = await opened();
  rmSync(join(worktree.path, 'out'), { recursive: true });
  symlinkSync(outside, join(worktree.path, 'out'));
  symlinkSync('own.txt', join(worktree.path, 'inner'));
  expect(await textInWorktree(worktree, 'out/report.tap')).toBeUndefined();
  expect(await textInWorktree(worktree, 'own.txt')).toBe('own');
  const checkout = new Checkout(worktree.path);
  expect([checkout.read('out/report.tap'), checkout.read('inner')]).toEqual([undefined, 'own']);
});

test('a test report beyond a link is not a result of verify', async () => {
  const { outside, worktree } = await opened();
  const result = await runVerify(worktree, {
    command: `rm -r out; ln -s ${outside} out`,
    report: 'out/report.tap',
    environment: { PATH: process.env.PATH ?? '' },
    confinement: undefined,
    timeoutMs: 60_000,
    signal: new AbortController().signal,
  });
  expect(result.kind).toBe('failed');
  expect(result.tests).toBeUndefined();
});
