import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { configuration } from '#base/protocol/state.ts';
import { systemClock } from '#base/time/clock.ts';
import { clusterId, type NodeId } from '#base/values/ids.ts';
import { createNode } from '#consensus/node/node.ts';
import { raftConfig } from '#consensus/raft/config.ts';
import { createRandom } from '#consensus/raft/random.ts';
import type { LogStorage } from '#consensus/storage/port.ts';
import { openWal } from '#consensus/storage/wal.ts';
import type { Transport } from '#consensus/transport/port.ts';
import { openTransportServer } from '#consensus/transport/server.ts';
import { EtcdSwarm } from '../../../support/etcd/members-of-etcd.ts';
import { MemoryEtcd } from '../../../support/etcd/memory-etcd.ts';
import {
  BOOTSTRAP,
  FOUNDERS,
  type LogUnderTest,
  logContract,
  type MemberParts,
} from '../../../support/node/log-contract.ts';
import { SEED } from '../../../support/seed.ts';
import { MemoryDisk } from '../../../support/storage/memory-disk.ts';
import { openMemoryStorage } from '../../../support/storage/memory-storage.ts';
import { createMemoryHub } from '../transport/memory-hub.ts';

interface Place {
  readonly storage: LogStorage;
  readonly transport: Transport;
}

let seed = 0;

/** Our own log, over the disks and links that `open` makes. */
function raft(open: (id: NodeId) => Promise<Place>, dispose: () => Promise<void>): LogUnderTest {
  return {
    async start({ id, ...parts }: MemberParts) {
      const place = await open(id);
      const bootstrap = FOUNDERS.includes(id) ? BOOTSTRAP : configuration([]);
      seed += 1;
      const settings = { clusterId: clusterId('contract'), config: raftConfig(), bootstrap, seed, clock: systemClock };
      return createNode<string>({ ...settings, ...place, ...parts, id });
    },
    dispose,
  };
}

logContract('in memory', async () => {
  const hub = createMemoryHub(setImmediate);
  const disks = new Map<NodeId, MemoryDisk>();
  return raft(
    async (id) => {
      const disk = disks.get(id) ?? new MemoryDisk();
      disks.set(id, disk);
      return { storage: openMemoryStorage(disk), transport: hub.join(id) };
    },
    async () => undefined,
  );
});

logContract('on disks and sockets', async () => {
  const root = mkdtempSync(join(tmpdir(), 'log-'));
  const urls = new Map<string, string>();
  return raft(
    async (id) => {
      const identity = {
        clusterId: clusterId('contract'),
        nodeId: id,
        token: 't',
        version: 'test',
        level: 1,
        nonce: `${id}${seed}`,
      };
      const storage = await openWal({ folder: join(root, id), clusterId: identity.clusterId, nodeId: id });
      const server = await openTransportServer({
        identity,
        host: '127.0.0.1',
        port: 0,
        random: createRandom(SEED),
        health: () => ({}),
        resolve: async (peer) => urls.get(peer),
        onClient: () => ({ onRequests: () => undefined, onClosed: () => undefined }),
        onTrouble: () => undefined,
      });
      urls.set(id, server.url);
      return { storage, transport: { ...server.transport, close: () => server.close() } };
    },
    async () => rmSync(root, { recursive: true, force: true }),
  );
});

logContract('in etcd', async () => {
  const etcd = await new MemoryEtcd().listen();
  return new EtcdSwarm([etcd.url], () => etcd.leave());
});
