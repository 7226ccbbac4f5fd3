import { existsSync, readdirSync } from 'node:fs';
import { basename, dirname, join, relative, sep } from 'node:path';
import { ifCode, orElse, SwarmError } from '#base/errors/errors.ts';
import { parseJson } from '#base/protocol/stored-format.ts';
import { realPathOf } from '#base/shell/files.ts';
import {
  besideGit,
  foldersAround,
  type ProjectPlace,
  ROSTER_FORMAT,
  type SwarmFolder,
  stateOf,
  swarmFolder,
  type WorkingTree,
  workingTreesAround,
} from '#base/state/state-layout.ts';
import type { NodeId } from '#base/values/ids.ts';
import { holderOf } from '#consensus/storage/folder-lock.ts';
import type { Endpoint } from './endpoints.ts';
import { readIfThere } from './files.ts';
import type { Roster } from './roster.ts';
import { openOtherProject, type ProjectFolder } from './state-folder.ts';

// Claude Code's hooks and "raft-manager status" load this file: no schema library here. It reads files that this user's
// own processes have written. Damaged ones count as missing; commands that need them report the damage.

/** What is needed of a roster to find the nodes of a swarm. */
export type RosterOutline = Pick<Roster, 'name' | 'clusterId' | 'engine' | 'seeds' | 'beside'> & {
  readonly nodes: readonly Pick<Roster['nodes'][number], 'id' | 'agent'>[];
};

/** Undefined when there is none. @throws SwarmError DATA_FOREIGN when a later release wrote it */
export function outlineOf({ roster }: SwarmFolder): RosterOutline | undefined {
  const outline = parseJson(readIfThere(roster) ?? '', roster, ROSTER_FORMAT) as RosterOutline | undefined;
  return Array.isArray(outline?.nodes) ? outline : undefined;
}

/** The endpoint that a node published last; undefined when there is none. */
export function outlineOfEndpoint(folder: SwarmFolder, name: NodeId): Endpoint | undefined {
  const path = folder.endpoint(name);
  return (parseJson(readIfThere(path) ?? '', path) as Endpoint | null | undefined) ?? undefined;
}

/** The swarm of `up`; it may not be there yet. */
export function standingSwarm({ standing }: ProjectFolder): SwarmFolder {
  return swarmFolder(standing);
}

/**
 * The swarm that commands in a project speak of: the one that was named; else the standing one when there is one,
 * else the latest run that has a live process.
 *
 * @throws SwarmError NOT_RUNNING
 */
export function findSwarm(project: ProjectFolder): SwarmFolder {
  if (project.named !== undefined) return swarmFolder(project.named);
  const standing = standingSwarm(project);
  const live = [standing, ...runFolders(project)].find(hasLiveNode);
  if (live !== undefined || existsSync(standing.roster)) return live ?? standing;
  const shared =
    project.shared === undefined ? '' : `, such as ${project.shared}, which the first release used for this repository`;
  throw new SwarmError(
    'NOT_RUNNING',
    `no swarm is running in ${project.state}; start one with "raft-manager up", or specify its directory with --dir${shared}`,
  );
}

/**
 * The same for clients, which only talk to the swarm: where no swarm of this project is up, an instance that has joined
 * one elsewhere knows that.
 *
 * @throws SwarmError NOT_RUNNING
 */
export function findSwarmOrJoined(project: ProjectFolder): SwarmFolder {
  return swarmFolders(project).find(hasLiveNode) ?? findSwarm(project);
}

/** Whether the instances of this roster have joined a swarm that another clone has founded. */
export function isJoined(roster: Pick<Roster, 'beside' | 'seeds'> | undefined): boolean {
  return roster?.seeds !== undefined && roster.beside === undefined;
}

/** The directory through which this clone is a member of another one's swarm: that of `join`, or of a running `agent`. */
export function joinedSwarmOf(project: ProjectFolder): SwarmFolder | undefined {
  const standing = standingSwarm(project);
  if (isJoined(outlineOf(standing))) return standing;
  if (hasLiveNode(standing)) return undefined;
  return foldersIn(project.joined).find((folder) => hasLiveNode(folder) && isJoined(outlineOf(folder)));
}

/** Folders of runs, the latest first: their names begin with the time of their start. */
export function runFolders(project: Pick<ProjectPlace, 'runs'>): readonly SwarmFolder[] {
  return foldersIn(project.runs).reverse();
}

/** Every swarm that has left a folder in this project: the one that was named alone, or all, the standing one first. */
export function swarmFolders(project: ProjectFolder): readonly SwarmFolder[] {
  if (project.named !== undefined) return [swarmFolder(project.named)];
  const standing = existsSync(project.standing) ? [standingSwarm(project)] : [];
  return [...standing, ...runFolders(project), ...foldersIn(project.joined)];
}

