import { accessSync, constants, existsSync, lstatSync, readdirSync, type Stats } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { ifSwarmError, isCode, isSystemError, orElse, SwarmError } from '#base/errors/errors.ts';
import { majority } from '#base/protocol/state.ts';
import { isWithin } from '#base/shell/files.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { NodeId } from '#base/values/ids.ts';
import { shellWord } from '#base/values/shell-word.ts';
import { abandonedBy, holderOf } from '#consensus/storage/folder-lock.ts';
import { spaceAt } from '#consensus/storage/offline-log.ts';
import { resumeArguments } from '#views/interruption.ts';
import { runFolders, swarmFolders } from '../data-dir/discovery.ts';
import { standingOf } from '../data-dir/identity.ts';
import { loadRoster, loadToken, type Roster } from '../data-dir/roster.ts';
import { hasLostHost, keyOfRun } from '../data-dir/run-folder.ts';
import type { ProjectFolder } from '../data-dir/state-folder.ts';
import { checkEngine } from './doctor-etcd.ts';
import { checkInstance, type Finding, note, refusal, wrong } from './doctor-instance.ts';

export interface Checkup {
  readonly state: string;
  /** Folders of swarms, and instances in them, that were looked at. */
  readonly swarms: number;
  readonly instances: number;
  readonly findings: readonly Finding[];
  /** What a run would use, such as its `client`. Absent if no repository was checked. */
  readonly uses?: Readonly<Record<string, string>>;
}

/**
 * Looks at all that a project keeps: the standing swarm, its runs, and instances that joined swarms elsewhere. Reads only.
 *
 * @throws SwarmError BAD_INPUT when there is no state folder.
 */
export async function examine(project: ProjectFolder, runtime: Runtime): Promise<Checkup> {
  const place = project.named ?? project.state;
  if (!existsSync(place)) {
    const message = `${place}: no such directory; specify another one, change to a git repository, or start a swarm with "raft-manager up"`;
    throw new SwarmError('BAD_INPUT', `${message}. To check only the sandbox, run "raft-manager doctor --sandbox"`);
  }
  const isBusy = (folder: string): boolean => holderOf(folder) !== undefined;
  const disk = [...checkWritable(place), ...(await checkRoom(place))];
  const findings = [...checkRuntime(runtime), ...disk, ...checkRights({ root: place, isBusy })];
  // Without read access everything would seem to be missing.
  if (findings.some(({ about, path }) => about === 'owner' && path === place)) {
    return { state: place, swarms: 0, instances: 0, findings };
  }
  // A draft of a swarm whose maker was killed is a leftover.
  const isSwarm = ({ root, roster, token }: SwarmFolder): boolean =>
    // The directory of a run has a swarm only if the run could not use that of the project.
    !root.endsWith('.draft') && (dirname(root) !== project.runs || existsSync(roster) || existsSync(token));
  const swarms = swarmFolders(project).filter(isSwarm);
  let instances = 0;
  const engines: Promise<readonly Finding[]>[] = [];
  for (const folder of swarms) {
    const { roster, found } = checkSwarm(folder);
    findings.push(...found);
    if (roster === undefined) continue;
    findings.push(...checkMajority(folder, roster));
    engines.push(checkEngine(folder, roster));
    for (const member of roster.nodes) {
      instances += 1;
      findings.push(...(await checkInstance({ folder, roster, member })));
    }
  }
  findings.push(...checkHosts(project));
  // Several swarms may share an etcd.
  const ofEngines = new Map((await Promise.all(engines)).flat().map((finding) => [finding.what, finding]));
  findings.push(...ofEngines.values());
  return { state: place, swarms: swarms.length, instances, findings };
}

/** What its instances have in common. */
function checkSwarm(folder: SwarmFolder): { readonly roster?: Roster; readonly found: readonly Finding[] } {
  const found = [...checkToken(folder), ...checkSupervision(folder)];
  try {
    const roster = loadRoster(folder);
    return { roster, found: [...found, ...(existsSync(folder.implicit) ? [] : checkPlaces(roster))] };
  } catch (error) {
    const advice = 'fix the file or restore it from a copy; no instance of this swarm can start without it';
    return { found: [...found, wrong(refusal(error, { about: 'roster', path: folder.roster, advice }))] };
  }
}

