import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { NO_USAGE } from '#domain/task/usage.ts';
import { UNFINISHED_NOTE } from '#work/attempt/worker/handover.ts';
import type { Execution, ExecutionResult } from '#work/executors/port.ts';
import { unenforcedBudget } from '#work/executors/results/causes.ts';
import { FAILED, type Failure } from '#work/executors/results/failures.ts';
import { write } from '../../../support/worktree/repository.ts';
import { type Script, WorktreeSwarm } from './worktree-swarm.ts';

const TWO = { agents: 2, machines: 'several', isShared: true } as const;
const APPROVAL = { structured: { verdict: 'approve', summary: 'fine', comments: [] } };
const NO_RETRY = { t: { retries: 0 } };

/** A failure in the middle of the work. */
function failing(failure: Failure): Partial<ExecutionResult> {
  return { outcome: 'failed', reason: 'it broke', usage: { ...NO_USAGE, costMicros: 1 }, ...failure };
}

function finish({ cwd }: Execution): string {
  write(cwd, { 'done.txt': 'done\n' });
  return 'DONE';
}

describe('another client', () => {
  test('continues with the files so far when an account is empty, at no cost', async () => {
    const script: Script = (call) => {
      if (call.instanceId === 'agent-1') {
        write(call.cwd, { 'half.txt': 'half\n' });
        return failing(FAILED.BILLING);
      }
      expect(existsSync(join(call.cwd, 'half.txt'))).toBe(true);
      expect(call.notes).toMatchObject([{ text: UNFINISHED_NOTE }]);
      return finish(call);
    };
    const { t } = await new WorktreeSwarm(TWO).work({ t: script }, NO_RETRY);
    expect(t).toMatchObject({ state: 'completed', failures: 0, machine: 'host-agent-2' });
  });

  test.each<{ why: string; failure: Failure; calls: number; state: string }>([
    { why: 'is tried once if all accounts are empty', failure: FAILED.BILLING, calls: 2, state: 'parked' },
    { why: 'may have a larger context', failure: FAILED.CONTEXT_FULL, calls: 2, state: 'failed' },
    { why: 'does not get around a refusal', failure: FAILED.REFUSED, calls: 1, state: 'failed' },
    { why: 'does not get around a budget', failure: FAILED.BUDGET, calls: 1, state: 'parked' },
    {
      why: 'does not get around a denial',
      failure: { code: 'PERMISSION_DENIED', next: 'park' },
      calls: 1,
      state: 'parked',
    },
  ])('$why', async ({ calls, failure, state }) => {
    const swarm = new WorktreeSwarm(TWO);
    const { t } = await swarm.work({ t: () => failing(failure) }, NO_RETRY);
    expect(t).toMatchObject({ state, code: failure.code, reason: 'it broke' });
    expect(swarm.calls).toHaveLength(calls);
  });

  test("does not get a task whose model is another vendor's", async () => {
    const swarm = new WorktreeSwarm({ ...TWO, executors: ['claude-code', 'codex'] });
    const { t } = await swarm.work({ t: () => failing(FAILED.BILLING) }, { t: { model: 'opus' } });
    expect(t).toMatchObject({ state: 'parked', code: 'BILLING', reason: 'it broke' });
    expect(swarm.calls).toHaveLength(1);
  });

  test('that cannot begin names the first cause too', async () => {
    const unable = { outcome: 'failed', next: 'park', reason: 'cannot enforce the budget' } as const;
    const { t } = await new WorktreeSwarm(TWO).work({
      t: (_, round) => (round === 1 ? failing(FAILED.BILLING) : unable),
    });
    expect(t?.reason).toBe(
      'another client stopped with BILLING, and this one cannot continue: cannot enforce the budget',
    );
  });

  test.each([
    { why: 'reviews the finished work', empty: ['agent-1'], end: { state: 'completed', failures: 0 } },
    {
      why: 'leaves the review to the user if it is empty too',
      empty: ['agent-1', 'agent-2'],
      end: { code: 'NEEDS_APPROVAL' },
    },
  ])('$why', async ({ empty, end }) => {
    const swarm = new WorktreeSwarm({ ...TWO, review: {} });
    const script: Script = (call) => {
      if (call.consultation === undefined) return finish(call);
      return empty.includes(call.instanceId) ? failing(FAILED.BILLING) : APPROVAL;
    };
    expect((await swarm.work({ t: script }, NO_RETRY)).t).toMatchObject(end);
    expect(swarm.calls).toHaveLength(3);
  });

  test.each([
    { why: 'an empty account', first: failing(FAILED.BILLING) },
    { why: 'three answers without a verdict', first: 'Looks good.' },
  ])('tests the goal after $why', async ({ first }) => {
    const goal = { text: 'Say a.', criteria: [{ id: 'a', text: 'a.txt has a.' }], assumptions: [], tester: {} };
    const swarm = new WorktreeSwarm({ agents: 2, goal, executors: ['exec:one', 'exec:two'] });
    const met = { structured: { criteria: [{ id: 'a', status: 'met', evidence: 'read it' }] } };
    const { t } = await swarm.work(
      { t: ({ instanceId }) => (instanceId === 'agent-1' ? first : met) },
      { t: { role: { name: 'tester' }, sandbox: 'off', retries: 0 } },
    );
    expect(t).toMatchObject({ state: 'completed', attempts: 2, failures: 0 });
  });
});

