/** Which changes resume a stopped run. */

import { expect, test } from 'vitest';
import { changeTask } from '#runs/act/change-task.ts';
import { decideTask } from '#runs/act/decide.ts';
import { openReviewQueue } from '#runs/act/review.ts';
import { submitTasks } from '#runs/act/submit.ts';
import { tellTask } from '#runs/act/tell.ts';
import type { Project } from '#runs/project/project.ts';
import { RunHandle } from '#surfaces/api/run-handle.ts';
import { openHosting } from '#surfaces/api/run-hosting.ts';
import { addFollowUp } from '../../../support/runs/follow-up.ts';
import { ASKS, FAILS, HostedProject, statesOf, task } from '../../../support/runs/hosted-project.ts';

const CHANGES = {
  message: (services) => tellTask(services, 'blocked', { by: 'ann', text: 'Hello.' }),
  submission: (services, run) => submitTasks(services, { run, tasks: [{ prompt: 'More.' }] }),
  'follow-up': (services) => addFollowUp(services, { task: 'done', text: 'Again.' }),
  command: async (services) => changeTask(await services.task('fails'), { kind: 'retry', taskId: 'fails' }),
  priority: async (services) =>
    changeTask(await services.task('blocked'), { kind: 'prioritize', taskId: 'blocked', priority: 'high' }),
  decision: async (services) => decideTask(await services.task('fails'), { choice: 'retry' }, 'ann'),
} satisfies Record<string, (services: Project, run: string) => Promise<unknown>>;

/** Each row starts where the previous one ends. A stopped run with a task that could start is `interrupted`. */
const ROWS: readonly { from: string; change: keyof typeof CHANGES; resumes: boolean; why: string }[] = [
  { from: 'needs-review', change: 'message', resumes: false, why: 'no task can start' },
  { from: 'needs-review', change: 'command', resumes: true, why: 'it lets a task start' },
  { from: 'needs-review', change: 'follow-up', resumes: true, why: 'the user waits for its response' },
  { from: 'needs-review', change: 'decision', resumes: true, why: 'the run has waited for it' },
  { from: 'needs-review', change: 'submission', resumes: false, why: 'more may follow' },
  { from: 'interrupted', change: 'message', resumes: false, why: 'the user may have stopped the run' },
  { from: 'interrupted', change: 'follow-up', resumes: true, why: 'the user waits for its response' },
  { from: 'needs-review', change: 'submission', resumes: false, why: 'more may follow' },
  { from: 'interrupted', change: 'priority', resumes: false, why: 'it asks for no work' },
  { from: 'interrupted', change: 'decision', resumes: true, why: 'a decision always does' },
  { from: 'needs-review', change: 'submission', resumes: false, why: 'more may follow' },
  { from: 'interrupted', change: 'command', resumes: true, why: 'a retry is a decision' },
];

test('a change resumes a stopped run only if it is meant to, and retries no other task', async () => {
  const project = await HostedProject.open();
  project.work.set('fails', FAILS).set('untouched', FAILS);
  const tasks = [task('done'), task('fails'), task('blocked', 'fails'), task('untouched')];
  const { id } = (await project.run(project.writePlan({ tasks }))).run;
  const recordNow = async () => (await project.services.run(id)).record;

  for (const row of ROWS) {
    const before = await recordNow();
    await CHANGES[row.change](project.services, id);
    await project.idle();
    expect({ ...row, from: before.state, resumes: (await recordNow()).fence !== before.fence }).toEqual(row);
  }
  expect(project.calls.filter((called) => called === 'untouched')).toHaveLength(1);
});

test('a change that cannot resume its run says that it is recorded, and how to go on', async () => {
  const project = await HostedProject.open();
  project.work.set('fails', FAILS);
  const { id } = (await project.run(project.writePlan({ tasks: [task('fails')] }))).run;
  project.writePlan({ tasks: [task('fails')], bogus: 1 });

  const message = expect.stringMatching(new RegExp(`is recorded.* runs resume ${id}":\n.*unknown key`));
  await expect(CHANGES.command(project.services)).rejects.toMatchObject({ code: 'BAD_INPUT', message });
  expect(statesOf(await (await project.services.run(id)).read())).toEqual({ run: 'interrupted', fails: 'queued' });
});

