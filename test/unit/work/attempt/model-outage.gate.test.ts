import { expect, test } from 'vitest';
import { NO_USAGE } from '#domain/task/usage.ts';
import { FAILED } from '#work/executors/results/failures.ts';
import { write } from '../../../support/worktree/repository.ts';
import { type Script, WorktreeSwarm } from './worktree-swarm.ts';

const usage = { ...NO_USAGE, costMicros: 10 };
const DOWN = { outcome: 'failed', reason: 'status 529', usage, ...FAILED.OVERLOADED } as const;
const REASON = 'waiting out an outage (model API): status 529';

test.each([
  { why: 'an unreachable API', failure: FAILED.UNREACHABLE, state: 'completed' },
  { why: 'a timeout of the API', failure: FAILED.MODEL_TIMEOUT, state: 'completed' },
  { why: 'an interrupted response', failure: FAILED.INTERRUPTED, state: 'completed' },
  { why: 'an invalid answer, which is no outage', failure: FAILED.BROKEN_ANSWER, state: 'failed' },
])('a task without retries is $state after $why', async ({ failure, state }) => {
  const script: Script = (_, call) => (call === 1 ? { ...DOWN, ...failure } : 'done');
  const { t } = await new WorktreeSwarm().work({ t: script }, { t: { retries: 0, worktree: undefined } });
  expect(t).toMatchObject({ state, attempts: 1 });
});

test.each([
  { why: 'while the client retries', last: { type: 'retry', notice: 'status 529' }, state: 'completed' },
  { why: 'after the API has responded again', last: { type: 'progress' }, state: 'failed' },
] as const)('a task that times out $why is $state', async ({ last, state }) => {
  const script: Script = ({ onActivity }, call) => {
    onActivity?.({ type: 'retry', notice: 'status 529' });
    onActivity?.(last);
    return call === 1 ? { outcome: 'timed-out', reason: 'timed out' } : 'done';
  };
  const spec = { retries: 0, stallMs: 600_000, worktree: undefined };
  expect((await new WorktreeSwarm().work({ t: script }, { t: spec })).t).toMatchObject({ state });
});

test('feedback outlasts an outage, whose reason shows until the model calls a tool', async () => {
  const swarm = new WorktreeSwarm({ verify: '! grep bad a.txt' });
  const seen: unknown[] = [];
  const script: Script = async ({ budget, cwd, history, notes }, call) => {
    if (call === 2) return DOWN;
    write(cwd, { 'a.txt': call === 1 ? 'bad roses' : 'good' });
    if (call === 1) return { usage };
    seen.push(swarm.log.task('t').reason, budget.spent.costMicros, notes);
    history?.record({ type: 'tool-call', id: '1', name: 'Bash', input: {} });
    await expect.poll(() => swarm.log.task('t').reason).toBe('');
    return { usage };
  };
  const { t } = await swarm.work({ t: script }, { t: { retries: 0 } });
  expect(t).toMatchObject({ state: 'completed', attempts: 1, usage: { costMicros: 30 } });
  expect(seen).toEqual([REASON, 20, []]);
  const [, feedback, repeated] = swarm.told.get('t') ?? [];
  expect([feedback, repeated]).toEqual([expect.stringContaining('bad roses'), feedback]);
});

test("a reviewer's outage neither asks a user nor repeats the work", async () => {
  const swarm = new WorktreeSwarm({ review: {} });
  let seen: unknown;
  const script: Script = ({ consultation, cwd }, call) => {
    if (call === 1) write(cwd, { 'a.txt': 'new' });
    if (call < 4) return call === 1 ? 'done' : DOWN;
    seen = { ...swarm.log.task('t'), message: consultation?.message };
    return { structured: { verdict: 'approve', summary: 'fine', comments: [] } };
  };
  const { t } = await swarm.work({ t: script });
  expect(t).toMatchObject({ state: 'completed', attempts: 1, reviewUsage: { costMicros: 20 } });
  expect(seen).toMatchObject({ stage: 'review', reason: REASON, message: expect.not.stringContaining('status 529') });
});

test.each([
  { why: 'starts again is not', isNew: true, expected: 3 },
  { why: 'continues is', isNew: false, expected: 4 },
])('the outage of a review that $why over at each tool call', async ({ expected, isNew }) => {
  const swarm = new WorktreeSwarm({ review: {} });
  let outages = 0;
  swarm.beforeCommand = (command) => {
    if (command.kind === 'report-phase' && command.waitsFor === REASON) outages += 1;
  };
  const script: Script = ({ cwd, history, onNewConversation }, call) => {
    if (call === 1) write(cwd, { 'a.txt': 'new' });
    if (isNew) onNewConversation?.();
    history?.record({ type: 'tool-call', id: '1', name: 'Read', input: {} });
    if (call < 6) return call === 1 ? 'done' : DOWN;
    return { structured: { verdict: 'approve', summary: 'fine', comments: [] } };
  };
  expect([(await swarm.work({ t: script })).t?.state, outages]).toEqual(['completed', expected]);
});
