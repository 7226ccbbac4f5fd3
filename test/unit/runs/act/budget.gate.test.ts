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
  const parkFor = (runId: string | undefined) =>
    ({ failed: withoutPrice('m', { runId }).reason, next: 'park' }) as const;
  project.otherwise = async () => parkFor((await project.services.runs())[0]?.record.id);
  project.work.set('asks', ASKS).set('swarm', () => parkFor(undefined));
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
