import { chmodSync, cpSync, existsSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { allGone, openProject } from '../../support/process/harness.ts';
import { bringUp } from '../../support/process/submissions.ts';

const WHY = expect.stringContaining('was deleted, moved or replaced while it was running');

test('a swarm ends with its state directory, and "up" keeps a write that only one member has', async () => {
  const project = openProject();
  const [early, late] = [`${project.state}.early`, `${project.state}.late`];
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

  // Like a copy that was made while the swarm was writing, and restored by git.
  const member = 'swarm/nodes/raft-manager-3';
  rmSync(join(early, member), { recursive: true });
  renameSync(join(late, member), join(early, member));
  renameSync(early, project.state);
  chmodSync(folder.token, 0o644);
  expect(await project.run(['up'])).toMatchObject({ exitCode: 0, stderr: WHY });
  expect(existsSync(join(project.state, 'before-recovery-1', member))).toBe(true);
  expect(JSON.parse((await project.run(['task', 'list', '--json'])).stdout)).toMatchObject([{ id: 'kept' }]);
  expect(await project.run(['down'])).toMatchObject({ exitCode: 0, stderr: '' });
  await allGone(project);
});
