import { existsSync } from 'node:fs';
import { expect, test } from 'vitest';
import { loadRoster } from '#swarm/data-dir/roster.ts';
import { supervisorOf } from '#swarm/hosting/launch.ts';
import { allGone, eventually, ok, openProject } from '../../support/process/harness.ts';
import { standingFolder, taskIn } from '../../support/process/swarm-view.ts';

const ECHO = 'exec: cat {promptFile}';

test('up changes the workers of a running and of a stopped swarm, and keeps the log', async () => {
  const project = openProject();
  const folder = standingFolder(project);
  await ok(project, ['up', '--agents', '1', '--temporary']);
  await ok(project, ['task', 'add', 'slow', '--run', '[ -e begun ] || { touch begun; sleep 300; }']);
  await ok(project, ['task', 'add', 'prompt', '--prompt', 'say hello']);
  await eventually('the command to begin', () => existsSync(`${project.folder}/begun`));

  const pid = supervisorOf(folder);
  expect(await project.run(['up', '--executor', 'claude'])).toMatchObject({ exitCode: 2 });
  expect([supervisorOf(folder), loadRoster(folder).executor]).toEqual([pid, 'command']);

  expect(await project.run(['up', '--executor', ECHO])).toMatchObject({
    exitCode: 0,
    stderr: expect.stringContaining('running tasks return to the queue'),
  });
  await taskIn(project, 'slow', 'completed');
  await taskIn(project, 'prompt', 'completed');
  expect(existsSync(folder.temporary)).toBe(false);
  expect(await project.run(['up', '--executor', ECHO])).toMatchObject({
    exitCode: 2,
    stderr: expect.stringContaining('is already running'),
  });

  await ok(project, ['crdt', 'inc', 'deploys']);
  await ok(project, ['down']);
  expect(await ok(project, ['up', '--worker', `${ECHO}=2`, '--max-turns', '7'])).toContain('up: 2 of 2 instances');
  expect(loadRoster(folder)).toMatchObject({ maxTurns: 7, nodes: [{ executor: ECHO }, { executor: ECHO }] });
  await taskIn(project, 'prompt', 'completed');
  await eventually('the document', async () => (await project.run(['crdt', 'get', 'deploys'])).stdout === '1\n');
  await ok(project, ['down']);
  await allGone(project);
});
