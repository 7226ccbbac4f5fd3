import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { crc32 } from 'node:zlib';
import { afterAll, describe, expect, onTestFinished, test } from 'vitest';
import { swarmFolder } from '#base/state/state-layout.ts';
import type { ClusterId, NodeId } from '#base/values/ids.ts';
import { holderOf } from '#consensus/storage/folder-lock.ts';
import { openWal } from '#consensus/storage/wal.ts';
import { TrustStore } from '#definitions/hooks/trust.ts';
import { TaskMachine } from '#domain/machine/machine.ts';
import type { RunJson } from '#domain/run/run.ts';
import { parseManifest } from '#integrations/init/manifest.ts';
import { journalOf } from '#runs/record/follow-journal.ts';
import { settingsOf } from '#runs/record/settings.ts';
import { openUpdateStore } from '#siblings/crdt-synchronizer/update-store.ts';
import { readHost, sessionFolder } from '#swarm/data-dir/claude-session.ts';
import { findEndpoint, knownAddresses } from '#swarm/data-dir/endpoints.ts';
import { quarantineOf, standingOf } from '#swarm/data-dir/identity.ts';
import { readPlannings } from '#swarm/data-dir/plannings.ts';
import { loadRoster } from '#swarm/data-dir/roster.ts';
import { readCosts } from '#swarm/data-dir/run-costs.ts';
import { readArchive, readReleasedRun, readRunOrder } from '#swarm/data-dir/run-folder.ts';
import { readTranscriptFile } from '#swarm/data-dir/transcript-file.ts';
import { loadAssignment } from '#swarm/hosting/assignment.ts';
import { decodeBackup } from '#swarm/recovery/backup-file.ts';
import { readRecord } from '#work/worktree/record/record.ts';
import { unpack } from './recording.ts';

const NAME = 'builder-1' as NodeId;
const LATER = 99;

const place = mkdtempSync(join(tmpdir(), 'raft-manager-newer-'));
afterAll(() => rmSync(place, { recursive: true }));
unpack('4b2187c', 'busy-swarm', place);

interface Stored {
  /** The name in the table of docs/internals/storage.md. */
  readonly format: string;
  /** Path in the folder of the recording. */
  readonly path: string;
  /** Content of a later release; default: JSON with a higher format number. */
  later?(bytes: Buffer): Buffer | string;
  /** Reads the file as this release does. */
  read(path: string, folder: string): unknown;
}

const swarmOf = (folder: string) => swarmFolder(join(folder, 'state/swarm'));

/** Changes a little-endian number of a record and updates its checksum. */
function withNumber(
  bytes: Buffer,
  { at, value, sealed }: { at: number; value: number; sealed: [number, number, number][] },
): Buffer {
  const changed = Buffer.from(bytes);
  changed.writeUInt32LE(value, at);
  for (const [crcAt, from, to] of sealed) changed.writeUInt32LE(crc32(changed.subarray(from, to)), crcAt);
  return changed;
}

function openLog(folder: string): Promise<unknown> {
  const swarm = swarmOf(folder);
  const clusterId = loadRoster(swarm).clusterId as ClusterId;
  return openWal({ folder: swarm.wal(NAME), clusterId, nodeId: NAME, hasPeers: true });
}

const WAL = 'state/swarm/nodes/builder-1/wal';
const find = (folder: string, ending: string): string =>
  join(
    folder,
    readdirSync(join(place, folder))
      .filter((name) => name.endsWith(ending))
      .at(-1) ?? ending,
  );

