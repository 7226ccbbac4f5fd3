import { existsSync } from 'node:fs';
import { basename, join } from 'node:path';
import { PACKAGE_ROOT } from '#base/package-root.ts';
import { isWithin } from '#base/shell/files.ts';
import { gitFolderOf, sharedFolder } from '#base/shell/git.ts';
import { statePlaces } from '#base/state/state-layout.ts';
import { stateAround, trustFolder } from '#base/state/user-folder.ts';
import type { Environment } from '#definitions/hooks/environment.ts';
import { clientFiles } from '../clients/catalog.ts';
import { packageCaches } from './caches.ts';
import { credentialPaths } from './credentials.ts';
import { createMasks, type Mask, pathsToDeny } from './masks.ts';
import { canonical, entriesIn, pathEntries, unique } from './paths.ts';
import { PUBLIC_REGISTRIES, userRegistries } from './registries.ts';
import { fileSandboxPaths, type StepPaths } from './step-paths.ts';

/** What a confined process may do. Paths are absolute and canonical. Everything that is not listed is read-only. */
export interface SandboxPolicy {
  readonly mode: 'auto' | 'strict';
  /** Whether the agent may run any command inside the sandbox, besides those that its file allows. */
  readonly unasked: boolean;
  /** The paths that may be written. The task's directory comes first. */
  readonly writable: readonly string[];
  /** The paths that must not be written, even inside `writable`. */
  readonly readOnly: readonly string[];
  /**
   * The paths that are hidden with their contents, except for the paths of `writable` and `readable` in them. They need
   * not exist.
   */
  readonly unreadable: readonly string[];
  /** The files with secrets, in place of which a substitute is read. */
  readonly masks?: readonly Mask[];
  /** Exceptions to `unreadable`. */
  readonly readable?: readonly string[];
  /**
   * Directories that cannot be listed in the file sandbox if they are read-only there. A recursive deletion then does not
   * find the writable paths in them.
   */
  readonly unlistable?: readonly string[];
  /** The hosts that may be reached: `NAME`, `*.DOMAIN` or an IP address, each with an optional `:PORT`. */
  readonly hosts: readonly string[];
  /** Whether a command may start a sandbox of its own on Linux under `strict`, as it always may under `auto`. */
  readonly allowsNesting?: boolean;
  /** `TMPDIR` of all commands, and one of `writable`. Default: a new directory for each command. */
  readonly temporary?: string;
  readonly steps?: StepPaths;
}

export interface PolicyRequest {
  readonly mode: SandboxPolicy['mode'];
  /** Whether the agent may run any command inside the sandbox. Default: false. */
  readonly unasked?: boolean;
  /** The top of the worktree, or the task's directory in a shared workspace. */
  readonly root: string;
  /** The hosts that are allowed besides the package registries. */
  readonly hosts?: readonly string[];
  /** The tops of all checkouts of the repository. */
  readonly checkouts?: readonly string[];
  /** The canonical paths of the secret files in the user's checkouts. */
  readonly secretFiles?: readonly string[];
  /** The absolute paths of `sandboxPaths`. */
  readonly paths?: readonly string[];
  /** State directories, or the directories of swarms in them. */
  readonly stateDirs?: readonly string[];
  /** The user's environment, which locates caches, credentials and registries. Not that of a task. */
  readonly environment: Environment;
  /** Files that define the agent's permissions. */
  readonly protectedFiles?: readonly string[];
}

/**
 * Settings that are read-only in the user's own checkout, where they would take effect without a merge: they configure
 * agents, or programs run them unasked.
 */
const CHECKOUT_SETTINGS = [
  ...[...clientFiles('directory'), '.mcp.json', '.vscode', '.idea', '.husky'],
  ...['.envrc', '.gitconfig', '.profile', '.bashrc', '.bash_profile', '.zshrc', '.zprofile'],
];

/**
 * The policy for work in `root`. Creates the missing cache directories of installed package managers, because a confined
 * process could not.
 */
