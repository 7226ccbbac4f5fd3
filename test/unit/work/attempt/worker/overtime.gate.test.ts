import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { NO_USAGE } from '#domain/task/usage.ts';
import { write } from '../../../../support/worktree/repository.ts';
import { type Script, WorktreeSwarm } from '../worktree-swarm.ts';

const HOUR_MS = 3_600_000;
/** `final` saves the pauses between attempts. */
const TIMED_OUT = { outcome: 'timed-out', next: 'final', usage: { ...NO_USAGE, turns: 3, costMicros: 10 } } as const;

const endless: Script = ({ cwd }, call) => {
  write(cwd, { 'new/part.txt': `${call}` });
  return TIMED_OUT;
};

test('a coder that changes files continues in one attempt, with new messages and its remaining turns', async () => {
  const swarm = new WorktreeSwarm();
  const turns: unknown[] = [];
  const script: Script = async (execution, call) => {
    turns.push(execution.maxTurns);
    if (call === 1) return endless(execution, call);
    if (call === 3) return 'DONE';
    rmSync(join(execution.cwd, 'a.txt'));
    await swarm.execute({ kind: 'comment', taskId: 't', by: 'ada', text: 'Use tabs.' } as never);
    return TIMED_OUT;
  };
  const { t } = await swarm.work({ t: script }, { t: { maxTurns: 10 } });
  expect(t).toMatchObject({ state: 'completed', attempts: 1, failures: 0, usage: { costMicros: 20 } });
  expect(turns).toEqual([10, 7, 4]);
  expect(swarm.told.get('t')?.[2]).toBe('Comment from ada: Use tabs.');
});

test.each([
  { why: "a written timeout of the default's value", spec: { timeoutMs: HOUR_MS } },
  { why: 'no retries', spec: { retries: 0 } },
  { why: 'a script', spec: { prompt: undefined, run: 'make' } },
])('there is no overtime with $why', async ({ spec }) => {
  const swarm = new WorktreeSwarm();
  const { t } = await swarm.work({ t: endless }, { t: spec });
  expect(t.reason).toMatch(/^timed out after 1 h; .* a higher `timeout`/);
  expect(swarm.calls).toHaveLength(1);
});

test('ignored files and unchanged content are no progress', async () => {
  const swarm = new WorktreeSwarm({ files: { '.gitignore': 'log\n' } });
  const script: Script = ({ cwd }, call) => {
    write(cwd, { log: `${call}`, 'same.txt': 'same' });
    return TIMED_OUT;
  };
  expect((await swarm.work({ t: script })).t.reason).toMatch(/^the agent changed no file, and timed out/);
  expect(swarm.calls).toHaveLength(2);
});

test('the eight hours include earlier attempts on other machines', async () => {
  const swarm = new WorktreeSwarm({ agents: 2, machines: 'several', isShared: true });
  const hold = { code: 'USAGE_LIMIT', until: Date.UTC(2100, 0), reason: 'limit' } as const;
  const script: Script = (execution, call) =>
    call === 4 ? { outcome: 'failed', hold, durationMs: HOUR_MS / 2 } : endless(execution, call);
  const { t } = await swarm.work({ t: script });
  expect(t).toMatchObject({
    attempts: 2,
    reason: expect.stringMatching(/^the agent has worked for 7 h 30 min.*`timeout`/),
  });
});

test.each([
  { owner: 'task', spec: { maxCostMicros: 15 }, state: 'parked' },
  { owner: 'swarm', settings: { maxCostMicros: 15 }, state: 'queued' },
])('the budget of the $owner ends overtime without a failure', async ({ settings, spec = {}, state }) => {
  const swarm = new WorktreeSwarm();
  swarm.log.ok({ kind: 'configure', ...settings });
  await new Promise<void>((resolve, reject) => {
    swarm.beforeCommand = ({ kind }) => ['release', 'fail'].includes(kind) && resolve();
    swarm.work({ t: endless }, { t: spec }).catch(reject);
  });
  expect(swarm.log.task('t')).toMatchObject({ phase: { state }, failures: 0, usage: { costMicros: 20 } });
});
