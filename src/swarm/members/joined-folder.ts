import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { hasCode, ifCode, messageOf, orElse, SwarmError } from '#base/errors/errors.ts';
import { MAX_HELLO_BYTES } from '#base/limits/connections.ts';
import { DEFAULT_LEASE_MS } from '#base/limits/tasks.ts';
import { rmSync } from '#base/shell/files.ts';
import { ROSTER_FORMAT, type SwarmFolder, swarmFolder } from '#base/state/state-layout.ts';
import type { NodeId } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { getJson } from '#consensus/transport/client-http.ts';
import { type AgentDefinition, electionTraits } from '#definitions/agents/definition.ts';
import { findSwarm } from '../data-dir/discovery.ts';
import { localEndpoints } from '../data-dir/endpoints.ts';
import { isRemoved } from '../data-dir/identity.ts';
import {
  createSwarmFolder,
  loadRoster,
  loadToken,
  type Roster,
  updateRoster,
  updateToken,
} from '../data-dir/roster.ts';
import { isSecured, readBundle, writeBundle } from '../data-dir/security-folder.ts';
import { type ProjectFolder, prepareStateFolder } from '../data-dir/state-folder.ts';

export interface JoinPlan {
  readonly name: NodeId;
  /** Addresses of nodes; none: the swarm of this project. */
  readonly seeds: readonly string[];
  /** The swarm's secret; absent: that of this project's swarm. */
  readonly token?: string;
  /** Where it is to listen; absent: as before, at first on loopback and any free port. */
  readonly listen?: { readonly host: string; readonly port: number };
  /** Where the log of that swarm is, if it is in etcd; absent: as the swarm on this machine says. */
  readonly engine?: string;
  /** What the others are told instead: a host, with a port if it is another one; absent: as before. */
  readonly advertised?: string;
  readonly voter: boolean;
  readonly requireHooks: boolean;
  /** Who does the work; what is absent stays as before, at first a shell does it. */
  readonly work?: Partial<Pick<Roster, 'executor' | 'model' | 'maxTurns'>>;
}

export interface JoinedFolderOptions extends JoinPlan {
  readonly definition: AgentDefinition;
  readonly project: ProjectFolder;
  /** Which swarm that is, for one who knows it; it has come with a certificate, and has no secret of others. */
  readonly swarm?: JoinedSwarm;
}

const LOOPBACK = { host: '127.0.0.1', port: 0 };
const HEALTH_TIMEOUT_MS = 5_000;

/**
 * Makes ready the folder of an instance that joins a swarm which runs already, or has joined it before.
 *
 * @throws SwarmError NOT_RUNNING when no node answers; UNAUTHORIZED without a token; DATA_FOREIGN when the nodes that are
 *   named belong to another swarm than the folder.
 */
export async function prepareJoinedFolder(options: JoinedFolderOptions): Promise<SwarmFolder> {
  const { name, project } = options;
  const folder = joinedFolder(project, name);
  // What it kept belongs to a member that is none any more: it comes as a new one.
  if (isRemoved(folder, name)) rmSync(folder.nodeFolder(name), { recursive: true });
  if (existsSync(folder.roster)) {
    await refreshJoinedFolder(folder, options);
  } else {
    prepareStateFolder(project.state);
    await foundJoinedFolder(folder.root, options);
  }
  return folder;
}

/** Where a further instance of this machine must listen, so that a coordinator on another machine can reach it. */
export function addressBeside(swarm: SwarmFolder): Pick<JoinPlan, 'advertised' | 'listen'> {
  const { host, nodes } = loadRoster(swarm);
  if (host === undefined) return {};
  return { listen: { host, port: 0 }, ...present({ advertised: nodes[0]?.advertised?.replace(/:\d+$/, '') }) };
}

/** Where an instance that joins lies. */
export function joinedFolder({ joined }: Pick<ProjectFolder, 'joined'>, name: NodeId): SwarmFolder {
  return swarmFolder(join(joined, name));
}

