/** Which runs can be resumed, and what a resumed run does again. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { NO_USAGE } from '#domain/task/usage.ts';
import { cancelRun } from '#runs/act/cancel.ts';
import { stopRun } from '#runs/act/stop.ts';
import { admissionOf } from '#runs/host/adapter/admission.ts';
import { recordStart } from '#runs/host/start.ts';
import { planResume } from '#runs/prepare/resume.ts';
import { withClient } from '#swarm/client/client.ts';
import { standingSwarm } from '#swarm/data-dir/discovery.ts';
import { ASKS, FAILS, HostedProject, statesOf, task } from '../../../support/runs/hosted-project.ts';
import { until } from '../../../support/swarm/instances.ts';

const errorWith = (code: string, text: string) => ({ code, message: expect.stringContaining(text) });

test('failed and parked tasks are retried, their dependents follow, and completed tasks are not redone', async () => {
  const project = await HostedProject.open();
  project.work.set('fails', FAILS).set('asks', ASKS);
  const tasks = [task('done'), task('fails', 'done'), task('asks', 'done'), task('after', 'fails')];
  const first = await project.run(project.writePlan({ tasks }));
  const stopped = { run: 'needs-review', done: 'completed', fails: 'failed', asks: 'parked', after: 'blocked' };
  expect(statesOf(first)).toEqual(stopped);
  const directory = join(project.context.project.runs, first.run.key);
  expect(existsSync(directory)).toBe(true);

  project.work.clear();
  const second = await project.resume();
  expect(second.run).toMatchObject({ id: first.run.id, state: 'finished', counts: { completed: 4 } });
  expect(project.calls.toSorted()).toEqual(['after', 'asks', 'asks', 'done', 'fails', 'fails']);
  expect(existsSync(directory)).toBe(false);
});

test('a task with a question is retried with a warning that it has no answer', async () => {
  const project = await HostedProject.open();
  project.work.set('a', () => 'QUESTION: which one?');
  const { run, tasks } = await project.run(project.writePlan({ tasks: [task('a')] }));
  expect(tasks).toMatchObject([{ state: 'parked', code: 'QUESTION' }]);
  await project.resume();
  expect(project.warnings).toEqual([expect.stringMatching(`^a continues without an answer.*task tell ${run.id}/a`)]);
});

test('an interrupted run lets its running task finish and starts no other, until it is resumed', async () => {
  const project = await HostedProject.open();
  const held = project.hold('a');
  const execution = await project.host(await project.plan(project.writePlan({ tasks: [task('a'), task('b', 'a')] })));
  const finish = await held;
  const run = await project.services.run(execution.id);
  const stopping = stopRun(run);
  await until(async () => (await run.refresh()).paused !== null);
  finish();
  expect((await stopping).runs).toMatchObject([{ state: 'interrupted' }]);
  expect(statesOf(await execution.report)).toEqual({ run: 'interrupted', a: 'completed', b: 'queued' });

  expect((await project.resume()).run.state).toBe('finished');
  expect(project.calls).toEqual(['a', 'b']);
});

test('a run that is running, finished, cancelled or unknown is refused', async () => {
  const project = await HostedProject.open();
  const resume = (name?: string) => planResume({ run: name }, {}, project.context);
  await expect(resume()).rejects.toMatchObject(errorWith('BAD_INPUT', 'no unfinished run'));

  const held = project.hold('a');
  const { id, report } = await project.host(await project.plan(project.writePlan({ tasks: [task('a')] })));
  const finish = await held;
  for (const given of [id, undefined]) {
    await expect(resume(given)).rejects.toMatchObject(errorWith('ALREADY_RUNNING', `run ${id} is still running`));
  }
  expect(await (await project.services.run(id)).resume()).toBe(false);

  finish();
  await report;
  await expect(resume(id)).rejects.toMatchObject(errorWith('WRONG_STATE', 'is finished and cannot be resumed'));
  await expect(resume('other')).rejects.toMatchObject(errorWith('UNKNOWN_RUN', id));

  project.work.set('a', FAILS);
  const { run } = await project.run(project.writePlan({ tasks: [task('a')] }));
  await cancelRun(await project.services.run(run.id), 'ann');
  await expect(resume(run.id)).rejects.toMatchObject(errorWith('WRONG_STATE', 'is cancelled and cannot be resumed'));
  await expect(resume()).rejects.toMatchObject(errorWith('BAD_INPUT', 'no unfinished run'));
});

test('after a decision that is outdated when its host starts, the printed resume continues with the others', async () => {
  const project = await HostedProject.open();
  project.work.set('a', FAILS).set('b', FAILS);
  const { run } = await project.run(project.writePlan({ tasks: [task('a'), task('b')] }));
  const decisions = new Map(Object.entries({ a: { choice: 'drop', version: 1 }, b: { choice: 'drop' } } as const));
  const refusal = errorWith('STALE_VERSION', `"raft-manager runs resume ${run.id}"`);
  const stopped = await project.services.run(run.id);
  await expect(stopped.resume({ by: 'ann', decisions })).rejects.toMatchObject(refusal);
  project.work.clear();
  expect(statesOf(await project.resume())).toEqual({ run: 'finished', a: 'completed', b: 'cancelled' });
});

test('without a name, the latest stopped run is meant, or that of the task file', async () => {
  const project = await HostedProject.open();
  project.work.set('a', FAILS);
  const fileOf = (name: string): string => project.writePlan({ tasks: [task('a')] }, name);
  const older = (await project.run(fileOf('older'))).run.id;
  const newer = (await project.run(fileOf('newer'))).run.id;
  const held = project.hold('a');
  const running = await project.host(await project.plan(fileOf('running')));
  const finish = await held;

  const chosen = async (file?: string) => (await planResume({ file }, {}, project.context)).name;
  expect([await chosen(), await chosen('older.json')]).toEqual([newer, older]);
  await expect(chosen('running.json')).rejects.toMatchObject({ code: 'ALREADY_RUNNING' });
  await expect(chosen('other.json')).rejects.toThrow(new RegExp(`no unfinished run of other.json.*${newer}.*${older}`));
  finish();
  await running.report;
});

test('a run whose tasks a function executes is resumed only by a program', async () => {
  const project = await HostedProject.open();
  project.work.set('a', FAILS);
  const { run } = await project.run(project.writePlan({ tasks: [task('a')] }));
  const { embedWorkers: _function, ...command } = project.context;
  await expect(planResume({}, {}, command)).rejects.toMatchObject(errorWith('BAD_INPUT', `openRun("${run.id}"`));
});

test('a run keeps its budget and what it has spent, and continues when the limit is raised', async () => {
  const project = await HostedProject.open();
  const tasks = [task('a'), task('b', 'a'), task('c', 'b')];
  for (const { id } of tasks) project.work.set(id, () => ({ output: '', usage: { ...NO_USAGE, inputTokens: 10 } }));
  const first = await project.run(project.writePlan({ budgetTokens: 10, budgetUsd: 2, tasks }));
  expect(statesOf(first)).toEqual({ run: 'interrupted', a: 'completed', b: 'queued', c: 'queued' });

  // A model may edit the file, so the file cannot raise the limit.
  project.writePlan({ budgetTokens: 1_000, budgetUsd: 2, tasks });
  expect((await project.resume()).exhausted).toContain('10 of 10 tokens');
  expect(project.warnings).toContainEqual(expect.stringContaining('ignoring the change of `budgetTokens`'));
  expect(project.calls).toEqual(['a']);

  const raised = await project.resume({ budget: { maxTokens: 20 } });
  expect(raised.run).toMatchObject({ state: 'interrupted', budget: { maxTokens: 20, maxCostUsd: 2 } });
  expect(project.calls).toEqual(['a', 'b']);
});

test.each([
  { why: 'a new budget is hard', keys: { budgetTokens: 10 }, hard: true },
  { why: 'a soft one stays soft', keys: { budgetTokens: 10, hardBudget: false }, edit: { hardBudget: undefined } },
  { why: 'an edit cannot make it soft', keys: { budgetTokens: 10 }, edit: { hardBudget: false }, hard: true },
  { why: 'the first limit of a resumed run is hard', keys: {}, hard: true },
  { why: 'the file chooses a soft one for later', keys: { hardBudget: false } },
])('when a resume sets a limit, $why', async ({ edit, hard, keys }) => {
  const project = await HostedProject.open();
  const plan = { ...keys, retries: 0, tasks: [task('a')] };
  project.work.set('a', () => Promise.reject(new Error('not yet')));
  await project.run(project.writePlan(plan));
  project.writePlan({ ...plan, ...edit });
  expect((await project.resume({ budget: { maxTokens: 20 } })).run.budget.hard).toBe(hard);
});

test('after the death of its host a run is interrupted; its next workers wait for a host that fences the old one', async () => {
  const project = await HostedProject.open();
  const { context } = project;
  project.work.set('a', FAILS);
  await project.run(project.writePlan({ tasks: [task('a')] }));
  project.work.clear();

  await withClient({ ...context.identity, folder: standingSwarm(context.project) }, async (client) => {
    // All that a host has done when it dies just after its start. It holds no lock.
    const run = await planResume({}, {}, context);
    const admission = admissionOf(run, context.project, { folder: standingSwarm(context.project), taken: [] });
    const stale = await recordStart(client, run, { admission, budget: {} });
    await client.execute({ kind: 'retry', taskId: 'a' });
    expect(statesOf(await (await project.services.run(stale.runId)).read())).toEqual({
      run: 'interrupted',
      a: 'queued',
    });

    project.writePlan({ tasks: [{ id: 'a', prompt: 'Edited.' }] });
    const planned = await planResume({}, {}, context);
    // A command through the new worker's node enters the log after the registration that the worker would have sent.
    project.afterLaunch = async () => {
      const entries = async () => JSON.stringify(await client.query({ kind: 'log', from: stale.fence, limit: 100 }));
      await until(async () => (await entries()).includes('"announce"'));
      const { id: memberId, url } = (await client.query({ kind: 'members' })).at(-1);
      const toWorker = { ...context.identity, folder: standingSwarm(context.project), url };
      await withClient(toWorker, (worker) => worker.execute({ kind: 'announce', memberId, url }));
      expect(await entries()).not.toContain('"register"');
    };
    const held = project.hold('a');
    const { report } = await project.host(planned);
    const finish = await held;
    await expect(client.execute({ kind: 'stop-run', ...stale })).rejects.toMatchObject({ code: 'STALE_FENCE' });
    finish();
    expect(await report).toMatchObject({ run: { state: 'finished' }, tasks: [{ output: 'Edited.' }] });
    expect(project.calls).toEqual(['a', 'a']);
  });
});
