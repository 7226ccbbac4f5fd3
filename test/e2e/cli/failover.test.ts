import { expect, test } from 'vitest';
import { ClusterClient } from '../../../src/swarm/client/client.ts';
import { findEndpoint } from '../../../src/swarm/data-dir/endpoints.ts';
import { killCoordinatorOfFanOut, pauseCoordinator } from '../../support/process/coordinator-loss.ts';
import { eventually, kill, openProject, PATIENCE_MS } from '../../support/process/harness.ts';
import { expectEachCompletedOnce, readHistory } from '../../support/process/history.ts';
import { coordinatorOf, runFolder, withClient } from '../../support/process/swarm-view.ts';

test('all of two hundred tasks are completed although the coordinator is killed', async () => {
  await killCoordinatorOfFanOut(60);
});

test('rejects a stale completion from a paused coordinator', async () => {
  await pauseCoordinator();
});

test('a client whose node is paused is answered by another', async () => {
  const project = openProject();
  const file = project.write('tasks.yaml', "tasks:\n  - { id: a, run: 'until [ -e go ]; do sleep 0.05; done' }\n");
  const run = project.start(['run', file, '--json']);
  const folder = await runFolder(project);
  await coordinatorOf(folder);
  const client = new ClusterClient({ folder, name: 'test', version: 'test', timeoutMs: PATIENCE_MS });
  try {
    await eventually('the task', () => client.query({ kind: 'task', id: 'a' }).then((found) => found !== null));
    const { id } = await client.query({ kind: 'status' });
    const pid = findEndpoint(folder, id)?.pid ?? 0;
    kill(pid, 'SIGSTOP');
    const task = await client.query({ kind: 'task', id: 'a' }, { timeoutMs: 60_000 });
    expect(task).toMatchObject({ title: 'a' });
    expect(await client.query({ kind: 'status' })).not.toMatchObject({ id });
    kill(pid, 'SIGCONT');
  } finally {
    await client.close();
  }
  project.write('go', '');
  expect(await run.ended).toMatchObject({ exitCode: 0 });
});

test('a lease is renewed for as long as the work takes', async () => {
  const project = openProject();
  const file = project.write('tasks.yaml', "tasks:\n  - { id: a, run: 'until [ -e go ]; do sleep 0.05; done' }\n");
  const run = project.start(['run', file, '--lease', '1s', '--json', '--keep']);
  const folder = await runFolder(project);
  const { id } = await coordinatorOf(folder);
  await withClient(folder, id, (client) =>
    eventually('four renewals, as many as there are in a lease', async () => {
      const { lines } = await client.query({ kind: 'log', from: 1, limit: 1_000 });
      return lines.filter(({ command }) => kindOf(command) === 'renew').length > 4;
    }),
  );
  project.write('go', '');
  expect(await run.ended).toMatchObject({ exitCode: 0, stderr: '' });
  expectEachCompletedOnce(await readHistory(folder), ['a']);
});

function kindOf(command: unknown): unknown {
  return typeof command === 'object' && command !== null && 'kind' in command ? command.kind : undefined;
}
