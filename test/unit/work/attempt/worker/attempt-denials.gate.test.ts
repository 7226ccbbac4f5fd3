import { expect, test } from 'vitest';
import { AttemptDenials } from '#work/attempt/worker/attempt-denials.ts';
import type { ExecutionResult } from '#work/executors/port.ts';
import { executionOf } from '../../../../support/executors/execution.ts';
import { write } from '../../../../support/worktree/repository.ts';
import { WorktreeSwarm } from '../worktree-swarm.ts';

const DONE: ExecutionResult = { outcome: 'completed', exitCode: 0, reason: undefined, output: '', durationMs: 0 };

test('an agent is told once about a grant that arrives while it works', async () => {
  let granted: readonly string[] = [];
  const denials = new AttemptDenials(() => granted);
  const call = (denied: readonly string[]) => denials.execute(executionOf({}), async () => ({ ...DONE, denied }));
  await call(['make', 'npm ci']);
  expect(denials.followUp).toBeUndefined();
  granted = ['make', 'npm ci'];
  expect(denials.followUp).toContain('allowed');
  expect(await call(['npm ci'])).toMatchObject({ denied: ['npm ci'], ungrantable: [{ command: 'npm ci' }] });
  expect(denials.followUp).toBeUndefined();
});

test('a merged task records the denials of all its rounds', async () => {
  const swarm = new WorktreeSwarm({ verify: 'grep -q 2 b.txt' });
  const { a } = await swarm.work({
    a: ({ cwd }, round) => {
      write(cwd, { 'b.txt': `${round}\n` });
      return { denied: [`make ${round}`] };
    },
  });
  expect(a).toMatchObject({ state: 'completed', merged: true, deniedCommands: ['make 1', 'make 2'] });
});

test('an answer allows nothing, and a grant reaches the executor', async () => {
  const swarm = new WorktreeSwarm();
  await swarm.work({
    a: ({ cwd, granted = [] }) => {
      if (!granted.includes('make')) return { output: 'BLOCKED: make', denied: ['make'] };
      write(cwd, { 'b.txt': 'b\n' });
      return 'made';
    },
  });
  await swarm.execute({ kind: 'retry', taskId: 'a', answer: { by: 'ann', text: 'yes' } });
  expect((await swarm.settled()).a).toMatchObject({ state: 'parked', code: 'PERMISSION_DENIED' });
  await swarm.execute({ kind: 'grant', taskId: 'a', by: 'ann', commands: ['make'], scope: 'task' });
  const { a } = await swarm.settled();
  expect(a).toMatchObject({ merged: true, grantedCommands: ['make'] });
  expect(a).not.toHaveProperty('deniedCommands');
});