export function findInstance(project: ProjectFolder, name: NodeId): SwarmFolder | undefined {
  return swarmFolders(project).find((folder) => existsSync(folder.nodeFolder(name)));
}

function foldersIn(place: string): SwarmFolder[] {
  const names = existsSync(place) ? readdirSync(place).sort() : [];
  return names.map((name) => swarmFolder(join(place, name)));
}

/**
 * True when some node of the swarm is up. Told by the locks on the data folders, which outlive no
 * process: the pid in an endpoint may belong to another process by now.
 */
export function hasLiveNode(folder: SwarmFolder): boolean {
  return outlineOf(folder)?.nodes.some(({ id }) => holderOf(folder.wal(id as NodeId)) !== undefined) ?? false;
}

/**
 * The key of the run whose host supervises the swarm; empty if a command keeps it up for a moment. Undefined if it is down,
 * or if `up` or a session started it.
 */
export function loneRunOf(folder: SwarmFolder): string | undefined {
  const key = readIfThere(folder.hostRun)?.trim();
  if (key === undefined || holderOf(folder.keeper) !== undefined) return undefined;
  return holderOf(folder.supervisor) === undefined ? undefined : key;
}

/** Whether the user has set up the swarm of a project with `up`, `invite` or `join`, rather than a run for itself. */
export function hasOwnSwarm(project: ProjectFolder): boolean {
  const { implicit, roster } = standingSwarm(project);
  return existsSync(roster) && !existsSync(implicit);
}

/** True while a process here runs a node of the swarm, or starts its nodes again. */
export function hasLiveProcess(folder: SwarmFolder): boolean {
  return (holderOf(folder.supervisor) ?? holderOf(folder.keeper)) !== undefined || hasLiveNode(folder);
}

/** The same, and for an instance that has joined a swarm elsewhere: whether that is up shows only when it is asked. */
export function isUp(folder: SwarmFolder): boolean {
  return hasLiveProcess(folder) || outlineOf(folder)?.seeds !== undefined;
}

// Projects around a file.

/** The projects in which a file may be reserved, and the folders that their reservations are relative to. */
export interface Surroundings {
  /** Working trees of the own project around the file; none when the file is outside of it. */
  readonly ownTops: readonly string[];
  readonly others: readonly OtherProject[];
}

export interface OtherProject {
  readonly project: ProjectFolder;
  readonly tops: readonly string[];
}

/**
 * Every project around a folder that has a state folder. What a repository has reserved also holds in the clones, submodules
 * and worktrees that lie in it. `folder` is absolute, without links.
 */
export function surroundingsOf(folder: string, own: Pick<ProjectPlace, 'project' | 'state'>): Surroundings {
  const trees = projectsAround(folder);
  const topsOf = (place: string): readonly string[] => trees.filter(({ home }) => home === place).map(({ top }) => top);
  const ownHome = dirname(besideGit(realPathOf(own.state)));
  const places = new Set(trees.map((tree) => tree.home).filter((place) => place !== ownHome));
  const others = [...places].filter((place) => existsSync(stateOf(place)));
  const isElsewhere = basename(own.state) !== STATE && topsOf(ownHome).length === 0;
  return {
    ownTops: isElsewhere ? topsOfAny(folder, trees, own) : topsOf(ownHome),
    others: others.flatMap((place) => {
      const project = projectIn(place);
      return project === undefined ? [] : { project, tops: topsOf(place) };
    }),
  };
}

/** Undefined where the state folder is not this user's, as foreign reservations do not count. */
function projectIn(place: string): ProjectFolder | undefined {
  const open = () => openOtherProject({ environment: {}, cwd: place, findRepository: () => place });
  return orElse(open, ifCode('DATA_FOREIGN', 'NOT_RUNNING'));
}

/** A state folder that lies elsewhere may belong to any repository, or to a project without one. */
function topsOfAny(
  folder: string,
  trees: readonly WorkingTree[],
  own: Pick<ProjectPlace, 'project'>,
): readonly string[] {
  if (trees.length > 0) return trees.map(({ top }) => top);
  const project = realPathOf(own.project);
  return relative(project, folder).startsWith('..') ? [] : [project];
}

const STATE = '.raft-manager';

/** Working trees, and other folders with a state folder; the nearest first. */
function projectsAround(folder: string): readonly WorkingTree[] {
  const trees = workingTreesAround(folder);
  return foldersAround(folder).flatMap((top) => {
    const tree = trees.find((one) => one.top === top);
    if (tree !== undefined) return [tree];
    return existsSync(join(top, STATE)) ? [{ top, home: top }] : [];
  });
}

/** How reservations name a file. */
export function pathFrom(top: string, file: string): string {
  return relative(top, file).split(sep).join('/');
}