function checkToken(folder: SwarmFolder): readonly Finding[] {
  const path = folder.token;
  if (!existsSync(path)) {
    const what = 'the swarm token is missing: clients and peers cannot connect to the instances';
    const advice = 'copy the file from another machine in the swarm; if no copy exists, create a new swarm';
    return [wrong({ about: 'missing', path, what, advice })];
  }
  try {
    loadToken(folder);
    return [];
  } catch (error) {
    // That it is open to others is told with all the other rights.
    if (error instanceof SwarmError) return [];
    return [wrong(refusal(error, { about: 'unreadable', path, advice: '' }))];
  }
}

function checkSupervision({ hostRun, supervisor: path }: SwarmFolder): readonly Finding[] {
  const pid = abandonedBy(path);
  if (pid === undefined) return [];
  const what = `supervisor process ${pid} was killed`;
  const command = existsSync(hostRun) ? 'run --resume' : 'up';
  const advice = `run "raft-manager ${command}" to take over the lock; the instances keep their state`;
  return [note({ about: 'stale-lock', path, what, advice })];
}

function checkHosts(project: ProjectFolder): readonly Finding[] {
  // A directory that cannot be read has its own finding.
  const unreadable = (error: unknown): undefined => (isSystemError(error) ? undefined : ifSwarmError(error));
  const folders = orElse(() => runFolders(project).filter(hasLostHost), unreadable) ?? [];
  return folders.map((folder) => {
    const advice = `resume it with "raft-manager ${resumeArguments({ id: keyOfRun(folder) })}"`;
    return note({
      about: 'stale-lock',
      path: folder.root,
      what: 'the run is interrupted: its process was killed',
      advice,
    });
  });
}

function checkPlaces({ workspace, beside }: Roster): readonly Finding[] {
  const places = [
    { path: workspace, what: 'the working directory for tasks does not exist' },
    ...(beside === undefined
      ? []
      : [{ path: beside, what: 'the directory of the swarm that this instance joined does not exist' }]),
  ];
  const advice = 'restore the directory, or correct the path in the roster';
  return places.filter(({ path }) => !existsSync(path)).map((one) => wrong({ about: 'missing', ...one, advice }));
}

/** What this process runs on, and what the package asks for (`engines` of its package.json). */
export interface Runtime {
  /** Such as `26.1.0`. */
  readonly version: string;
  /** Such as `>=26`. */
  readonly range: string;
}

export function checkRuntime({ version, range }: Runtime): readonly Finding[] {
  const [least, has] = [numbersIn(range), numbersIn(version)];
  const differing = least.findIndex((number, at) => number !== has[at]);
  if (differing === -1 || (has[differing] ?? 0) > (least[differing] ?? 0)) return [];
  const what = `Node ${version} is not supported: raft-manager requires ${range}`;
  return [wrong({ about: 'node-version', path: null, what, advice: 'upgrade Node' })];
}

function numbersIn(version: string): readonly number[] {
  return (version.match(/\d+/g) ?? []).map(Number);
}

const MIB = 1024 * 1024;

/** Whether this user may use the folder at all. */
export function checkWritable(state: string): readonly Finding[] {
  try {
    accessSync(state, constants.R_OK | constants.W_OK | constants.X_OK);
    return [];
  } catch (error) {
    if (isCode(error, 'EROFS')) {
      const advice = 'remount it read-write (after an I/O error, check the file system first)';
      return [wrong({ about: 'read-only', path: state, what: 'the file system is read-only', advice })];
    }
    if (!isCode(error, 'EACCES')) throw error;
    const advice = 'change the owner to this user (chown -R), or run as the owner';
    return [wrong({ about: 'owner', path: state, what: 'this user does not have read and write access', advice })];
  }
}

async function checkRoom(state: string): Promise<readonly Finding[]> {
  const room = await spaceAt(state);
  if (room === undefined || room.freeBytes >= room.reserveBytes) return [];
  const [free, reserve] = [room.freeBytes, room.reserveBytes].map((bytes) => (bytes / MIB).toFixed(1));
  const what = `only ${free} MiB of disk space is free; commands are rejected below ${reserve} MiB (DISK_FULL)`;
  return [wrong({ about: 'disk-space', path: state, what, advice: 'free up disk space; no restart is needed' })];
}

/** An instance that lost its data can only be admitted again by a majority. */
export function checkMajority(folder: SwarmFolder, roster: Roster): readonly Finding[] {
  if (roster.seeds !== undefined || roster.engine !== undefined) return [];
  const voters = roster.nodes.filter(({ voter }) => voter).map(({ id }) => id as NodeId);
  const gone = voters.filter((name) => hasLostItsData(folder, name));
  if (voters.length - gone.length >= majority(voters.length)) return [];
  const what = `the data of ${gone.join(', ')} is missing, so the voters on this machine (${voters.length}) no longer form a majority; the swarm has no quorum unless members on other machines provide one`;
  const advice =
    'restore the data if possible; otherwise run "raft-manager recover" to see what may be lost and how to rebuild from the surviving data';
  return [wrong({ about: 'majority', path: folder.root, what, advice })];
}

