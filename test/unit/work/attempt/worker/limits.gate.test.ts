import { once } from 'node:events';
import { expect, test } from 'vitest';
import { NO_USAGE } from '#domain/task/usage.ts';
import type { Execution } from '#work/executors/port.ts';
import { write } from '../../../../support/worktree/repository.ts';
import { type Script, WorktreeSwarm } from '../worktree-swarm.ts';

const APPROVAL = { structured: { verdict: 'approve', summary: 'fine', comments: [] } };
const HARD = { kind: 'configure', maxCostMicros: 100, hardBudget: true } as const;
const costing = (costMicros: number) => ({ ...NO_USAGE, costMicros });

async function untilStopped({ signal }: Execution) {
  if (!signal.aborted) await once(signal, 'abort');
  return { outcome: 'cancelled' } as const;
}

async function spend(call: Execution, costMicros: number) {
  await call.checkpoint.save({ turn: 1, usage: costing(costMicros), state: new Uint8Array(1) });
  return untilStopped(call);
}

function finish({ cwd, taskId }: Execution): string {
  write(cwd, { [taskId]: 'done\n' });
  return 'DONE';
}

/** Resolves when this many tasks are handed back. */
function releases(swarm: WorktreeSwarm, count: number): Promise<void> {
  let left = count;
  return new Promise((resolve) => {
    swarm.beforeCommand = ({ kind }) => void (kind === 'release' && --left === 0 && resolve());
  });
}

test('a stalled agent and its stalled reviewer continue in the same attempt', async () => {
  const swarm = new WorktreeSwarm({ review: {} });
  const steps: Script[] = [untilStopped, finish, untilStopped, () => APPROVAL];
  const { t } = await swarm.work({ t: (call, round) => steps[round - 1]?.(call, round) ?? '' }, { t: { stallMs: 20 } });
  expect(t).toMatchObject({ state: 'completed', attempts: 1 });
});

test('an agent and the reviewer of another task stop at a hard budget, and continue when it is raised', async () => {
  const swarm = new WorktreeSwarm({ agents: 2, review: {} });
  await swarm.execute(HARD);
  const stopped = releases(swarm, 2);
  const work: Script = (call) => (call.consultation === undefined ? finish(call) : APPROVAL);
  const spendsIn =
    (costly: number): Script =>
    (call, round) =>
      round === costly ? spend(call, 60) : work(call, round);
  const ended = swarm.work({ a: spendsIn(1), b: spendsIn(2) }, { a: { retries: 0 }, b: { retries: 0 } });
  await stopped;
  expect(swarm.log.task('a')).toMatchObject({
    failures: 0,
    reason: expect.stringContaining('hard budget'),
    saved: { turn: 1 },
  });
  await swarm.execute({ kind: 'configure', maxCostMicros: 200 });
  expect(await ended).toMatchObject({ a: { merged: true }, b: { merged: true } });
  expect(swarm.told.get('b')).toHaveLength(3);
  expect(swarm.log.machine.hardBudgetLeft(undefined)).toEqual({ costMicros: 80, isExhausted: false });
});

test('finished work is merged, although it has exhausted a hard budget', async () => {
  const swarm = new WorktreeSwarm();
  await swarm.execute(HARD);
  const { t } = await swarm.work({ t: (call) => spend(call, 150).then(() => finish(call)) });
  expect(t).toMatchObject({ state: 'completed', merged: true });
});

test.each([
  { why: 'continues if the budget was raised meanwhile', usage: costing(50), spec: {}, state: 'completed' },
  { why: "is parked at the task's own budget", usage: costing(50), spec: { maxCostMicros: 50 }, state: 'parked' },
  { why: 'is parked if its cost is unknown', usage: { ...NO_USAGE, unpricedTokens: 9 }, spec: {}, state: 'parked' },
])('a client that stops at its own limit $why', async ({ spec, state, usage }) => {
  const swarm = new WorktreeSwarm();
  await swarm.execute(HARD);
  const script: Script = (_call, round) =>
    round === 1 ? { outcome: 'failed', code: 'BUDGET', next: 'park', usage } : 'DONE';
  expect((await swarm.work({ t: script }, { t: { ...spec, worktree: undefined } })).t?.state).toBe(state);
});

test('a hard budget needs a limit, and ends with its last limit', async () => {
  const swarm = new WorktreeSwarm();
  await expect(swarm.execute({ kind: 'configure', hardBudget: true })).rejects.toThrow('requires a limit');
  await swarm.execute(HARD);
  await swarm.execute({ kind: 'configure', maxCostMicros: null });
  await swarm.execute({ kind: 'configure', maxCostMicros: 100 });
  expect(swarm.log.machine.hardBudgetLeft(undefined).costMicros).toBeUndefined();
});
