import { MAX_SPECIFICATION_CHARS } from '#base/limits/tasks.ts';
import { NOT_PLANNED_SOURCE } from '#domain/item/issue-reading.ts';
import type { Swarm } from '#index.ts';
import { Backlog, FIRST, NO_PROPOSAL, RESULT } from './backlog-driver.ts';
import { USAGE } from './driver.ts';
import { planIn } from './level-6.ts';

/** Proposes the commands and fields that log level 13 added: docs/internals/tasks.md. `state`: the state directory. */
export async function useLevel13(swarm: Swarm, state: string): Promise<void> {
  await landInParts(new Backlog(swarm, { state, id: 'skipping' }));
  await reachReserve(new Backlog(swarm, { state, id: 'reserving' }));

  // It is deleted, because the facts of the recording would have the whole text.
  const specification = 'Write. '.repeat(MAX_SPECIFICATION_CHARS / 6);
  const plan = { ...planIn(state), goal: { text: 'Write a lot', specification, criteria: [], assumptions: [] } };
  const { runId } = await swarm.execute({ kind: 'start-run', key: 'key-of-wordy', name: 'wordy', taken: [], plan });
  await swarm.execute({ kind: 'cancel-run', runId, reason: 'too long' });
  await swarm.execute({ kind: 'delete-run', runId });
}

/** Of five items, one lands at once, one stays unmet, one is not planned any more, and two wait for the user. */
async function landInParts(run: Backlog): Promise<void> {
  const { id: runId, swarm } = run;
  const coverage = ['manual', 'cover', 'badge', 'logo', 'logo'];
  const lost = await run.start(coverage);
  for (const task of new Set(coverage)) await run.add(task);
  for (const task of ['manual', 'cover', 'badge']) await run.merge(task);
  // One of its two items may be the cause, so the planner is asked.
  const refused = { next: 'park', code: 'COMMIT_REFUSED', reason: 'a hook refuses the commit' } as const;
  await swarm.execute({ kind: 'fail', ...(await run.claim('logo')), ...RESULT, ...refused });
  await run.answerAsPlanner(NO_PROPOSAL);
  await run.check('check', { 'item-1': 'met', 'item-2': 'unmet', 'item-3': 'met' });
  await run.answerAsPlanner(NO_PROPOSAL);
  await expectRefusal('WRONG_STATE', swarm.execute({ kind: 'close-run', ...lost }));
  await run.add('take-out', { takesOut: ['item-2'] });
  await run.merge('take-out');

  const changes = [
    { item: 'item-1', text: 'acme/app#1 was edited' },
    { item: 'item-3', text: 'acme/app#3 was closed as not planned', isNotPlanned: true },
  ] as const;
  for (const issues of [
    { changes, defaultBranch: 'main' },
    { changes, defaultBranch: 'main', error: 'GitHub is down' },
  ])
    await swarm.execute({ kind: 'report-run', ...lost, reason: '', issues });
  await run.add('take-out-2', { takesOut: ['item-3'], source: NOT_PLANNED_SOURCE });
  await run.merge('take-out-2');
  await run.check('check-2', { 'item-1': 'met' }, 'A link is broken.');
  await run.answerAsPlanner(NO_PROPOSAL);

  // A stand-in lands nothing, so the starting machine takes the closed run back.
  await swarm.execute({ kind: 'expire-run', ...lost, renewedAt: lost.fence });
  const standIn = await swarm.execute({ kind: 'take-run', ...lost, ...FIRST, host: 'second', isStandIn: true });
  await swarm.execute({ kind: 'close-run', ...standIn });
  await swarm.execute({ kind: 'close-run', ...(await swarm.execute({ kind: 'take-run', ...standIn, ...FIRST })) });
  const commit = await run.readHead();
  await run.withQueue((holder) => swarm.execute({ kind: 'decide-landing', ...holder, into: 'main', to: commit }));
  await swarm.execute({ kind: 'land-run', runId, result: { part: { into: 'main', commit }, machine: 'first' } });

  // The rest is judged without the landed item, and has its own repair of defects.
  await run.start(coverage);
  await swarm.execute({ kind: 'retry', taskId: `${runId}/logo` });
  await run.merge('logo');
  await run.check('check-3', { 'item-4': 'met', 'item-5': 'met' }, 'The logo is blurred.');
  await run.answerAsPlanner(NO_PROPOSAL);
  await swarm.execute({ kind: 'cancel-run', runId, reason: 'nobody needs the rest' });
}

/** The coders stop before the limit. The tester and the removal use the reserve, and the planner gets none of it. */
async function reachReserve(run: Backlog): Promise<void> {
  const { id: runId, swarm } = run;
  const coverage = ['manual', 'cover', 'logo'];
  const host = await run.start(coverage, { maxTokens: 1_200, hardBudget: true });
  for (const task of coverage) await run.add(task);
  for (const task of ['manual', 'cover']) await run.merge(task);
  const lease = await run.claim('logo');
  await swarm.execute({ kind: 'report-usage', ...lease, usage: USAGE });
  await swarm.execute({ kind: 'release', ...lease, reason: 'stopped' });
  await expectRefusal('BUDGET_EXHAUSTED', run.claim('logo'));
  await run.check('check', { 'item-1': 'met', 'item-2': 'unmet' });
  await run.add('take-out', { takesOut: ['item-2'] });
  await run.merge('take-out');
  await run.check('check-2', { 'item-1': 'met' });
  await swarm.execute({ kind: 'close-run', ...host });
  // A higher limit lifts the reserve, and more usage sets another.
  await run.start(coverage, { maxTokens: 12_000 });
  await run.merge('logo');
  await run.add('extra');
  const usage = { ...USAGE, inputTokens: 9_000 };
  await swarm.execute({ kind: 'release', ...(await run.claim('extra')), reason: 'stopped', usage });
  await swarm.execute({ kind: 'cancel-run', runId, reason: 'too expensive' });
}

async function expectRefusal(code: string, outcome: Promise<unknown>): Promise<void> {
  const error = await outcome.then(
    () => new Error(`the command was accepted instead of refused with ${code}`),
    (refusal) => (refusal.code === code ? undefined : refusal),
  );
  if (error !== undefined) throw error;
}
