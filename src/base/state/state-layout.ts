import { existsSync, realpathSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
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

/** Where the state of one project lies, or would lie: its standing swarm, and one folder a run. */
export type ProjectPlace = Readonly<ReturnType<typeof locateProject>>;

/**
 * Finds the project's state folder: `--dir`, else `RAFT_MANAGER_DIR`, else the `.raft-manager` that all working trees
 * of the repository share; else the one in the current folder. `--dir` may also name the folder of one swarm, as its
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
  const place = isExplicit ? withoutLinks(resolve(cwd, explicit)) : join(home ?? cwd, STATE);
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

/** A link that a person names stands for what it leads to. */
function withoutLinks(path: string): string {
  return existsSync(path) ? realpathSync.native(path) : path;
}

/** A working tree of a repository. */
export interface WorkingTree {
  readonly top: string;
  /** The folder that holds the state folder of the repository, which all its working trees share. */
  readonly home: string;
}

/**
 * The folder that holds the state folder of the repository around `cwd`: that of `GIT_DIR`, else of the nearest working
 * tree, else a bare one. Undefined without a repository.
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
 * The folder in which a repository's state is kept, given its common git folder.
 *
 * The state lies beside `.git`, or beside the `.bare` of people who keep all working trees next to it. Other git
 * folders may have neighbours: submodules lie in one folder, and so do the bare repositories of a server. The state is
 * then inside the git folder.
 */
function homeOf(common: string): string {
  return ['.git', '.bare'].includes(basename(common)) ? dirname(common) : common;
}

function bareRepositoryAround(folder: string): string | undefined {
  const bare = foldersAround(folder).find(isGitFolder);
  return bare === undefined ? undefined : homeOf(realpathSync.native(bare));
}