/**
 * Lays out the folder of an instance that joins a swarm which runs already: asks one of its nodes which swarm
 * that is, and keeps what it takes to come back.
 *
 * @throws SwarmError NOT_RUNNING when no node answers; UNAUTHORIZED without a token.
 */
async function foundJoinedFolder(root: string, options: JoinedFolderOptions): Promise<void> {
  const { advertised, name, definition, project, listen = LOOPBACK, voter, requireHooks } = options;
  const seeds = options.seeds.length > 0 ? options.seeds : seedsOf(findSwarm(project));
  const near = swarmHere(project);
  const swarm = options.swarm ?? (await askSwarm(seeds, near && bundleOf(near)));
  const beside = besideOf(project, swarm.clusterId);
  const engine = beside === undefined ? await engineElsewhere(swarm, { ...options, seeds }) : loadRoster(beside).engine;
  const roster: Roster = {
    format: ROSTER_FORMAT,
    name: swarm.name,
    clusterId: swarm.clusterId,
    createdAt: new Date().toISOString(),
    workspace: project.project,
    executor: 'command',
    ...options.work,
    requireHooks,
    leaseMs: DEFAULT_LEASE_MS,
    nodes: [
      {
        id: name,
        agent: definition.name,
        agentFile: definition.source.path,
        voter,
        port: listen.port,
        ...(advertised === undefined ? {} : { advertised }),
        ...electionTraits(definition),
      },
    ],
    seeds: [...seeds],
    ...(beside === undefined ? {} : { beside: beside.root }),
    ...(engine === undefined ? {} : { engine }),
    host: listen.host,
  };
  if (options.swarm !== undefined) {
    createSwarmFolder(root, roster);
    return;
  }
  const folder = createSwarmFolder(root, roster, options.token ?? tokenHere(project, swarm.clusterId));
  takeOverTrust(folder, beside);
}

/** Whom the swarm on this machine believes, its instances believe. */
function takeOverTrust(folder: SwarmFolder, beside: SwarmFolder | undefined): void {
  if (beside !== undefined && isSecured(beside)) writeBundle(folder, readBundle(beside));
}

/**
 * Takes over what is said anew of an instance that has joined before: where it listens, where the others are, as
 * what it works.
 *
 * @throws SwarmError DATA_FOREIGN when the nodes that are named belong to another swarm.
 */
async function refreshJoinedFolder(folder: SwarmFolder, options: JoinedFolderOptions): Promise<void> {
  const { advertised, definition, listen, project, requireHooks, seeds, token, voter, work } = options;
  const before = loadRoster(folder);
  if (seeds.length > 0) await checkSameSwarm(options, before.clusterId, bundleOf(folder));
  const beside = besideOf(project, before.clusterId);
  const near = beside === undefined ? [] : seedsOf(beside);
  const latest = [seeds, near, before.seeds ?? []].find((urls) => urls.length > 0) ?? [];
  const nodes = before.nodes.map((node) => ({
    ...node,
    ...electionTraits(definition),
    agent: definition.name,
    agentFile: definition.source.path,
    voter,
    port: listen?.port ?? node.port,
    ...(advertised === undefined ? {} : { advertised }),
  }));
  const host = listen?.host ?? before.host ?? LOOPBACK.host;
  const where = { seeds: [...latest], host, ...(beside === undefined ? {} : { beside: beside.root }) };
  updateRoster(folder, { ...before, ...work, nodes, requireHooks, ...where });
  if (token !== undefined && options.swarm === undefined) updateToken(folder, token);
  takeOverTrust(folder, beside);
}

/**
 * Throws DATA_FOREIGN if the seeds belong to another swarm than `clusterId`. If no seed answers there is nothing to
 * compare, and the instance waits for the others as after any start.
 */
