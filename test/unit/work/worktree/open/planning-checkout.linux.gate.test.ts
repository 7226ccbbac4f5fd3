import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { PLANNING_OWNER, planningMark, withPlanningCheckout } from '#work/worktree/planning-checkout.ts';
import { changeRecord } from '#work/worktree/record/record.ts';
import { startedRun } from '../../../../support/worktree/repository.ts';

test('a planner that has outlived its caller is ended before another one continues in its checkout', async () => {
  const repository = await startedRun({ a: 'a\n' });
  const commit = repository.git('rev-parse', 'HEAD');
  const request = { ...repository.place, commit, signal: new AbortController().signal, warn: expect.unreachable };
  const mark = await withPlanningCheckout(request, async ({ place, record }) => {
    await changeRecord(record, { keptFor: PLANNING_OWNER });
    return planningMark(place);
  });
  const planner = spawn('cat', { env: { ...process.env, ...mark } });
  onTestFinished(() => void planner.kill());
  await once(planner, 'spawn');
  expect(await withPlanningCheckout(request, async () => planner.signalCode)).toBe('SIGTERM');
});
