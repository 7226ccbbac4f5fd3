import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type { Peer } from './peer.ts';
import { findProgram, freePorts, PEERS, startAll, untilReady, versionOf } from './processes.ts';

const HOST = '127.0.0.1';
const requirePeer = createRequire(join(PEERS, 'package.json'));

/** What installs a program and its clients, as far as they are missing. */
function missing(program: string, clients: readonly string[], install: string): string | undefined {
  const absent = clients.filter((client) => !existsSync(join(PEERS, 'node_modules', client)));
  const steps = [
    ...(findProgram(program) === undefined ? [install] : []),
    ...(absent.length === 0 ? [] : [`npm install --prefix .bench-peers ${absent.join(' ')}`]),
  ];
  return steps.length === 0 ? undefined : steps.join(' && ');
}

function programOf(name: string): string {
  const found = findProgram(name);
  if (found === undefined) throw new Error(`${name} is not installed`);
  return found;
}

interface Etcd3 {
  readonly Etcd3: new (
    options: object,
  ) => {
    put(key: string): { value(value: Buffer): Promise<unknown> };
    close(): void;
  };
}

export const etcd: Peer = {
  name: 'etcd',
  promise: 'synced on a majority of three',
  missing: () =>
    missing(
      'etcd',
      ['etcd3'],
      'apt-get install etcd-server (or micromamba create -p .bench-peers -c conda-forge etcd)',
    ),
  async start(folder) {
    const program = programOf('etcd');
    const ports = await freePorts(6);
    const url = (port: number | undefined): string => `http://${HOST}:${port}`;
    const cluster = [0, 1, 2].map((at) => `n${at}=${url(ports[at + 3])}`).join(',');
    const nodes = startAll(
      program,
      [0, 1, 2].map((at) => [
        '--name',
        `n${at}`,
        '--data-dir',
        join(folder, `etcd-${at}`),
        '--log-level',
        'error',
        '--listen-client-urls',
        url(ports[at]),
        '--advertise-client-urls',
        url(ports[at]),
        '--listen-peer-urls',
        url(ports[at + 3]),
        '--initial-advertise-peer-urls',
        url(ports[at + 3]),
        '--initial-cluster',
        cluster,
        '--initial-cluster-state',
        'new',
      ]),
    );
    const { Etcd3 } = requirePeer('etcd3') as Etcd3;
    const client = new Etcd3({ hosts: [0, 1, 2].map((at) => url(ports[at])) });
    let number = 0;
    const write = (payload: Uint8Array): Promise<unknown> => {
      number += 1;
      return client.put(`bench/${number % 10_000}`).value(Buffer.from(payload));
    };
    await untilReady(() => write(new Uint8Array(1)));
    return {
      version: versionOf(program),
      write,
      async stop() {
        client.close();
        await nodes.stop();
      },
    };
  },
};

interface Nats {
  connect(options: object): Promise<{
    jetstreamManager(): Promise<{ streams: { add(config: object): Promise<unknown> } }>;
    jetstream(): { publish(subject: string, payload: Uint8Array): Promise<unknown> };
    close(): Promise<void>;
  }>;
}

export const nats: Peer = {
  name: 'NATS JetStream R3',
  promise: 'in the memory of a majority of three; synced every two minutes',
  missing: () => missing('nats-server', ['nats'], 'apt-get install nats-server'),
  async start(folder) {
    const program = programOf('nats-server');
    const ports = await freePorts(6);
    const routes = [0, 1, 2].map((at) => `nats://${HOST}:${ports[at + 3]}`);
    const nodes = startAll(
      program,
      [0, 1, 2].map((at) => {
        const file = join(folder, `nats-${at}.conf`);
        writeFileSync(
          file,
          `server_name: n${at}
listen: "${HOST}:${ports[at]}"
jetstream { store_dir: "${join(folder, `nats-${at}`)}" }
cluster { name: bench, listen: "${HOST}:${ports[at + 3]}", routes: [${routes.map((route) => `"${route}"`).join(', ')}] }
`,
        );
        return ['--config', file];
      }),
    );
    const { connect } = requirePeer('nats') as Nats;
    const client = await untilReady(() => connect({ servers: `${HOST}:${ports[0]}` }));
    const manager = await untilReady(() => client.jetstreamManager());
    const stream = { name: 'bench', subjects: ['bench'], num_replicas: 3, storage: 'file' };
    await untilReady(() => manager.streams.add(stream));
    const jetstream = client.jetstream();
    return {
      version: versionOf(program),
      write: (payload) => jetstream.publish('bench', payload),
      async stop() {
        await client.close();
        await nodes.stop();
      },
    };
  },
};

interface BullMq {
  readonly Queue: new (
    name: string,
    options: object,
  ) => { add(name: string, data: object, options: object): Promise<unknown>; close(): Promise<void> };
}

export const bullmq: Peer = {
  name: 'BullMQ, one Redis',
  promise: 'synced on one disk, no replica',
  missing: () =>
    missing(
      'redis-server',
      ['bullmq', 'ioredis'],
      'apt-get install redis-server (or micromamba create -p .bench-peers -c conda-forge redis-server)',
    ),
  async start(folder) {
    const program = programOf('redis-server');
    const [port = 0] = await freePorts(1);
    const server = startAll(program, [
      [
        '--port',
        String(port),
        '--bind',
        HOST,
        '--dir',
        folder,
        '--save',
        '',
        '--appendonly',
        'yes',
        '--appendfsync',
        'always',
      ],
    ]);
    const { Queue } = requirePeer('bullmq') as BullMq;
    const queue = new Queue('bench', { connection: { host: HOST, port, maxRetriesPerRequest: null } });
    const write = (payload: Uint8Array): Promise<unknown> =>
      queue.add('job', { payload: Buffer.from(payload).toString('latin1') }, {});
    await untilReady(() => write(new Uint8Array(1)));
    const manifest = readFileSync(join(PEERS, 'node_modules/bullmq/package.json'), 'utf8');
    return {
      version: `${(JSON.parse(manifest) as { version: string }).version}, Redis ${versionOf(program)}`,
      write,
      async stop() {
        await queue.close();
        await server.stop();
      },
    };
  },
};
