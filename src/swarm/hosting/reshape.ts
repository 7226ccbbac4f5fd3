/** Gives a stopped swarm other members while it keeps its state. */
import { existsSync } from 'node:fs';
import { basename, join } from 'node:path';
import { renameSync, rmSync } from '#base/shell/files.ts';
import { type SwarmFolder, swarmFolder } from '#base/state/state-layout.ts';
import type { NodeId } from '#base/values/ids.ts';
import { hasLiveProcess, standingSwarm } from '../data-dir/discovery.ts';
import { writeWhole } from '../data-dir/files.ts';
import { createSwarmFolder, loadRoster, type Roster } from '../data-dir/roster.ts';
import type { ProjectFolder } from '../data-dir/state-folder.ts';
import { crewsOf } from './crew.ts';
import { takeSupervision } from './launch.ts';
import { replaceSwarm } from './replace-swarm.ts';

/** Whether `run` created the swarm, so that it has no settings of the user's. */
export function isImplicit({ implicit }: SwarmFolder): boolean {
  return existsSync(implicit);
}

export function markImplicit({ implicit }: SwarmFolder): void {
  writeWhole(implicit, '', 0o600);
}

/** Whether a process runs or supervises an instance of the swarm or of one of its crews. */
export function isInUse(folder: SwarmFolder): boolean {
  return hasLiveProcess(folder) || crewsOf(folder).some(hasLiveProcess);
}

/**
 * Replaces the project's stopped swarm by a new one with this roster and the same state. The new one has another cluster id
 * and token, no certificates, and is not marked as implicit. The caller must hold the start lock.
 *
 * @throws SwarmError ALREADY_RUNNING; DATA_DAMAGED if no log can be read.
 */
export async function reshapeSwarm(project: ProjectFolder, roster: Roster): Promise<SwarmFolder> {
  const folder = standingSwarm(project);
  const unlock = takeSupervision(folder);
  let former = folder.root;
  try {
    if (loadRoster(folder).nodes.some(({ id }) => existsSync(folder.wal(id as NodeId)))) {
      const { findSurvivingData, initialStateFrom } = await import('../data-dir/surviving-data.ts');
      const initialState = await initialStateFrom(await findSurvivingData({ ...project, joined: '' }));
      former = await replaceSwarm(project, { roster, initialState, former: [folder.root] });
      moveDocuments(swarmFolder(join(former, basename(folder.root))), folder);
    }
  } catch (error) {
    unlock();
    throw error;
  }
  // The lock is in there.
  rmSync(former, { recursive: true, force: true });
  return former === folder.root ? createSwarmFolder(folder.root, roster) : folder;
}

/** Shared documents are stored beside the log. Instances that get none receive them from the others. */
function moveDocuments(from: SwarmFolder, to: SwarmFolder): void {
  const pathsIn = (folder: SwarmFolder): string[] =>
    loadRoster(folder).nodes.map(({ id }) => folder.documents(id as NodeId));
  const sources = pathsIn(from).filter((path) => existsSync(path));
  for (const [at, target] of pathsIn(to).entries()) {
    const source = sources[at];
    if (source !== undefined) renameSync(source, target);
  }
}