async function checkSameSwarm(
  { seeds, name, swarm: known }: JoinedFolderOptions,
  clusterId: string,
  ca: string | undefined,
): Promise<void> {
  let swarm: JoinedSwarm;
  try {
    swarm = known ?? (await askSwarm(seeds, ca));
  } catch (error) {
    if (hasCode(error, 'NOT_RUNNING')) return;
    throw error;
  }
  if (swarm.clusterId === clusterId) return;
  throw new SwarmError(
    'DATA_FOREIGN',
    `${name} in this state directory belongs to a different swarm than ${seeds.join(', ')}; specify another --name or --dir`,
  );
}

function seedsOf(folder: SwarmFolder): readonly string[] {
  return localEndpoints(folder).map(({ url }) => url);
}

/** The secret of this project's swarm, if that is the one to be joined. */
function tokenHere(project: ProjectFolder, clusterId: string): string {
  const folder = besideOf(project, clusterId);
  if (folder !== undefined) return loadToken(folder);
  throw new SwarmError(
    'UNAUTHORIZED',
    'joining requires the swarm token; copy the "token" file from the swarm directory and pass it with --token-file',
  );
}

/** This project's swarm, if it is the one of which the instance is. */
function besideOf(project: ProjectFolder, clusterId: string): SwarmFolder | undefined {
  const folder = swarmHere(project);
  return folder !== undefined && loadRoster(folder).clusterId === clusterId ? folder : undefined;
}

/** This project's swarm, if there is one. */
function swarmHere(project: ProjectFolder): SwarmFolder | undefined {
  return orElse(() => findSwarm(project), ifCode('NOT_RUNNING'));
}

interface JoinedSwarm {
  readonly name: string;
  readonly clusterId: string;
  /** The authorities that it trusts, if it speaks TLS. */
  readonly ca?: string;
  /** Its log is in etcd. Undefined: it was not asked. */
  readonly isInEtcd?: boolean;
}

/** Where the log of a swarm on other machines is. @throws SwarmError BAD_INPUT if that must be said */
async function engineElsewhere(
  swarm: JoinedSwarm,
  { engine, seeds }: Pick<JoinPlan, 'engine' | 'seeds'>,
): Promise<string | undefined> {
  const { isInEtcd = false } = swarm.isInEtcd === undefined ? await askSwarm(seeds, swarm.ca) : swarm;
  if (!isInEtcd) return undefined;
  if (engine !== undefined) return engine;
  throw new SwarmError(
    'BAD_INPUT',
    'this swarm stores its log in etcd; specify the endpoint with --engine etcd://host:2379',
  );
}

/** The authorities that a swarm trusts. */
function bundleOf(folder: SwarmFolder): string | undefined {
  return isSecured(folder) ? readBundle(folder) : undefined;
}

/** Asks the nodes in turn; one answer is enough. */
async function askSwarm(seeds: readonly string[], ca: string | undefined): Promise<JoinedSwarm> {
  let reason = 'no address has been published';
  for (const url of seeds) {
    if (url.startsWith('wss:') && ca === undefined) {
      throw new SwarmError(
        'UNAUTHORIZED',
        `${url} uses TLS, so joining requires a join token; run "raft-manager security token" on that machine and pass the result with --token`,
      );
    }
    try {
      const { clusterId, engine, swarm } = await getJson(url, {
        path: '/health',
        ca,
        timeoutMs: HEALTH_TIMEOUT_MS,
        maxBytes: MAX_HELLO_BYTES,
      });
      if (typeof clusterId === 'string' && typeof swarm === 'string')
        return { clusterId, name: swarm, isInEtcd: engine === 'etcd' };
      reason = `${url} is not a compatible swarm node`;
    } catch (error) {
      reason = messageOf(error);
    }
  }
  throw new SwarmError(
    'NOT_RUNNING',
    `cannot connect to any node of the swarm to join (${reason}); check that it is running`,
  );
}
