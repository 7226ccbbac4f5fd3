import { once } from 'node:events';
import { cpSync, existsSync, rmSync } from 'node:fs';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { isCode } from '#base/errors/errors.ts';
import type { NodeId } from '#base/values/ids.ts';
import { loadRoster } from '#swarm/data-dir/roster.ts';
import { expectRefused, ONE_TASK } from '../../support/cli/refusal.ts';
import { allGone, openProject } from '../../support/process/harness.ts';
import { standingFolder } from '../../support/process/swarm-view.ts';

describe('a port that is in use', () => {
  test.each([{ command: ['run', 'tasks.yaml'] }, { command: ['up'] }])('$command', async ({ command }) => {
    const project = openProject();
    project.write('tasks.yaml', ONE_TASK);
    const port = await listenSomewhere();
    expectRefused(
      project,
      await project.run([...command, '--port', String(port)]),
      `port ${port} on 127.0.0.1 is in use; .*choose another port`,
    );
  });

  test('the second of the three', async () => {
    const project = openProject();
    const port = await listenAfterFreePort();
    expectRefused(
      project,
      await project.run(['up', '--port', String(port - 1)]),
      `port ${port} on 127.0.0.1 is in use`,
    );
  });
});

async function listen(port: number): Promise<Server> {
  const server = createServer().listen(port, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => new Promise<void>((resolve) => server.close(() => resolve())));
  return server;
}

async function listenSomewhere(): Promise<number> {
  return ((await listen(0)).address() as AddressInfo).port;
}

/** Occupies a port whose predecessor is free. Both are below the ephemeral ports, which any connection may take. */
async function listenAfterFreePort(): Promise<number> {
  for (let port = 20_001; ; port += 3) {
    try {
      await listen(port);
      await once((await listen(port - 1)).close(), 'close');
      return port;
    } catch (error) {
      if (!isCode(error, 'EADDRINUSE')) throw error;
    }
  }
}

test('a second swarm in the same folder', async () => {
  const project = openProject();
  expect(await project.run(['up', '--agents', '1'])).toMatchObject({ exitCode: 0 });
  const before = project.processes();
  for (const args of [['up'], ['up', '--foreground'], ['up', '--agents', '5']]) {
    const { exitCode, stderr } = await project.run(args);
    expect({ exitCode, stderr }).toEqual({
      exitCode: 2,
      stderr: expect.stringMatching(/is already running \(pid \d+\); stop it with "raft-manager down"/),
    });
  }
  expect(project.processes()).toEqual(before);
  expect(await project.run(['down'])).toMatchObject({ exitCode: 0 });
  await allGone(project);
  const changed = await project.run(['up', '--port', '7101']);
  expect(changed).toMatchObject({
    exitCode: 2,
    stderr: expect.stringContaining('--port only applies to a new swarm'),
  });
});

test('a data folder of another cluster', async () => {
  const [project, other] = [openProject(), openProject()];
  for (const one of [project, other]) {
    expect(await one.run(['up', '--agents', '1'])).toMatchObject({ exitCode: 0 });
    expect(await one.run(['down'])).toMatchObject({ exitCode: 0 });
    await allGone(one);
  }
  const folder = standingFolder(project);
  const id = loadRoster(folder).nodes[0]?.id as NodeId;
  rmSync(folder.wal(id), { recursive: true });
  cpSync(standingFolder(other).wal(id), folder.wal(id), { recursive: true });

  const { exitCode, stderr } = await project.run(['up']);
  expect({ exitCode, stderr }).toEqual({
    exitCode: 2,
    stderr: expect.stringMatching(/another cluster|\[DATA_FOREIGN\]/),
  });
  expect(stderr).toContain(join('nodes', id, 'wal'));
  expect(project.processes()).toEqual([]);
  // The swarm works again once the user has put the right folder back.
  expect(existsSync(folder.roster)).toBe(true);
});
