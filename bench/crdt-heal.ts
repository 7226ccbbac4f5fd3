import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { type CrdtClient, crdt } from '#siblings/crdt-synchronizer/client.ts';
import { ClusterClient } from '#swarm/client/client.ts';
import { findSwarmOrJoined } from '#swarm/data-dir/discovery.ts';
import { openProject } from '#swarm/data-dir/state-folder.ts';
import { type Cut, connectMachines } from '../examples/five-machines/cables.ts';
import { Machine, until } from '../examples/five-machines/machine.ts';

/**
 * `npm run bench heal`: partitions five processes, writes on both sides, and heals the network. Measures the time until
 * all five hold the same documents, and until a process of the minority reads the log again.
 */

const NAMES = ['a', 'b', 'c', 'd', 'e'] as const;
const ISLAND = ['d', 'e'] as const;
const CUTS = Number(process.env.CUTS ?? 16);
/** Random lengths, so that partitions end at different points of the periodic work. */
const CUT_MS = { least: 2_000, spread: 2_000 };
const LOOK_AGAIN_MS = 5;

const root = mkdtempSync(join(tmpdir(), 'raft-manager-bench-heal-'));
const cables = await connectMachines(NAMES);
const machines = NAMES.map((name) => new Machine(name, root));
const [first, ...others] = machines as [Machine, ...Machine[]];

interface Connection {
  readonly name: string;
  readonly documents: CrdtClient;
  readonly log: ClusterClient;
  close(): Promise<unknown>;
}

/** Creates a swarm with mutual TLS, as on separate machines. */
async function found(): Promise<void> {
  const { host, port, advertised } = cables.places.a;
  await first.run('security', 'init');
  await first.run('up', '--agents', '1', '--host', host, '--port', String(port), '--advertise', advertised);
  for (const machine of others) {
    const place = cables.places[machine.name as (typeof NAMES)[number]];
    const address = ['--listen', `${place.host}:${place.port}`, '--advertise', place.advertised];
    const token = await first.run('security', 'token');
    await machine.startAgent('--join', `wss://${advertised}`, '--token', token, '--voter', ...address);
  }
}

/** Connects to the instance of a machine from outside the partition. */
function connectTo(machine: Machine): Connection {
  const folder = findSwarmOrJoined(openProject({ dir: machine.state, environment: {}, cwd: machine.folder }));
  const [client, log] = ['documents', 'log'].map(
    (what) => new ClusterClient({ folder, name: `bench-${what}-${machine.name}`, version: 'bench' }),
  ) as [ClusterClient, ClusterClient];
  const close = () => Promise.all([client.close(), log.close()]);
  return { name: machine.name, documents: crdt(client), log, close };
}

async function areEqual(connections: readonly Connection[]): Promise<boolean> {
  const lists = await Promise.all(connections.map(({ documents }) => documents.list()));
  return new Set(lists.map((list) => JSON.stringify(list.map(({ name, version }) => [name, version])))).size === 1;
}

/** Writes on all machines. */
async function writeEverywhere(connections: readonly Connection[], round: number): Promise<void> {
  for (const { documents, name } of connections) {
    await documents.increment('hits');
    await documents.add('seen', `${name}-${round}`);
    await documents.note(`round ${round}`, name);
  }
}

/** Milliseconds after the network was healed. */
async function measure(connections: readonly Connection[], how: Cut, round: number) {
  await until('all replicas to converge', () => areEqual(connections));
  cables.partition(ISLAND, how);
  await writeEverywhere(connections, round);
  await delay(CUT_MS.least + Math.random() * CUT_MS.spread);
  if (await areEqual(connections)) throw new Error('documents are equal during the partition');
  cables.heal();
  const healed = performance.now();
  const islander = connections.find(({ name }) => name === ISLAND[0]);
  const read = islander?.log
    .query({ kind: 'records', namespace: 'bench' }, { timeoutMs: 30_000 })
    .then(() => performance.now() - healed);
  while (!(await areEqual(connections))) await delay(LOOK_AGAIN_MS);
  const equal = performance.now() - healed;
  return { equal, read: (await read) ?? Number.NaN };
}

function row(what: string, times: readonly number[]): string {
  const sorted = [...times].sort((a, b) => a - b);
  const at = (share: number): string => `${Math.round(sorted[Math.floor((sorted.length - 1) * share)] ?? 0)} ms`;
  return `| ${what} | ${at(0.5)} | ${at(1)} | ${times.map(Math.round).join(' ')} |`;
}

try {
  await found();
  const connections = machines.map(connectTo);
  await connections[0]?.documents.increment('hits');
  console.log('| | median | worst | each |');
  console.log('|---|---|---|---|');
  for (const how of ['closed', 'silent'] as const satisfies readonly Cut[]) {
    const times: Awaited<ReturnType<typeof measure>>[] = [];
    for (let round = 0; round < CUTS / 2; round += 1) times.push(await measure(connections, how, round));
    console.log(
      row(
        `documents converged, connections ${how}`,
        times.map(({ equal }) => equal),
      ),
    );
    console.log(
      row(
        `log read on a partitioned instance, connections ${how}`,
        times.map(({ read }) => read),
      ),
    );
  }
  await Promise.all(connections.map((connection) => connection.close()));
} finally {
  for (const machine of others) await machine.stopAgent('SIGKILL');
  await first.attempt('down');
  cables.close();
  rmSync(root, { recursive: true, force: true });
}
// Node may run for ever in the cleanup of a TLS socket that a relay held.
process.exit();
