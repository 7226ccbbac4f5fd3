import { existsSync, lstatSync, readdirSync, realpathSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { ifSystemError, orElse } from '../errors/errors.ts';
import { gitFolderOf, isGitFolder, sharedFolder } from '../shell/git.ts';
import type { NodeId } from '../values/ids.ts';
import { stateAround } from './user-folder.ts';

/** Latest format of a roster. Here, because the hooks of Claude Code have no time to load the module that reads it. */
export const ROSTER_FORMAT = 3;

/** The task file that `plan` writes and `run` reads, in the working directory. */
export const DEFAULT_PLAN_FILE = 'plan.yaml';

/** Matches `DEFAULT_PLAN_FILE`, and the names that a new plan gets beside it. */
export const PLAN_FILE_NAME = /^plan(?:-\d+)?\.yaml$/;

export type SwarmFolder = Readonly<ReturnType<typeof swarmFolder>>;

/** Where things lie in the folder of one swarm. */
export function swarmFolder(root: string) {
  const ofNode =
    (name = '') =>
    (id: NodeId): string =>
      join(root, 'nodes', id, name);
  return {
    root,
    roster: join(root, 'swarm.json'),
    token: join(root, 'token'),
    supervisor: join(root, 'supervisor'),
    /** Exists if a session started the swarm: it ends when nothing has needed it for some minutes. */
    temporary: join(root, 'temporary'),
    /** Exists if `run` created the swarm. It has no settings of the user's, so the next start may give it another shape. */
    implicit: join(root, 'implicit'),
    /** The key of the run whose host supervises the swarm. Valid only while the supervisor lock is held. */
    hostRun: join(root, 'supervisor', 'run'),
    /** What the instances work on if their supervisor is a host. */
    assignment: join(root, 'supervisor', 'assignment.json'),
    /** Locked by the process of `up` or of a session that keeps the swarm running. */
    keeper: join(root, 'keeper'),
    /** The roster that `up` was asked for, while the swarm has other members. */
    wanted: join(root, 'wanted.json'),
    /** The data directories of learners that hosts have added, one for each host. */
    crews: join(root, 'workers'),
    /** The setting of `--compact-etcd`. */
    etcdRetention: join(root, 'etcd-retention-ms'),
    /** Certificates and keys; there when the instances speak TLS. */
    security: join(root, 'security'),
    nodeFolder: ofNode(),
    wal: ofNode('wal'),
    /** Contents beside the log. */
    blobs: ofNode('blobs'),
    /** Documents that are shared outside the log. */
    documents: ofNode('crdt'),
    endpoint: ofNode('endpoint.json'),
    identity: ofNode('identity.json'),
    /** The file with a node's latest member id. It lies outside the node's data, which may be lost. */
    incarnation: (id: NodeId): string => join(root, 'incarnations', id),
    addresses: ofNode('addresses.json'),
    /** There while it must not come up: what it holds differs from what the others hold. */
    quarantined: ofNode('quarantined'),
    /** The id of the log in etcd that it follows, if its log is there. */
    origin: ofNode('origin'),
    /** Exists once the instance was removed from the swarm: no supervisor starts it then. */
    removed: ofNode('removed'),
    nodeLog: ofNode('node.log'),
  };
}

const STATE = '.raft-manager';

/** The names of a git directory that belongs to the directory around it. `.bare` has its working trees as neighbours. */
const GIT_NAMES = ['.git', '.bare'];

/** What commands go by in a state folder, and in the folder of one swarm. Anything else there is no business of ours. */
export const STATE_ENTRY =
  /^(swarm(\.json|\.recovering)?|runs|costs|transcripts|joined|sessions|security|supervisor|incarnations|nodes|token|machine-name|run\.json|mark\.json)$/i;

/** The state directory of a repository, and the places in which releases up to 0.11.0 kept its files. */
export interface StatePlaces {
  readonly inGit: string;
  /** Beside the git directory. */
  readonly former: string;
  /** Hard links to the files of `former`, made while a swarm was running. */
  readonly saved: string;
}

/** The places of the repository to which `state` belongs, if it is the `inGit` or the `former` of one. */
export function statePlaces(state: string): StatePlaces | undefined {
  const former = besideGit(state);
  if (basename(former) !== STATE) return undefined;
  const gitFolder = GIT_NAMES.map((name) => join(dirname(former), name)).find((path) =>
    orElse(() => lstatSync(path, { throwIfNoEntry: false })?.isDirectory(), ifSystemError),
  );
  if (gitFolder === undefined) return undefined;
  return { inGit: join(gitFolder, STATE), former, saved: join(gitFolder, 'raft-manager', 'saved', STATE) };
}

/**
 * A path in a state directory, as it would be if that were beside `.git` instead of inside it. Stored paths are relative to
 * this form, so they mean the same before and after the state has moved, and on machines with either layout.
 */
export function besideGit(path: string): string {
  return path.replace(/\/\.(?:git|bare)(?=\/\.raft-manager(?:\/|$))/, '');
}

/** The state directory of the repository or plain directory `home`. The former one serves until it has been moved. */
export function stateOf(home: string): string {
  const former = join(home, STATE);
  const inGit = statePlaces(former)?.inGit;
  return inGit !== undefined && (existsSync(inGit) || !hasState(former)) ? inGit : former;
}

/** Whether `path` may have a state. A link or an unreadable directory counts, so that `openProject` says what is wrong. */
function hasState(path: string): boolean {
  const entry = lstatSync(path, { throwIfNoEntry: false });
  if (entry?.isDirectory() !== true) return entry !== undefined;
  return orElse(() => readdirSync(path).some((name) => STATE_ENTRY.test(name)), ifSystemError) ?? existsSync(path);
}

/** Where the state of one project lies, or would lie: its standing swarm, and one folder a run. */
export type ProjectPlace = Readonly<ReturnType<typeof locateProject>>;

/**
 * Finds the project's state folder: `--dir`, else `RAFT_MANAGER_DIR`, else the `.raft-manager` in the git directory
 * that all working trees share; else the one in the current folder. `--dir` may also name the folder of one swarm, as its
 * processes do for the tasks that they start.
 *
 * Paths alone: whose folder it is, `openProject` checks before anything in it is read.
 */
export function locateProject(
  dir: string | undefined,
  environment: Readonly<Record<string, string | undefined>>,
  cwd: string,
  findRepository = repositoryOf,
) {
  const explicit = dir ?? environment.RAFT_MANAGER_DIR;
  const isExplicit = explicit !== undefined;
  const home = isExplicit ? undefined : findRepository(cwd, environment);
  const place = isExplicit ? withoutLinks(afterMove(resolve(cwd, explicit))) : stateOf(home ?? cwd);
  const isSwarm = isExplicit && existsSync(swarmFolder(place).roster);
  const state = isSwarm ? stateAround(place) : place;
  return {
    /** Where tasks run. */
    project: cwd,
    state,
    standing: join(state, 'swarm'),
    runs: join(state, 'runs'),
    /** What runs have cost, one file each. */
    costs: join(state, 'costs'),
    /** What planning has cost, one file for each conversation with a planner. */
    planningCosts: join(state, 'costs', 'planning'),
    /** The hashes of the plan files that `plan` has written, one file each. */
    planHashes: join(state, 'plans'),
    /** The GitHub issues that `plan` has taken, one folder for each call. */
    plannings: join(state, 'plannings'),
    /** Instances here that joined swarms that live elsewhere, one folder each. */
    joined: join(state, 'joined'),
    /** The one that was named, where it was not the state folder that was named but one swarm in it. */
    named: isSwarm ? place : undefined,
    /** The state folder of the first release, which this repository shared with others beside it; undefined: none. */
    shared: home === undefined ? undefined : sharedStateOf(home),
  };
}

/** The directory in the state folder with the pictures of planned issues. */
export function pictureFolder(state: string): string {
  return join(state, 'pictures');
}

/** The first release kept the state beside git's folder, also where that has neighbours. */
function sharedStateOf(home: string): string | undefined {
  const state = join(dirname(home), STATE);
  return isGitFolder(home) && existsSync(swarmFolder(join(state, 'swarm')).roster) ? state : undefined;
}

/** A script or a setting that names the former state directory means the project's state, also after that has moved. */
function afterMove(path: string): string {
  const state = stateAround(path);
  const places = statePlaces(state);
  const hasMoved = places !== undefined && existsSync(places.inGit) && !hasState(state);
  return hasMoved ? join(places.inGit, relative(state, path)) : path;
}

/** A link that a person names stands for what it leads to. */
function withoutLinks(path: string): string {
  return existsSync(path) ? realpathSync.native(path) : path;
}

/** A working tree of a repository. */
export interface WorkingTree {
  readonly top: string;
  /** The directory that stands for the repository, which all its working trees share. See `homeOf`. */
  readonly home: string;
}

/**
 * The home of the repository around `cwd`: that of `GIT_DIR`, else of the nearest working tree, else a bare one.
 * Undefined without a repository.
 */
function repositoryOf(
  cwd: string,
  environment: Readonly<Record<string, string | undefined>> = process.env,
): string | undefined {
  const { GIT_DIR, GIT_COMMON_DIR } = environment;
  const named = GIT_COMMON_DIR ?? GIT_DIR;
  const common = named === undefined ? undefined : sharedFolder(resolve(cwd, named));
  if (common !== undefined) return homeOf(common);
  return workingTreesAround(cwd)[0]?.home ?? bareRepositoryAround(cwd);
}

/** The nearest first. `folder` is absolute. */
export function workingTreesAround(folder: string): readonly WorkingTree[] {
  return foldersAround(folder).flatMap((top) => {
    const home = repositoryAt(top);
    return home === undefined ? [] : [{ top, home }];
  });
}

/** `folder` and all folders around it, the nearest first. */
export function foldersAround(folder: string): readonly string[] {
  const parent = dirname(folder);
  return parent === folder ? [folder] : [folder, ...foldersAround(parent)];
}

function repositoryAt(top: string): string | undefined {
  const gitFolder = gitFolderOf(top);
  const common = gitFolder === undefined ? undefined : sharedFolder(gitFolder);
  return common === undefined ? undefined : homeOf(common);
}

/**
 * The directory that stands for a repository, given its common git directory: the one around `.git` or `.bare`. Other git
 * directories stand for themselves, because they may have neighbours: submodules lie in one directory, and so do the bare
 * repositories of a server.
 */
function homeOf(common: string): string {
  return GIT_NAMES.includes(basename(common)) ? dirname(common) : common;
}

function bareRepositoryAround(folder: string): string | undefined {
  const bare = foldersAround(folder).find(isGitFolder);
  return bare === undefined ? undefined : homeOf(realpathSync.native(bare));
}