test('an answer reaches its task, a drop ends the run, and an ended run takes no change', async () => {
  const project = await HostedProject.open();
  project.work.set('asks', ASKS).set('fails', FAILS);
  const { id } = (await project.run(project.writePlan({ tasks: [task('asks'), task('fails')] }))).run;
  const decide = async (name: string, decision: Parameters<typeof decideTask>[1]) => {
    await decideTask(await project.services.task(name), decision, 'ann');
    await project.idle();
    return statesOf(await (await project.services.run(id)).read());
  };

  await expect(decide('asks', { choice: 'approve' })).rejects.toThrow('options: answer, retry, drop');
  const answered = await decide('asks', { choice: 'answer', text: 'Use 8080.' });
  expect(answered).toEqual({ run: 'needs-review', asks: 'completed', fails: 'failed' });
  await expect(decide('asks', { choice: 'retry' })).rejects.toThrow('it is completed and does not need review');
  expect(await decide('fails', { choice: 'drop' })).toEqual({ run: 'finished', asks: 'completed', fails: 'cancelled' });

  for (const change of [CHANGES.command, CHANGES.decision, CHANGES.submission]) {
    await expect(change(project.services, id)).rejects.toMatchObject({ code: 'WRONG_STATE' });
  }
  expect(project.calls.toSorted()).toEqual(['asks', 'asks', 'fails']);
});

test('a decision on an outdated version resumes nothing, and its task returns to the review', async () => {
  const project = await HostedProject.open();
  project.work.set('fails', FAILS);
  const { run } = await project.run(project.writePlan({ tasks: [task('fails')] }));
  const handle = new RunHandle(
    run,
    await openHosting({ cwd: project.context.cwd, dir: project.context.project.state }),
  );
  const version = (await handle.status()).tasks[0]?.version ?? 0;
  const queue = await openReviewQueue(project.services, undefined);
  const next = async () => (await queue.items().next()).value;
  const item = await next();
  await queue.decide(item, { choice: 'drop', version }, 'ann');
  expect([item.version, await queue.withdrawOutdated(), await next()]).toEqual([version, [], undefined]);

  await CHANGES.decision(project.services);
  await project.idle();
  expect([await queue.withdrawOutdated(), queue.deferred.size]).toEqual([[expect.stringContaining('has changed')], 0]);
  expect((await next()).version).toBeGreaterThan(version);
  await expect(queue.decide(item, { choice: 'drop', version }, 'ann')).rejects.toMatchObject({ code: 'STALE_VERSION' });
  expect((await next()).version).toBeGreaterThan(version);
  await expect(handle.drop('fails', { version })).rejects.toMatchObject({ code: 'STALE_VERSION' });
});

test('an answer reaches a dependent task, a follow-up after the end of the run, and its follow-up', async () => {
  const project = await HostedProject.open();
  project.work.set('asks', ASKS);
  await project.run(project.writePlan({ tasks: [task('asks'), task('later', 'asks')] }));
  const received: unknown[] = [];
  const record = (value: unknown) => {
    received.push(value);
    return 'done';
  };
  project.work.delete('asks');
  project.work.set('later', async ({ baseMessages }) => record(baseMessages));
  await decideTask(await project.services.task('asks'), { choice: 'answer', text: 'Make it 50.' }, 'ann');
  await project.idle();
  project.otherwise = async ({ prompt }) => record(prompt?.match(/Make it 50/g));
  for (const id of ['later', 'later-follow-up']) {
    await addFollowUp(project.services, { task: id, text: 'Again.' });
    await project.idle();
  }
  expect(received).toMatchObject([[{ task: 'asks', text: 'Make it 50.' }], ['Make it 50'], ['Make it 50']]);
});
