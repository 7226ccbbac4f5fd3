import { existsSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import { loadAgentFile } from '../../agents/load.ts';
import { SwarmError } from '../../protocol/errors.ts';
import type { Millis } from '../../protocol/ids.ts';
import { present } from '../../protocol/present.ts';
import { saveRetention } from '../data-dir/etcd-retention.ts';
import { newClusterId, type Roster } from '../data-dir/roster.ts';
import { placeOf, prepareStateFolder, type Where } from '../data-dir/state-folder.ts';
import { decodeBackup, initialStateOf } from './backup-file.ts';
import { bootstrapFrom } from './surviving-data.ts';
import { isRefusedHere, putRefusedAside, type RestoredState, readRefusedState, takeOverProject } from './take-over.ts';

export interface RestoreRequest {
  readonly where: Where;
  /** New locations of agent files that have moved. */
  readonly agentFiles: readonly string[];
  readonly engine: string | undefined;
  readonly dryRun: boolean;
  /** Reads the backup file. */
  read(path: string): Buffer;
  /** The etcd retention to store for the new swarm. */
  retentionOf(roster: Roster): Millis | undefined;
}

export interface Restored extends RestoredState {
  /** The directory of the new swarm. */
  readonly root: string;
  /** The source was a state directory, so the new swarm is paused. */
  readonly isFolder: boolean;
}

/**
 * Creates a new swarm from the backup file or untrusted state directory at `path`.
 *
 * @throws SwarmError ALREADY_RUNNING if the project has a swarm; BAD_INPUT if an agent file is missing.
 */
export async function restoreSwarm(path: string, request: RestoreRequest): Promise<Restored> {
  const { agentFiles, dryRun, engine, where } = request;
  const isFolder = statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
  const isInPlace = isFolder && isRefusedHere(where, path);
  const project = isInPlace ? placeOf(where) : await takeOverProject(where);
  if (!isInPlace && existsSync(project.standing)) {
    throw new SwarmError(
      'ALREADY_RUNNING',
      `a swarm already exists in ${project.standing}; restore into another project with --dir, or run "raft-manager down" and move that directory`,
    );
  }
  const {
    createdAt,
    initialState,
    roster: former,
  } = isFolder ? await readRefusedState(path) : await readBackup(path, request.read(path));
  const here = await localRoster(former, project.project, agentFiles);
  const roster = { ...here, ...present({ engine }) };
  const retentionMs = request.retentionOf(roster);
  if (!dryRun) {
    if (isInPlace) putRefusedAside(project.state);
    prepareStateFolder(project.state);
    saveRetention(await bootstrapFrom(project.standing, roster, initialState), retentionMs);
  }
  return { createdAt, initialState, roster, root: project.standing, isFolder };
}

async function readBackup(path: string, bytes: Buffer): Promise<RestoredState> {
  const backup = await decodeBackup(path, bytes);
  return { roster: backup.roster, initialState: initialStateOf(path, backup), createdAt: backup.createdAt };
}

/** Adapts the roster of the backup to a new swarm on this machine. */
async function localRoster(roster: Roster, workspace: string, files: readonly string[]): Promise<Roster> {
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
