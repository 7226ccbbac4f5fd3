/**
 * The roster that the user has asked for. Members can be replaced only while nothing depends on them. Until then the swarm
 * keeps its members, and the keeper provides the wanted workers with them and with learners.
 */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { ifMissing, ifSwarmError, orElse } from '#base/errors/errors.ts';
import { members } from '#base/protocol/state.ts';
import { rmSync } from '#base/shell/files.ts';
import { type SwarmFolder, swarmFolder } from '#base/state/state-layout.ts';
import type { NodeId } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { sessionsOf } from '../data-dir/claude-session.ts';
import { standingSwarm } from '../data-dir/discovery.ts';
import { memberIdOf } from '../data-dir/identity.ts';
import { loadRoster, newClusterId, type Roster, updateRoster } from '../data-dir/roster.ts';
import { isSecured } from '../data-dir/security-folder.ts';
import type { ProjectFolder } from '../data-dir/state-folder.ts';
import type { SurvivingData } from '../data-dir/surviving-data.ts';
import { withWorker } from './change-roster.ts';
import { crewsOf } from './crew.ts';
import { isInUse, reshapeSwarm } from './reshape.ts';

/** Undefined if the swarm has the wanted members. */
export function pendingRoster(folder: SwarmFolder): Roster | undefined {
  return existsSync(folder.wanted) ? loadRoster({ ...folder, roster: folder.wanted }) : undefined;
}

/** Applies the settings and workers of `wanted` to the present members, and stores it if its members are others. */
export function saveWantedRoster(folder: SwarmFolder, wanted: Roster): void {
  const current = loadRoster(folder);
  const shapeOf = (roster: Roster): unknown => [roster.clusterId, roster.nodes.map(({ id }) => id)];
  if (isDeepStrictEqual(shapeOf(current), shapeOf(wanted))) {
    updateRoster(folder, wanted);
    rmSync(folder.wanted, { force: true });
    return;
  }
  updateRoster({ ...folder, roster: folder.wanted }, wanted);
  const { engine: _engine, host: _host, ...settings } = wanted;
  const { clusterId, createdAt, engine, host } = current;
  const nodes = current.nodes.map((node, at) => {
    const worker = wanted.nodes[at % wanted.nodes.length] ?? node;
    return withWorker(node, worker, worker.executor);
  });
  updateRoster(folder, { ...settings, clusterId, createdAt, nodes, ...present({ engine, host }) });
}

/** Gives the swarm the members of its pending roster, if that is safe. The caller must hold the start lock. */
export async function applyPendingRoster(project: ProjectFolder): Promise<void> {
  const folder = standingSwarm(project);
  const wanted = pendingRoster(folder);
  if (wanted === undefined || !(await mayReplaceMembers(project))) return;
  await reshapeSwarm(project, { ...wanted, clusterId: newClusterId(), createdAt: new Date().toISOString() });
}

async function mayReplaceMembers(project: ProjectFolder): Promise<boolean> {
  if (isInUse(standingSwarm(project))) return false;
  const { findSurvivingData, hasMajority } = await import('../data-dir/surviving-data.ts');
  const data = await findSurvivingData({ ...project, joined: '' }).catch(ifSwarmError);
  return data !== undefined && hasMajority(data) && areMembersReplaceable(project, data);
}

/** Whether nothing depends on the members and certificates, which a rebuilt swarm rejects. Sessions join again by themselves. */
function areMembersReplaceable(project: ProjectFolder, { configuration }: SurvivingData): boolean {
  const local = [standingSwarm(project), ...learnerFolders(project)].flatMap((one) =>
    loadRoster(one).nodes.map(({ id }) => memberIdOf(one, id as NodeId)),
  );
  return !isSecured(standingSwarm(project)) && members(configuration).every((id) => local.includes(id));
}

/** The data directories of the swarm's crews and of the nodes of sessions. */
export function learnerFolders(project: ProjectFolder): readonly SwarmFolder[] {
  return [...crewsOf(standingSwarm(project)), ...sessionFolders(project)];
}

function sessionFolders({ state }: ProjectFolder): readonly SwarmFolder[] {
  const inside = (path: string): readonly string[] =>
    (orElse(() => readdirSync(path), ifMissing) ?? []).map((name) => join(path, name));
  return inside(sessionsOf(state))
    .filter((session) => existsSync(join(session, 'nodes')))
    .flatMap((session) => inside(join(session, 'nodes')))
    .map(swarmFolder)
    .filter(({ roster }) => existsSync(roster));
}
