import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { configuration, NO_DATA } from '#base/protocol/state.ts';
import { systemClock } from '#base/time/clock.ts';
import { clusterId, type NodeId, nodeId } from '#base/values/ids.ts';
import { EtcdNode } from '#consensus/etcd/node.ts';
import { openEtcdLog } from '#consensus/etcd/open.ts';
import { createNode } from '#consensus/node/node.ts';
import type { NodeListener, StateMachine } from '#consensus/node/port.ts';
import type { ReplicatedLog } from '#consensus/node/replicated-log.ts';
import { raftConfig } from '#consensus/raft/config.ts';
import { openWal } from '#consensus/storage/wal.ts';
import { STATUS_ERROR, STATUS_OK } from '#consensus/transport/client-codec.ts';
import { openClientLink } from '#consensus/transport/client-link.ts';
import { openTransportServer } from '#consensus/transport/server.ts';
import { EtcdMembers } from '../test/support/etcd/cluster.ts';
import { MemoryDisk } from '../test/support/storage/memory-disk.ts';
import { openMemoryStorage } from '../test/support/storage/memory-storage.ts';
import { ENTRY_BYTES, measureLoad } from './load.ts';

/**
 * `npm run bench scaling [-- own|etcd 3 30 3+297]`: how many commands a second one swarm carries on each engine. Every instance
 * follows the whole log; behind a plus are clients, each with a link to an instance. Each command comes from another one of
 * them. They all share this process, which is one core, and the members of etcd share the rest of the machine: on machines of
 * their own they carry more.
 */

const LOAD_MS = 5_000;
const IN_FLIGHT = 256;
const VOTERS = 3;

interface Member {
  readonly log: ReplicatedLog<number>;
}

interface Engine {
  start(
    id: NodeId,
    parts: { machine: StateMachine<number>; listener: NodeListener<number> },
  ): Promise<ReplicatedLog<number>>;
  stop(): Promise<void>;
}

function idsOf(count: number): readonly NodeId[] {
  return Array.from({ length: count }, (_, at) => nodeId(`n${at + 1}`));
}

/** Three voters on disk. The others store nothing, as the disks of other machines cost this one nothing. */
async function ownEngine(count: number): Promise<Engine> {
  const root = mkdtempSync(join(process.cwd(), '.bench-'));
  const ids = idsOf(count);
  const urls = new Map<string, string>();
  const cluster = clusterId('bench');
  return {
    async start(id, parts) {
      const isVoter = ids.indexOf(id) < VOTERS;
      const storage = isVoter
        ? await openWal({ folder: join(root, id), clusterId: cluster, nodeId: id })
        : openMemoryStorage(new MemoryDisk());
      const server = await openTransportServer({
        identity: { clusterId: cluster, nodeId: id, token: 'bench', version: 'bench', level: 1, nonce: id },
        host: '127.0.0.1',
        port: 0,
        random: Math.random,
        health: () => ({}),
        onTrouble: () => undefined,
        resolve: async (peer) => urls.get(peer),
        onClient: () => ({ onRequests: () => undefined, onClosed: () => undefined }),
      });
      urls.set(id, server.url);
      return createNode<number>({
        id,
        clusterId: cluster,
        storage,
        clock: systemClock,
        config: raftConfig(),
        seed: ids.indexOf(id) + 1,
        bootstrap: configuration(ids.slice(0, VOTERS), ids.slice(VOTERS)),
        transport: { ...server.transport, close: () => server.close() },
        ...parts,
      });
    },
    stop: async () => rmSync(root, { recursive: true, force: true }),
  };
}

async function etcdEngine(count: number): Promise<Engine> {
  const members = await EtcdMembers.start();
  const ids = idsOf(count);
  const [cluster, bootstrap] = [clusterId('bench'), configuration(ids.slice(0, VOTERS), ids.slice(VOTERS))];
  return {
    async start(id, parts) {
      const access = { urls: members.members.map(({ url }) => url) };
      const { machine } = parts;
      const where = { access, clusterId: cluster, bootstrap, machine, origin: undefined, isFounder: true };
      const opened = await openEtcdLog(where);
      const copies = { latest: undefined, latestBytes: 0, save: () => undefined };
      const settings = { life: id, level: 1, rank: 0, standing: 'eligible', copies } as const;
      return new EtcdNode<number>({ ...opened, ...parts, ...settings, id, clusterId: cluster });
    },
    stop: () => members.stop(),
  };
}

const ENGINES = { own: ownEngine, etcd: etcdEngine } as const;

