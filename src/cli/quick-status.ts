import { existsSync } from 'node:fs';
import { isSystemError, SwarmError } from '../protocol/errors.ts';
import type { NodeId } from '../protocol/ids.ts';
import { members } from '../protocol/state.ts';
import type { BlackboardJson } from '../siblings/crdt-synchronizer/operation.ts';
import { type ClusterStatus, currentLeader, type Seen, summary } from '../swarm/cluster/status.ts';
import { findSwarmOrJoined, outlineOf, outlineOfEndpoint, type RosterOutline } from '../swarm/data-dir/discovery.ts';
import type { SwarmFolder } from '../swarm/data-dir/layout.ts';
import { credentialsFor } from '../swarm/data-dir/link-credentials.ts';
import { readPrivate } from '../swarm/data-dir/security-folder.ts';
import { openProject } from '../swarm/data-dir/state-folder.ts';
import type { Overview } from '../swarm/port.ts';
import type { StatusReport } from '../swarm/server/service.ts';
import { noTasks } from '../tasks/task.ts';
import { getJson, type JsonRequest } from '../transport/client-http.ts';
import { certifiedIdentity } from '../transport/port.ts';
import type { PlaceOptions } from './options.ts';
import { printLine, printResult, tableOptions } from './reach.ts';
import { briefLine, statusLines, wordLines } from './view/status.ts';

/** Everything that `status` shows. */
export interface Look {
  readonly clusterStatus: ClusterStatus;
  readonly overview: Overview | undefined;
  /** As the instance that answers knows it; undefined when none does. */
  readonly blackboard: BlackboardJson | undefined;
}

export interface ShowOptions extends Pick<PlaceOptions, 'json'> {
  readonly brief?: true;
  readonly verbose?: true;
}

export function linesOf({ blackboard, clusterStatus, overview }: Look, { verbose }: ShowOptions): readonly string[] {
  return [...statusLines(clusterStatus, overview, { verbose, ...tableOptions() }), ...wordLines(blackboard)];
}

export function showOnce(look: Look, options: ShowOptions): void {
  const { blackboard, clusterStatus, overview } = look;
  if (options.brief) return printLine(briefLine(clusterStatus));
  const {
    budget = null,
    counts: tasks = noTasks(),
    holds = [],
    paused = null,
    stateHash = null,
    usage = null,
  } = overview ?? {};
  const told = { ...clusterStatus, paused, tasks, usage, budget, holds, stateHash, blackboard: blackboard ?? null };
  printResult(options, told, () => linesOf(look, options));
}

/** After this the whole command takes over, which names the nodes that do not answer. */
const TIMEOUT_MS = 1_000;
/** Enough for the blackboard and the largest swarm. */
const MAX_REPORT_BYTES = 8 * 1024 * 1024;

/**
 * Shows the status of a healthy swarm on this machine, and nothing else: without the parser of commands, the schema library
 * and WebSockets, which take most of the time of a short command. False, with nothing printed, if `args` (behind `status`),
 * the swarm or an answer is anything out of the ordinary: the whole command has an answer to all of it.
 *
 * @throws SwarmError NOT_RUNNING, DATA_FOREIGN as the whole command does
 */
export async function showHealthyStatus(args: readonly string[]): Promise<boolean> {
  const options = OPTIONS[args.join(' ')];
  if (options === undefined) return false;
  // Without a swarm here the whole command would say the same.
  const folder = findSwarmOrJoined(openProject());
  // The whole command also asks etcd.
  if (outlineOf(folder)?.engine !== undefined) return false;
  const look = await lookIfHealthy(folder);
  if (look !== undefined) showOnce(look, options);
  return look !== undefined;
}

/** Everything about a swarm of which every node answers at once, with a coordinator and a quorum; undefined for others. */
export async function lookIfHealthy(folder: SwarmFolder): Promise<Look | undefined> {
  try {
    return await askAll(folder);
  } catch (error) {
    if (!(error instanceof SwarmError) && !isSystemError(error)) throw error;
    return undefined;
  }
}

const OPTIONS: Readonly<Record<string, ShowOptions>> = {
  '': {},
  '--brief': { brief: true },
  '--json': { json: true },
  '--verbose': { verbose: true },
};

async function askAll(folder: SwarmFolder): Promise<Look | undefined> {
  const outline = outlineOf(folder);
  if (outline === undefined || outline.seeds !== undefined) return undefined;
  const token = readPrivate(folder.token).trim();
  const reports = await Promise.all(outline.nodes.map((node) => reportOf(folder, { node, outline, token })));
  const seen = reports.map((report): Seen => report.seen);
  const leader = currentLeader(seen);
  const { blackboard, overview } = reports.find(({ seen: { id } }) => id === leader?.id) ?? {};
  const isWhole =
    leader !== undefined && members(leader.configuration).every((id) => seen.some((one) => one.id === id));
  if (!isWhole || overview === undefined) return undefined;
  const clusterStatus = summary(seen, { roster: outline, configuration: leader.configuration });
  return clusterStatus.quorum ? { clusterStatus, overview, blackboard: blackboard as BlackboardJson } : undefined;
}

interface Asked {
  readonly node: RosterOutline['nodes'][number];
  readonly outline: RosterOutline;
  readonly token: string;
}

/** @throws SwarmError NOT_RUNNING when the node does not answer, or is of an older release */
async function reportOf(
  folder: SwarmFolder,
  { node: { agent, id: name }, outline, token }: Asked,
): Promise<Omit<StatusReport, 'status'> & { readonly seen: Seen }> {
  const endpoint = outlineOfEndpoint(folder, name as NodeId);
  if (endpoint === undefined || existsSync(folder.quarantined(name as NodeId)))
    throw new SwarmError('NOT_RUNNING', `${name} is down`);
  const { url } = endpoint;
  const answer = await getJson(url, {
    path: '/status',
    maxBytes: MAX_REPORT_BYTES,
    timeoutMs: TIMEOUT_MS,
    token,
    ...trustAt(url, folder, outline),
  });
  const { status, ...report } = answer as unknown as StatusReport;
  if (status.clusterId !== outline.clusterId) throw new SwarmError('WRONG_CLUSTER', `${url} is of another swarm`);
  return { ...report, seen: { id: status.id, agent, url, endpoint, quarantined: null, status } };
}

/** Whom the token is shown to: with TLS only to members of the swarm. @throws SwarmError UNAUTHORIZED for an unsafe URL */
function trustAt(
  url: string,
  folder: SwarmFolder,
  { clusterId }: RosterOutline,
): Pick<JsonRequest, 'ca' | 'objection'> {
  const credentials = credentialsFor(folder, url);
  if (credentials === undefined) return {};
  return {
    ca: credentials.ca,
    objection: (certificate) => {
      const identity = certifiedIdentity(certificate);
      const isMember = identity?.kind === 'member' && identity.clusterId === clusterId;
      return isMember ? credentials.objection(certificate) : 'this is no member of the swarm';
    },
  };
}
