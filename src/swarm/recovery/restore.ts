import { existsSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import { SwarmError } from '#base/errors/errors.ts';
import type { Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { loadAgentFile } from '#definitions/agents/load.ts';
import { standingSwarm } from '../data-dir/discovery.ts';
import { saveRetention } from '../data-dir/etcd-retention.ts';
import { newClusterId, type Roster } from '../data-dir/roster.ts';
import { type ProjectFolder, placeOf, prepareStateFolder, type Where } from '../data-dir/state-folder.ts';
import { bootstrapFrom } from '../data-dir/surviving-data.ts';
import { replaceSwarm } from '../hosting/replace-swarm.ts';
import { isImplicit, isInUse } from '../hosting/reshape.ts';
import { withStartLock } from '../hosting/start-lock.ts';
import {
  isRefusedHere,
  putRefusedAside,
  type RestoredState,
  readRefusedState,
  takeOverProject,
} from '../hosting/take-over.ts';
import { decodeBackup, initialStateOf } from './backup-file.ts';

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
  /** Saves the runs of the project's stopped swarm outside its log, except those with these keys. */
  moveRunsOut(project: ProjectFolder, except: readonly string[]): Promise<void>;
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
 * @throws SwarmError ALREADY_RUNNING if the project has a swarm that is in use or that `run` did not create; BAD_INPUT if an agent file is missing.
 */
export async function restoreSwarm(path: string, request: RestoreRequest): Promise<Restored> {
  const { agentFiles, dryRun, engine, where } = request;
  const isFolder = statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
  const isInPlace = isFolder && isRefusedHere(where, path);
  const opened = isInPlace ? undefined : await takeOverProject(where);
  const project = opened ?? placeOf(where);
  const isReplacing = opened !== undefined && existsSync(project.standing);
  if (isReplacing) checkReplaceable(opened);
  const {
    createdAt,
    initialState,
    roster: former,
  } = isFolder ? await readRefusedState(path) : await readBackup(path, request.read(path));
  const here = await localRoster(former, project.project, agentFiles);
  const roster = { ...here, ...present({ engine }) };
  const retentionMs = request.retentionOf(roster);
  if (!dryRun && isReplacing) {
    await withStartLock(opened, async () => {
      checkReplaceable(opened);
      await request.moveRunsOut(
        opened,
        initialState.machine.describeRuns().map(({ key }) => key),
      );
      await replaceSwarm(opened, { roster, initialState, former: [opened.standing] });
      saveRetention(standingSwarm(opened), retentionMs);
    });
  } else if (!dryRun) {
    if (isInPlace) putRefusedAside(project.state);
    prepareStateFolder(project.state);
    saveRetention(await bootstrapFrom(project.standing, roster, initialState), retentionMs);
  }
  return { createdAt, initialState, roster, root: project.standing, isFolder };
}

/** Only a swarm that `run` created gives way: it has nothing but runs, and they are kept. */
function checkReplaceable(project: ProjectFolder): void {
  const folder = standingSwarm(project);
  if (isImplicit(folder) && !isInUse(folder)) return;
  const remedy = isImplicit(folder)
    ? 'wait for the runs that use it'
    : 'run "raft-manager down" and move that directory';
  const message = `a swarm already exists in ${folder.root}; restore into another project with --dir, or ${remedy}`;
  throw new SwarmError('ALREADY_RUNNING', message);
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