function hasLostItsData(folder: SwarmFolder, name: NodeId): boolean {
  // An identity that cannot be read is told with its instance.
  return orElse(() => standingOf(folder, name, { isFounder: true }), ifSwarmError)?.kind === 'forgotten';
}

interface RightsOptions {
  readonly root: string;
  /** True for a folder that a process is at work in: what looks left over there may be in use. */
  isBusy(folder: string): boolean;
}

/** It says nothing but what git should leave out. */
const OPEN_FILES: ReadonlySet<string> = new Set(['.gitignore']);

/** Tasks may put there what they make, with the rights that they choose: others cannot enter the state folder. */
const TASK_FOLDER = 'work';

/** What a crash may leave of something that was being made; the next one makes it anew. */
const LEFTOVER = /\.draft$|^lock-draft-|^snapshot-\d+\.tmp$/;

interface Seen {
  readonly path: string;
  readonly stats: Stats;
}

/** A file or folder that was found, or what kept us from looking into it. */
type Found = Seen | { readonly path: string; readonly unreadable: Finding };

/** Checks every file and folder under `root` for access by other users and for leftovers. */
function checkRights(options: RightsOptions): readonly Finding[] {
  const { root } = options;
  const all = [...walk(root)];
  const seen = all.flatMap((found) => ('stats' in found ? [found] : []));
  const isOfTasks = (path: string): boolean => isWithin(join(root, TASK_FOLDER), path);
  const open = seen.filter(({ path, stats }) => {
    return (stats.mode & 0o077) !== 0 && !OPEN_FILES.has(basename(path)) && !isOfTasks(path);
  });
  const foreign = seen.filter(({ stats }) => stats.uid !== seen[0]?.stats.uid);
  return [
    ...all.flatMap((found) => ('unreadable' in found ? [found.unreadable] : [])),
    ...tooOpen(root, open),
    ...strangers(root, foreign),
    ...seen.flatMap(({ path, stats }) => leftover(path, stats, options)),
  ];
}

function* walk(path: string): Generator<Found> {
  // Undefined when it has gone meanwhile.
  const stats = lstatSync(path, { throwIfNoEntry: false });
  if (stats === undefined || stats.isSymbolicLink()) return;
  yield { path, stats };
  if (!stats.isDirectory()) return;
  let names: readonly string[];
  try {
    names = readdirSync(path).sort();
  } catch (error) {
    yield { path, unreadable: wrong(refusal(error, { about: 'unreadable', path, advice: '' })) };
    return;
  }
  for (const name of names) yield* walk(join(path, name));
}

/** One finding for all of them, as an open folder mostly has open contents too. */
function tooOpen(root: string, [first, ...more]: readonly Seen[]): readonly Finding[] {
  if (first === undefined) return [];
  const { path, stats } = first;
  const mode = (stats.mode & 0o777).toString(8).padStart(4, '0');
  const should = stats.isDirectory() ? '0700' : '0600';
  const what = `accessible by other users: expected mode ${should}, got ${mode}${andMore(more)}`;
  return [wrong({ about: 'permissions', path, what, advice: `run "chmod -R go= ${shellWord(root)}"` })];
}

function strangers(root: string, [first, ...more]: readonly Seen[]): readonly Finding[] {
  if (first === undefined) return [];
  const { path, stats } = first;
  const what = `owned by user ${stats.uid}, not by the owner of ${root}${andMore(more)}`;
  return [wrong({ about: 'owner', path, what, advice: `run "chown -R" on ${root} to give all files the same owner` })];
}

function andMore({ length }: readonly Seen[]): string {
  return length === 0 ? '' : ` (and ${length} more)`;
}

function leftover(path: string, stats: Stats, { isBusy }: RightsOptions): readonly Finding[] {
  if (LEFTOVER.test(basename(path)) && !isBusy(dirname(path))) {
    const what = 'incomplete leftover from a crash; it is never read';
    return [note({ about: 'leftover', path, what, advice: 'it is safe to delete' })];
  }
  if (!stats.isDirectory() || basename(path) !== 'damaged') return [];
  const what = 'contains corrupt data that was set aside';
  return [note({ about: 'leftover', path, what, advice: 'delete it once it is no longer needed for diagnosis' })];
}