function counter(): StateMachine<number> {
  let count = 0;
  return {
    apply: () => ++count,
    capture: () => [Buffer.from(String(count))].values(),
    restore: () => ({
      add: (piece) => {
        count = Number(Buffer.from(piece).toString());
      },
      finish: () => undefined,
    }),
  };
}

/** Lets clients connect to an instance. Returns its URL. */
async function serve({ id, ...log }: { id: string; propose: ReplicatedLog<number>['propose'] }): Promise<string> {
  const server = await openTransportServer({
    identity: {
      clusterId: clusterId('bench'),
      nodeId: nodeId(id),
      token: 'bench',
      version: 'bench',
      level: 1,
      nonce: `server ${id}`,
    },
    host: '127.0.0.1',
    port: 0,
    random: Math.random,
    health: () => ({}),
    onTrouble: () => undefined,
    resolve: async () => undefined,
    onClient: (connection) => ({
      onRequests(requests) {
        for (const { body, requestId } of requests) {
          const answer = (isOk: boolean): void =>
            connection.respond(requestId, isOk ? STATUS_OK : STATUS_ERROR, NO_DATA);
          log.propose(body.slice(), ({ ok }) => answer(ok));
        }
      },
      onClosed: () => undefined,
    }),
  });
  return server.url;
}

type Send = (entry: Uint8Array, done: (isOk: boolean) => void) => void;

/** `count` clients, which share the instances evenly. */
async function connect(members: readonly Member[], count: number): Promise<readonly Send[]> {
  const urls = await Promise.all(
    members.map(({ log }) => serve({ id: log.id, propose: (command, done) => log.propose(command, done) })),
  );
  return Promise.all(
    Array.from({ length: count }, async (_, at): Promise<Send> => {
      const name = nodeId(`client-${at}`);
      const identity = {
        clusterId: clusterId('bench'),
        nodeId: name,
        token: 'bench',
        version: 'bench',
        level: 1,
        nonce: name,
      };
      const link = await openClientLink({ url: urls[at % urls.length] ?? '', identity });
      return (entry, done) => link.request(1, entry, (status) => done(status === STATUS_OK));
    }),
  );
}

async function measure(name: keyof typeof ENGINES, size: string) {
  const [count = 0, clients = 0] = size.split('+').map(Number);
  const engine = await ENGINES[name](count);
  const members: Member[] = [];
  const start = async (id: NodeId): Promise<void> => {
    const machine = counter();
    members.push({ log: await engine.start(id, { machine, listener: {} }) });
  };
  await Promise.all(idsOf(count).map(start));
  const own = members.map(
    ({ log }): Send =>
      (command, done) =>
        log.propose(command, ({ ok }) => done(ok)),
  );
  const senders = clients === 0 ? own : await connect(members, clients);
  const entry = new Uint8Array(ENTRY_BYTES).fill(1);
  let next = 0;
  const load = (inFlight: number, durationMs: number) =>
    measureLoad(inFlight, durationMs, (wanted, onAcknowledged) => {
      for (let sent = 0; sent < wanted; sent++) {
        next += 1;
        const send = senders[next % senders.length];
        const propose = (): void => send?.(entry, (isOk) => (isOk ? onAcknowledged(1) : setTimeout(propose, 100)));
        propose();
      }
    });
  // All members know each other, and have applied everything.
  for (const { log } of members) await new Promise((resolve) => log.readBarrier(resolve));
  await load(1, 3_000);
  const [one, many] = [await load(1, LOAD_MS), await load(IN_FLIGHT, LOAD_MS)];
  await Promise.all(members.map(({ log }) => log.stop('at-once')));
  await engine.stop();
  const round = (value: number): number => Math.round(value * 10) / 10;
  return {
    engine: name,
    instances: count,
    clients,
    'p50 ms, idle': round(one.p50Ms),
    'p99 ms, idle': round(one.p99Ms),
    'commands/s': Math.round(many.perSecond),
    'p50 ms': round(many.p50Ms),
    'p99 ms': round(many.p99Ms),
  };
}

const words = process.argv.slice(2);
const names = (['own', 'etcd'] as const).filter((name) => words.includes(name) || !/own|etcd/.test(words.join()));
const sizes = words.filter((word) => /^\d/.test(word));
const rows: Awaited<ReturnType<typeof measure>>[] = [];
for (const name of names) {
  for (const size of sizes.length > 0 ? sizes : ['3', '30', '3+297']) rows.push(await measure(name, size));
}
console.table(rows);
process.exit(0);