describe('a new conversation', () => {
  const save = ({ checkpoint }: Execution, turn: number, mark: number) =>
    checkpoint.save({ turn, usage: NO_USAGE, state: Uint8Array.of(mark) });

  test.each([FAILED.CONTEXT_FULL, FAILED.BAD_REQUEST])(
    'gets the pending feedback after $code, and is continued',
    async (failure) => {
      const swarm = new WorktreeSwarm({ verify: 'test ! -f half.txt || test -f done.txt' });
      const loaded: (number | undefined)[] = [];
      const script: Script = async (call, round) => {
        loaded.push((await call.checkpoint.load())?.state[0]);
        if (round === 2) return failing(failure);
        await save(call, round === 1 ? 7 : 1, round);
        write(call.cwd, { 'half.txt': `${round}\n` });
        return round === 4 ? finish(call) : 'DONE';
      };
      const { t } = await swarm.work({ t: script }, NO_RETRY);
      expect(t).toMatchObject({ state: 'completed', attempts: 1, usage: { costMicros: 1 } });
      expect(loaded).toEqual([undefined, 1, undefined, 3]);
      expect(swarm.told.get('t')?.[2]).toMatch(/test -f done\.txt.*could not be continued/s);
    },
  );

  test('is started only once', async () => {
    const swarm = new WorktreeSwarm();
    const { t } = await swarm.work({ t: (call) => save(call, 1, 1).then(() => failing(FAILED.CONTEXT_FULL)) });
    expect(t).toMatchObject({ state: 'failed', code: 'CONTEXT_FULL' });
    expect(swarm.calls).toHaveLength(2);
  });

  test('repeats a review', async () => {
    const steps: Script[] = [finish, () => failing(FAILED.CONTEXT_FULL), () => APPROVAL];
    const swarm = new WorktreeSwarm({ review: {} });
    const { t } = await swarm.work({ t: (call, round) => steps[round - 1]?.(call, round) ?? '' });
    expect(t).toMatchObject({ state: 'completed', attempts: 1 });
  });
});

test.each(['coder', 'reviewer'])('the log has the cause for which a %s cannot start', async (role) => {
  const failure = unenforcedBudget('cost', {}, { why: 'no price', advice: '' });
  const script: Script = (call, round) =>
    role === 'reviewer' && round === 1 ? finish(call) : failing({ ...failure, next: 'park' });
  const { t } = await new WorktreeSwarm({ review: {} }).work({ t: script });
  expect(t).toMatchObject({ state: 'parked', cause: failure.cause });
});
