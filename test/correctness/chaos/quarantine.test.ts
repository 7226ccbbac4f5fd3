import { readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { nodeId } from '#base/values/ids.ts';
import { allGone, eventually, ok, openProject, type Project } from '../../support/process/harness.ts';
import { idsOf } from '../../support/process/members.ts';
import { standingFolder, statusOf, withClient } from '../../support/process/swarm-view.ts';
import { tamper } from '../../support/swarm/tampering.ts';

const THIRD = nodeId('raft-manager-3');

const addTask = (project: Project, title: string) => project.run(['task', 'add', '--title', title, '--run', 'true']);

test('an instance that holds another state is kept out, told of everywhere, and comes back anew once its data are gone', async () => {
  const project = openProject();
  await project.run(['up', '--verify-every', '200ms']);
  const folder = standingFolder(project);
  await addTask(project, 'original');
  // A follower may not have applied the task yet. It has once it answers a read.
  await withClient(folder, THIRD, (client) => client.query({ kind: 'tasks' }));
  for (const id of idsOf(folder)) await ok(project, ['snapshot', id]);
  await project.run(['down']);
  tamper(folder, THIRD, ['original', 'tampered']);
  expect(await project.run(['up'])).toMatchObject({ exitCode: 0 });
  const supervisorLog = (): string => readFileSync(join(folder.supervisor, 'supervisor.log'), 'utf8');
  // The instance is marked before it stops, and may be the coordinator. The report follows its exit.
  await eventually('the report', () => supervisorLog().includes(`instance ${THIRD} is quarantined`));
  expect((await statusOf(project)).nodes.find(({ id }) => id === THIRD)).toMatchObject({
    role: 'down',
    quarantined: expect.stringContaining('has the same state hash but a different state'),
  });
  expect(await project.run(['status'])).toMatchObject({
    exitCode: 0,
    stdout: expect.stringContaining(`QUARANTINED: ${THIRD} has the same state hash but a different state`),
  });
  expect(await addTask(project, 'meanwhile')).toMatchObject({ exitCode: 0 });
  expect(supervisorLog()).not.toContain('restarting it');
  expect(readFileSync(folder.nodeLog(THIRD), 'utf8')).toContain('"exitCode":76');
  const examined = await project.run(['doctor']);
  expect(examined).toMatchObject({ exitCode: 1, stdout: expect.stringContaining(`quarantined ${THIRD}: `) });
  expect(examined.stdout).toContain(`move ${folder.nodeFolder(THIRD)} aside`);

  renameSync(folder.nodeFolder(THIRD), join(project.folder, 'for-later'));
  // It votes again, under another id.
  await statusOf(project, ({ nodes }) =>
    nodes.some(({ id, voter, role }) => id.startsWith(`${THIRD}.`) && voter && role !== 'down'),
  );
  expect(await project.run(['verify', '--full'])).toMatchObject({
    exitCode: 0,
    stdout: expect.stringContaining('3 of 3 members match'),
  });
  expect(await project.run(['doctor'])).toMatchObject({ exitCode: 0 });
  await project.run(['down']);
  await allGone(project);
});
