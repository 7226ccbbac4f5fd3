import { randomBytes } from 'node:crypto';
import { statSync } from 'node:fs';
import { basename, dirname, isAbsolute, join, relative, resolve, sep } from 'node:path';
import * as z from 'zod/mini';
import { isCode, SwarmError } from '#base/errors/errors.ts';
import { type Configuration, configuration } from '#base/protocol/state.ts';
import { checkFormat, parseJson } from '#base/protocol/stored-format.ts';
import { isWithin, renameSync, rmSync } from '#base/shell/files.ts';
import { besideGit, ROSTER_FORMAT, type SwarmFolder, swarmFolder } from '#base/state/state-layout.ts';
import { stateAround } from '#base/state/user-folder.ts';
import { isId, type NodeId } from '#base/values/ids.ts';
import { COMMAND_PREFIXES, EXECUTOR_NAMES, type ExecutorName } from '#definitions/agents/executor-name.ts';
import { PACKAGE_AGENTS, packagedName, presentAgentFile } from '#definitions/agents/places.ts';
import { hasLimits, isBound, type UsageLimits } from '#domain/task/usage.ts';
import { readJsonText } from './checked-json.ts';
import { isMissing, readIfThere, writeWhole } from './files.ts';
import { forgetRemoval, foundIdentity, memberIdOf } from './identity.ts';
import { readPrivate } from './security-folder.ts';

const id = z.string().check(z.refine(isId, 'expected 1 to 64 letters, digits, dots, underscores or dashes'));

const executorName = z.union([z.enum(EXECUTOR_NAMES), z.templateLiteral([z.enum(COMMAND_PREFIXES), z.string()])]);

const nodeSchema = z.strictObject({
  id,
  agent: z.string(),
  /** The packaged `raft-manager` or `coder` stands for its role, which a file of `roleFiles` may have taken. */
  agentFile: z.string(),
  /** Set if the user named the packaged `raft-manager`. It then keeps its place, also for tasks in worktrees. */
  isAgentChosen: z.exactOptional(z.literal(true)),
  voter: z.boolean(),
  /** Election rank, from the agent file when the swarm was created. */
  rank: z.int().check(z.minimum(0)),
  standing: z.enum(['eligible', 'last-resort', 'never']),
  /** 0: any free port. */
  port: z.int().check(z.minimum(0), z.maximum(65_535)),
  /** Host, and port if it differs, to which others connect. Default: the address on which it listens. */
  advertised: z.exactOptional(z.string()),
  /** Default: that of the swarm. */
  executor: z.exactOptional(executorName),
});

const rosterSchema = z.strictObject({
  format: z.int().check(z.minimum(1), z.maximum(ROSTER_FORMAT)),
  name: id,
  clusterId: z.string().check(z.minLength(1)),
  createdAt: z.string(),
  /** Unused; stored by releases up to 0.11.0. */
  level: z.exactOptional(z.int().check(z.minimum(1))),
  /** Where tasks run. */
  workspace: z.string(),
  executor: executorName,
  /** Defaults of tasks with a prompt. */
  model: z.exactOptional(z.string()),
  maxTurns: z.exactOptional(z.int().check(z.positive())),
  /** Budget of all tasks together, until one is set in the log. */
  maxTokens: z.exactOptional(z.int().check(z.positive())),
  maxCostMicros: z.exactOptional(z.int().check(z.positive())),
  hardBudget: z.exactOptional(z.literal(true)),
  /** Absolute folder of the worktrees of tasks. Default: beside the repository. */
  worktrees: z.exactOptional(z.string()),
  /** Runs of `verify` at a time on this machine. Default: 1. */
  verifyJobs: z.exactOptional(z.int().check(z.positive())),
  /** Whether a task whose hooks are not allowed fails, instead of running without them. */
  requireHooks: z.boolean(),
  leaseMs: z.int().check(z.positive()),
  /** How often the members are compared with each other, in milliseconds; 0: never. Default: a minute. */
  verifyEveryMs: z.exactOptional(z.int().check(z.minimum(0))),
  /** Empty in the folder of a client without an instance. */
  nodes: z.array(nodeSchema),
  /** The files of the project or the user that had these roles when the swarm or the run was started. */
  roleFiles: z.exactOptional(
    z.strictObject({ 'raft-manager': z.exactOptional(z.string()), coder: z.exactOptional(z.string()) }),
  ),
  /** Only for an instance that joined: addresses of members at that time. */
  seeds: z.exactOptional(z.array(z.string()).check(z.minLength(1))),
  /** Only for an instance that joined a swarm of this machine: the folder of that swarm. */
  beside: z.exactOptional(z.string()),
  /** Host on which the instances listen. Default: loopback. */
  host: z.exactOptional(z.string()),
  /** Where the log is, as `etcd://host:2379`. Default: in files of the instances, which replicate it. */
  engine: z.exactOptional(z.string()),
});

