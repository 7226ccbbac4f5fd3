import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { endMarked, endSession, findMarked, recentSessions, signalGroup } from '#base/shell/processes.ts';
import { processesWith } from '../../../support/processes.ts';
import { PATH, SETSID } from '../../../support/shell/playground.ts';

/** Starts a script whose processes have the variable; resolves when it has printed a line. */
async function begin(script: string, mark: Readonly<Record<string, string>>): Promise<void> {
  const child = spawn('sh', ['-c', script], { env: { PATH, ...mark }, stdio: ['pipe', 'pipe', 'ignore'] });
  await once(child.stdout, 'data');
}

test('ends what a client has left in other sessions, even if it ignores SIGTERM, and no other process', async () => {
  const [ours, theirs] = [`mark-${process.pid}-1`, `mark-${process.pid}-12`];
  const deaf = `${SETSID} sh -c "trap '' TERM; echo up; while :; do sleep 1000; done" &`;
  await begin(deaf, { WORK: ours });
  // It starts no child, so that all listings have the same processes of it.
  await begin('echo up; read -r _', { WORK: theirs });
  // A longer value that begins alike is another one.
  expect(processesWith(`${ours}`).length).toBeGreaterThan(processesWith(theirs).length);
  await endMarked({ WORK: ours });
  expect(processesWith(`${ours}`)).toEqual(processesWith(theirs));
  expect(processesWith(theirs).length).toBeGreaterThan(0);
  await endMarked({ WORK: theirs });
  expect(processesWith(theirs)).toEqual([]);
});

test.each([
  { why: 'has no environment during execve(2)', next: 'exec sh -c "$STEP"' },
  { why: 'forks after the listing of processes, and exits', next: 'sh -c "$STEP" &' },
])('finds a daemon that is still starting: it $why', async ({ next }) => {
  const STEP = `[ "$LEFT" = 0 ] && exec sleep 1000; [ "$LEFT" = 6 ] && echo up; LEFT=$((LEFT - 1)); ${next}`;
  for (let round = 0; round < 20; round += 1) {
    const mark = { WORK: `starting-${process.pid}-${round}` };
    const { pid, stdout } = spawn('sh', ['-c', STEP], { env: { PATH, STEP, LEFT: '6', ...mark }, detached: true });
    onTestFinished(() => void (pid !== undefined && signalGroup(pid, 'SIGKILL')));
    await once(stdout, 'data');
    expect(await findMarked(mark)).not.toEqual([]);
    await endMarked(mark);
    expect(await findMarked(mark)).toEqual([]);
  }
});

test('finds the leaders of recently started sessions by a mark, which need not be ASCII', async () => {
  const mark = { WORK: `mark-${process.pid}-ü` };
  const script = 'echo $$; sleep 1000 & wait';
  const { pid = 0, stdout } = spawn('sh', ['-c', script], { env: { PATH, ...mark }, detached: true });
  await once(stdout, 'data');
  expect(await recentSessions(mark, 60_000)).toEqual([pid]);
  expect(await recentSessions(mark, -60_000)).toEqual([]);
  expect(await recentSessions({ ...mark, MORE: 'no' }, 60_000)).toEqual([]);
  await endSession(pid, 60_000);
  expect(await recentSessions(mark, 60_000)).toEqual([]);
});
