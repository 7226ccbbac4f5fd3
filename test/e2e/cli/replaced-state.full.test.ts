import { chmodSync, cpSync, existsSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { knownAddresses } from '#swarm/data-dir/endpoints.ts';
import { allGone, eventually, openProject } from '../../support/process/harness.ts';
import { bringUp } from '../../support/process/submissions.ts';
import { coordinatorOf, standingFolder } from '../../support/process/swarm-view.ts';

const WHY = expect.stringContaining('was deleted, moved or replaced while it was running');

test('a swarm with TLS ends with its state directory, and "up" keeps a write that only one member has', async () => {
  const project = openProject();
  const [early, late] = [`${project.state}.early`, `${project.state}.late`];
  await project.run(['security', 'init']);
  const folder = await bringUp(project);
  await project.run(['down']);
  cpSync(project.state, early, { recursive: true });
  await project.run(['up']);
  expect(await project.run(['task', 'add', 'kept', '--run', 'true'])).toMatchObject({ exitCode: 0 });
  expect(await project.run(['verify'])).toMatchObject({ exitCode: 0 });

  renameSync(project.state, late);
  expect(await project.run(['task', 'add', 'refused', '--run', 'true'])).toMatchObject({ exitCode: 3, stderr: WHY });
  expect(await project.run(['down'])).toMatchObject({ exitCode: 3, stderr: WHY });
  await allGone(project);
  expect(existsSync(project.state)).toBe(false);

  const tasks = project.write('tasks.yaml', 'tasks:\n  - { id: a, run: "true" }\n');
  expect(await project.run(['run', tasks, '--dry-run'])).toMatchObject({ exitCode: 0 });

  // Like a copy that was made while the swarm was writing, and restored by git.
  const member = 'swarm/nodes/raft-manager-3';
  rmSync(join(early, member), { recursive: true });
  renameSync(join(late, member), join(early, member));
  renameSync(early, project.state);
  chmodSync(folder.token, 0o644);
  expect(await project.run(['up'])).toMatchObject({ exitCode: 0, stderr: WHY });
  expect(existsSync(join(project.state, 'swarm/nodes/raft-manager-1/wal.replaced'))).toBe(true);
  expect(JSON.parse((await project.run(['task', 'list', '--json'])).stdout)).toMatchObject([{ id: 'kept' }]);
  expect(await project.run(['down'])).toMatchObject({ exitCode: 0, stderr: '' });
  await allGone(project);
});

test('"up" does not overwrite a write that only a member elsewhere has, and both remedies work', async () => {
  const project = openProject();
  const early = `${project.state}.early`;
  const elsewhere = ['--dir', join(project.folder, 'elsewhere')];
  const file = project.write('extra.md', '---\nname: extra\ndescription: one more\n---\nWorks.\n');
  await project.run(['up', '--agents', '1']);
  const folder = standingFolder(project);
  const { id, url } = await coordinatorOf(folder);
  const agent = project.start(['agent', file, ...elsewhere, '--join', url, '--token-file', folder.token]);
  await eventually('a learner', () => /^learner/m.test(agent.stdout()) && knownAddresses(folder, id).length === 2);
  cpSync(project.state, early, { recursive: true });
  await project.run(['task', 'add', 'kept', '--run', 'true']);
  expect(await project.run(['verify'])).toMatchObject({ exitCode: 0 });
  renameSync(project.state, `${project.state}.late`);
  renameSync(early, project.state);

  expect((await project.run(['up'])).stderr).toMatch(/was not started.* extra\S* has entries up to/);
  agent.signal('SIGINT');
  await agent.ended;
  expect((await project.run(['up'])).stderr).toMatch(/was not started.* extra\S* did not respond/);

  for (const { place, tasks } of [
    { place: elsewhere, tasks: [{ id: 'kept' }] },
    { place: [], tasks: [] },
  ]) {
    expect(await project.run(['recover', '--i-understand-data-loss', ...place])).toMatchObject({ exitCode: 0 });
    expect(await project.run(['up', ...place])).toMatchObject({ exitCode: 0 });
    expect(JSON.parse((await project.run(['task', 'list', '--json', ...place])).stdout)).toMatchObject(tasks);
    await project.run(['down', ...place]);
  }
  await allGone(project);
});
