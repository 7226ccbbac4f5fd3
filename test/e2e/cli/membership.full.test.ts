import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { NodeId } from '#base/values/ids.ts';
import { allGone, eventually, kill, openProject } from '../../support/process/harness.ts';
import { change, idsOf, lifeOf, withOneVoter } from '../../support/process/members.ts';
import { coordinatorOf, standingFolder } from '../../support/process/swarm-view.ts';

test('a removed instance ends for good, is not started by the next "up", and can be let in again', async () => {
  const project = openProject();
  await project.run(['up', '--agents', '3']);
  const folder = standingFolder(project);
  const { id: coordinator } = await coordinatorOf(folder);
  const [removed = ''] = idsOf(folder).filter((id) => id !== coordinator);
  const { pid } = await lifeOf(folder, removed);
  const watch = project.start(['status', '--watch', '--interval', '200ms']);
  await eventually('the first look', () => watch.stdout().includes(`${removed} `));
  expect(await change(project, 'remove', removed)).toMatchObject({ learners: [] });
  await eventually('its process to end', () => !project.processes().includes(pid));
  await eventually('"status --watch" to show it', () => watch.stdout().includes(`${removed} down, no member`));
  watch.signal('SIGINT');
  const supervisorLog = (): string => readFileSync(join(folder.supervisor, 'supervisor.log'), 'utf8');
  await eventually('the report', () => supervisorLog().includes(`instance ${removed} was removed from the swarm`));
  expect(supervisorLog()).not.toContain('restarting it');
  expect(readFileSync(folder.nodeLog(removed as NodeId), 'utf8')).toContain('removed from the swarm');

  expect(await project.run(['down'])).toMatchObject({ exitCode: 0 });
  await allGone(project);
  expect(await project.run(['up'])).toMatchObject({ exitCode: 0 });
  // The supervisor and two instances.
  expect(project.processes()).toHaveLength(3);
  expect(await change(project, 'add', removed, '--voter')).toMatchObject({ voters: idsOf(folder) });
});

describe('members', () => {
  test('refuses what cannot be, and does nothing when all is so already', async () => {
    const project = openProject();
    const { folder, first, others } = await withOneVoter(project, 3);
    const [b = '', c = ''] = others;
    const run = async (...args: string[]) => project.run(['members', ...args]);

    expect(await run('promote', 'absent')).toMatchObject({
      exitCode: 2,
      stderr: expect.stringMatching(/unknown node absent; nodes: raft-manager-1, .*\[UNKNOWN_NODE\]/),
    });
    expect(await run('demote', b)).toMatchObject({
      exitCode: 0,
      stdout: expect.stringContaining('no change'),
    });
    expect(await run('remove', first)).toMatchObject({
      exitCode: 1,
      stderr: expect.stringContaining('NO_VOTERS_LEFT'),
    });
    expect((await run('promote', b)).stdout).toContain('two voters cannot tolerate a failure');
    expect((await run('list')).stdout).toMatch(/MEMBER +TYPE +ROLE/);

    kill((await lifeOf(folder, c)).pid, 'SIGSTOP');
    const refused = await run('promote', c);
    expect(refused).toMatchObject({
      exitCode: 1,
      stderr: expect.stringMatching(/--force.*\[UNSAFE_CHANGE\]/s),
    });
    expect(await run('promote', c, '--force')).toMatchObject({ exitCode: 0 });
    expect(await run('remove', b)).toMatchObject({
      exitCode: 1,
      stderr: expect.stringMatching(/2 of the remaining 2 voters must be running.*\[UNSAFE_CHANGE\]/s),
    });
    kill((await lifeOf(folder, c)).pid, 'SIGCONT');
  });

  test('without a swarm: exit code 3', async () => {
    expect(await openProject().run(['members', 'list'])).toMatchObject({ exitCode: 3, stdout: '' });
  });
});
