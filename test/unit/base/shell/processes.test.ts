import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { listFromProc, listFromPs, processesWith } from '../../../support/processes.ts';

const MARK = `mark-${process.pid}`;
// The second shell does not have the mark: only its parent tells whose it is.
const parent = spawn('bash', ['-c', 'env -i bash -c "echo \\$\\$; read -r _"; true'], {
  env: { PATH: process.env.PATH, MARK },
  stdio: ['pipe', 'pipe', 'inherit'],
});
let child = 0;

beforeAll(async () => {
  const [line] = await once(parent.stdout, 'data');
  child = Number(String(line));
});

afterAll(() => {
  parent.stdin.end();
});

test.each([
  { source: 'ps', list: listFromPs },
  ...(existsSync('/proc/self') ? [{ source: '/proc', list: listFromProc }] : []),
])('$source lists a process by its environment, with what it has started', ({ list }) => {
  expect(processesWith(MARK, list).sort()).toEqual([parent.pid, child].sort());
});
