import { accessSync, constants, existsSync, lstatSync, readdirSync, realpathSync, statSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { ifCode, ifSystemError, isBadInput, isSystemError, orElse, SwarmError } from '#base/errors/errors.ts';
import { mkdirSync, rmSync, writeFileSync } from '#base/shell/files.ts';
import { git, gitFolderOf } from '#base/shell/git.ts';
import { actForClone, hostName, MACHINE_NAME_FILE, storedMachineName } from '#base/shell/machine-name.ts';
import {
  locateProject,
  type ProjectPlace,
  STATE_ENTRY,
  type SwarmFolder,
  statePlaces,
  swarmFolder,
} from '#base/state/state-layout.ts';
import { writeWhole } from './files.ts';
import { replacedError, wasReplaced } from './running-record.ts';
import { type FoundMark, isMarkOf, MARK_NAME, readMark, readOwnJson, writeMark } from './state-mark.ts';
import { moveState } from './state-move.ts';

// Claude Code's hooks ask at every tool call whose a folder is: no schema library here, and no git where nothing
// changed.

declare const OPENED: unique symbol;

/** The state of a project that this user has made or accepted. Only `openProject` and `takeOverProject` give one. */
export type ProjectFolder = ProjectPlace & { readonly [OPENED]: true };

/**
 * Whose a state folder is, and as what it may be used.
 *
 * - `new`: nothing is there that commands go by.
 * - `own`: this user has made or accepted it on this machine. `moved`: it lay at `from` when its files were written.
 * - `copied`: the folder that it was copied from, `of`, is still there.
 * - `unmarked`: the release that made it kept no mark, or the user's key is gone. `doubt`: why a person has to say that
 *   it may be used; undefined: it was made where it is, at the time that it states.
 * - `foreign`: a repository has brought it, or another user. Nothing of it may run or be believed.
 */
export type Ownership =
  | { readonly kind: 'new' | 'own' }
  | { readonly kind: 'moved'; readonly from: string }
  | { readonly kind: 'copied'; readonly of: string }
  | { readonly kind: 'unmarked'; readonly doubt: string | undefined }
  | { readonly kind: 'foreign'; readonly found: string };

const IGNORE = '.gitignore';

/**
 * The longest delay between the recorded creation time of a folder or file and the time in the file system. A swarm's
 * folder is made moments after its plan; one that was cloned or unpacked is far younger.
 */
const LAYING_OUT_MS = 60_000;
/** File systems round times. */
const ROUNDING_MS = 2_000;

/** The inputs from which a project is located. */
export interface Where {
  /** The value of `--dir`. */
  readonly dir?: string | undefined;
  /** Default: that of this process. */
  readonly environment?: Readonly<Record<string, string | undefined>>;
  /** Default: the current folder. */
  readonly cwd?: string;
  /** Opens the project also if its swarm has lost its directory, for work that needs no running swarm. */
  readonly allowReplaced?: boolean;
  readonly findRepository?: Parameters<typeof locateProject>[3];
  /** Throws for a folder that this user may not read. Default: what the file system says. */
  readonly expectAccess?: (folder: string) => void;
}

export function placeOf({ dir, environment = process.env, cwd = process.cwd(), findRepository }: Where): ProjectPlace {
  return locateProject(dir, environment, cwd, findRepository);
}

/** Whether the user has named the state directory. */
export function isNamed({ dir, environment = process.env }: Where): boolean {
  return (dir ?? environment.RAFT_MANAGER_DIR) !== undefined;
}

/**
 * Moves the project's state from its former place into the git directory, unless the user has named that place. Only this
 * user's own directory moves, so the move never vouches for one that came with a repository. One that was copied, moved or
 * replaced waits until `takeOverProject` has adopted it.
 */
export function moveIntoGit(where: Where): void {
  const places = statePlaces(placeOf(where).state);
  if (places === undefined) return;
  moveState(places, () => {
    const place = placeOf(where);
    if (place.state !== places.former) return 'leave';
    if (isNamed(where)) return 'use';
    return ownershipOf(place).kind === 'own' && !wasReplaced(swarmFolder(place.standing)) ? 'move' : 'leave';
  });
}

/**
 * Opens the project that `--dir`, `RAFT_MANAGER_DIR` or the current folder names, to look at its swarm or talk to it.
 * What starts or founds something calls `takeOverProject`.
 *
 * @throws SwarmError DATA_FOREIGN when the state folder is not this user's; NOT_RUNNING for a copy that was never
 *   started, or after the folder was deleted or replaced under its swarm.
 */
export function openProject(where: Where = {}): ProjectFolder {
  moveIntoGit(where);
  const project = openOtherProject(where);
  actForClone(project.state);
  return project;
}

/**
 * Opens a project that this process only consults. Unlike `openProject`, it does not adopt that project's name for this
 * machine.
 */
export function openOtherProject(where: Where): ProjectFolder {
  const place = placeOf(where);
  const ownership = ownershipOf(place);
  if (ownership.kind === 'copied') {
    const message = `${place.state} is a copy of ${ownership.of}; run "raft-manager up" to turn it into a separate swarm`;
    throw new SwarmError('NOT_RUNNING', message);
  }
  if (ownership.kind === 'foreign') throw refusalOf(place.state, ownership.found);
  if (ownership.kind === 'unmarked') {
    if (ownership.doubt !== undefined) throw refusalOf(place.state, ownership.doubt, CONFIRMATION);
    markAsOwn(place.state);
  }
  expectReadable(place, where);
  const standing = swarmFolder(place.standing);
  if (!where.allowReplaced && wasReplaced(standing)) throw replacedError(standing);
  return place as ProjectFolder;
}

/**
 * Parts of this user's state folder may be another user's, after `sudo raft-manager up`. They would seem to be missing.
 *
 * @throws SwarmError DATA_FOREIGN that names the folder and its owner.
 */
export function expectReadable(
  { joined, runs, standing }: ProjectPlace,
  { expectAccess = (folder) => accessSync(folder, constants.R_OK | constants.X_OK) }: Where = {},
): void {
  for (const folder of [standing, runs, joined]) {
    const owner = statSync(folder, { throwIfNoEntry: false })?.uid;
    if (owner === undefined) continue;
    try {
      expectAccess(folder);
    } catch (error) {
      if (!isSystemError(error)) throw error;
      const advice = `it is owned by user ${owner}; run the command as that user, or change the owner with chown -R`;
      throw new SwarmError('DATA_FOREIGN', `no permission to read ${folder}: ${advice}`, { folder, owner });
    }
  }
}

/** Swarms that commands in the project may speak of, the likeliest first; as `findSwarm`, without a look who is up. */
export function swarmsOf({ named, runs, standing }: ProjectFolder): readonly SwarmFolder[] {
  if (named !== undefined) return [swarmFolder(named)];
  const latest = existsSync(runs) ? readdirSync(runs).sort().reverse() : [];
  const folders = [standing, ...latest.map((name) => join(runs, name))].map(swarmFolder);
  return folders.filter(({ roster }) => existsSync(roster));
}

/** The advice in the error for a state folder whose owner a person has to confirm. */
export const CONFIRMATION = 'If it is yours, run "raft-manager up" in a terminal and confirm once';

/** Says what was found in a folder that may not be used, and what to do. */
export function refusalOf(state: string, found: string, more = ''): SwarmError {
  const sentences = [
    `${state} was not created by you on this machine, so nothing in it was read or executed: ${found}`,
    ...(more === '' ? [] : [more]),
    `Run "raft-manager restore ${state}" to create a new swarm from its tasks. To discard them, delete the directory and untrack it (git rm -r --cached)`,
  ];
  return new SwarmError('DATA_FOREIGN', sentences.join('. '), { state, found });
}

/**
 * Makes the state folder, for its owner only, ignored by git through a file of its own, and marked as this user's. It
 * keeps the present host name as the name of this machine. One that is there has passed `openProject` or `takeOverProject`.
 *
 * @throws SwarmError BAD_INPUT when the folder cannot be made; DATA_FOREIGN when git still tracks files in its place.
 */
export function prepareStateFolder(state: string): void {
  const made = explained(state, () => {
    const first = mkdirSync(state, { recursive: true, mode: 0o700 });
    // Also where a link was put that leads elsewhere: only a new file is written.
    orElse(() => writeFileSync(join(state, IGNORE), '*\n', { flag: 'wx' }), ifCode('EEXIST'));
    return first;
  });
  const [tracked] = made === undefined ? [] : trackedOf(realpathSync(state));
  if (tracked !== undefined) {
    // The next checkout would put them here.
    rmSync(made ?? state, { recursive: true });
    const message = `git tracks ${tracked} in ${state} and would restore it on the next checkout; run git rm -r --cached ${state}`;
    throw new SwarmError('DATA_FOREIGN', message, { state });
  }
  if (readMark(state)?.isSigned !== true) markAsOwn(state);
  if (storedMachineName(state) !== undefined) return;
  // On a full disk the host name serves until the next start.
  orElse(() => storeMachineName(state, hostName()), ifSystemError);
}

/** Names this machine for all processes of a clone. Instances that are running keep their name until they restart. */
export function storeMachineName(state: string, name: string): void {
  writeWhole(join(state, MACHINE_NAME_FILE), `${name}\n`, 0o600);
}

/** Files that commands would go by, and that git tracks. */
function trackedOf(folder: string): readonly string[] {
  return trackedFiles(folder).filter((path) => STATE_ENTRY.test(path.split('/')[0] ?? ''));
}

/** Writes the mark that records a state folder as this user's, at its current path. */
export function markAsOwn(state: string): void {
  explained(state, () => {
    const path = realpathSync(state);
    writeMark(path, { path, indexes: indexesAround(path), wasTracked: false });
  });
}

/**
 * Runs `work` on a state folder.
 *
 * @throws SwarmError BAD_INPUT for an error of the file system, with what the user can do about it.
 */
function explained<T>(state: string, work: () => T): T {
  try {
    return work();
  } catch (error) {
    if (!isSystemError(error)) throw error;
    const reason = `${error.message}${ownerOf(state)}`;
    throw new SwarmError(
      'BAD_INPUT',
      `cannot write to the state directory ${state}: ${reason}. Specify another with --dir`,
    );
  }
}

/** Whose a folder is that this user may not use; nothing where that is not the matter. */
function ownerOf(folder: string): string {
  // It also seems to be missing if a folder above it is closed to this user: what was refused names that.
  const uid = existsSync(folder) ? statSync(folder).uid : process.getuid?.();
  if (uid === process.getuid?.()) return '';
  return `; it is owned by user ${uid}: run as that user, or change the owner with chown -R`;
}

/**
 * Judges a state folder, and keeps its mark up to date. Nothing in a folder without a valid mark is followed or
 * believed.
 *
 * @throws SwarmError BAD_INPUT when the file system refuses to read the folder or to write the mark.
 */
export function ownershipOf(place: ProjectPlace): Ownership {
  return explained(place.state, () => ownershipAt(place));
}

function ownershipAt({ named, state }: ProjectPlace): Ownership {
  const isAccess = named !== undefined && isClientAccess(named);
  const folder = isAccess ? named : state;
  const there = lstatSync(folder, { throwIfNoEntry: false });
  if (there === undefined) return { kind: 'new' };
  const odd = oddness(folder, there);
  if (odd !== undefined) return { kind: 'foreign', found: odd };
  const real = realpathSync(folder);
  const mark = readMark(real);
  const indexes = indexesAround(real);
  const own = mark?.isSigned === true ? mark : undefined;
  const isHere = own !== undefined && isMarkOf(own, real);
  if (isHere && !own.wasTracked && own.indexes === indexes) return ownAt(real, own);
  const tracked = trackedOf(real);
  if (tracked.length > 0) {
    // Git may have replaced files of ours: that is remembered when it tracks them no longer.
    if (isHere && !own.wasTracked) writeMark(real, { ...own, wasTracked: true });
    return { kind: 'foreign', found: `git tracks ${tracked.length} of its files, such as ${tracked[0]}` };
  }
  return own === undefined ? judgeUnmarked(real, mark, isAccess) : judgeMarked(real, own, indexes);
}

function judgeMarked(folder: string, mark: FoundMark, indexes: string): Ownership {
  if (mark.wasTracked) return { kind: 'unmarked', doubt: WAS_TRACKED };
  // The original may have moved into its git directory since the copy was made.
  const originals = isMarkOf(mark, folder) ? [] : [mark.path, statePlaces(mark.path)?.inGit];
  const of = originals.find((path) => path !== undefined && isMarkOf(mark, path));
  if (of !== undefined) return { kind: 'copied', of };
  writeMark(folder, { ...mark, indexes });
  return ownAt(folder, mark);
}

const WAS_TRACKED = 'git previously tracked files in it and may have overwritten them';

function ownAt(folder: string, { path }: FoundMark): Ownership {
  return path === folder ? { kind: 'own' } : { kind: 'moved', from: path };
}

function judgeUnmarked(folder: string, mark: FoundMark | undefined, isAccess: boolean): Ownership {
  const names = readdirSync(folder).filter((name) => STATE_ENTRY.test(name));
  const odd = firstOdd(folder, [...names, IGNORE], oddness);
  if (odd !== undefined) return { kind: 'foreign', found: odd };
  // It names a swarm elsewhere and starts nothing: a person has copied it here, and named it.
  if (isAccess) return { kind: 'own' };
  if (names.length === 0) return { kind: 'new' };
  return { kind: 'unmarked', doubt: mark?.wasTracked === true ? WAS_TRACKED : doubtAbout(folder, mark) };
}

/** What was made on the spot is as old as it says. */
function doubtAbout(folder: string, mark: FoundMark | undefined): string | undefined {
  const undated = ['security', 'swarm.recovering'].find((name) => existsSync(join(folder, name)));
  if (undated !== undefined) return `the creation time of its ${undated} directory cannot be verified`;
  // Only releases that write a mark keep archives of runs, whose commands `land` would execute.
  const archive =
    mark === undefined ? pathsIn(join(folder, 'runs')).find((run) => existsSync(join(run, 'history.json'))) : undefined;
  if (archive !== undefined) return `the creation time of ${archive} cannot be verified`;
  const dated = swarmsIn(folder).map((root) => {
    const { createdAt } = readOwnJson(swarmFolder(root).roster) as { readonly createdAt?: unknown };
    return { path: root, stated: createdAt };
  });
  if (mark !== undefined) dated.push({ path: join(folder, MARK_NAME), stated: mark.writtenAt });
  const wrong = dated.find(({ path, stated }) => !wasBornAt(path, stated));
  if (wrong === undefined) return undefined;
  return `the recorded creation time of ${wrong.path} (${String(wrong.stated)}) does not match the file system, which suggests a clone, a copy or an extracted archive`;
}

/**
 * Whether a folder or file was made here at the time that it states. On Linux no program can set the time of birth; a
 * file system that keeps none gives 1970, so that a person is asked. Elsewhere tar does set it, by utimes(2), and
 * nothing can set the time of the last change: that of a swarm's token is its birth.
 */
function wasBornAt(path: string, stated: unknown): boolean {
  const isLinux = process.platform === 'linux';
  const { token } = swarmFolder(path);
  const there = lstatSync(!isLinux && existsSync(token) ? token : path);
  const late = (isLinux ? there.birthtimeMs : there.ctimeMs) - Date.parse(String(stated));
  return late >= -ROUNDING_MS && late <= LAYING_OUT_MS;
}

function pathsIn(folder: string): readonly string[] {
  return existsSync(folder) ? readdirSync(folder).map((name) => join(folder, name)) : [];
}

/** Every folder in a state folder that holds a roster. */
function swarmsIn(state: string): readonly string[] {
  const hosted = pathsIn(join(state, 'sessions')).flatMap((session) => pathsIn(join(session, 'nodes')));
  const places = [state, join(state, 'swarm'), ...pathsIn(join(state, 'runs')), ...pathsIn(join(state, 'joined'))];
  return [...places, ...hosted].filter((root) => existsSync(swarmFolder(root).roster));
}

/** True for a folder with which a client reaches a swarm elsewhere (`security client --folder`). */
function isClientAccess(root: string): boolean {
  const roster = readOwnJson(swarmFolder(root).roster) as { readonly nodes?: unknown } | undefined;
  return Array.isArray(roster?.nodes) && roster.nodes.length === 0;
}

type Entry = NonNullable<ReturnType<typeof lstatSync>>;

/** Why a file or folder cannot be one that we have made. */
function oddness(path: string, entry: Entry): string | undefined {
  const own = process.getuid?.() ?? entry.uid;
  if (entry.uid !== own) return `${path} is owned by another user (uid ${entry.uid}), who can access it`;
  return linkOrDevice(path, entry);
}

/** Why a file or folder must not even be read: it may lead anywhere, or never end. */
export function linkOrDevice(path: string, entry: Entry): string | undefined {
  if (entry.isSymbolicLink()) return `${path} is a symbolic link`;
  return entry.isDirectory() || entry.isFile() ? undefined : `${path} is not a regular file or directory`;
}

/** What `judge` says of the first of these entries, or of what is in them, that it objects to. */
export function firstOdd(
  folder: string,
  names: readonly string[],
  judge: (path: string, entry: Entry) => string | undefined,
): string | undefined {
  for (const name of names) {
    const path = join(folder, name);
    const entry = lstatSync(path, { throwIfNoEntry: false });
    // Gone meanwhile: a swarm may be at work here.
    if (entry === undefined) continue;
    const odd = judge(path, entry) ?? (entry.isDirectory() ? firstOdd(path, readdirSync(path), judge) : undefined);
    if (odd !== undefined) return odd;
  }
  return undefined;
}

/** A repository in whose working tree a folder lies. */
interface Repository {
  readonly top: string;
  readonly gitFolder: string;
  /** Changes with everything that git tracks, and is replaced as a whole. */
  readonly index: string;
}

/**
 * The state of all git indexes that can name files below `folder`, which is a real path. As long as it stays the same,
 * so does what git tracks there. Read from the file system: a hook has no time to start git.
 */
function indexesAround(folder: string): string {
  return repositoriesAround(folder)
    .map(({ index }) => index)
    .join(' ');
}

/**
 * Paths of files below `folder`, relative to it, that git tracks. None where git is not installed.
 *
 * @throws SwarmError BAD_INPUT when git cannot read its index.
 */
function trackedFiles(folder: string): readonly string[] {
  return repositoriesAround(folder).flatMap(({ gitFolder, top }) => {
    const inside = relative(top, folder);
    // Named by its path, another user's repository is read, too. `icase`: some file systems ignore case.
    const asked = ['ls-files', '-z', '--', `:(icase,literal)${inside}`];
    const output = listing([`--git-dir=${gitFolder}`, `--work-tree=${top}`, ...asked], top);
    const paths = output.split('\0').filter((path) => path !== '');
    return paths.map((path) => path.slice(inside.length + 1));
  });
}

/** Takes files below `folder` out of the git indexes that name them; the files stay. */
export function untrack(folder: string): void {
  for (const { gitFolder, top } of repositoriesAround(folder)) {
    const asked = ['rm', '-r', '--cached', '--force', '--quiet', '--ignore-unmatch', '--'];
    const place = [`--git-dir=${gitFolder}`, `--work-tree=${top}`];
    listing([...place, ...asked, `:(icase,literal)${relative(top, folder)}`], top);
  }
}

function listing(args: readonly string[], cwd: string): string {
  try {
    return git(args, { cwd });
  } catch (error) {
    // Git is not installed, so it has written nothing here.
    if (isBadInput(error)) return '';
    throw error;
  }
}

/** The nearest first. An outer repository may track what lies in an inner one's working tree, but nothing in a `.git`. */
function repositoriesAround(folder: string): readonly Repository[] {
  const found: Repository[] = [];
  for (let top = dirname(folder); ; top = dirname(top)) {
    if (relative(top, folder).split(sep).includes('.git')) return found;
    const gitFolder = gitFolderOf(top);
    const index = gitFolder && statSync(join(gitFolder, 'index'), { throwIfNoEntry: false });
    if (gitFolder !== undefined && index)
      found.push({ top, gitFolder, index: `${index.ino}-${index.size}-${index.mtimeMs}` });
    if (dirname(top) === top) return found;
  }
}
