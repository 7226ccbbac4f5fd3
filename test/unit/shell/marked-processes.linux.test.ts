import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, test } from 'vitest';
import { endMarked, endSession, recentSessions } from '../../../src/shell/processes.ts';
import { processesWith } from '../../support/processes.ts';
import { PATH, SETSID } from '../../support/shell/playground.ts';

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
