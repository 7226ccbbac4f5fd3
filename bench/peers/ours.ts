import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { clusterId, nodeId } from '#base/values/ids.ts';
import { openClientLink } from '#consensus/transport/client-link.ts';
import { RELEASE } from '#swarm/client/release.ts';
import { startBenchChild } from '../children.ts';
import { Service } from '../soak/service.ts';
import type { Peer } from './peer.ts';
import { versionOf } from './processes.ts';

const IDS = ['n1', 'n2', 'n3'];

type NodeMessage = { readonly type: 'ready'; readonly url: string } | { readonly type: 'role'; readonly role: string };

/** The replicated log alone, with entries of these bytes. */
export const log: Peer = {
  name: 'raft-manager, log',
  promise: 'synced on a majority of three',
  missing: () => undefined,
  async start(folder) {
    const nodes = IDS.map((id) => {
      const node = { url: '', role: '' };
      const file = new URL('../node-process.ts', import.meta.url);
      const child = startBenchChild<NodeMessage>(file, [folder, id, ...IDS]);
      const listen = async (): Promise<never> => {
        for (;;) {
          const message = await child.next();
          if (message.type === 'ready') node.url = message.url;
          else node.role = message.role;
        }
      };
      void listen();
      return { node, child };
    });
    const leader = () => nodes.find(({ node }) => node.role === 'leader' && node.url !== '');
    while (leader() === undefined || nodes.some(({ node }) => node.url === '')) await delay(20);
    const link = await openClientLink({
      url: leader()?.node.url ?? '',
      identity: {
        clusterId: clusterId('bench'),
        nodeId: nodeId('bench-client'),
        token: 'bench',
        version: 'bench',
        ...RELEASE,
        nonce: randomUUID(),
      },
    });
    return {
      version: versionOf('bin/raft-manager'),
      write: (payload) =>
        new Promise<void>((resolve, reject) => {
          link.request(1, payload, (status) => (status === 0 ? resolve() : reject(new Error('refused'))));
        }),
      async stop() {
        await link.close();
        await Promise.all(nodes.map(({ child }) => child.kill('SIGKILL')));
      },
    };
  },
};

/** No instance has it, so that none begins the tasks. */
const ABILITY = 'bench';

/** Tasks that are submitted to a swarm that `raft-manager up` has started. */
export const tasks: Peer = {
  name: 'raft-manager, task',
  promise: 'synced on a majority of three',
  missing: () => undefined,
  async start(folder) {
    const service = new Service(folder);
    await service.up('--agents', String(IDS.length));
    const client = service.client();
    return {
      version: versionOf('bin/raft-manager'),
      async write(payload) {
        const id = `t-${randomUUID()}`;
        const prompt = Buffer.from(payload).toString('latin1');
        const task = {
          id,
          title: id,
          prompt,
          requires: [ABILITY],
          priority: 'normal',
          dependsOn: [],
          env: {},
        } as const;
        await client.execute({ kind: 'submit', key: id, tasks: [task] });
      },
      async stop() {
        await client.close();
        await service.killAll();
      },
    };
  },
};
