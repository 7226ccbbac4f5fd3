import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

test('the benchmark of a night lands a small backlog, and no tree is tested twice', async () => {
  const args = ['--import', 'tsx', 'bench/night.ts', '--scale', '0.002', '8'];
  const { stdout } = await promisify(execFile)(process.execPath, args);
  const rows = Object.fromEntries(stdout.split('\n').map((line) => line.trim().split(/ {2,}/)));
  expect(rows).toMatchObject({
    base: '1',
    'earlier tests': '1',
    proof: '1',
    other: '0',
    'of a tree tested before': '0',
  });
  expect(rows).toMatchObject({ 'calls: planner': '1', 'calls: coder': '4', 'calls: pass': '4', 'calls: divider': '4' });
});
