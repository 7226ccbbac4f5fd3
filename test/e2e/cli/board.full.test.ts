import { expect, test } from 'vitest';
import type { RunJson } from '#domain/run/run.ts';
import type { OpenedTask, OutputPage } from '#surfaces/board/task-wire.ts';
import type { AddedTask } from '#surfaces/board/wire.ts';
import { type Displayed, startBoard } from '../../support/board/client.ts';
import { eventually, kill, ok, openProject } from '../../support/process/harness.ts';
import { coordinatorOf, runFolder } from '../../support/process/swarm-view.ts';

function statesOf({ cards }: Displayed): Record<string, string> {
  return Object.fromEntries([...cards.values()].map(({ id, state }) => [id, state]));
}

test('the board follows a run through the loss of its coordinator to its end', async () => {
  const project = openProject();
  const wait = (name: string): string => `until [ -e ${project.folder}/${name} ]; do sleep 0.05; done`;
  const tasks = [
    `{ id: a, run: 'echo begun; ${wait('go')}; echo over' }`,
    `{ id: b, run: 'test -e ${project.folder}/fixed', retries: 0 }`,
  ];
  const run = project.start(['run', project.write('plan.yaml', `tasks:\n  - ${tasks.join('\n  - ')}\n`), '--json']);
  const folder = await runFolder(project);
  const before = await coordinatorOf(folder);
  const { ask, command, follow } = await startBoard(project);
  const seen = await follow();
  const { cards } = seen;
  await eventually('the task at work', () => cards.get('a')?.activity === 'begun');
  await eventually('the other task to fail', () => cards.get('b')?.column === 'needs-you');

  kill(before.pid, 'SIGKILL');
  // The killed instance can win the election after its restart.
  await eventually('the next coordinator', async () => {
    const { id } = await coordinatorOf(folder, before);
    return seen.foot?.coordinator === id;
  });
  expect(cards.get('b')).toMatchObject({ column: 'needs-you', reason: 'exit code 1', choices: ['retry', 'cancel'] });
  project.write('fixed', '');
  expect(await ask('/api/tasks/b/decide', { choice: 'retry' })).toMatchObject({ id: 'b' });
  project.write('go', '');

  expect(await run.ended).toMatchObject({ exitCode: 0 });
  await eventually('the end', () => seen.foot?.ended === 'the run has ended: 2 completed');
  expect([...cards.values()]).toMatchObject([
    { id: 'a', column: 'done', choices: [] },
    { id: 'b', column: 'done', choices: [] },
  ]);
  expect(await ask<OpenedTask>('/api/tasks/a')).toMatchObject({
    run: expect.stringContaining('echo begun'),
    result: expect.stringContaining('over'),
  });
  expect(await ask('/api/tasks', { title: 'more', run: 'true' })).toMatchObject({ code: 'STOPPED' });
  command.signal('SIGINT');
  expect(await command.ended).toMatchObject({ exitCode: 0, stderr: '' });
});

test('a board that opens before any swarm follows a run, its stopped log, and the swarm of up', async () => {
  const project = openProject();
  const { ask, command, follow } = await startBoard(project);
  const page = await follow();
  const tasks = [
    { id: 'build', run: `until [ -e ${project.folder}/never ]; do sleep 0.05; done` },
    { id: 'deploy', run: 'true', dependsOn: ['build'] },
    { id: 'lint', run: 'echo unused variable; false', retries: 0, priority: 'high' },
  ];
  const run = project.start(['run', project.write('plan.json', JSON.stringify({ tasks })), '--agents', '1']);
  await eventually('the run on the board', () => page.cards.get('build')?.state === 'running');
  const id = page.foot?.runId ?? '';
  expect(id).toMatch(/^plan-/);

  const [ran] = await Promise.all([run.ended, ask('/api/tasks/build/decide', { choice: 'cancel' })]);
  expect(ran).toMatchObject({ exitCode: 1 });
  await eventually('the swarm to stop', () => page.foot?.ended !== null && page.foot?.isConnected === false);
  expect(project.processes()).toEqual([command.pid]);
  const stopped = { build: 'cancelled', deploy: 'blocked', lint: 'failed' };
  expect(statesOf(page)).toEqual(stopped);
  expect(page.foot?.runs).toMatchObject([
    { id, state: 'needs-review', needsReview: 1, total: 3, into: null, actions: ['resume', 'cancel'] },
  ]);
  const { lines } = await ask<OutputPage>('/api/tasks/lint/output?before=1000');
  expect(lines.map(({ text }) => text)).toEqual(['unused variable', 'exit code 1']);
  expect(await ask('/api/tasks/deploy/revise', { priority: 'low' })).toMatchObject({ priority: 'low' });
  await eventually('the change in the stopped run', () => page.cards.get('deploy')?.priority === 'low');

  await ok(project, ['up', '--agents', '1']);
  await eventually('the default run', () => page.foot?.runId === null && page.foot.isConnected);
  expect(page.foot?.runs).toMatchObject([
    { id: null, state: 'running' },
    { id, needsReview: 1 },
  ]);
  expect(await ask('/api/tasks/lint')).toMatchObject({ code: 'UNKNOWN_TASK' });
  await ask<AddedTask>('/api/tasks', { id: 'lint', run: 'true' });
  await eventually('the task of the default run', () => page.cards.get('lint')?.state === 'completed');
  expect(statesOf(page)).toEqual({ lint: 'completed' });

  const pinned = await startBoard(project, ['--run', 'plan']);
  const other = await pinned.follow();
  expect(statesOf(other)).toEqual(stopped);
  expect(await pinned.ask<RunJson>(`/api/runs/${id}/cancel`, {})).toMatchObject({ state: 'cancelled' });
  await eventually('both boards to see that', () =>
    [page, other].every(({ foot }) => foot?.runs[1]?.needsReview === 0),
  );
  expect(other.cards.get('lint')).toMatchObject({ state: 'failed', column: 'done', choices: [] });
  expect(await project.run(['board', '--run', 'other'])).toMatchObject({
    exitCode: 2,
    stderr: expect.stringContaining(id),
  });

  await ok(project, ['down']);
  await eventually('the stopped default run', () => page.foot?.runs[0]?.state === 'stopped');
  expect(statesOf(page)).toEqual({ lint: 'completed' });
  for (const one of [command, pinned.command]) {
    one.signal('SIGINT');
    expect(await one.ended).toMatchObject({ exitCode: 0, stderr: '' });
  }
});
