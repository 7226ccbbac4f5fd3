import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { swarmFolder } from '#base/state/state-layout.ts';
import type { ClusterId, NodeId } from '#base/values/ids.ts';
import { accessTo } from '#consensus/etcd/engine.ts';
import { EtcdNode } from '#consensus/etcd/node.ts';
import { openEtcdLog } from '#consensus/etcd/open.ts';
import { LATEST_LEVEL } from '#domain/commands/level.ts';
import { TaskMachine } from '#domain/machine/machine.ts';
import { bootstrapConfiguration, loadRoster } from '#swarm/data-dir/roster.ts';
import { writeKeys } from './etcd-prefix.ts';
import type { EtcdSwarmFacts } from './etcd-swarm.ts';
import { unpack } from './recording.ts';
import { detailsIn } from './replay.ts';

/** Unpacks a recorded swarm into `folder`, writes its keys into the empty etcd at `url`, and makes that its engine. */
export async function unpackEtcdSwarm(
  release: string,
  { folder, url }: Record<'folder' | 'url', string>,
): Promise<EtcdSwarmFacts> {
  const facts = unpack<EtcdSwarmFacts>(release, 'etcd-swarm', folder);
  await moveToEtcd({ folder, url, swarm: join(folder, 'state/swarm') });
  return facts;
}

/** Writes the keys of the recording in `folder` into the empty etcd at `url`, and makes that the engine of its `swarm`. */
export async function moveToEtcd({ folder, swarm, url }: Record<'folder' | 'swarm' | 'url', string>): Promise<void> {
  await writeKeys(url, JSON.parse(readFileSync(join(folder, 'keys.json'), 'utf8')));
  const { roster } = swarmFolder(swarm);
  writeFileSync(roster, readFileSync(roster, 'utf8').replace(/etcd:[^"]+/, url.replace('http:', 'etcd:')));
}

/** Follows the log of an unpacked swarm as its instance does, and returns the state at `index`. */
export async function stateInEtcd(
  folder: string,
  index: number,
): Promise<Pick<EtcdSwarmFacts, 'last' | 'runs' | 'tasks'>> {
  const swarm = swarmFolder(join(folder, 'state/swarm'));
  const roster = loadRoster(swarm);
  const [id, clusterId] = [roster.nodes[0]?.id as NodeId, roster.clusterId as ClusterId];
  const machine = new TaskMachine();
  const opened = await openEtcdLog({
    access: accessTo(roster.engine ?? '', {}),
    clusterId,
    machine,
    isFounder: true,
    bootstrap: bootstrapConfiguration(roster),
    origin: readFileSync(swarm.origin(id), 'utf8').trim(),
  });
  let node: EtcdNode<unknown> | undefined;
  try {
    return await new Promise((resolve, reject) => {
      node = new EtcdNode<unknown>({
        ...opened,
        id,
        clusterId,
        machine,
        life: 'reader',
        level: LATEST_LEVEL,
        rank: 0,
        standing: 'eligible',
        copies: { latest: undefined, latestBytes: 0, save: () => reject(new Error('nothing requests a copy')) },
        listener: {
          onStopped: reject,
          onApplied(entry) {
            if (entry.index < index) return;
            const last = { index: machine.appliedIndex, stateHash: machine.stateHash };
            resolve({ last, runs: machine.describeRuns(), tasks: detailsIn(machine) });
          },
        },
      });
    });
  } finally {
    await node?.stop();
  }
}
