import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { killAfter, processStart } from '#base/shell/processes.ts';
import { processesWith } from '../../../support/processes.ts';
import { bash, hearing, numberIn, ownFolder, PATH, SETSID } from '../../../support/shell/playground.ts';

/** A mark in the environment that all processes of one run inherit. */
function marked() {
  const MARK = `mark-${randomUUID()}`;
  return { environment: { PATH, MARK }, alive: () => processesWith(MARK) };
}

/** Scripts that print `ready` once they have long-running children. */
const CHILDREN = [
  { why: 'children that handle SIGTERM by default', script: 'sleep 1000 & sleep 1000 & echo ready; wait' },
  { why: 'a child in the foreground', script: 'echo ready; sleep 1000' },
  { why: 'grandchildren', script: '(sleep 1000 & (sleep 1000 & wait) & wait) & echo ready; wait' },
  { why: 'a child that ignores SIGTERM', script: `(trap '' TERM; sleep 1000) & echo ready; wait` },
  {
    why: 'a script that ignores SIGTERM',
    script: `trap '' TERM; echo ready; while :; do sleep 1000; done`,
  },
  { why: 'a pipe', script: `echo ready; yes | sleep 1000` },
  { why: 'a stopped child', script: `sleep 1000 & kill -s STOP $!; echo ready; wait` },
  {
    why: 'children that keep starting children',
    script: `breed() { for _ in {1..5000}; do sleep 0.01 & done; sleep 1000; }; breed & echo ready; wait`,
  },
];

describe('the process group', () => {
  test.each(CHILDREN)('is killed after the timeout: $why', async ({ script }) => {
    const { environment, alive } = marked();
    const { end } = await bash(script, { environment, timeoutMs: 300 });
    expect(end).toEqual({ kind: 'timed-out' });
    expect(alive()).toEqual([]);
  });

  test.each(CHILDREN)('is killed when the task is cancelled: $why', async ({ script }) => {
    const controller = new AbortController();
    const { heard, onOutput } = hearing('ready');
    const { environment, alive } = marked();
    const running = bash(script, { environment, signal: controller.signal, onOutput });
    await heard;
    expect(alive().length).toBeGreaterThan(0);
    controller.abort();
    expect((await running).end).toEqual({ kind: 'cancelled' });
    expect(alive()).toEqual([]);
  });

  test.each([
    { why: 'children in the background', script: 'sleep 1000 & sleep 1000 & echo ready' },
    { why: 'a child that ignores SIGTERM', script: `(trap '' TERM; sleep 1000) & echo ready` },
    { why: 'a child that ignores SIGHUP', script: 'nohup sleep 1000 & echo ready' },
    { why: 'a disowned child', script: 'sleep 1000 & disown; echo ready' },
  ])('is killed when the script has ended: $why', async ({ script }) => {
    const { environment, alive } = marked();
    const { end } = await bash(script, { environment });
    expect(end).toEqual({ kind: 'exited', exitCode: 0 });
    expect(alive()).toEqual([]);
  });

  test('may clean up before it is killed', async () => {
    const cwd = ownFolder();
    const { heard, onOutput } = hearing('ready');
    const controller = new AbortController();
    // The script ends at once; its child needs a moment longer to clean up.
    const child = `trap 'touch cleaned; exit' TERM; echo ready; sleep 1000 & wait`;
    const running = bash(`bash -c '${child.replaceAll("'", `'\\''`)}' & wait`, {
      cwd,
      onOutput,
      signal: controller.signal,
    });
    await heard;
    controller.abort();
    expect((await running).end).toEqual({ kind: 'cancelled' });
    expect(existsSync(join(cwd, 'cleaned'))).toBe(true);
  });

  test('gets SIGTERM once only', async () => {
    const { heard, onOutput } = hearing('ready');
    const controller = new AbortController();
    const running = bash(`trap 'echo told' TERM; echo ready; sleep 1000 & wait || true; wait || true`, {
      onOutput,
      signal: controller.signal,
    });
    await heard;
    controller.abort();
    controller.abort();
    const { end, stdout } = await running;
    expect(end).toEqual({ kind: 'cancelled' });
    expect(stdout).toBe('ready\ntold\n');
  });
});

test('a group that has to be killed has ended when killAfter resolves', async () => {
  const script = 'for _ in 1 2 3 4 5 6 7 8; do sleep 1000 & pids="$pids $!"; done; echo $$ $pids; wait';
  const { pid = 0, stdout } = spawn('sh', ['-c', script], { detached: true, stdio: ['ignore', 'pipe', 'inherit'] });
  const [line] = await once(stdout, 'data');
  await killAfter(pid, 0);
  const members = String(line).trim().split(' ').map(Number);
  expect(members.filter((member) => processStart(member) !== undefined)).toEqual([]);
});

test('a timeout stays the reason when the script is also cancelled afterwards', async () => {
  const controller = new AbortController();
  const { heard, onOutput } = hearing('told');
  const running = bash(`trap 'echo told' TERM; sleep 1000 & wait || true; sleep 1000`, {
    onOutput,
    signal: controller.signal,
    timeoutMs: 500,
  });
  // The trap and the timeout race, but the timeout is what ended the script.
  await Promise.race([heard, running]);
  controller.abort();
  expect((await running).end).toEqual({ kind: 'timed-out' });
});

describe('a daemon that has left the process group', () => {
  /** A session of its own moves it out of reach; the test kills it. */
  const killLater = (output: string): void => {
    process.kill(numberIn(output, 'daemon'), 'SIGKILL');
  };

  test('that keeps the pipes open does not delay the end of the run', async () => {
    const { end, output } = await bash(
      `mkfifo up; ${SETSID} bash -c 'echo "daemon=$$" > up; exec sleep 1000' & cat up`,
      {
        cwd: ownFolder(),
      },
    );
    killLater(output);
    expect(end).toEqual({ kind: 'exited', exitCode: 0 });
  });

  test('that keeps printing does not delay the end of the run', async () => {
    const cwd = ownFolder();
    // `yes` ends when its pipe is closed. The daemon stays, so that its pid is valid until it is killed.
    const daemon = 'echo "daemon=$$" > up; yes || exec sleep 1000';
    const { end } = await bash(`mkfifo up; ${SETSID} bash -c '${daemon}' & cat up > daemon`, { cwd });
    killLater(readFileSync(join(cwd, 'daemon'), 'utf8'));
    expect(end).toEqual({ kind: 'exited', exitCode: 0 });
  });
});
