import { existsSync, lstatSync, readdirSync, realpathSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { SwarmError } from '#base/errors/errors.ts';
import { renameSync } from '#base/shell/files.ts';
import { actForClone } from '#base/shell/machine-name.ts';
import { besideGit, locateProject, stateOf, statePlaces } from '#base/state/state-layout.ts';
import type { NodeId } from '#base/values/ids.ts';
import { forgetLocks, lockFolder } from '#consensus/storage/folder-lock.ts';
import { standingSwarm, swarmFolders } from '../data-dir/discovery.ts';
import { loadRoster, moveRoster, newClusterId, type Roster, voterCount } from '../data-dir/roster.ts';
import { replacedText, wasReplaced } from '../data-dir/running-record.ts';
import {
  CONFIRMATION,
  expectReadable,
  firstOdd,
  isNamed,
  linkOrDevice,
  markAsOwn,
  moveIntoGit,
  type Ownership,
  ownershipOf,
  type ProjectFolder,
  placeOf,
  prepareStateFolder,
  refusalOf,
  untrack,
  type Where,
} from '../data-dir/state-folder.ts';
import { readMark, readOwnJson } from '../data-dir/state-mark.ts';
import type { InitialState, SurvivingData } from '../data-dir/surviving-data.ts';
import { finishReplacement, putAside, replaceSwarm } from './replace-swarm.ts';

/** Logs and their contents are read only where a swarm is replaced. Loading that would delay every start of one. */
const loadSurvivingData = () => import('../data-dir/surviving-data.ts');

/** Asks a person whether a state folder is theirs, saying why that is in doubt; throws `doubt` for a no. */
export type Confirm = (doubt: SwarmError) => Promise<void>;

/** A `Confirm` that always refuses, for programs, which cannot ask the user. */
const refuse: Confirm = async (doubt) => {
  throw doubt;
};

/**
 * Opens a project in which a swarm is started or created, and makes the state folder this user's own. A folder that was moved
 * works in its new place. A copy becomes a swarm of its own, which keeps the tasks. `warn` is told if the folder was
 * deleted or replaced under its swarm.
 *
 * @throws SwarmError DATA_FOREIGN when it is not this user's, and `confirm` does not say so either.
 */
export async function takeOverProject(where: Start = {}, confirm: Confirm = refuse): Promise<ProjectFolder> {
  moveIntoGit(where);
  await adopt(where, confirm);
  // A directory that had to be adopted first can move now.
  moveIntoGit(where);
  const project = placeOf(where) as ProjectFolder;
  actForClone(project.state);
  if (!isNamed(where)) warnOfFormerState(project, where);
  return project;
}

type Start = Where & { warn?(text: string): void };

function warnOfFormerState({ state }: ProjectFolder, { warn }: Start): void {
  const { former, inGit } = statePlaces(state) ?? {};
  if (former === state) {
    warn?.(
      `${former} is in use or cannot be moved, so "git clean -x" can still delete it; it moves to ${inGit} once all raft-manager processes of this project have ended`,
    );
  } else if (former !== undefined && readMark(former)?.isSigned === true) {
    warn?.(`${former} is not used, because the state is in ${state}; delete it, or use --dir to reach its runs`);
  }
}

async function adopt(where: Start, confirm: Confirm): Promise<void> {
  const place = placeOf(where);
  const ownership = ownershipOf(place);
  if (ownership.kind === 'foreign') throw refusalOf(place.state, ownership.found);
  if (ownership.kind === 'unmarked' && ownership.doubt !== undefined)
    await confirm(refusalOf(place.state, ownership.doubt, CONFIRMATION));
  expectReadable(place, where);
  const project = place as ProjectFolder;
  actForClone(project.state);
  if (wasReplaced(standingSwarm(project))) {
    where.warn?.(replacedText(standingSwarm(project)));
    await (await import('./replaced-state.ts')).adoptReplacedState(project);
  }
  if (ownership.kind === 'new' || ownership.kind === 'own') return;
  const unlock = lockFolder(project.state);
  try {
    await settle(project, ownership);
  } finally {
    unlock();
  }
}

async function settle(project: ProjectFolder, ownership: Ownership): Promise<void> {
  const original = ownership.kind === 'copied' ? ownership.of : originalOf(project);
  const former = ownership.kind === 'moved' ? ownership.from : original;
  for (const folder of swarmFolders(project).filter(({ roster }) => existsSync(roster))) {
    const { workspace } = loadRoster(folder);
    // Moved before it had a mark: its tasks ran at the top of the project, as most do.
    const from = former === undefined ? workspace : dirname(besideGit(former));
    if (former !== undefined || !existsSync(workspace)) moveRoster(folder, from);
  }
  if (original !== undefined) await separate(project);
  markAsOwn(project.state);
}

/**
 * Finds the state folder from which an unmarked one was copied: another folder with the same swarm, in the swarm's
 * workspace or above it.
 */
function originalOf(project: ProjectFolder): string | undefined {
  const folder = standingSwarm(project);
  if (!existsSync(folder.roster)) return undefined;
  const { clusterId, workspace } = loadRoster(folder);
  const here = lstatSync(project.state).ino;
  for (let at = workspace; dirname(at) !== at; at = dirname(at)) {
    const other = statePlaces(project.state) === undefined ? join(at, basename(project.state)) : stateOf(at);
    const roster = readOwnJson(join(other, 'swarm', 'swarm.json')) as { readonly clusterId?: unknown } | undefined;
    if (roster?.clusterId === clusterId) return lstatSync(other).ino === here ? undefined : other;
  }
  return undefined;
}

/** Turns a copy into a swarm of its own, and moves the data of the original's members and sessions aside. */
async function separate(project: ProjectFolder): Promise<void> {
  if (await finishReplacement(project)) return;
  const { joined, runs, standing, state } = project;
  const folder = standingSwarm(project);
  const former = [join(state, 'sessions'), joined, runs, standing].filter((path) => existsSync(path));
  if (!existsSync(folder.roster)) {
    await putAside(state, former);
    return;
  }
  for (const { id } of loadRoster(folder).nodes) forgetLocks(folder.wal(id as NodeId));
  const { findSurvivingData, initialStateFrom } = await loadSurvivingData();
  const surviving = await findSurvivingData({ state, standing, joined: '' });
  await replaceSwarm(project, {
    isImplicit: existsSync(folder.implicit),
    roster: besideTheOriginal(surviving),
    initialState: await initialStateFrom(surviving),
    former,
  });
}

/**
 * The roster for a copied swarm, on any free ports of this machine: the ports of the original are taken, and its
 * certificates are not taken over.
 */
function besideTheOriginal(surviving: SurvivingData): Roster {
  const { host, ...roster } = foundersOf(surviving);
  return { ...roster, nodes: roster.nodes.map(({ advertised, ...node }) => ({ ...node, port: 0 })) };
}

/** True when `path` is the state folder of the project, and is refused as it is. */
export function isRefusedHere(where: Where, path: string): boolean {
  const place = placeOf(where);
  if (!existsSync(place.state) || realpathSync(place.state) !== realpathSync(path)) return false;
  const ownership = ownershipOf(place);
  return ownership.kind === 'foreign' || (ownership.kind === 'unmarked' && ownership.doubt !== undefined);
}

/** What a new swarm can begin with. */
export interface RestoredState {
  readonly roster: Roster;
  readonly initialState: InitialState;
  /** When the swarm was made whose tasks these are. */
  readonly createdAt: string;
}

/**
 * Reads the state of the swarm in a folder that may belong to another user. It is only data: nothing of it is run, dialled or
 * followed, and the swarm is paused until the user resumes it.
 *
 * @throws SwarmError DATA_FOREIGN when it holds links or devices; and as `findSurvivingData`.
 */
export async function readRefusedState(path: string): Promise<RestoredState> {
  const odd = linkOrDevice(path, lstatSync(path)) ?? firstOdd(path, readdirSync(path), linkOrDevice);
  if (odd !== undefined) {
    throw new SwarmError('DATA_FOREIGN', `${odd} and will not be read; remove it and run the restore again`);
  }
  const { joined, named, standing, state } = locateProject(path, {}, path);
  const { findSurvivingData, initialStateFrom, paused } = await loadSurvivingData();
  const surviving = await findSurvivingData({ state, joined, standing: named ?? standing });
  const reason = 'restored from a directory that was created elsewhere; review the tasks, then resume';
  const { createdAt } = surviving.roster;
  return {
    createdAt,
    roster: foundersOf(surviving),
    initialState: paused(await initialStateFrom(surviving), reason),
  };
}

/** Puts a refused state folder into a new one in its place, where no command looks for a swarm. Git tracks it no longer. */
export function putRefusedAside(state: string): string {
  untrack(realpathSync(state));
  const aside = `${state}.${process.pid}.draft`;
  renameSync(state, aside);
  prepareStateFolder(state);
  const kept = join(state, 'before-recovery-1');
  renameSync(aside, kept);
  return kept;
}

/** A new swarm of all instances of this machine, as if they had founded it. */
export function foundersOf({ roster, nodes, configuration }: SurvivingData): Roster {
  const { seeds, beside, ...rest } = roster;
  const voters = voterCount(nodes.length);
  const wasVoter = ({ id }: { readonly id: string }): number =>
    configuration.voters.some((one) => one === id) ? 0 : 1;
  const ranked = [...nodes].sort((left, right) => wasVoter(left) - wasVoter(right));
  return {
    ...rest,
    name: seeds === undefined ? roster.name : 'swarm',
    clusterId: newClusterId(),
    createdAt: new Date().toISOString(),
    nodes: ranked.map((node, at) => ({ ...node, voter: at < voters })),
  };
}
