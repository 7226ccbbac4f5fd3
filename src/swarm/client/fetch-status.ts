import type { SwarmError } from '#base/errors/errors.ts';
import { type Configuration, members } from '#base/protocol/state.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import { tolerate } from '#base/time/request-retry.ts';
import type { NodeId } from '#base/values/ids.ts';
import type { NodeStatus } from '#consensus/node/port.ts';
import { findEndpoint, knownAddresses, knownAddressOf } from '../data-dir/endpoints.ts';
import { memberIdOf, quarantineOf } from '../data-dir/identity.ts';
import { bootstrapConfiguration, loadRoster, loadToken, type Roster } from '../data-dir/roster.ts';
import type { MemberJson } from '../port.ts';
import { withClient } from './client.ts';
import { type ClusterStatus, currentLeader, type Place, type Seen, summary } from './status.ts';
import { pack, REQUEST, unpack, type WireQuery } from './wire.ts';

interface Asker {
  readonly folder: SwarmFolder;
  readonly version: string;
  readonly timeoutMs: number;
  /** Collects the refusals of nodes that run another release, by URL. */
  readonly refusals?: Map<string, SwarmError>;
}

/**
 * Asks every node for its status, so that the result also shows nodes that are down, cut off or of another release.
 *
 * @throws SwarmError WRONG_PROTOCOL if the nodes of this folder run another release.
 */
export async function fetchClusterStatus(
  folder: SwarmFolder,
  version: string,
  timeoutMs: number,
): Promise<ClusterStatus> {
  const roster = loadRoster(folder);
  // Without the token no node would answer, and all would seem to be down.
  loadToken(folder);
  const refusals = new Map<string, SwarmError>();
  const asker = { folder, version, timeoutMs, refusals };
  const here =
    roster.nodes.length === 0
      ? await lookAtSeeds(roster, asker)
      : await Promise.all(placesHere(folder, roster).map((place) => lookAt(place, asker)));
  const [refusal] = refusals.values();
  if (refusal !== undefined && here.every(({ status }) => status === undefined)) throw refusal;
  const leader = currentLeader(here);
  const configuration = leader?.configuration ?? latestConfiguration(here) ?? bootstrapConfiguration(roster);
  const others = await lookElsewhere(here, { folder, roster, configuration, asker });
  const refusalOf = ({ id, url = knownAddressOf(folder, id) ?? '' }: Seen) => refusals.get(url)?.message;
  const byId = new Map([...here, ...others].map((seen) => [seen.id, { ...seen, refusal: refusalOf(seen) }]));
  return summary([...byId.values()], { roster, configuration });
}

/** Asks one member for its status at its last known address, which needs no running instance in `folder`. */
export async function fetchMemberStatus(
  folder: SwarmFolder,
  id: NodeId,
  timeoutMs: number,
): Promise<NodeStatus | undefined> {
  const url = knownAddressOf(folder, id);
  if (url === undefined) return undefined;
  return (await ask(url, { kind: 'status' }, { folder, version: 'unknown', timeoutMs })) as NodeStatus | undefined;
}

function placesHere(folder: SwarmFolder, roster: Roster): readonly Place[] {
  return roster.nodes.map((node): Place => {
    const name = node.id as NodeId;
    const endpoint = findEndpoint(folder, name);
    const quarantined = quarantineOf(folder, name)?.why ?? null;
    return { id: memberIdOf(folder, name), agent: node.agent, url: endpoint?.url, endpoint, quarantined };
  });
}

interface Elsewhere {
  readonly folder: SwarmFolder;
  readonly roster: Roster;
  readonly configuration: Configuration;
  readonly asker: Asker;
}

/**
 * Members that are no instances of this folder, and those whose folder does not say where they are: it may have been
 * moved away under a running instance. Their URLs are in the log.
 */
async function lookElsewhere(here: readonly Seen[], all: Elsewhere): Promise<readonly Seen[]> {
  const { configuration, asker } = all;
  const missing = members(configuration).filter((id) => !here.some((seen) => seen.id === id && seen.url !== undefined));
  if (missing.length === 0) return [];
  const book = await askBook(here, all);
  return Promise.all(
    missing.map((id) => {
      const place = here.find((seen) => seen.id === id) ?? { id, agent: null, endpoint: undefined, quarantined: null };
      return lookAt({ ...place, url: book.find((member) => member.id === id)?.url ?? undefined }, asker);
    }),
  );
}

async function askBook(here: readonly Seen[], { folder, roster, asker }: Elsewhere): Promise<readonly MemberJson[]> {
  const own = here.flatMap(({ status, url }) => (status === undefined ? [] : (url ?? [])));
  const known = roster.nodes.flatMap(({ id }) => knownAddresses(folder, id as NodeId));
  return (await firstBook(own, asker)) ?? (await firstBook(known, asker)) ?? [];
}

/** The first answer. All are asked at once, so that unreachable nodes cost one timeout together. */
async function firstBook(urls: readonly string[], asker: Asker): Promise<readonly MemberJson[] | undefined> {
  const books = urls.map((url) => ask(url, { kind: 'members' }, asker));
  const first = new Promise<unknown>((resolve, reject) => {
    for (const book of books) book.then((answer) => answer !== undefined && resolve(answer), reject);
    Promise.all(books).then(() => resolve(undefined), reject);
  });
  return (await first) as readonly MemberJson[] | undefined;
}

/** Asks the roster's seed URLs for their status, and returns the nodes that answer. Used for a folder without instances. */
async function lookAtSeeds({ seeds = [] }: Roster, asker: Asker): Promise<readonly Seen[]> {
  const seen = await Promise.all(
    seeds.map(async (url): Promise<readonly Seen[]> => {
      const status = (await ask(url, { kind: 'status' }, asker)) as NodeStatus | undefined;
      if (status === undefined) return [];
      return [{ id: status.id, agent: null, url, endpoint: undefined, quarantined: null, status }];
    }),
  );
  return seen.flat();
}

async function lookAt(place: Place, asker: Asker): Promise<Seen> {
  if (place.url === undefined) return { ...place, status: undefined };
  return { ...place, status: (await ask(place.url, { kind: 'status' }, asker)) as NodeStatus | undefined };
}

/** The configuration of the node with the longest log, for use without a leader. */
function latestConfiguration(seen: readonly Seen[]): Configuration | undefined {
  const statuses = seen.flatMap(({ status }) => status ?? []);
  return statuses.sort((a, b) => b.lastIndex - a.lastIndex)[0]?.configuration;
}

/** The answer of one node; undefined when there is none in time. */
function ask(url: string, query: WireQuery, { folder, refusals, version, timeoutMs }: Asker): Promise<unknown> {
  const options = { folder, name: `status-${process.pid}`, version, url, dials: 'once' } as const;
  return tolerate(
    () => withClient(options, async (client) => unpack(await client.ask(REQUEST.query, pack(query), timeoutMs))),
    (error) => {
      if (error.code === 'WRONG_PROTOCOL') refusals?.set(url, error);
    },
  );
}
