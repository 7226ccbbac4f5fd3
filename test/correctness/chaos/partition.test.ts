import { expect, test } from 'vitest';
import { parseCommand } from '#domain/commands/schema.ts';
import { crdt } from '#siblings/crdt-synchronizer/client.ts';
import type { Cut } from '../../support/process/cables.ts';
import { eventually, openProject, type Project } from '../../support/process/harness.ts';
import { foundStations, type Station, type Stations } from '../../support/process/stations.ts';

const NAMES = ['a', 'b', 'c', 'd', 'e'] as const;
type Name = (typeof NAMES)[number];

/** Adds a task that notes who did it, and waits until that is done. */
async function worksOn(station: Station, id: string): Promise<void> {
  const tasks = [{ id, run: `echo "${id} $FENCE" >>done` }];
  const submission = parseCommand({ kind: 'submit', key: id, tasks });
  await station.with(async (client) => {
    await client.execute(submission, { timeoutMs: 30_000 });
    await eventually(`${id} to be completed`, async () => {
      return (await client.query({ kind: 'task', id }))?.state === 'completed';
    });
  });
}

/** The shared documents, as the instance on that machine has them. */
async function documentsOn(station: Station): Promise<Readonly<Record<string, unknown>>> {
  return station.with(async (client) => {
    const documents = crdt(client);
    const names = (await documents.list()).map(({ name }) => name);
    const readings = await Promise.all(names.map((name) => documents.get(name)));
    return Object.fromEntries(readings.map(({ path, value, version }) => [path, { value, version }]));
  });
}

/** Writes into shared documents at `station`, where the field `seen` ends up with the latest `text`. */
async function writeDocuments(station: Station, text: string): Promise<void> {
  await station.with(async (client) => {
    const documents = crdt(client);
    await documents.increment('hits');
    await documents.note(`${text} at ${station.name}`, station.name);
    await documents.set(`board/seen/${station.name}`, text);
  });
}

/** Without a quorum tasks and strong reads are refused; shared documents go on, with the notes of this side. */
async function expectMinority(station: Station, text: string): Promise<void> {
  for (const args of [
    ['task', 'add', `${text}-island`, '--run', 'true'],
    ['crdt', 'get', 'hits', '--strong'],
    ['crdt', 'checkpoint', 'hits'],
  ]) {
    expect(await station.run(...args, '--timeout', '1s'), args.join(' ')).toMatchObject({ exitCode: 3 });
  }
  // `status` leaves the blackboard out unless the instance responds within a second.
  const blackboard = await eventually('a status with the blackboard', async () => {
    return JSON.parse((await station.run('status', '--json')).stdout).blackboard ?? undefined;
  });
  const notes: readonly string[] = blackboard.notes.map((note: { readonly text: string }) => note.text);
  expect(notes.filter((note) => note.startsWith(text))).toEqual([`${text} at ${station.name}`]);
}

/**
 * Cuts the coordinator's machine and one more off from the other three. Those continue under another coordinator, and
 * the two cannot decide anything. Both sides write into shared documents. After the partition all continue together.
 */
async function survive(stations: Stations<Name>, how: Cut): Promise<void> {
  const { cables, nameOf, on } = stations;
  const leader = await eventually('a coordinator', async () => (await on.a.clusterStatus()).coordinator ?? undefined);
  const deposed = nameOf(leader);
  const island = [deposed, ...NAMES.filter((name) => name !== deposed).slice(0, 1)];
  const [one, ...others] = NAMES.filter((name) => !island.includes(name)).map((name) => on[name]);
  if (one === undefined) throw new Error('no instance is left');
  cables.partition(island, how);
  await eventually('a coordinator among the three, which miss the two', async () => {
    const { coordinator, nodes, quorum } = await one.clusterStatus();
    const missing = nodes.filter(({ role }) => role === 'down').map(({ id }) => nameOf(id));
    const isOurs = quorum && !island.includes(nameOf(coordinator ?? ''));
    return isOurs && missing.sort().join() === [...island].sort().join();
  });
  await worksOn(one, `${how}-beyond`);
  await eventually('the two to have no quorum', async () => !(await on[deposed].clusterStatus()).quorum);
  await Promise.all([on[deposed], one].map((station) => writeDocuments(station, how)));
  await expectMinority(on[deposed], how);
  cables.heal();
  await eventually('one swarm of five', async () => {
    const looks = await Promise.all([on[deposed], one, ...others].map((station) => station.clusterStatus()));
    const [first] = looks;
    return looks.every(({ coordinator: who, nodes, quorum }) => {
      return quorum && who === first?.coordinator && nodes.every(({ role }) => role !== 'down');
    });
  });
  await worksOn(on[deposed], `${how}-healed`);
  await eventually('equal documents', async () => {
    const looks = await Promise.all(NAMES.map((name) => documentsOn(on[name])));
    return new Set(looks.map((look) => JSON.stringify(look))).size === 1;
  });
}

async function expectEqualStates(station: Station): Promise<void> {
  const { exitCode, stdout } = await station.run('verify', '--full', '--json', '--timeout', '30s');
  expect({ exitCode, stdout }).toMatchObject({ exitCode: 0 });
  expect(JSON.parse(stdout).nodes.map(({ verdict }: { verdict: string }) => verdict)).toEqual(Array(5).fill('equal'));
}

/** Tasks that were begun, perhaps more than once: a worker that is silent for longer than its lease loses its task. */
function begun(project: Project): readonly string[] {
  const lines = project.read('done').trim().split('\n');
  return [...new Set(lines.map((line) => line.split(' ')[0] ?? ''))];
}

test('two of five machines are cut off, with the coordinator: three continue, both sides write documents, and all are equal afterwards', async () => {
  const project = openProject();
  const stations = await foundStations(project, { names: NAMES, up: ['--lease', '2s'] });
  const { a, b } = stations.on;
  await worksOn(stations.on.c, 'whole');
  expect(await a.run('crdt', 'add', 'board/questions', 'why', '--strong')).toMatchObject({ exitCode: 0 });
  await survive(stations, 'closed');
  await survive(stations, 'silent');
  await expectEqualStates(b);
  const tasks = ['whole', 'closed-beyond', 'closed-healed', 'silent-beyond', 'silent-healed'];
  expect(begun(project)).toEqual(tasks);
  const checkpoint = await b.run('crdt', 'checkpoint', 'hits', '--json', '--timeout', '30s');
  expect(JSON.parse(checkpoint.stdout)).toMatchObject({ committed: true, index: expect.any(Number) });
  expect(await a.run('crdt', 'get', 'hits', '--strong', '--timeout', '30s')).toMatchObject({ stdout: '4\n' });
});
