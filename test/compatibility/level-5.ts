import type { Swarm } from '#index.ts';
import { claimTask, eventually, taskOf, USAGE } from './driver.ts';

/** Proposes the commands and fields that log level 5 added: docs/internals/tasks.md. */
export async function useLevel5(swarm: Swarm): Promise<void> {
  await steer(swarm);
  await claimNext(swarm);
  await workInWorktree(swarm);
  await holdAccount(swarm);
  // The ids of an abandoned submission can be used again.
  const abandoned = taskOf('resubmitted', { run: 'true', gate: 'a person' });
  await swarm.execute(abandoned);
  const reason = 'its submission was not completed; submit it again';
  await swarm.execute({ kind: 'cancel', taskId: 'resubmitted', reason });
  await swarm.execute(abandoned);
}

const RESULT = { output: 'said', hooks: [] };

/** A person changes a task, and answers it after it was parked. */
async function steer(swarm: Swarm): Promise<void> {
  const taskId = 'steered';
  const fields = { prompt: 'write', requires: ['steering'], source: 'list.md#T001', envFrom: ['LANG'] };
  await swarm.execute(taskOf(taskId, fields));
  for (const task of taskOf(taskId, { ...fields, prompt: 'write more' }).tasks)
    await swarm.execute({ kind: 'revise', task });
  await swarm.execute({ kind: 'prioritize', taskId, priority: 'critical' });
  await swarm.execute({ kind: 'comment', taskId, by: 'ann', text: 'Keep it short.' });
  const lease = await claimTask(swarm, taskId);
  const usage = { ...USAGE, model: 'unpriced-model', unpricedTokens: 992 };
  await swarm.execute({ kind: 'fail', ...lease, ...RESULT, usage, reason: 'which?', next: 'park' });
  await swarm.execute({ kind: 'retry', taskId, answer: { by: 'ann', text: 'The first.' } });
  // A person ends the pause after a failure.
  await swarm.execute({ kind: 'fail', ...(await claimTask(swarm, taskId)), ...RESULT, reason: 'no', next: 'retry' });
  await swarm.execute({ kind: 'retry', taskId });
}

async function claimNext(swarm: Swarm): Promise<void> {
  const capabilities = ['chaining'];
  for (const id of ['chained-1', 'chained-2']) await swarm.execute(taskOf(id, { prompt: id, requires: capabilities }));
  const lease = await claimTask(swarm, 'chained-1');
  const { next } = await swarm.execute({ kind: 'complete', ...lease, ...RESULT, claimNext: { capabilities } });
  if (next === undefined) throw new Error('complete gave no next task');
  await swarm.execute({ kind: 'complete', taskId: next.taskId, fence: next.fence, ...RESULT });
}

async function workInWorktree(swarm: Swarm): Promise<void> {
  const worktree = { run: 'plan', base: 'a'.repeat(40), setup: 'npm ci', verify: 'npm test', remote: 'origin' };
  await swarm.execute(taskOf('approved', { run: 'true', requires: ['merging', 'worktree-work'], worktree }));
  const work = { branch: 'raft/plan/task/approved', commit: 'b'.repeat(40), merged: false, verified: true };
  const parked = { reason: 'deletes a test', next: 'park', code: 'NEEDS_APPROVAL' } as const;
  await swarm.execute({ kind: 'fail', ...(await claimTask(swarm, 'approved')), ...RESULT, ...parked, work });
  await swarm.execute({ kind: 'approve', taskId: 'approved', by: 'ann' });
}

/** Only instances have accounts, so the claimant registers as one. */
async function holdAccount(swarm: Swarm): Promise<void> {
  await swarm.execute(taskOf('limited', { run: 'true', requires: ['writing'] }));
  const lease = await claimTask(swarm, 'limited', { as: 'subscriber' });
  const instance = { instanceId: 'subscriber', agent: 'subscriber', life: 'first', capabilities: [], capacity: 0 };
  // In the year 2100, so that the hold has not expired when a test opens the recording.
  const hold = { code: 'USAGE_LIMIT', until: Date.UTC(2100, 0), reason: 'the usage limit is reached' } as const;
  // Together, because the coordinator soon unregisters an instance that is no member.
  await Promise.all([
    swarm.execute({ kind: 'register', ...instance, account: 'team' }),
    swarm.execute({ kind: 'release', ...lease, reason: '', hold }),
  ]);
  await eventually('the coordinator to unregister it', async () => {
    const { instances } = await swarm.query({ kind: 'overview' });
    return instances.every(({ id }) => id !== instance.instanceId);
  });
}
