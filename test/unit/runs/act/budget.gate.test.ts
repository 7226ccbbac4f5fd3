import { expect, test } from 'vitest';
import { retryWithoutLimit } from '#runs/act/budget.ts';
import { withoutPrice } from '#work/executors/anthropic-api/outcome.ts';
import { ASKS, HostedProject, statesOf, task } from '../../../support/runs/hosted-project.ts';

/** Each row starts where the previous one ends. */
const ROWS = [
  { why: 'the limit is only raised', budget: { maxCostMicros: 9 }, queued: [] },
  { why: 'a token budget replaces it', budget: { maxTokens: 9 }, queued: ['unpriced'] },
  { why: 'the user repeats the removal', budget: {}, queued: [] },
];

test('the removal of a budget queues only the tasks that are still parked for it', async () => {
  const project = await HostedProject.open();
  // A work function cannot return a cause, so it records the failure of an executor itself.
  project.otherwise = async ({ fence, taskId }) => {
    const runId = (await project.services.runs())[0]?.record.id ?? '';
    const failure = withoutPrice('m', taskId === 'swarm' ? {} : { runId });
    const own = await project.services.run(runId);
    await own.execute({ kind: 'fail', taskId, fence, output: '', hooks: [], ...failure });
    return { failed: failure.reason, next: 'park' };
  };
  project.work.set('asks', ASKS);
  const tasks = ['unpriced', 'dropped', 'asks', 'swarm'].map((id) => task(id));
  const run = await project.services.run((await project.run(project.writePlan({ tasks }))).run.id);
  await run.execute({ kind: 'cancel', taskId: 'dropped' });

  for (const { budget, queued, why } of ROWS) expect(await retryWithoutLimit(run, budget), why).toEqual(queued);
  expect(statesOf(await run.read())).toEqual({
    run: 'interrupted',
    unpriced: 'queued',
    dropped: 'cancelled',
    asks: 'parked',
    swarm: 'parked',
  });
});
