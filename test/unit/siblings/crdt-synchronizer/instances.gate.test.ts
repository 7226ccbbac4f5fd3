import { existsSync, rmSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { SwarmError } from '#base/errors/errors.ts';
import { swarmFolder } from '#base/state/state-layout.ts';
import type { NodeId } from '#base/values/ids.ts';
import { type CrdtClient, crdt } from '#siblings/crdt-synchronizer/client.ts';
import { CrdtPlugin } from '#siblings/crdt-synchronizer/plugin.ts';
import { ClusterClient } from '#swarm/client/client.ts';
import { pack, REQUEST, unpack } from '#swarm/client/wire.ts';
import type { PluginHost } from '#swarm/server/instance-plugin.ts';
import { idle, type Standing, stand, until } from '../../../support/swarm/instances.ts';

const IDS = ['raft-manager-1', 'raft-manager-2', 'raft-manager-3'] as const;

/** A client of one instance. */
function at({ folder }: Standing, id: string): CrdtClient {
  const client = new ClusterClient({ folder, name: 'test', version: 'test', only: id });
  onTestFinished(() => client.close());
  return crdt(client);
}

async function halt({ instances }: Standing, id: string): Promise<void> {
  const instance = instances.get(id);
  instances.delete(id);
  await instance?.stop('at-once');
}

const valueAt = async (documents: CrdtClient, path: string): Promise<unknown> => {
  const there = (await documents.list()).some(({ name }) => name === path);
  return there ? (await documents.get(path)).value : undefined;
};

const untilValue = (documents: CrdtClient, path: string, value: unknown): Promise<void> =>
  until(async () => (await valueAt(documents, path)) === value);

test('a change at one instance reaches the others, and watchers there', async () => {
  const swarm = await stand({ instances: 3, executor: idle });
  const [one, two, three] = IDS.map((id) => at(swarm, id));
  await one?.increment('hits', 2);
  await until(async () => two !== undefined && (await valueAt(two, 'hits')) === 2);
  const seen: unknown[] = [];
  const end = new AbortController();
  for await (const reading of three?.watch('hits', end.signal) ?? []) {
    seen.push(reading?.value);
    if (reading?.value === 5) end.abort();
    else if (seen.length === 1) await two?.increment('hits', 3);
  }
  expect(seen.at(-1)).toBe(5);
});

test('a strong read has every acknowledged strong change, and a checkpoint is in the log', async () => {
  const swarm = await stand({ instances: 3, executor: idle });
  for (let number = 1; number <= 10; number += 1) {
    await at(swarm, 'raft-manager-1').increment('hits', 1, { strong: true });
    expect((await at(swarm, 'raft-manager-3').get('hits', { strong: true })).value).toBe(number);
  }
  const { committed, index, timestamp, version } = await at(swarm, 'raft-manager-2').checkpoint('hits');
  expect({ committed, isTime: timestamp > 0 }).toEqual({ committed: true, isTime: true });
  const [record] = await swarm.client.query({ kind: 'records', namespace: 'crdt' });
  expect(record).toMatchObject({ key: 'hits', version: index });
  expect(JSON.parse(record?.value ?? '')).toMatchObject({
    type: 'CRDT_OPERATION',
    docType: 'pn-counter',
    version,
  });
});

test('an instance that lost its documents gets them from the others, and a swarm that lost all from its checkpoints', async () => {
  const swarm = await stand({ instances: 3, executor: idle });
  await at(swarm, 'raft-manager-1').set('settled', 'yes', { strong: true });
  await at(swarm, 'raft-manager-1').checkpoint('settled');
  await at(swarm, 'raft-manager-1').set('open', 'perhaps', { strong: true });
  const folders = IDS.map((id) => swarm.folder.documents(id as NodeId));
  await halt(swarm, 'raft-manager-1');
  rmSync(folders[0] ?? '', { recursive: true });
  await swarm.raise('raft-manager-1');
  await untilValue(at(swarm, 'raft-manager-1'), 'open', 'perhaps');
  for (const id of IDS) await halt(swarm, id);
  for (const folder of folders) {
    expect(existsSync(folder)).toBe(true);
    rmSync(folder, { recursive: true });
  }
  await Promise.all(IDS.map((id) => swarm.raise(id)));
  await untilValue(at(swarm, 'raft-manager-2'), 'settled', 'yes');
  // Changes on no other disk and in no checkpoint are lost.
  expect(await valueAt(at(swarm, 'raft-manager-2'), 'open')).toBeUndefined();
});

test('a lone instance reads and writes, refuses what needs a majority, and keeps its documents over a restart', async () => {
  const swarm = await stand({ instances: 3, executor: idle });
  await at(swarm, 'raft-manager-1').increment('hits', 1, { strong: true });
  const alone = at(swarm, 'raft-manager-1');
  await until(async () => (await alone.blackboard()).presence.length === 3);
  await halt(swarm, 'raft-manager-2');
  await halt(swarm, 'raft-manager-3');
  await alone.increment('hits');
  await alone.note('alone', 'raft-manager-1');
  expect((await alone.get('hits')).value).toBe(2);
  await expect(alone.increment('hits', 1, { strong: true })).rejects.toMatchObject({ code: 'NO_QUORUM' });
  const { notes, presence } = await alone.blackboard();
  expect(notes.map(({ text }) => text)).toEqual(['alone']);
  expect(presence.map(({ id }) => id).sort()).toEqual([...IDS]);
  await halt(swarm, 'raft-manager-1');
  await swarm.raise('raft-manager-1');
  // A refused strong change is applied all the same: it is on this disk before the others are asked.
  expect((await at(swarm, 'raft-manager-1').get('hits')).value).toBe(3);
  await swarm.raise('raft-manager-2');
  await untilValue(at(swarm, 'raft-manager-2'), 'hits', 3);
});

test('documents are not loaded for the blackboard of a new instance, and for any other request', async () => {
  const folder = swarmFolder('/no/such/swarm');
  const status = { role: 'follower', term: 1, leaderId: undefined, appliedIndex: 0 };
  const machine = { records: new Map(), heldBy: () => [] };
  const clock = { now: () => 0, wall: () => 7, setTimer: () => () => undefined };
  const host = { clock, folder, id: 'a', name: 'a', machine, status: () => status, onTrouble: () => undefined };
  const plugin = new CrdtPlugin(host as unknown as PluginHost, () =>
    Promise.reject(new SwarmError('DISK_FAILED', 'loaded')),
  );
  plugin.start();
  const ask = async (kind: string): Promise<unknown> =>
    unpack((await plugin.requests.get(REQUEST.crdt)?.(pack({ kind }), { role: 'member' } as never)) as Uint8Array);
  expect(await ask('blackboard')).toMatchObject({ from: 'a', notes: [], presence: [{ id: 'a', role: 'follower' }] });
  await expect(ask('list')).rejects.toThrow('loaded');
  await plugin.stop();
  await expect(ask('blackboard')).rejects.toThrow('a is stopping');
});
