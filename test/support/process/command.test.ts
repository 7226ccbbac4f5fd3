import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as nextTimers } from 'node:timers/promises';
import { afterAll, describe, expect, onTestFailed, test } from 'vitest';
import { type Command, watchProcess } from './command.ts';
import { eventually } from './harness.ts';

/** A shell that runs `script` when its input ends, which is after its output has arrived. */
async function startShell(script: string) {
  const child = spawn('sh', ['-c', `trap '' INT; echo no space | tr a-z A-Z >&2; read -r _; ${script}`]);
  const command = watchProcess(child, 0);
  await once(child.stderr, 'data');
  return { child, command };
}

describe.each([
  { why: 'eventually', wait: () => eventually('a file', () => false), shown: /still waiting for: a file/ },
  { why: 'any promise', wait: () => new Promise(() => undefined), shown: /repeat with/ },
])('a test that waits for $why', ({ shown, wait }) => {
  let message: string | undefined;

  test.fails('fails with the output of a process that has failed', async () => {
    onTestFailed(({ task }) => {
      message = task.result?.errors?.[0]?.message;
    });
    (await startShell('exit 7')).child.stdin.end();
    await wait();
  });

  afterAll(() => {
    expect(message).toMatch(/failed with exit code 7\n.*--- stderr\nNO SPACE\n/s);
    expect(message).toMatch(shown);
  });
});

test.each([
  { why: 'succeeds', script: 'exit 0' },
  { why: 'is killed', script: 'kill -KILL $$' },
  { why: 'fails, if it has asked for the exit code', script: 'exit 1', handle: ({ ended }: Command) => ended },
  { why: 'fails, if it has sent a signal', script: 'exit 1', handle: ({ signal }: Command) => signal('SIGINT') },
])('a test continues after a process $why', async ({ handle, script }) => {
  const { child, command } = await startShell(script);
  void handle?.(command);
  child.stdin.end();
  await once(child, 'close');
  await nextTimers(0);
});
