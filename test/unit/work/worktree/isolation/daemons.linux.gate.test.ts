import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { endMarked, processStart } from '#base/shell/processes.ts';
import { checkSetup } from '#work/merge-queue/check.ts';
import { checkClean } from '#work/merge-queue/clean-check.ts';
import { cleanWorktrees } from '#work/worktree/cleanup/clean-up.ts';
import { closeWorktree } from '#work/worktree/cleanup/remove-worktree.ts';
import { endDaemons } from '#work/worktree/isolation/daemons.ts';
import { makeClean } from '#work/worktree/open/clean-checkout.ts';
import { openCheckout } from '#work/worktree/open/merge-checkout.ts';
import { ownFolder, PATH } from '../../../../support/shell/playground.ts';
import { preparedTask } from '../../../../support/worktree/prepared.ts';
import { write } from '../../../../support/worktree/repository.ts';

/** Prints the answer of the server whose port is in the file `$SHARED/NAME`, and starts one as a daemon if there is none. */
const ASK = `const fs = require('fs'), net = require('net'), { SHARED } = process.env, file = SHARED + '/' + process.argv[2];
const ask = () => net.connect(fs.readFileSync(file, 'utf8'), '127.0.0.1').on('error', start).pipe(process.stdout);
function start() {
  const child = require('child_process').fork(__filename, process.argv.slice(2), { detached: true, stdio: 'ignore' });
  fs.appendFileSync(SHARED + '/pids', child.pid + ' ');
  child.on('message', (port) => { fs.writeFileSync(file, String(port)); child.disconnect(); child.unref(); ask(); });
}
if (process.send) {
  const code = fs.readFileSync('code');
  net.createServer((socket) => socket.end(code)).listen(0, '127.0.0.1', function () { process.send(this.address().port); });
  setTimeout(process.exit, 120000);
} else if (fs.existsSync(file)) ask();
else start();`;
const FIXED_PORT = 'node ask.cjs fixed';
const SLOT_PORT = 'node ask.cjs $RAFT_SLOT';

const openTask = preparedTask({ 'ask.cjs': ASK, code: 'committed' });

async function setUp() {
  const { repository, worktree } = await openTask();
  const SHARED = ownFolder();
  onTestFinished(() => endMarked({ SHARED }));
  const { signal } = new AbortController();
  const options = { confinement: undefined, environment: { PATH, SHARED }, onOutput: () => undefined, signal };
  write(worktree.path, { code: 'edited' });
  return {
    worktree,
    prepare: async (command: string) => expect(await checkSetup(worktree, command, options)).toBeUndefined(),
    check: async (verify: string, setup?: string) => {
      const checkout = await openCheckout(worktree.place);
      const commit = repository.git('rev-parse', 'main');
      return checkClean(checkout, { ...options, commit, jobs: 1, setup, verify }).finally(checkout.release);
    },
    /** Whether each daemon is running, in the order of their starts. */
    running: () =>
      readFileSync(join(SHARED, 'pids'), 'utf8')
        .trim()
        .split(' ')
        .map((pid) => processStart(Number(pid)) !== undefined),
  };
}

type Task = Awaited<ReturnType<typeof setUp>>;

describe('daemons', () => {
  test.each([0, 1])('of a verify that exits with %i end with it', async (exitCode) => {
    const { check, running } = await setUp();
    await check(`${FIXED_PORT}; exit ${exitCode}`);
    expect(running()).toEqual([false]);
  });

  test.each([
    { why: 'a fixed port ends', command: FIXED_PORT, after: [false, false] },
    { why: 'its own port keeps running', command: SLOT_PORT, after: [true, false] },
  ])("of a working task do not answer a clean checkout's tests: one with $why", async ({ after, command }) => {
    const { check, prepare, running } = await setUp();
    await prepare(command);
    expect(await check(command, command)).toEqual({
      kind: 'passed',
      durationMs: expect.any(Number),
      output: 'committed',
    });
    expect(running()).toEqual(after);
  });

  test('are started again by setup only if they have ended', async () => {
    const { prepare, running, worktree } = await setUp();
    await prepare(FIXED_PORT);
    await prepare(FIXED_PORT);
    await endDaemons(worktree);
    await prepare(FIXED_PORT);
    expect(running()).toEqual([false, true]);
  });

  test.each<{ why: string; act(task: Task): Promise<unknown> }>([
    { why: 'it is removed', act: ({ worktree }) => closeWorktree(worktree, { force: true }) },
    { why: 'it moves to another commit', act: ({ worktree }) => makeClean(worktree, 'main') },
    { why: 'a clean-up keeps it', act: ({ worktree }) => cleanWorktrees(worktree.place.repository) },
    { why: 'another one is verified', act: ({ check }) => check('true') },
  ])("of an abandoned checkout end, unlike the user's processes there, when $why", async ({ act }) => {
    const task = await setUp();
    const editor = spawn('cat', { cwd: task.worktree.path });
    onTestFinished(() => void editor.kill());
    await task.prepare(FIXED_PORT);
    task.worktree.release();
    await act(task);
    expect(task.running()).toEqual([false]);
    expect(processStart(editor.pid ?? 0)).toBeDefined();
  });

  test('of Gradle are spared', async () => {
    const { check, running } = await setUp();
    const asJava = `--import 'data:text/javascript,process.execPath="./java"'`;
    await check(
      `ln -s '${process.execPath}' java; node ${asJava} ask.cjs org.gradle.launcher.daemon.bootstrap.GradleDaemon`,
    );
    expect(running()).toEqual([true]);
  });
});