export function sandboxPolicy(request: PolicyRequest): SandboxPolicy {
  const { environment, hosts = [], mode, protectedFiles = [], stateDirs = [], unasked = false } = request;
  const root = canonical(request.root);
  const gitDir = gitFolderOf(root);
  const common = gitDir === undefined ? undefined : canonical(sharedFolder(gitDir) ?? gitDir);
  const isLinkedWorktree = gitDir !== undefined && canonical(gitDir) !== common;
  const registries = userRegistries(environment);
  const masks = createMasks({ environment, gitDir: common, secretFiles: request.secretFiles ?? [] });
  const secrets = [
    trustFolder(environment),
    ...stateDirs.flatMap(stateSecrets),
    ...credentialPaths(environment, registries),
    ...pathsToDeny(masks),
  ];
  const unreadable = unique(secrets.map(canonical)).filter((path) => path !== root);
  const caches = packageCaches(environment, [root, ...(common === undefined ? [] : [common]), ...unreadable]);
  const programs = [PACKAGE_ROOT, ...pathEntries(environment)].map((path) => installationOf(canonical(path)));
  const readOnly = [
    join(root, '.git'),
    ...(isLinkedWorktree ? [] : CHECKOUT_SETTINGS.map((name) => join(root, name))),
    ...protectedFiles,
    ...programs.filter((path) => caches.some((cache) => isWithin(cache, path))),
    // The launcher runs outside the sandbox.
    join(PACKAGE_ROOT, 'dist', 'bin'),
  ];
  const listed = (request.paths ?? []).map(canonical);
  // A listed path that holds a secret is opened only to `setup` and `verify`.
  const isHidden = (path: string): boolean =>
    unreadable.some((hidden) => isWithin(hidden, path)) || masks.some((mask) => mask.path === path);
  const writable = unique([root, ...caches, ...listed.filter((path) => !isHidden(path))]);
  const isWritable = (path: string): boolean => writable.some((folder) => isWithin(folder, path));
  // These wrappers are the `git` in a task's PATH, so they must stay readable.
  const gitWrappers = canonical(join(trustFolder(environment), 'worktrees', 'git-wrappers'));
  const ownGitDir = isLinkedWorktree ? gitDir : undefined;
  return {
    mode,
    unasked,
    writable,
    readOnly: unique([
      ...readOnly.filter(existsSync).map(canonical).filter(isWritable),
      ...(common === undefined ? [] : [common]),
    ]).filter((path) => !isWithin(path, root)),
    unreadable,
    masks,
    readable: [gitWrappers, ...masks.flatMap(({ substitute, variable }) => (variable ? substitute : []))],
    hosts: unique([...PUBLIC_REGISTRIES, ...registries, ...hosts]),
    steps:
      mode === 'auto'
        ? fileSandboxPaths({ ...request, opened: [gitWrappers, ...listed], ownGitDir })
        : { readOnly: [], writable: listed },
  };
}

/**
 * The outermost `node_modules` around `path`, or else `path` itself. `npx` runs programs from the npm cache, and they
 * load the packages beside them.
 */
function installationOf(path: string): string {
  return path.replace(/\/node_modules\/.*$/, '/node_modules');
}

/**
 * The parts of a state directory that contain tokens, keys or transcripts. The rest of a directory that the user named
 * may be a project (`--dir .`).
 *
 * @param swarm - a state directory, or the directory of a swarm in it.
 */
export function stateSecrets(swarm: string): readonly string[] {
  const state = stateAround(swarm);
  if (basename(state) === '.raft-manager') return Object.values(statePlaces(state) ?? { state });
  const parts = ['swarm', 'runs', 'joined', 'sessions', 'security', 'transcripts'];
  return [swarm, ...parts.map((name) => join(state, name))];
}

/** Whether a confined process could read the canonical `path`. */
export function mayRead({ readable = [], unreadable, writable }: SandboxPolicy, path: string): boolean {
  const exceptions = [...readable, ...writable].filter((folder) => isWithin(folder, path));
  return unreadable.every((hidden) => !isWithin(hidden, path) || exceptions.some((one) => isWithin(hidden, one)));
}

/**
 * The unreadable paths for a client whose deny rules have no exceptions: a directory with one is replaced by its other
 * entries, as they are now. The directory that leads to a writable path stays visible, with the other worktrees in it.
 */
export function hiddenPaths({ readable = [], unreadable, writable }: SandboxPolicy): readonly string[] {
  const hasAny = (path: string, exceptions: readonly string[]) => exceptions.some((one) => isWithin(path, one));
  const hide = (path: string): readonly string[] => {
    if (readable.includes(path)) return [];
    if (!hasAny(path, [...readable, ...writable])) return [path];
    const entries = entriesIn(path).map(({ name }) => join(path, name));
    return entries.filter((entry) => !hasAny(entry, writable)).flatMap(hide);
  };
  return unreadable.flatMap(hide);
}

/** Whether a confined process could write the canonical `path`. */
export function mayWrite(policy: SandboxPolicy, path: string): boolean {
  const contains = (folder: string): boolean => isWithin(folder, path);
  return policy.writable.some(contains) && !policy.readOnly.some(contains) && mayRead(policy, path);
}
