import { existsSync, statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import type { Command } from 'commander';
import { loadAgentFile } from '../../agents/load.ts';
import { ifCode, ifMissing, SwarmError } from '../../protocol/errors.ts';
import type { ClusterId } from '../../protocol/ids.ts';
import { present } from '../../protocol/present.ts';
import { rename, rm, syncFolder, writeFile } from '../../shell/files.ts';
import { crdt } from '../../siblings/crdt-synchronizer/client.ts';
import { copySnapshot } from '../../storage/offline-log.ts';
import type { SwarmClient } from '../../swarm/client/client.ts';
import { type Backup, decodeBackup, encodeBackup, initialStateOf } from '../../swarm/cluster/backup-file.ts';
import { bootstrapFrom, readBlobFile } from '../../swarm/cluster/surviving-data.ts';
import {
  isRefusedHere,
  putRefusedAside,
  type RestoredState,
  readRefusedState,
  takeOverProject,
} from '../../swarm/cluster/take-over.ts';
import { type LocalEndpoint, localEndpoints } from '../../swarm/data-dir/endpoints.ts';
import { saveRetention } from '../../swarm/data-dir/etcd-retention.ts';
import type { SwarmFolder } from '../../swarm/data-dir/layout.ts';
import { loadRoster, newClusterId, type Roster } from '../../swarm/data-dir/roster.ts';
import { placeOf, prepareStateFolder } from '../../swarm/data-dir/state-folder.ts';
import { type CompactOptions, chooseRetention, compactOption } from '../compact-etcd.ts';
import {
  collect,
  engineOption,
  type PlaceOptions,
  type ReachOptions,
  readGiven,
  withPlace,
  withReach,
} from '../options.ts';
import { printResult, reachableFolder, withClient } from '../reach.ts';
import { taskCounts } from '../view/status.ts';

/** Writes the state of a running swarm to one file. */
export function defineBackup(command: Command): void {
  command
    .argument('<file>', 'output file; must not exist')
    .option('--force', 'overwrite the file if it exists')
    .addHelpText(
      'after',
      `
The backup contains everything that was acknowledged before the command started.
It requires a running instance on this machine.`,
    );
  withReach(command, 'raft-manager backup swarm-2026-11-23.backup').action(executeBackup);
}

/** Makes a new swarm from a backup. */
export function defineRestore(command: Command): void {
  command
    .argument('<file>', 'backup file, or an untrusted state directory')
    .option('--agent-file <file>', 'new location of an agent file that has moved since the backup; repeatable', collect)
    .addOption(engineOption())
    .addOption(compactOption())
    .option('--dry-run', 'validate the backup and show what would be done')
    .addHelpText(
      'after',
      `
The new swarm has a new id, so instances of the old swarm cannot join it by
mistake. Tasks that were running at the time of the backup are reassigned.

From a state directory that came with a repository, only the tasks are restored.
The swarm stays paused until you have inspected them and run
"raft-manager swarm resume". The directory is moved to
.raft-manager/before-recovery-1 and removed from the git index.`,
    );
  withPlace(
    command,
    'raft-manager restore swarm-2026-11-23.backup && raft-manager up',
    'raft-manager restore .raft-manager && raft-manager up',
  ).action(executeRestore);
}

/** A newer snapshot may take the place of the one that is being read. */
const TRIES = 5;

async function executeBackup(file: string, options: ReachOptions & { readonly force?: true }): Promise<void> {
  const path = resolve(file);
  if (existsSync(path) && options.force !== true) {
    throw new SwarmError('BAD_INPUT', `${path} already exists; specify another file, or use --force to overwrite`);
  }
  const folder = await reachableFolder(options);
  const { backup, documents, missing } = await gather(folder, options.timeout);
  const bytes = await encodeBackup(backup);
  await writeDurably(path, bytes);
  const { last, tasks, blobs } = backup;
  const told = { file: path, bytes: bytes.length, ...last, tasks, blobs: blobs.size, documents, missingBlobs: missing };
  printResult(options, told, () => [
    `${path}: ${bytes.length} bytes, index ${last.index}, ${taskCounts(tasks)}`,
    ...(missing.length === 0
      ? []
      : [`${missing.length} checkpoints were not found on this machine; their tasks will restart from the beginning`]),
  ]);
}

interface Gathered {
  readonly backup: Backup;
  /** Names of the shared documents in it. */
  readonly documents: readonly string[];
  readonly missing: readonly string[];
}

/** @throws SwarmError NOT_RUNNING, NO_QUORUM */
async function gather(folder: SwarmFolder, timeoutMs: number): Promise<Gathered> {
  let failure: SwarmError | undefined;
  for (const place of localEndpoints(folder)) {
    try {
      return await gatherAt(folder, place, timeoutMs);
    } catch (error) {
      // Try the next instance.
      if (!(error instanceof SwarmError)) throw error;
      failure = error;
    }
  }
  const message = 'no instance is running on this machine; run the backup on a machine with a running instance';
  throw failure ?? new SwarmError('NOT_RUNNING', message);
}

function gatherAt(folder: SwarmFolder, { name, url }: LocalEndpoint, timeoutMs: number): Promise<Gathered> {
  const roster = loadRoster(folder);
  return withClient({ folder, url, timeoutMs }, async (client) => {
    // A linearizable read first, so that the snapshot contains every acknowledged command.
    await client.query({ kind: 'overview' });
    const documents = await checkpointDocuments(client, timeoutMs);
    const { index } = await client.snapshot(timeoutMs);
    for (let turn = 0; turn < TRIES; turn += 1) {
      const copy = await copySnapshot(folder.wal(name), roster.clusterId as ClusterId).catch(ifMissing);
      if (copy === undefined || copy.meta.index < index) continue;
      const bare = {
        createdAt: new Date().toISOString(),
        roster,
        last: { index: copy.meta.index, term: copy.meta.term },
        snapshot: copy.bytes,
      };
      const { machine } = initialStateOf(folder.wal(name), { ...bare, tasks: {}, blobs: new Map() });
      const named = [...machine.namedBlobs()];
      const found = named.flatMap((sha256) => {
        const content = readBlobFile(folder.blobs(name), sha256);
        return content === undefined ? [] : [[sha256, content] as const];
      });
      const blobs = new Map(found);
      const missing = named.filter((sha256) => !blobs.has(sha256));
      return { backup: { ...bare, tasks: machine.counts, blobs }, documents, missing };
    }
    throw new SwarmError('BUSY', `${name} replaces its snapshots faster than they can be read`);
  });
}

/** Writes the shared documents to the log, from where the snapshot has them. Returns their names. */
async function checkpointDocuments(client: SwarmClient, timeoutMs: number): Promise<readonly string[]> {
  const documents = crdt(client);
  const names = (await documents.list({ timeoutMs })).map(({ name }) => name);
  for (const name of names) {
    // It may have been cleared since it was listed.
    const found = await documents.get(name, { strong: true, timeoutMs }).catch(ifCode('UNKNOWN_DOCUMENT'));
    if (found !== undefined) await documents.checkpoint(name, { timeoutMs }).catch(ifCode('UNKNOWN_DOCUMENT'));
  }
  return names;
}

/** Writes a file so that it is complete or absent, even after a power cut. */
async function writeDurably(path: string, bytes: Uint8Array): Promise<void> {
  const draft = `${path}.${process.pid}.draft`;
  try {
    await writeFile(draft, bytes, { flag: 'wx', mode: 0o600, flush: true });
    await rename(draft, path);
    await syncFolder(dirname(path));
  } catch (error) {
    await rm(draft, { force: true });
    throw error;
  }
}

interface RestoreOptions extends PlaceOptions, CompactOptions {
  readonly agentFile?: readonly string[];
  readonly dryRun?: true;
  readonly engine?: string;
}

async function executeRestore(file: string, options: RestoreOptions): Promise<void> {
  const path = resolve(file);
  const where = { dir: options.dir };
  const isFolder = statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
  const isInPlace = isFolder && isRefusedHere(where, path);
  const project = isInPlace ? placeOf(where) : await takeOverProject(where);
  if (!isInPlace && existsSync(project.standing)) {
    throw new SwarmError(
      'ALREADY_RUNNING',
      `a swarm already exists in ${project.standing}; restore into another project with --dir, or run "raft-manager down" and move that directory`,
    );
  }
  const { createdAt, initialState, roster: former } = isFolder ? await readRefusedState(path) : await readBackup(path);
  const here = await rosterHere(former, project.project, options.agentFile ?? []);
  const roster = { ...here, ...present({ engine: options.engine }) };
  const retentionMs = chooseRetention(options, { ...roster, isNew: true });
  if (options.dryRun !== true) {
    if (isInPlace) putRefusedAside(project.state);
    prepareStateFolder(project.state);
    saveRetention(await bootstrapFrom(project.standing, roster, initialState), retentionMs);
  }
  if (initialState.incomplete !== undefined)
    process.stderr.write(`raft-manager: ${path}: ${initialState.incomplete.message}\n`);
  const { index } = initialState.last;
  const tasks = initialState.machine.counts;
  const ids = roster.nodes.map(({ id }) => id);
  const told = { restored: options.dryRun !== true, clusterId: roster.clusterId, index, instances: ids };
  printResult(options, { ...told, tasks, createdAt }, () => [
    `${path}: created ${createdAt}, index ${index}, ${taskCounts(tasks)}`,
    options.dryRun
      ? `would create a swarm of ${ids.join(', ')} in ${project.standing}`
      : `created a swarm of ${ids.join(', ')} in ${project.standing}; start it with "raft-manager up"`,
    ...(isFolder ? [PAUSED] : []),
  ]);
}

const PAUSED =
  'the swarm is paused; inspect its tasks with "raft-manager task list", then run "raft-manager swarm resume"';

async function readBackup(path: string): Promise<RestoredState> {
  const backup = await decodeBackup(path, readGiven(path, 'backup'));
  return { roster: backup.roster, initialState: initialStateOf(path, backup), createdAt: backup.createdAt };
}

/** The roster of the backup, for a new swarm on this machine. */
async function rosterHere(roster: Roster, workspace: string, files: readonly string[]): Promise<Roster> {
  const given = await Promise.all(files.map((file) => loadAgentFile(resolve(file))));
  const nodes = roster.nodes.map(({ advertised, ...node }) => {
    const definition = given.find(({ name }) => name === node.agent);
    const agentFile = definition?.source.path ?? node.agentFile;
    if (existsSync(agentFile)) return { ...node, agentFile };
    throw new SwarmError(
      'BAD_INPUT',
      `the agent file of ${node.id} does not exist: ${agentFile}; specify the new location of agent ${node.agent} with --agent-file`,
    );
  });
  const { seeds, beside, host, ...rest } = roster;
  return { ...rest, nodes, workspace, clusterId: newClusterId(), createdAt: new Date().toISOString() };
}
