import { expect, test } from 'vitest';
import type { UserMessage } from '#work/executors/inbox.ts';
import type { Execution } from '#work/executors/port.ts';
import { write } from '../../../../support/worktree/repository.ts';
import { WorktreeSwarm } from '../worktree-swarm.ts';

const SHARED = { fix: { worktree: undefined } };

const tell = (swarm: WorktreeSwarm, text: string) => swarm.execute({ kind: 'comment', taskId: 'fix', by: 'ann', text });

function nextMessage({ inbox }: Execution): Promise<UserMessage> {
  return new Promise((resolve) => inbox?.watch(resolve));
}

test('a message that the executor acknowledges is delivered, and causes no further call', async () => {
  const swarm = new WorktreeSwarm();
  const fix = async (execution: Execution) => {
    const arrival = nextMessage(execution);
    await tell(swarm, 'in verse');
    execution.inbox?.acknowledge((await arrival).index);
    return 'done';
  };
  const tasks = await swarm.work({ fix }, SHARED);
  expect(tasks.fix).toMatchObject({ state: 'completed', messages: [{ deliveredAt: expect.any(Number) }] });
  expect(swarm.told.get('fix')).toEqual([undefined]);
});

test('after a failover the follow-up has the undelivered message, and the notes have all', async () => {
  const swarm = new WorktreeSwarm({ agents: 2 });
  let notes: readonly string[] = [];
  const fix = async (execution: Execution, round: number) => {
    const { inbox, instanceId, signal } = execution;
    notes = execution.notes.map(({ text }) => text);
    if (round > 1) return 'done';
    const arrival = nextMessage(execution);
    await tell(swarm, 'delivered');
    inbox?.acknowledge((await arrival).index);
    await tell(swarm, 'undelivered');
    await execution.swarm.note('a later note');
    await swarm.execute({ kind: 'unregister', instanceId, life: 'first', cause: 'lost' });
    return { outcome: signal.aborted ? 'cancelled' : 'failed' } as const;
  };
  const tasks = await swarm.work({ fix }, SHARED);
  expect(swarm.told.get('fix')).toEqual([undefined, 'Comment from ann: undelivered']);
  expect(notes).toEqual(['delivered', 'undelivered', 'a later note']);
  expect(tasks.fix).toMatchObject({ state: 'completed', losses: 1 });
  expect(tasks.fix?.messages?.map(({ deliveredAt }) => deliveredAt !== null)).toEqual([true, true]);
});

test('a message that arrives as the task is completed reaches the next attempt', async () => {
  const swarm = new WorktreeSwarm();
  swarm.beforeCommand = ({ kind }) => {
    if (kind === 'complete' && swarm.calls.length === 1) void tell(swarm, 'too late?');
  };
  const { fix } = await swarm.work({ fix: () => 'done' }, SHARED);
  expect(swarm.told.get('fix')).toEqual([undefined, 'Comment from ann: too late?']);
  expect(fix).toMatchObject({ state: 'completed', failures: 0 });
});

test('an approved commit is not merged before its agent has received a message', async () => {
  const swarm = new WorktreeSwarm({ verify: 'test -f ../allowed' });
  const fix = ({ cwd }: Execution) => {
    write(cwd, { 'b.txt': 'b' });
    return 'done';
  };
  expect((await swarm.work({ fix })).fix?.state).toBe('parked');
  swarm.told.clear();
  write(`${swarm.repository.top}.worktrees/r1`, { allowed: '' });
  await tell(swarm, 'one more thing');
  await swarm.execute({ kind: 'approve', taskId: 'fix', by: 'ann' });
  expect((await swarm.settled()).fix).toMatchObject({ merged: true, messages: [{ deliveredAt: expect.any(Number) }] });
  expect(swarm.told.get('fix')).toEqual(['Comment from ann: one more thing']);
});