/**
 * The founding members and the settings of a swarm. Paths are absolute here, and stored in `swarm.json` so that they
 * stay valid when the project or this package moves (`storedPaths`).
 */
export type Roster = Readonly<z.output<typeof rosterSchema>>;
export type RosterNode = Roster['nodes'][number];

export function executorOf({ executor }: Pick<Roster, 'executor'>, node: Pick<RosterNode, 'executor'>): ExecutorName {
  return node.executor ?? executor;
}

/** Voters of a swarm of `size`: 1, 3 or 5; the others are learners. */
export function voterCount(size: number): number {
  if (size < 3) return 1;
  return size < 5 ? 3 : 5;
}

/** Empty for an instance that joined: it learns the members from the log. */
export function bootstrapConfiguration(roster: Roster): Configuration {
  if (roster.seeds !== undefined) return configuration([]);
  const ids = (voter: boolean): NodeId[] =>
    roster.nodes.filter((node) => node.voter === voter).map((node) => node.id as NodeId);
  return configuration(ids(true), ids(false));
}

/**
 * Creates the folder of a new swarm, with its roster and the secret that members and clients share. The folder appears
 * complete or not at all.
 *
 * @throws SwarmError ALREADY_RUNNING when another command has created it at the same time.
 */
export function createSwarmFolder(root: string, roster: Roster, token?: string): SwarmFolder {
  const draft = `${root}.${process.pid}.draft`;
  try {
    draftSwarm(draft, roster, token);
    renameSync(draft, root);
  } catch (error) {
    rmSync(draft, { recursive: true, force: true });
    if (!isCode(error, 'ENOTEMPTY', 'EEXIST')) throw error;
    const message = `another command has just created a swarm in ${root}; check it with "raft-manager status"`;
    throw new SwarmError('ALREADY_RUNNING', message);
  }
  return swarmFolder(root);
}

/** Writes the files of a new swarm to `root`, a place where no command looks for a swarm. */
export function draftSwarm(
  root: string,
  roster: Roster,
  token: string = randomBytes(32).toString('base64url'),
): SwarmFolder {
  const draft = swarmFolder(root);
  updateToken(draft, token);
  updateRoster(draft, roster);
  if (roster.seeds === undefined) for (const node of roster.nodes) foundIdentity(draft, node.id as NodeId);
  return draft;
}

/** Writes the roster. Settings that are not in the log may change between two starts. */
export function updateRoster(folder: SwarmFolder, roster: Roster): void {
  const stored = toStored(folder, rosterSchema.parse(roster));
  writeWhole(folder.roster, `${JSON.stringify({ ...stored, format: ROSTER_FORMAT }, undefined, 2)}\n`, 0o600);
}

/** The roster with its paths as they are stored for `folder`. */
export function toStored(folder: SwarmFolder, roster: Roster): Roster {
  return changePaths(roster, storedPaths(folder));
}

/** The inverse of `toStored`. */
export function fromStored(folder: SwarmFolder, stored: Roster): Roster {
  return changePaths(stored, presentPaths(folder));
}

/** Corrects the absolute paths that the first release stored, after the project was moved from `from`. */
export function moveRoster(folder: SwarmFolder, from: string): void {
  const to = projectAround(folder);
  const move = (path: string): string =>
    isAbsolute(path) && isWithin(from, path) ? join(to, relative(from, path)) : path;
  updateRoster(folder, changePaths(readRoster(folder), { place: move, agentFile: move }));
}

interface PathChange {
  place(path: string): string;
  agentFile(path: string): string;
}

/** The roster with its directories and agent files replaced. */
export function changePaths(roster: Roster, { agentFile, place }: PathChange): Roster {
  const { beside, nodes, roleFiles, workspace } = roster;
  return {
    ...roster,
    workspace: place(workspace),
    nodes: nodes.map((node) => ({ ...node, agentFile: agentFile(node.agentFile) })),
    ...(beside === undefined ? {} : { beside: place(beside) }),
    ...(roleFiles && {
      roleFiles: Object.fromEntries(Object.entries(roleFiles).map(([role, path]) => [role, place(path)])),
    }),
  };
}

/**
 * Paths within the project are stored relative to the swarm's folder (see `besideGit`), agents of this package by their
 * file name, and all others as absolute paths.
 */
function storedPaths(folder: SwarmFolder): PathChange {
  const project = projectAround(folder);
  const place = (path: string): string => {
    if (!isAbsolute(path) || !isWithin(project, path)) return path;
    const inside = relative(besideGit(folder.root), besideGit(path));
    // A name alone would be that of an agent of this package.
    return inside.includes(sep) ? inside : `.${sep}${inside}`;
  };
  return { place, agentFile: (path) => packagedName(path) ?? place(path) };
}

