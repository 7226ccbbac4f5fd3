import { join } from 'node:path';
import { expect, test } from 'vitest';
import { WAITING_FOR_TURN } from '#base/errors/reasons.ts';
import { workPhaseOf } from '#domain/task/task.ts';
import { takeVerifySeat } from '#work/checks/verify-seat.ts';
import { read, write } from '../../../support/worktree/repository.ts';
import { type Script, WorktreeSwarm } from './worktree-swarm.ts';

test('a task and a batch say that they wait for their turn, and the batch goes first', async () => {
  const verify = 'if [ -e b.txt ]; then printf b; else printf a; fi >> "$HOME/runs"';
  const swarm = new WorktreeSwarm({ files: { 'a.golden': '1' }, verify, agents: 2 });
  const { machine } = swarm.log;
  const waitOf = (id: string) => {
    const task = machine.tasks.get(id);
    return task?.reason === WAITING_FOR_TURN ? workPhaseOf(task) : undefined;
  };
  const reasons: (string | undefined)[] = [];
  swarm.beforeCommand = (command) => {
    if (command.kind === 'enqueue') reasons.push(machine.tasks.get(command.taskId)?.reason);
    if (command.kind === 'decide-merge') reasons.push(machine.queues.get('r1')?.waitsFor ?? '');
  };
  let release: (() => void) | undefined;
  const a: Script = async ({ cwd }) => {
    await expect.poll(() => machine.queues.get('r1')?.verified).toBe(true);
    release = await takeVerifySeat(1, { onWait: () => undefined });
    write(swarm.repository.folder, { runs: '' });
    // The focused test is a hold, so the earlier tests run before a user decides.
    write(cwd, { 'a.golden': '2', 'a.test.js': "const { test } = require('node:test');\ntest.only('a', () => {});\n" });
    return 'done';
  };
  const b: Script = async ({ cwd }) => {
    await expect.poll(() => waitOf('a')).toBe('working');
    write(cwd, { 'b.txt': '' });
    return 'done';
  };
  const working = swarm.work({ a, b });
  await expect.poll(() => waitOf('b')).toBe('verifying');
  release?.();
  expect(await working).toMatchObject({ a: { state: 'parked' }, b: { state: 'completed' } });
  await swarm.execute({ kind: 'approve', taskId: 'a', by: 'user' });
  expect((await swarm.settled()).a?.state).toBe('completed');
  expect(read(join(swarm.repository.folder, 'runs'))).toBe('bab');
  expect(reasons).toEqual(['', '', '', '']);
});
