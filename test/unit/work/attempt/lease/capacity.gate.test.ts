import { EventEmitter, once } from 'node:events';
import { expect, onTestFinished, test, vi } from 'vitest';
import { WAITING_FOR_AGENT } from '#base/errors/reasons.ts';
import { systemClock } from '#base/time/clock.ts';
import { parseCommand } from '#domain/commands/schema.ts';
import { write } from '../../../../support/worktree/repository.ts';
import { type Script, WorktreeSwarm } from '../worktree-swarm.ts';

const PLAN = { files: { 'a.test.js': 'old\n', state: 'good' }, verify: 'grep good state' };

/** The focused test is a hold, so the earlier tests run before the work is queued. */
const FAILING = { 'a.test.js': "const { test } = require('node:test');\ntest.only('new', () => {});\n", state: 'bad' };
const PASSING = { 'a.test.js': 'new\n', state: 'good' };

test('the only agent starts the next task during the earlier tests, and a further round waits for it', async () => {
  const swarm = new WorktreeSwarm(PLAN);
  const reports = new EventEmitter();
  const requested = once(reports, 'round');
  swarm.beforeCommand = (command) => command.kind === 'report-capacity' && reports.emit(command.use);
  const loads: number[] = [];
  const tasks = await swarm.work({
    a: ({ cwd }, round) => {
      loads.push(swarm.log.machine.loadOf('agent-1'));
      expect(swarm.log.task('a').capacity?.isAwaited).toBeUndefined();
      write(cwd, round === 1 ? FAILING : PASSING);
      return 'done';
    },
    b: async ({ cwd }) => {
      await requested;
      write(cwd, { 'b.txt': 'b' });
      return 'done';
    },
  });
  expect([swarm.calls, loads]).toEqual([
    ['a', 'b', 'a'],
    [1, 1],
  ]);
  expect(tasks).toMatchObject({ a: { attempts: 1, merged: true }, b: { merged: true } });
});

test.each([
  { why: 'continues in a pause, like any running task', command: { kind: 'pause' }, state: 'completed', calls: 3 },
  {
    why: 'calls no model once it is cancelled',
    command: { kind: 'cancel', taskId: 'a' },
    state: 'cancelled',
    calls: 2,
  },
] as const)('a task that waits for an agent after its checks $why', async ({ calls, command, state }) => {
  const swarm = new WorktreeSwarm(PLAN);
  const { a, b } = await swarm.work({
    a({ cwd }, round) {
      write(cwd, round === 1 ? FAILING : PASSING);
      return 'done';
    },
    async b({ cwd }) {
      await expect.poll(() => swarm.log.task('a').reason).toBe(WAITING_FOR_AGENT);
      await swarm.execute(parseCommand(command));
      write(cwd, { 'b.txt': 'b' });
      return 'done';
    },
  });
  expect([a?.state, b?.merged, swarm.calls.length, swarm.log.machine.loadOf('agent-1')]).toEqual([
    state,
    true,
    calls,
    0,
  ]);
  expect(a?.reason).not.toBe(WAITING_FOR_AGENT);
  await swarm.stop('agent-1');
});

const APPROVAL = { structured: { verdict: 'approve', summary: 'fine', comments: [] } };

/** Returns a function that fires the pending timers of this process which are due within a time, as if that had passed. */
function watchTimers(): (withinMs: number) => void {
  const { now, setTimer } = systemClock;
  const pending = new Set<{ readonly at: number; fire(): void }>();
  const spy = vi.spyOn(systemClock, 'setTimer').mockImplementation((at, callback) => {
    const timer = { at, fire: () => cancel() && callback() };
    const clear = setTimer(at, timer.fire);
    const cancel = (): boolean => {
      clear();
      return pending.delete(timer);
    };
    pending.add(timer);
    return cancel;
  });
  onTestFinished(() => spy.mockRestore());
  return (withinMs) => {
    for (const { at, fire } of [...pending]) if (at <= now() + withinMs) fire();
  };
}

test.each([
  { why: 'goes before a new task after a minute of safeguards', roundMs: 0, checksMs: 60_000, second: 'review a' },
  {
    why: 'goes first while the safeguards are shorter than a round',
    roundMs: 540_000,
    checksMs: 300_000,
    second: 'review a',
  },
  {
    why: 'does not keep the agent idle for longer than a round',
    roundMs: 240_000,
    checksMs: 300_000,
    second: 'work b',
  },
])('the review of finished work $why', async ({ checksMs, roundMs, second }) => {
  const swarm = new WorktreeSwarm({ ...PLAN, review: {} });
  const calls: string[] = [];
  const fireTimers = watchTimers();
  swarm.beforeCommand = ({ kind }) => kind === 'start-review' && calls.length === 1 && fireTimers(checksMs);
  const script: Script = ({ consultation, cwd, taskId }) => {
    calls.push(`${consultation === undefined ? 'work' : 'review'} ${taskId}`);
    if (consultation !== undefined) return APPROVAL;
    write(cwd, taskId === 'a' ? { 'a.test.js': 'new\n' } : { 'b.txt': 'b' });
    return { output: 'done', durationMs: roundMs };
  };
  const tasks = await swarm.work({ a: script, b: script });
  expect(calls.slice(0, 2)).toEqual(['work a', second]);
  expect(tasks).toMatchObject({ a: { merged: true }, b: { merged: true } });
});