function presentPaths({ root }: SwarmFolder): PathChange {
  const state = stateAround(root);
  const place = (stored: string): string => {
    const path = resolve(besideGit(root), stored);
    return isWithin(besideGit(state), path) ? join(state, relative(besideGit(state), path)) : path;
  };
  const isName = (path: string): boolean => basename(path) === path;
  return {
    place,
    agentFile: (path) => (isName(path) ? join(PACKAGE_AGENTS, path) : presentAgentFile(place(path))),
  };
}

/** The folder around the state folder or its `.git`, which moves together with it. */
function projectAround({ root }: SwarmFolder): string {
  return dirname(besideGit(stateAround(root)));
}

/** @throws SwarmError BAD_INPUT on a disk without permissions, such as `/mnt/c` in WSL: other users could read it */
export function updateToken(folder: SwarmFolder, token: string, modeOf = (path: string) => statSync(path).mode): void {
  writeWhole(folder.token, token, 0o600);
  if ((modeOf(folder.token) & 0o077) === 0) return;
  rmSync(folder.token);
  const remedy =
    'Move the project to a file system that does (in WSL: from /mnt/c to your Linux home), or specify one with --dir';
  throw new SwarmError(
    'BAD_INPUT',
    `the file system of ${folder.root} does not support permissions, so other users could impersonate the swarm. ${remedy}`,
  );
}

export function newClusterId(): string {
  return randomBytes(12).toString('hex');
}

/** Checks a roster that is part of another file, such as a backup. @throws SwarmError DATA_DAMAGED */
export function parseRoster(value: unknown, path: string): Roster {
  checkFormat(`the roster in ${path}`, Object(value).format, ROSTER_FORMAT);
  const parsed = rosterSchema.safeParse(value);
  if (parsed.success) return parsed.data;
  const { message = 'unknown', path: place = [] } = parsed.error.issues[0] ?? {};
  throw new SwarmError(
    'DATA_DAMAGED',
    `${path} does not contain a valid roster for this version: ${place.join('.')} ${message}`,
  );
}

/**
 * Reads a swarm's roster.
 *
 * @throws SwarmError NOT_RUNNING when there is none; DATA_DAMAGED when it is invalid.
 */
export function loadRoster(folder: SwarmFolder): Roster {
  return fromStored(folder, readRoster(folder));
}

/** The last valid content of each roster file, which an instance reads again whenever it dials a peer. */
const validated = new Map<string, { readonly text: string; readonly roster: Roster }>();

/** Reads and validates the roster, and leaves its paths as they are stored. */
function readRoster(folder: SwarmFolder): Roster {
  const text = readIfThere(folder.roster);
  if (text === undefined) {
    throw new SwarmError('NOT_RUNNING', `no swarm found in ${folder.root}; start one with "raft-manager up"`);
  }
  const known = validated.get(folder.roster);
  if (known?.text === text) return known.roster;
  checkFormat(folder.roster, Object(parseJson(text)).format, ROSTER_FORMAT);
  const read = readJsonText(text, rosterSchema);
  if (read.ok) {
    validated.set(folder.roster, { text, roster: read.value });
    return read.value;
  }
  const place = `${folder.roster}:${read.line}:${read.column}`;
  throw new SwarmError('DATA_DAMAGED', `${place} is not a valid roster for this version: ${read.why}`, {
    path: folder.roster,
  });
}

/**
 * The swarm's secret.
 *
 * @throws SwarmError UNAUTHORIZED when other users can read the file, or it is missing.
 */
export function loadToken(folder: SwarmFolder): string {
  try {
    return readPrivate(folder.token).trim();
  } catch (error) {
    if (!isMissing(error)) throw error;
    throw new SwarmError('UNAUTHORIZED', `${folder.token} is missing; it is required to connect to the swarm`);
  }
}

/** Allows the instance of this folder with that member id, if there is one, to start again after its removal. */
export function letBackIn(folder: SwarmFolder, memberId: string): void {
  const own = loadRoster(folder).nodes.map((node) => node.id as NodeId);
  const name = own.find((one) => memberIdOf(folder, one) === memberId);
  if (name !== undefined) forgetRemoval(folder, name);
}

/** The roster with another budget. A budget without a limit is not hard. */
export function withBudget(roster: Roster, { hardBudget, maxCostMicros, maxTokens }: UsageLimits): Roster {
  const { hardBudget: _hard, maxCostMicros: _cost, maxTokens: _tokens, ...rest } = roster;
  const limits = { ...(isBound(maxCostMicros) && { maxCostMicros }), ...(isBound(maxTokens) && { maxTokens }) };
  return { ...rest, ...limits, ...(hardBudget && hasLimits(limits) && { hardBudget }) };
}
