import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { eventually, json, ok, openProject } from '../../support/process/harness.ts';
import { ask, standingFolder, statusOf } from '../../support/process/swarm-view.ts';

test('an instance of this machine that is revoked ends, and is not started again', async () => {
  const project = openProject();
  await ok(project, ['security', 'init']);
  await ok(project, ['up']);
  const { coordinator, nodes } = await statusOf(project);
  const id = nodes.map((node) => node.id).find((one) => one !== coordinator) ?? '';
  await eventually('the log to know the instance', async () =>
    (await ask(standingFolder(project), { kind: 'members' })).some((member) => member.id === id),
  );
  await ok(project, ['security', 'revoke', id, '--keep-member']);
  const log = 'state/swarm/supervisor/supervisor.log';
  await eventually('the supervisor to leave it down', () =>
    project.read(log).includes(`${id} will not be restarted: `),
  );
  expect(project.read(log)).toContain(`${id} was revoked`);
  await ok(project, ['task', 'add', 'afterwards', '--run', 'true']);
  await eventually('a task to be done by the others', async () =>
    (await json<{ state: string }[]>(project, ['task', 'list'])).every(({ state }) => state === 'completed'),
  );
  await ok(project, ['down']);
  // It knows this from its own log, and the others start without it.
  await ok(project, ['up']);
  const again = await statusOf(project);
  expect(again.nodes.find((node) => node.id === id)?.role).toBe('down');
  expect(project.read(`state/swarm/nodes/${id}/node.log`).match(/"exitCode":77/g)).toHaveLength(2);
  await ok(project, ['down']);
});

test('keys that others may read are refused, with the command that mends it', async () => {
  const project = openProject();
  await ok(project, ['security', 'init']);
  await ok(project, ['up', '--agents', '1']);
  await ok(project, ['down']);
  const key = join(project.state, 'swarm/security/nodes/raft-manager-1/node.key');
  chmodSync(key, 0o644);
  expect(await project.run(['up'])).toMatchObject({
    exitCode: 2,
    stderr: expect.stringContaining(`run "chmod 600 ${key}"`),
  });
});