const FORMATS: readonly Stored[] = [
  { format: 'swarm.json', path: 'state/swarm/swarm.json', read: (_, folder) => loadRoster(swarmOf(folder)) },
  {
    format: 'identity.json',
    path: 'state/swarm/nodes/builder-1/identity.json',
    read: (_, folder) => standingOf(swarmOf(folder), NAME, { isFounder: true }),
  },
  {
    format: 'addresses.json',
    path: 'state/swarm/nodes/builder-1/addresses.json',
    read: (_, folder) => knownAddresses(swarmOf(folder), NAME),
  },
  {
    format: 'endpoint.json',
    path: 'state/swarm/nodes/builder-1/endpoint.json',
    read: (_, folder) => findEndpoint(swarmOf(folder), NAME),
  },
  {
    format: 'quarantined',
    path: 'state/swarm/nodes/builder-1/quarantined',
    read: (_, folder) => quarantineOf(swarmOf(folder), NAME),
  },
  {
    format: 'run.json',
    path: 'state/runs/1/run.json',
    read: (path) => readReleasedRun(swarmFolder(dirname(path))),
  },
  { format: 'order.json', path: 'state/runs/1/order.json', read: (path) => readRunOrder(swarmFolder(dirname(path))) },
  {
    format: 'history.json',
    path: 'state/runs/1/history.json',
    read: (path) => readArchive(swarmFolder(dirname(path))),
  },
  {
    format: 'assignment.json',
    path: 'state/swarm/supervisor/assignment.json',
    read: (path) => loadAssignment(swarmFolder(dirname(dirname(path)))),
  },
  {
    format: 'settings of a run',
    path: 'settings.json',
    read: (path, runs) => settingsOf({ runs }, { id: path, key: '1', settings: readFileSync(path, 'utf8') } as RunJson),
  },
  {
    format: 'journal of a follower',
    path: 'journal.json',
    read: (path) => journalOf({ id: path, follower: { version: 1, journal: readFileSync(path, 'utf8') } } as RunJson),
  },
  {
    format: 'plannings/ID/issues.json',
    path: 'state/plannings/1-a/issues.json',
    read: (path, state) => readPlannings({ plannings: dirname(dirname(path)), state }),
  },
  { format: 'costs/RUN.json', path: 'state/costs/1.json', read: readCosts },
  { format: 'transcript', path: 'state/transcripts/default/a.1.jsonl', read: readTranscriptFile },
  { format: 'lock-N', path: `${WAL}/lock-99`, read: (path) => holderOf(dirname(path)) },
  {
    format: 'segment of the log',
    path: find(WAL, '.wal'),
    later: (bytes) => withNumber(bytes, { at: 24, value: LATER, sealed: [[0, 4, 32 + bytes.readUInt32LE(4)]] }),
    read: (_, folder) => openLog(folder),
  },
  {
    format: 'durable',
    path: `${WAL}/durable`,
    later: (bytes) => {
      const [record, end] = [16, 16 + bytes.readUInt16LE(14)];
      const header = record + 32 + bytes.readUInt32LE(record + 4);
      const sealed: [number, number, number][] = [
        [record, record + 4, header],
        [0, 4, end],
      ];
      return withNumber(bytes, { at: record + 24, value: LATER, sealed });
    },
    read: (_, folder) => openLog(folder),
  },
  {
    format: 'floor',
    path: `${WAL}/floor`,
    later: () => {
      const json = JSON.stringify({ format: LATER });
      return `${crc32(json).toString(16).padStart(8, '0')}\n${json}\n`;
    },
    read: (_, folder) => openLog(folder),
  },
  {
    format: 'snapshot',
    path: find(WAL, '.snapshot'),
    later: (bytes) => {
      const end = 9 + bytes.readUInt32LE(0);
      const header = bytes.toString('latin1', 9, end).replace('"version":1', '"version":9');
      const changed = Buffer.concat([bytes.subarray(0, 9), Buffer.from(header, 'latin1'), bytes.subarray(end)]);
      changed.writeUInt32LE(crc32(changed.subarray(8, end)), 4);
      return changed;
    },
    read: (_, folder) => openLog(folder),
  },
  {
    format: 'state in a snapshot',
    path: 'state-of-the-machine',
    later: () => {
      const header = Buffer.from(new TaskMachine().capture().next().value as Uint8Array);
      header.writeUInt8(LATER, header.indexOf('format') + 'format'.length);
      return header;
    },
    read: (path) => new TaskMachine().restore().add(readFileSync(path)),
  },
  {
    format: 'shared documents',
    path: 'state/swarm/nodes/builder-1/crdt/00000001.log',
    later: (bytes) => Buffer.concat([Buffer.from(`rmcrdt${LATER}\n`), bytes.subarray(8)]),
    read: (path) =>
      openUpdateStore({
        folder: dirname(path),
        onUpdate: () => undefined,
        onDamage: () => undefined,
        newWriterId: () => ({ client: 1, actor: 'a' }),
      }),
  },
  {
    format: 'backup',
    path: 'swarm.backup',
    later: (bytes) => bytes.toString('latin1').replace('backup 1 ', `backup ${LATER} `),
    read: (path) => decodeBackup(path, readFileSync(path)),
  },
  { format: 'trust.json', path: 'trust/trust.json', read: (path) => new TrustStore(dirname(path)).list() },
  {
    format: 'host.json',
    path: 'state/sessions/s/host.json',
    read: (_, folder) => readHost(sessionFolder(join(folder, 'state'), 's')),
  },
  {
    format: '.claude/raft-manager.json',
    path: '.claude/raft-manager.json',
    read: (path) => parseManifest(readFileSync(path, 'utf8')),
  },
  { format: 'worktree.json', path: '.git/worktree.json', read: (path) => readRecord(dirname(path)) },
];

/** The content of every file but locks. */
function contentsOf(folder: string): ReadonlyMap<string, string> {
  const names = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  const files = names.filter((name) => statSync(join(folder, name)).isFile() && !/\/lock-\d+$/.test(name));
  return new Map(files.map((name) => [name, readFileSync(join(folder, name)).toString('base64')]));
}

describe('data of a newer release', () => {
  test.each(FORMATS)(
    '$format: is refused with advice to upgrade, and stays unchanged',
    async ({ later, path, read }) => {
      const folder = mkdtempSync(join(tmpdir(), 'raft-manager-newer-'));
      onTestFinished(() => rmSync(folder, { recursive: true }));
      cpSync(place, folder, { recursive: true });
      const file = join(folder, path);
      mkdirSync(dirname(file), { recursive: true });
      const before = existsSync(file) ? readFileSync(file) : Buffer.alloc(0);
      writeFileSync(file, later?.(before) ?? JSON.stringify({ format: LATER }), { mode: 0o600 });
      const contents = contentsOf(folder);
      await expect((async () => read(file, folder))()).rejects.toMatchObject({
        code: 'DATA_FOREIGN',
        message: expect.stringMatching(/was written by a newer release of raft-manager.* Upgrade raft-manager/),
      });
      expect(contentsOf(folder)).toEqual(contents);
    },
  );

  test('docs/internals/storage.md has a row for each format', () => {
    const docs = readFileSync(join(import.meta.dirname, '../../docs/internals/storage.md'), 'utf8');
    const missing = FORMATS.filter(
      ({ format }) => !docs.includes(`| ${format} |`) && !docs.includes(`| \`${format}\` |`),
    );
    expect(missing.map(({ format }) => basename(format))).toEqual([]);
  });
});
