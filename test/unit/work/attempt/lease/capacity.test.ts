import { expect, test } from 'vitest';
import { LATEST_LEVEL } from '#consensus/tasks/commands/level.ts';
import { AttemptCapacity } from '#work/attempt/lease/capacity.ts';
import type { QueueLog } from '#work/merge-queue/port.ts';
import { MergeLog } from '../../../../support/tasks/merge-log.ts';

test.each([
  { why: 'is released if it is idle before they end', order: ['idle', 'checks'], use: 'none' },
  { why: 'stays if they end first, because a review may be using it', order: ['checks', 'idle'], use: 'checks' },
  { why: 'stays while it is busy', order: ['checks'], use: 'checks' },
])('during checks without a model, the agent $why', async ({ order, use }) => {
  const log = new MergeLog('a');
  log.ok({ kind: 'raise-level', level: LATEST_LEVEL });
  const capacity = new AttemptCapacity({
    claim: log.held('a'),
    log: { execute: async (command) => log.ok(command) } as QueueLog,
    signal: new AbortController().signal,
    isEnabled: true,
  });
  const finish = new Map<string, (value?: unknown) => void>();
  const untilFinished = (name: string) => new Promise((resolve) => finish.set(name, resolve));
  await capacity.beginChecks();
  const whenIdle = untilFinished('idle');
  const checked = capacity.releaseDuring(() => untilFinished('checks'), whenIdle);

  for (const name of order) {
    finish.get(name)?.();
    await (name === 'idle' ? whenIdle : checked);
  }
  await capacity.endChecks();

  expect(log.task('r/a').capacity?.use).toBe(use);
});
