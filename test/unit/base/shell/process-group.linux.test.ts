import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { killAfter } from '#base/shell/processes.ts';

// Only /proc tells such a process from a running one.
test('a group has ended when its parent never collects its only process', async () => {
  // The pipe closes when the child ends.
  const program = 'pipe R, W; $| = 1; $pid = fork; if (!$pid) { setpgrp; exit } close W; <R>; print $pid; sleep 1000';
  const parent = spawn('bash', ['-c', `exec perl -e '${program}'`], { stdio: ['ignore', 'pipe', 'inherit'] });
  onTestFinished(() => void parent.kill());
  const [line] = await once(parent.stdout, 'data');
  await killAfter(Number(String(line)), 1_000_000);
  expect(process.kill(Number(String(line)), 0)).toBe(true);
});
