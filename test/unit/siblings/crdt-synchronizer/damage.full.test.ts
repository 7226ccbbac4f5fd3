import { appendFileSync, mkdirSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { NodeId } from '#base/values/ids.ts';
import { type CrdtClient, crdt } from '#siblings/crdt-synchronizer/client.ts';
import { ClusterClient } from '#swarm/client/client.ts';
import { idle, type Standing, stand, until } from '../../../support/swarm/instances.ts';

const VICTIM = 'raft-manager-2';

function at({ folder }: Standing, id: string): CrdtClient {
  const client = new ClusterClient({ folder, name: 'test', version: 'test', only: id });
  onTestFinished(() => client.close());
  return crdt(client);
}

/** The files of documents, oldest first. */
const filesIn = (folder: string): readonly string[] =>
  readdirSync(folder)
    .filter((name) => /\.(log|state)$/.test(name))
    .sort()
    .map((name) => join(folder, name));

function flip(file: string, share: number): void {
  const bytes = readFileSync(file);
  const where = Math.floor(bytes.length * share);
  bytes[where] = (bytes[where] ?? 0) ^ 0x10;
  writeFileSync(file, bytes);
}

interface Damage {
  readonly why: string;
  readonly does: (folder: string) => void;
  /** Expected messages to the operator; none if no acknowledged change is lost. */
  readonly says: readonly RegExp[];
}

const DAMAGES: readonly Damage[] = [
  { why: 'a torn last write', does: (folder) => tear(folder), says: [] },
  {
    why: 'a changed byte in the middle',
    does: (folder) => flip(filesIn(folder)[0] ?? '', 0.5),
    says: [/log in .* is corrupt after record/],
  },
  {
    why: 'an overwritten header',
    does: (folder) => writeFileSync(filesIn(folder)[0] ?? '', 'not what it was'),
    says: [/is corrupt after record 0/],
  },
  {
    why: 'one of two copies changed',
    does: (folder) => {
      const file = filesIn(folder)[0] ?? '';
      appendFileSync(file, readFileSync(file).subarray(8));
      flip(file, 0.999);
    },
    says: [/is corrupt after record/],
  },
  {
    why: 'an unreadable file',
    does: (folder) => {
      const [file = ''] = filesIn(folder);
      rmSync(file);
      mkdirSync(file);
    },
    says: [/is unreadable \(.*EISDIR/],
  },
  { why: 'a deleted folder', does: (folder) => rmSync(folder, { recursive: true }), says: [] },
];

function tear(folder: string): void {
  const file = filesIn(folder).at(-1) ?? '';
  truncateSync(file, readFileSync(file).length - 3);
}

/** Three instances with documents, of which one is stopped. */
async function standWithDocuments() {
  const troubles: string[] = [];
  const swarm = await stand({
    instances: 3,
    executor: idle,
    onTrouble: (id, error) => {
      if (id === VICTIM && error instanceof Error) troubles.push(error.message);
    },
  });
  const victim = at(swarm, VICTIM);
  for (let number = 0; number < 20; number += 1) await victim.add('findings', `finding ${number}`);
  await victim.increment('hits', 7, { strong: true });
  const others = ['raft-manager-1', 'raft-manager-3'].map((id) => at(swarm, id));
  await until(async () => {
    const [here, ...there] = await Promise.all([victim, ...others].map((one) => one.list()));
    return there.every((list) => JSON.stringify(list) === JSON.stringify(here));
  });
  const instance = swarm.instances.get(VICTIM);
  swarm.instances.delete(VICTIM);
  await instance?.stop('at-once');
  return { swarm, troubles, folder: swarm.folder.documents(VICTIM as NodeId) };
}

/** The instance has the log, and accepts a command. */
async function expectMember(swarm: Standing): Promise<void> {
  const client = new ClusterClient({ folder: swarm.folder, name: 'test', version: 'test', only: VICTIM });
  onTestFinished(() => client.close());
  await client.execute({ kind: 'submit', key: 'after', tasks: [] });
}

describe("damage to one instance's documents", () => {
  test.each(DAMAGES)('leaves the member running, and is repaired from the others: $why', async ({ does, says }) => {
    const { folder, swarm, troubles } = await standWithDocuments();
    does(folder);
    await swarm.raise(VICTIM);
    await expectMember(swarm);
    const victim = at(swarm, VICTIM);
    const other = at(swarm, 'raft-manager-1');
    await until(async () => {
      const [here, there] = await Promise.all([victim.list(), other.list()]);
      return here.length === 2 && JSON.stringify(here) === JSON.stringify(there);
    });
    expect((await victim.get('findings')).value).toHaveLength(20);
    expect((await victim.increment('hits', 1, { strong: true })).from).toBe(VICTIM);
    expect((await at(swarm, 'raft-manager-3').get('hits', { strong: true })).value).toBe(8);
    const said = troubles.filter((one) => one.includes('fetching the rest from other instances'));
    expect(said).toEqual(says.map((what) => expect.stringMatching(what)));
    const aside = readdirSync(folder).filter((name) => name.endsWith('.damaged'));
    expect(aside.length).toBe(says.length);
    // The next start reports nothing.
    troubles.length = 0;
    await swarm.instances.get(VICTIM)?.stop('at-once');
    await swarm.raise(VICTIM);
    expect((await at(swarm, VICTIM).get('hits')).value).toBe(8);
    expect(troubles.filter((one) => one.includes('crdt'))).toEqual([]);
  });

  test('whose folder cannot be created is reported, and the member runs without documents', async () => {
    const { folder, swarm, troubles } = await standWithDocuments();
    rmSync(folder, { recursive: true });
    writeFileSync(folder, 'no folder');
    await swarm.raise(VICTIM);
    await expectMember(swarm);
    await expect(at(swarm, VICTIM).list()).rejects.toMatchObject({ code: 'DISK_FAILED' });
    expect(troubles).toContainEqual(expect.stringContaining(`${folder}: ENOTDIR`));
    expect((await at(swarm, 'raft-manager-1').get('hits', { strong: true })).value).toBe(7);
  });
});
