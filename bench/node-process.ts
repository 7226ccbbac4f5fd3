import { randomInt, randomUUID } from 'node:crypto';
import { hostname } from 'node:os';
import { configuration } from '#base/protocol/state.ts';
import { swarmFolder } from '#base/state/state-layout.ts';
import { systemClock } from '#base/time/clock.ts';
import { clusterId, nodeId } from '#base/values/ids.ts';
import { createNode, type Node } from '#consensus/node/node.ts';
import type { NodeStatus, Restoration } from '#consensus/node/port.ts';
import { raftConfig } from '#consensus/raft/config.ts';
import { openWal } from '#consensus/storage/wal.ts';
import { STATUS_ERROR, STATUS_OK } from '#consensus/transport/client-codec.ts';
import { openTransportServer } from '#consensus/transport/server.ts';
import { RELEASE } from '#swarm/client/release.ts';
import { findEndpoint, publishEndpoint } from '#swarm/data-dir/endpoints.ts';
import { endWithParent } from './children.ts';

/**
 * One node as the product builds it (WAL, links, consensus, client links), with a state machine that only counts: this
 * measures the replicated log without tasks.
 */

endWithParent();
const [root = '', id = '', ...ids] = process.argv.slice(2);
const folder = swarmFolder(root);
const identity = {
  clusterId: clusterId('bench'),
  nodeId: nodeId(id),
  token: 'bench',
  version: 'bench',
  ...RELEASE,
  nonce: randomUUID(),
};
const storage = await openWal({
  folder: folder.wal(nodeId(id)),
  clusterId: identity.clusterId,
  nodeId: identity.nodeId,
});
let node: Node<number> | undefined;
const server = await openTransportServer({
  identity,
  host: '127.0.0.1',
  port: 0,
  resolve: async (peer) => findEndpoint(folder, peer)?.url,
  random: Math.random,
  onClient: (connection) => ({
    onRequests(requests) {
      for (const { requestId, body } of requests) {
        node?.propose(body, (outcome) => {
          connection.respond(requestId, outcome.ok ? STATUS_OK : STATUS_ERROR, ANSWER);
        });
      }
    },
    onClosed: () => undefined,
  }),
  health: () => ({}),
  onTrouble: () => undefined,
});
/** The state is the count alone. */
function* capture(): Generator<Uint8Array> {
  yield Buffer.from(String(applied));
}
function restore(): Restoration {
  let count = 0;
  return {
    add: (piece) => {
      count = Number(Buffer.from(piece).toString());
    },
    finish: () => {
      applied = count;
    },
  };
}
const ANSWER = new Uint8Array(0);
let applied = 0;
node = createNode<number>({
  id: identity.nodeId,
  clusterId: identity.clusterId,
  bootstrap: configuration(ids.map(nodeId)),
  config: raftConfig(),
  seed: randomInt(2 ** 32),
  storage,
  transport: server.transport,
  clock: systemClock,
  machine: { apply: () => ++applied, capture, restore },
  listener: {
    onRoleChanged: ({ role, leaderId }: NodeStatus) =>
      process.send?.({ type: 'role', role, hasLeader: leaderId !== undefined }),
    onStopped: (error) => {
      throw error;
    },
  },
});
publishEndpoint(folder, identity.nodeId, {
  url: server.url,
  pid: process.pid,
  host: hostname(),
  life: identity.nonce,
  startedAt: Date.now(),
});
process.send?.({ type: 'ready', url: server.url });
