/** The runs of one project, side by side, and its default run. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { isSettled } from '#domain/task/task.ts';
import { cancelRun } from '#runs/act/cancel.ts';
import { decideTask } from '#runs/act/decide.ts';
import { submitTasks } from '#runs/act/submit.ts';
import { ClusterClient } from '#swarm/client/client.ts';
import { addFollowUp } from '../../../support/runs/follow-up.ts';
import { ASKS, HostedProject, statesOf, task } from '../../../support/runs/hosted-project.ts';
import { until } from '../../../support/swarm/instances.ts';
import { TestRepository } from '../../../support/worktree/repository.ts';

test('of two runs of one file, one is cancelled, and the other fails and is resumed', async () => {
  const repository = TestRepository.withFiles({ 'base.txt': 'base\n' });
  const checkout = repository.state();
  const project = await HostedProject.open(repository);
  const file = project.writePlan({ workspace: 'worktree', tasks: [task('first'), task('held', 'first')] });
  const startHeld = async () => {
    const held = project.hold('held');
    return { ...(await project.host(await project.plan(file))), finish: await held };
  };
  const read = async (id: string) => statesOf(await (await project.services.run(id)).read());
  const filesOf = (id: string) => repository.git('ls-tree', '--name-only', `raft/${id}/result`).split('\n');

  const cancelled = await startHeld();
  const resumed = await startHeld();
  expect((await project.services.runs()).map(({ id }) => id)).toEqual([resumed.id, cancelled.id]);
  await expect(project.services.run('other')).rejects.toThrow(resumed.id);
  await expect(project.services.run('pl')).rejects.toThrow(
    `run pl is ambiguous; specify one of ${resumed.id} (running), ${cancelled.id} (running)`,
  );

  await cancelRun(await project.services.run(cancelled.id), 'ann');
  const ended = { run: 'cancelled', first: 'completed', held: 'cancelled' };
  expect(statesOf(await cancelled.report)).toEqual(ended);
  expect(await read(resumed.id)).toEqual({ run: 'running', first: 'completed', held: 'running' });

  resumed.finish({ failed: 'it is broken' });
  expect(statesOf(await resumed.report)).toEqual({ run: 'needs-review', first: 'completed', held: 'failed' });
  expect((await project.resume()).run).toMatchObject({ id: resumed.id, state: 'finished' });
  await expect(cancelRun(await project.services.run(resumed.id), 'ann')).rejects.toThrow('has already finished');

  expect(project.calls).toEqual(['first', 'held', 'first', 'held', 'held']);
  expect(filesOf(resumed.id)).toEqual(['base.txt', 'first.txt', 'held.txt']);
  expect(filesOf(cancelled.id)).toEqual(['base.txt', 'first.txt']);
  expect(await read(cancelled.id)).toEqual(ended);
  expect(repository.state()).toEqual(checkout);
});

test('the default run takes a task, an answer and a follow-up, and is not listed as a run', async () => {
  const repository = TestRepository.withFiles({ 'base.txt': 'base\n' });
  const project = await HostedProject.open(repository);
  const { services } = project;
  const stateOf = async (id: string) => (await services.task(id)).task.state;
  const settled = async (id: string) => {
    await until(async () => isSettled(await stateOf(id)));
    return stateOf(id);
  };
  project.work.set('ask', ASKS);

  await submitTasks(services, { tasks: [{ ...task('ask'), workspace: 'worktree' }] });
  expect(await settled('ask')).toBe('parked');
  await expect(services.task('other')).rejects.toMatchObject({ code: 'UNKNOWN_TASK' });

  const decided = await decideTask(await services.task('ask'), { choice: 'answer', text: 'Use 8080.' }, 'ann');
  expect([decided.resumed, await settled('ask')]).toEqual([false, 'completed']);

  const added = await addFollowUp(services, { task: 'ask', text: 'Document the port.' });
  expect(added).toMatchObject({ taskId: 'ask-follow-up', runId: null, isNewRun: false });
  expect(await settled(added.taskId)).toBe('completed');
  expect(repository.git('ls-tree', '--name-only', 'raft/tasks/result')).toBe('ask-follow-up.txt\nask.txt\nbase.txt');
  expect(await services.runs()).toEqual([]);
});

// A run is reported as stopped before its host stops the swarm, so the user's next command can meet that moment.
test.each(['before', 'after'])('a task is found if its swarm stops %s the first query', async (moment) => {
  const project = await HostedProject.open();
  project.work.set('ask', ASKS);
  const { run } = await project.run(project.writePlan({ tasks: [task('ask')] }));
  const { query } = ClusterClient.prototype;
  const spy = vi.spyOn(ClusterClient.prototype, 'query');
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementationOnce(async function (this: ClusterClient, asked) {
    const answer = moment === 'after' ? await query.call(this, asked) : undefined;
    await project.stopSwarm();
    return answer ?? query.call(this, asked, { timeoutMs: 100 });
  });

  // Without the record of its run, a decision on the task would not start the swarm again.
  const found = await project.services.task('ask', { view: 'caller' });
  expect(found.run.record).toMatchObject({ id: run.id, state: 'needs-review' });
});
