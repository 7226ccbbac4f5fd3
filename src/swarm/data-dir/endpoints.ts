import { existsSync } from 'node:fs';
import { hostname } from 'node:os';
import * as z from 'zod/mini';
import { ifCode, orElse } from '#base/errors/errors.ts';
import { rmSync } from '#base/shell/files.ts';
import { type SwarmFolder, swarmFolder } from '#base/state/state-layout.ts';
import type { Millis, NodeId } from '#base/values/ids.ts';
import type { TaskEvent } from '#domain/machine/change.ts';
import type { TaskMachine } from '#domain/machine/machine.ts';
import { soundJson } from './checked-json.ts';
import { readIfThere, writeWhole } from './files.ts';
import { memberIdOf, noteRemoval } from './identity.ts';
import { loadRoster, type Roster } from './roster.ts';

const endpointSchema = z.object({
  url: z.string(),
  pid: z.int().check(z.positive()),
  host: z.string(),
  /** Unique per start of the process. */
  life: z.string(),
  startedAt: z.number(),
});

/** The process and URL of a running node. Both may change with a restart. */
export type Endpoint = Readonly<z.output<typeof endpointSchema>>;

export function publishEndpoint(folder: SwarmFolder, id: NodeId, endpoint: Endpoint): void {
  writeWhole(folder.endpoint(id), `${JSON.stringify(endpoint)}\n`, 0o600);
}

/** The endpoint that a node published last; undefined when there is none. The node may have died since. */
export function findEndpoint(folder: SwarmFolder, id: NodeId): Endpoint | undefined {
  const path = folder.endpoint(id);
  return soundJson(readIfThere(path) ?? '', endpointSchema, path);
}

/** What an instance tells the other processes of its machine about itself. */
export interface InstanceRegistry {
  /** It is up, and answers at `url`. */
  publish(url: string): void;
  /** It stops normally. */
  withdraw(): void;
  /** It was removed from the swarm, and must not start again. */
  noteRemoval(): void;
}

/** `life`: unique per start of the process. */
export function registryIn(folder: SwarmFolder, name: NodeId, life: string): InstanceRegistry {
  return {
    publish: (url) =>
      publishEndpoint(folder, name, { url, pid: process.pid, host: hostname(), life, startedAt: Date.now() }),
    withdraw: () => rmSync(folder.endpoint(name), { force: true }),
    noteRemoval: () => noteRemoval(folder, name),
  };
}

/** A node of this machine that has published its URL. It may have died since. */
export interface LocalEndpoint {
  /** Name of the instance in its folder. */
  readonly name: NodeId;
  readonly memberId: NodeId;
  readonly url: string;
}

/** The endpoints of the instances in `folder`. */
export function localEndpoints(folder: SwarmFolder): readonly LocalEndpoint[] {
  return publishedIn(folder, loadRoster(folder));
}

/**
 * The endpoints of the swarm on this machine that an instance of `folder` has joined. After a restart of that whole
 * swarm, none of the URLs that the instance knows is valid.
 */
export function joinedSwarmEndpoints(folder: SwarmFolder): readonly LocalEndpoint[] {
  return joinedSwarm(loadRoster(folder)).flatMap((place) => publishedIn(...place));
}

/** The URL of a member that runs on this machine, in `folder` or in the swarm that its instance has joined. */
export function localUrlOf(folder: SwarmFolder, memberId: NodeId): string | undefined {
  const roster = loadRoster(folder);
  // An instance that lost its data has a new member id: its name, a dot and a number.
  const mayBeIt = ({ id }: { readonly id: string }): boolean => memberId === id || memberId.startsWith(`${id}.`);
  for (const [place, { nodes }] of [[folder, roster] as const, ...joinedSwarm(roster)]) {
    const found = publishedIn(place, { nodes: nodes.filter(mayBeIt) }).find((one) => one.memberId === memberId);
    if (found !== undefined) return found.url;
  }
  return undefined;
}

/** None or one. */
function joinedSwarm({ beside, clusterId }: Roster): readonly (readonly [folder: SwarmFolder, roster: Roster])[] {
  if (beside === undefined) return [];
  const folder = swarmFolder(beside);
  const roster = orElse(() => loadRoster(folder), ifCode('NOT_RUNNING'));
  return roster?.clusterId === clusterId ? [[folder, roster]] : [];
}

