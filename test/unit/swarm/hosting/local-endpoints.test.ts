import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { NodeId } from '#base/values/ids.ts';
import { loadAgentFile } from '#definitions/agents/load.ts';
import { PACKAGE_AGENTS } from '#definitions/agents/places.ts';
import { ClusterClient } from '#swarm/client/client.ts';
import { loadRoster, updateRoster } from '#swarm/data-dir/roster.ts';
import { openProject } from '#swarm/data-dir/state-folder.ts';
import { prepareJoinedFolder } from '#swarm/members/joined-folder.ts';
import { idle, stand } from '../../../support/swarm/instances.ts';
import { openDeadEnd } from '../../../support/transport/dead-end.ts';

async function ask(folder: SwarmFolder, timeoutMs: number): Promise<number> {
  const client = new ClusterClient({ folder, name: 'newcomer', version: 'test' });
  onTestFinished(() => client.close());
  return (await client.query({ kind: 'overview' }, { timeoutMs })).level;
}

test('an instance finds the swarm of its machine after all of it was started anew elsewhere', async () => {
  const { folder: swarm } = await stand({ instances: 1, executor: idle });
  const project = {
    ...openProject({ dir: swarm.root, environment: {}, cwd: swarm.root }),
    joined: join(swarm.root, 'joined'),
  };
  const folder = await prepareJoinedFolder({
    name: 'newcomer' as NodeId,
    seeds: [],
    voter: false,
    requireHooks: false,
    definition: await loadAgentFile(join(PACKAGE_AGENTS, 'raft-manager.md')),
    project,
  });
  const roster = loadRoster(folder);
  const gone = `ws://${await openDeadEnd()}`;
  updateRoster(folder, { ...roster, seeds: [gone] });
  expect(await ask(folder, 10_000)).toBeGreaterThan(0);

  // And not of another swarm that is where that one was.
  updateRoster(folder, { ...roster, seeds: [gone], clusterId: 'another' });
  await expect(ask(folder, 100)).rejects.toMatchObject({ code: 'NOT_RUNNING' });
});
