import { EventEmitter, once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import {
  joinSwarm,
  listRuns,
  openRun,
  type RunPlanOptions,
  type RunProgress,
  runPlan,
  SwarmClient,
  type TaskPlan,
  type Work,
} from '#index.ts';
import { allGone, openProject } from '../../support/process/harness.ts';
import { TestRepository } from '../../support/worktree/repository.ts';

function openSetting() {
  const repository = new TestRepository();
  repository.commit({ 'base.txt': 'base\n' });
  const project = openProject();
  const warnings: string[] = [];
  const where = { cwd: repository.top, dir: project.state, onWarning: (text: string) => void warnings.push(text) };
  return { project, repository, warnings, where };
}

function lineOf(event: RunProgress): string {
  if (event.type === 'run') return `run ${event.run.state}`;
  if (event.type === 'notice') return `notice ${event.text}`;
  if (event.type === 'phase') return `${event.task.id} is ${event.task.phase}`;
  return event.type === 'task' ? `${event.task.id} ${event.task.state}` : `${event.taskId} > ${event.text.trim()}`;
}

test('a function works in worktrees, a decision inside the event loop resumes the run, and the result lands', async () => {
  const { project, repository, warnings, where } = openSetting();
  const executor: Work = ({ notes, taskId, worktree }) => {
    const answer = notes.find(({ text }) => text.includes('8080'));
    if (taskId === 'ask' && answer === undefined) return { failed: 'Which port?', next: 'park' };
    writeFileSync(join(worktree?.path ?? '/nonexistent', `${taskId}.txt`), `${answer === undefined ? '' : 8080}\n`);
    return 'written';
  };
  const tasks = [
    { id: 'first', prompt: 'Write.' },
    { id: 'ask', prompt: 'Ask.', dependsOn: ['first'] },
  ];
  const plan: TaskPlan = { workspace: 'worktree', verify: 'test -f first.txt', tasks };
  const run = await runPlan(plan, { ...where, agents: 1, executor, name: 'ports' });
  expect(run.id).toMatch(/^ports-\d{4}-\d{4}-\d{6}$/);

  const lines: string[] = [];
  for await (const event of run.events()) {
    lines.push(lineOf(event));
    if (event.type !== 'run' || event.run.state !== 'needs-review') continue;
    await expect(run.approve('ask')).rejects.toThrow('options: answer, retry, drop');
    await expect((await openRun('ports', where)).resume()).rejects.toThrow(`openRun("${run.id}", { executor })`);
    expect(await run.answer('ask', 'Use 8080.')).toMatchObject({ id: 'ask', dependsOn: ['first'] });
  }
  const milestones = ['first completed', 'ask parked', 'run needs-review', 'ask completed', 'run finished'];
  expect(lines.filter((line) => milestones.includes(line))).toEqual(milestones);
  expect(lines).toContain('ask is verifying');
  expect(lines.at(-1)).toBe('run finished');

  const merged = { state: 'completed', merged: true, verified: true };
  expect(await run.result()).toMatchObject({ state: 'finished', succeeded: true, tasks: [merged, merged] });
  expect(await run.land()).toEqual({ into: 'main', pullRequest: null });
  expect(readFileSync(join(repository.top, 'ask.txt'), 'utf8')).toBe('8080\n');
  expect(await listRuns(where)).toMatchObject([{ id: run.id, result: { into: 'main' } }]);
  expect(warnings).toEqual([]);
  await allGone(project);
});

test('runs share the swarm: a client and an instance join one, a signal interrupts it, and a budget the other', async () => {
  const { project, warnings, where } = openSetting();
  const interrupt = new AbortController();
  const worker = new EventEmitter();
  const holding = once(worker, 'holding');
  const hold: Work = async ({ signal }) => {
    worker.emit('holding');
    await Promise.race([once(interrupt.signal, 'abort'), once(signal, 'abort')]);
    return 'held';
  };
  const plan = { tasks: ['a', 'b'].map((id) => ({ id, prompt: id })) };
  const first = await runPlan(plan, { ...where, agents: 1, executor: hold, signal: interrupt.signal });
  await holding;

  const lone = await SwarmClient.connect({ dir: where.dir });
  onTestFinished(() => lone.close());
  expect(await lone.submit([{ id: 'c', prompt: 'c', dependsOn: ['a'] }])).toEqual(['c']);
  const guest = await joinSwarm({ dir: where.dir, name: 'guest', executor: () => 'helped' });
  onTestFinished(() => guest.stop());
  expect(await guest.client.settled(['b'])).toMatchObject([{ id: 'b', output: 'helped' }]);
  await guest.stop();

  const usage = { turns: 1, inputTokens: 10, outputTokens: 0, cacheReadTokens: 0, cacheWriteTokens: 0, costMicros: 0 };
  const spend: Work = () => ({ output: 'spent', usage });
  const second = await runPlan(plan, { ...where, agents: 1, executor: spend, budget: { maxTokens: 10 } });
  expect(await second.result()).toMatchObject({
    state: 'interrupted',
    succeeded: false,
    counts: { completed: 1, queued: 1 },
    budget: { exhausted: expect.stringContaining('10 tokens') },
  });
  const named = await SwarmClient.connect({ dir: where.dir, run: second.id });
  onTestFinished(() => named.close());
  const states = async (client: SwarmClient) => (await client.tasks()).map(({ id, state }) => `${id} ${state}`);
  expect(await states(lone)).toEqual(['a running', 'b completed', 'c queued']);
  expect(await states(named)).toEqual(['a completed', 'b queued']);
  expect(await second.add([{ id: 'added', prompt: 'more' }])).toEqual(['added']);
  expect(warnings).toEqual([expect.stringContaining('is not running. To resume it, call resume()')]);
  const settled = named.settled(['b']);
  await second.resume({ budget: { maxTokens: 100 } });
  expect(await settled).toMatchObject([{ id: 'b', state: 'completed' }]);
  expect(await second.result()).toMatchObject({ succeeded: true, usage: { inputTokens: 30 } });

  interrupt.abort();
  expect(await first.result()).toMatchObject({ state: 'interrupted', succeeded: false });
  await expect(first.resume()).rejects.toThrow('aborted');
  const reopened = await openRun(first.id, { ...where, executor: () => 'done' });
  await reopened.resume();
  expect(await first.result()).toMatchObject({ succeeded: true, counts: { completed: 3 } });
  await second.delete();
  expect((await listRuns(where)).map(({ id }) => id)).toEqual([first.id]);
  await allGone(project);
});

test('a detached run of a file shows its output, and is cancelled after a failure', async () => {
  const { project, repository, where } = openSetting();
  const go = join(project.folder, 'go');
  const script = `until [ -e ${go} ]; do echo waiting; sleep 0.1; done; exit 1`;
  repository.commit({ 'plan.json': JSON.stringify({ retries: 0, tasks: [{ id: 'talk', run: script }] }) });
  const run = await runPlan('plan.json', { ...where, agents: 1, detach: true });
  for await (const event of run.events()) {
    if (!lineOf(event).startsWith('talk > waiting')) continue;
    writeFileSync(go, '');
    break;
  }
  expect(await run.result()).toMatchObject({
    state: 'needs-review',
    file: join(repository.top, 'plan.json'),
    tasks: [{ id: 'talk', state: 'failed' }],
  });
  await run.cancel();
  expect(await run.result()).toMatchObject({ state: 'cancelled', succeeded: false });
  await expect(run.add([{ run: 'true' }])).rejects.toMatchObject({ code: 'WRONG_STATE' });
  await allGone(project);
});

const ONE = { tasks: [{ id: 'a', run: 'true' }] };

test.each<{ why: string; plan?: unknown; options?: object; message: string }>([
  { why: 'a list instead of a plan', plan: ONE.tasks, message: 'or an object such as { tasks: [...] }' },
  { why: 'a missing file', plan: 'no.yaml', message: 'no.yaml: no such file' },
  {
    why: 'a misspelled key in the second task',
    plan: { tasks: [...ONE.tasks, { id: 'b', run: 'true', dependOn: ['a'] }] },
    message: 'plan:3:25: unknown key',
  },
  { why: 'a prompt without an executor', plan: { tasks: [{ id: 'a', prompt: 'x' }] }, message: 'has no `run`' },
  { why: 'an unknown option', options: { instances: 3 }, message: 'Unrecognized key: "instances"' },
  { why: 'no workers', options: { agents: 0 }, message: 'options.agents' },
  { why: 'an unknown executor', options: { executor: 'abacus' }, message: 'options.executor: expected a function' },
  { why: 'a detached function', options: { detach: true, executor: () => '' }, message: 'cannot call a function' },
  { why: 'a detached signal', options: { detach: true, signal: new AbortController().signal }, message: '`signal`' },
])('runPlan rejects $why, and creates nothing', async ({ message, options, plan = ONE }) => {
  const { folder, state } = openProject();
  const starting = runPlan(plan as TaskPlan, { cwd: folder, dir: state, ...options } as RunPlanOptions);
  await expect(starting).rejects.toMatchObject({ code: 'BAD_INPUT', message: expect.stringContaining(message) });
  expect(existsSync(state)).toBe(false);
});