function publishedIn(folder: SwarmFolder, { nodes }: Pick<Roster, 'nodes'>): readonly LocalEndpoint[] {
  return nodes.flatMap(({ id }) => {
    const name = id as NodeId;
    const url = findEndpoint(folder, name)?.url;
    return url === undefined ? [] : { name, memberId: memberIdOf(folder, name), url };
  });
}

interface AddressBookOptions {
  readonly folder: SwarmFolder;
  readonly name: NodeId;
  readonly machine: TaskMachine;
}

/** Members are often announced together, and are then written together. */
const SAVE_AFTER_MS: Millis = 200;

/**
 * The URLs of all members, for one node. Sources in this order: what the nodes of this machine have published, what a
 * member has reported itself, the log, and, before this node has read its log, the URLs that it knew last.
 */
export class AddressBook {
  readonly #options: AddressBookOptions;
  readonly #known: Map<string, string>;
  /** URLs that the log does not have yet. */
  readonly #reported = new Map<string, string>();
  #saving: NodeJS.Timeout | undefined;

  constructor(options: AddressBookOptions) {
    this.#options = options;
    this.#known = new Map(Object.entries(readSavedUrls(options)));
  }

  /** Adds the URLs that another member has sent, before this node has a log. */
  learn(members: readonly { readonly id: string; readonly url: string | null }[]): void {
    for (const { id, url } of members) if (url !== null) this.#know(id, url);
  }

  /** A peer has connected from `url`. If it is a leader that has moved, this node gets no log until it dials it there. */
  onPeerUrl(peer: NodeId, url: string): void {
    if (this.#options.machine.members.get(peer)?.url === url) this.#reported.delete(peer);
    else this.#reported.set(peer, url);
  }

  onApplied(events: readonly TaskEvent[]): void {
    for (const event of events) if (event.type === 'member' && event.change === 'retired') this.#forget(event.memberId);
    if (events.some(({ type }) => type === 'member')) this.onRestored();
  }

  /** A snapshot replaced the state: any URL may have changed. */
  onRestored(): void {
    for (const { id, url } of this.#options.machine.members.values()) {
      if (url !== undefined) this.#know(id, url);
      if (url === this.#reported.get(id)) this.#reported.delete(id);
    }
  }

  find(peer: NodeId): string | undefined {
    const { folder, machine } = this.#options;
    return (
      localUrlOf(folder, peer) ?? this.#reported.get(peer) ?? machine.members.get(peer)?.url ?? this.#known.get(peer)
    );
  }

  /** Writes what is not written yet. */
  close(): void {
    if (this.#saving !== undefined) this.#save();
  }

  /** Drops what is not written yet. */
  discard(): void {
    clearTimeout(this.#saving);
    this.#saving = undefined;
  }

  #know(id: string, url: string): void {
    if (this.#known.get(id) === url) return;
    this.#known.set(id, url);
    this.#saving ??= setTimeout(() => this.#save(), SAVE_AFTER_MS);
  }

  /** Every run adds members, and a client waits for each address that does not answer. */
  #forget(id: string): void {
    this.#reported.delete(id);
    if (this.#known.delete(id)) this.#saving ??= setTimeout(() => this.#save(), SAVE_AFTER_MS);
  }

  #save(): void {
    this.discard();
    const { folder, name } = this.#options;
    // The write would recreate a deleted state directory.
    if (!existsSync(folder.roster)) return;
    try {
      writeWhole(folder.addresses(name), `${JSON.stringify(Object.fromEntries(this.#known))}\n`, 0o600);
    } catch (error) {
      // The log has these URLs too, and reports a disk that fails.
      if (!(error instanceof Error && 'code' in error)) throw error;
    }
  }
}

/** URLs of other members that an instance knew last; some may be out of date. */
export function knownAddresses(folder: SwarmFolder, name: NodeId): readonly string[] {
  return Object.values(readSavedUrls({ folder, name }));
}

/** The URL of a member that an instance of `folder` knew last. */
export function knownAddressOf(folder: SwarmFolder, memberId: NodeId): string | undefined {
  const urls = loadRoster(folder).nodes.map(({ id }) => readSavedUrls({ folder, name: id as NodeId })[memberId]);
  return urls.find((url) => url !== undefined);
}

const savedUrls = z.record(z.string(), z.string());

/** Reads the saved URLs, by member id. Empty when the file is missing or damaged, as the log has the URLs too. */
function readSavedUrls({ folder, name }: Pick<AddressBookOptions, 'folder' | 'name'>): z.output<typeof savedUrls> {
  const path = folder.addresses(name);
  return soundJson(readIfThere(path) ?? '', savedUrls, path) ?? {};
}
