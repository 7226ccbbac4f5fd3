import { existsSync } from 'node:fs';
import { asSwarmError, hasCode, SwarmError } from '#base/errors/errors.ts';
import { wallTimeOf } from '#base/time/clock.ts';
import { tolerate } from '#base/time/request-retry.ts';
import type { Millis, NodeId } from '#base/values/ids.ts';
import type { LinkRole } from '#consensus/transport/port.ts';
import type { TaskEvent } from '#domain/machine/change.ts';
import { isInQueue } from '#domain/queue/queue-record.ts';
import { ClusterClient } from '#swarm/client/client.ts';
import { pack, REQUEST, unpack } from '#swarm/client/wire.ts';
import type { InstancePlugin, PluginFactory, PluginHost } from '#swarm/server/instance-plugin.ts';
import { checkDocuments } from '#swarm/server/roles.ts';
import type { OwnStatus } from './blackboard.ts';
import { type BlackboardJson, type CheckpointedJson, parseClientRequest } from './operation.ts';
import type { PeersOptions } from './peers.ts';
import type { Synchronizer } from './synchronizer.ts';

/** Namespace of checkpoints in the Raft log. */
const CHECKPOINTS = 'crdt';

const PEER_KINDS: ReadonlySet<unknown> = new Set(['pull', 'fetch', 'push']);

/**
 * Documents are opened after this, or with the first request for them. Instances that start on one machine need its
 * processors for their election, and for the first command after it.
 */
const OPEN_AFTER_MS: Millis = 2_000;

type Engine = Pick<typeof import('./synchronizer.ts'), 'Synchronizer'>;

/** Loads Yjs, which would delay the first election if it were imported at startup. */
const loadEngine = (): Promise<Engine> => import('./synchronizer.ts');

export const createCrdtSynchronizer: PluginFactory = (host) => new CrdtPlugin(host, loadEngine);

/** The synchronizer inside one instance: loads checkpoints from the log, and handles requests. */
export class CrdtPlugin implements InstancePlugin {
  readonly requests: InstancePlugin['requests'] & {};
  readonly #host: PluginHost;
  readonly #links: Links;
  readonly #load: () => Promise<Engine>;
  #isUp = false;
  #cancelOpening: (() => void) | undefined;
  #opening: Promise<Synchronizer> | undefined;
  #open: Synchronizer | undefined;
  #isRemovingCheckpoint = false;

  constructor(host: PluginHost, load: () => Promise<Engine>) {
    this.#host = host;
    this.#load = load;
    this.#links = new Links(host);
    this.requests = new Map([[REQUEST.crdt, (body, { role }) => this.#handle(body, role)]]);
  }

  start(): void {
    this.#isUp = true;
    const { clock } = this.#host;
    this.#cancelOpening = clock.setTimer(clock.now() + OPEN_AFTER_MS, () => void this.#opened().catch(() => undefined));
  }

  /** The synchronizer, which the first call opens. */
  #opened(): Promise<Synchronizer> {
    if (this.#opening !== undefined) return this.#opening;
    this.#cancelOpening?.();
    this.#opening = this.#openSynchronizer();
    this.#opening.catch(this.#host.onTrouble);
    return this.#opening;
  }

  async stop(): Promise<void> {
    this.#isUp = false;
    this.#cancelOpening?.();
    const opening = this.#opening;
    this.#opening = undefined;
    // `#opened` has reported why it could not be opened.
    await tolerate(async () => (await opening)?.close());
    await this.#links.close();
  }

  onConfiguration(): void {
    this.#open?.onConfiguration();
  }

  onApplied(_index: number, events: readonly TaskEvent[]): void {
    if (events.length > 0) this.#open?.onActivity();
    for (const event of events) {
      if (event.type === 'record' && event.namespace === CHECKPOINTS) this.#loadCheckpoint(event.key);
    }
  }

  onRestored(): void {
    for (const { key, namespace } of this.#host.machine.records.values()) {
      if (namespace === CHECKPOINTS) this.#loadCheckpoint(key);
    }
  }

  /** It has never had a document. */
  get #isNew(): boolean {
    const { folder, machine, name } = this.#host;
    const isCheckpoint = ({ namespace }: { readonly namespace: string }): boolean => namespace === CHECKPOINTS;
    if (this.#opening !== undefined || existsSync(folder.documents(name))) return false;
    return ![...machine.records.values()].some(isCheckpoint);
  }

  /** What every start of a swarm asks for; nothing has to be loaded for it. */
  #emptyBlackboard(): BlackboardJson {
    const { clock, id } = this.#host;
    const own = { id, beat: wallTimeOf(clock), ...this.#ownStatus(), ageMs: 0 };
    return { from: id, notes: [], progress: {}, presence: [own] };
  }

  async #openSynchronizer(): Promise<Synchronizer> {
    const { clock, folder, id, name, onTrouble, random } = this.#host;
    const { Synchronizer: Opened } = await this.#load();
    const synchronizer = new Opened({
      self: id,
      folder: folder.documents(name),
      ask: this.#links.ask,
      clock,
      random,
      configuration: () => this.#host.status().configuration,
      readBarrier: () => this.#host.readBarrier(),
      onTrouble,
      ownStatus: () => this.#ownStatus(),
      mayCollect: (document) => this.#mayCollect(document),
    });
    await synchronizer.open();
    this.#open = synchronizer;
    this.onRestored();
    return synchronizer;
  }

  #loadCheckpoint(name: string): void {
    const value = this.#host.machine.records.get(`${CHECKPOINTS}/${name}`)?.value;
    if (value === undefined) return;
    try {
      this.#open?.load(name, value);
    } catch (error) {
      this.#host.onTrouble(error);
    }
  }

  async #handle(body: Uint8Array, role: LinkRole): Promise<Uint8Array> {
    if (!this.#isUp) throw new SwarmError('STOPPED', `${this.#host.id} is stopping`);
    const request = unpack(body) as { readonly kind?: unknown } | null;
    checkDocuments(role, request?.kind);
    if (request?.kind === 'blackboard' && this.#isNew) return pack(this.#emptyBlackboard());
    const synchronizer = await this.#opened();
    if (PEER_KINDS.has(request?.kind)) return synchronizer.handlePeer(request);
    const clientRequest = parseClientRequest(request);
    if (clientRequest.kind !== 'checkpoint') return pack(await synchronizer.answer(clientRequest));
    return pack(await this.#checkpoint(synchronizer, clientRequest.name));
  }

  /** Writes the state of a document to the log. @throws SwarmError as `Swarm.execute` does */
  async #checkpoint(synchronizer: Synchronizer, name: string): Promise<CheckpointedJson> {
    const record = synchronizer.capture(name);
    const value = JSON.stringify(record);
    const { version: index } = await this.#host.execute({
      kind: 'record',
      writes: [{ namespace: CHECKPOINTS, key: name, value }],
    });
    const at = this.#host.machine.records.get(`${CHECKPOINTS}/${name}`)?.at ?? wallTimeOf(this.#host.clock);
    return { committed: true, index, timestamp: at, name, version: record.version, whole: record.update !== null };
  }

  /**
   * A checkpoint would restore a cleared document, so the leader removes it from the log first. An instance that lags
   * behind in the log does not know yet whether there is one.
   */
  #mayCollect(document: string): boolean {
    const { appliedIndex, commitIndex, leaderId, role } = this.#host.status();
    if (leaderId === undefined || appliedIndex !== commitIndex) return false;
    if (!this.#host.machine.records.has(`${CHECKPOINTS}/${document}`)) return true;
    if (role === 'leader' && !this.#isRemovingCheckpoint) {
      this.#isRemovingCheckpoint = true;
      this.#host
        .execute({ kind: 'record', writes: [{ namespace: CHECKPOINTS, key: document }] })
        .catch(this.#host.onTrouble)
        .finally(() => {
          this.#isRemovingCheckpoint = false;
        });
    }
    return false;
  }

  #ownStatus(): OwnStatus {
    const { id, machine } = this.#host;
    const { appliedIndex, leaderId, role, term } = this.#host.status();
    return {
      role,
      term,
      leader: leaderId ?? null,
      applied: appliedIndex,
      working: [...machine.heldBy(id)].filter((taskId) => !isInQueue(machine.tasks.get(taskId)?.merge)),
    };
  }
}

/**
 * Time after which an unused link is closed. In a large swarm every pair of members is compared at some time, but few
 * links are used regularly.
 */
const IDLE_MS: Millis = 30_000;
/**
 * Timeout of a connection attempt, long enough for a handshake between busy instances. An attempt that hangs after a
 * partition is not noticed by either side, so a request starts another one beside it after `DIAL_BESIDE_MS`. The
 * first open link is used.
 */
const DIAL_MS: Millis = 3_000;
const DIAL_BESIDE_MS: Millis = 1_000;

interface Link {
  open: ClusterClient | undefined;
  readonly dials: Set<ClusterClient>;
  dialledAt: Millis;
  usedAt: Millis;
  /** Requests that wait for the link. */
  waiting: ((result: ClusterClient | SwarmError) => void)[];
}

/** Links to the other instances: a client of each, with the same credentials as any other client. */
export class Links {
  readonly #host: PluginHost;
  readonly #links = new Map<NodeId, Link>();
  #isClosed = false;

  constructor(host: PluginHost) {
    this.#host = host;
  }

  readonly ask: PeersOptions['ask'] = (peer, request, { done, timeoutMs }) => {
    this.#closeIdle();
    this.#request(peer, request, timeoutMs).then(
      (value) => done({ ok: true, value }),
      (error: unknown) => done({ ok: false, error: asSwarmError(error, 'NOT_RUNNING') }),
    );
  };

  /**
   * Fails all requests, also later ones: an exchange of which one fails may go on with another, and keep the process
   * up.
   */
  async close(): Promise<void> {
    this.#isClosed = true;
    const links = [...this.#links.values()];
    this.#links.clear();
    await Promise.all(links.map((link) => this.#close(link)));
  }

  async #request(peer: NodeId, request: Uint8Array, timeoutMs: Millis): Promise<Uint8Array> {
    if (this.#isClosed) throw new SwarmError('STOPPED', `${this.#host.id} is stopping`);
    const link = this.#linkTo(peer);
    link.usedAt = this.#host.clock.now();
    const client = link.open ?? (await this.#opened(peer, link));
    try {
      return await client.ask(REQUEST.crdt, request, timeoutMs);
    } catch (error) {
      // The peer has answered, so the link stays usable.
      if (hasCode(error, 'DISK_FAILED', 'DISK_FULL', 'LIMIT_EXCEEDED', 'MALFORMED')) throw error;
      if (link.open === client) link.open = undefined;
      void client.close();
      throw error;
    }
  }

  #linkTo(peer: NodeId): Link {
    const known = this.#links.get(peer);
    if (known !== undefined) return known;
    const link: Link = { open: undefined, dials: new Set(), dialledAt: -Infinity, usedAt: 0, waiting: [] };
    this.#links.set(peer, link);
    return link;
  }

  #opened(peer: NodeId, link: Link): Promise<ClusterClient> {
    return new Promise((resolve, reject) => {
      link.waiting.push((result) => (result instanceof ClusterClient ? resolve(result) : reject(result)));
      if (link.dials.size === 0 || this.#host.clock.now() - link.dialledAt >= DIAL_BESIDE_MS) this.#dial(peer, link);
    });
  }

  #dial(peer: NodeId, link: Link): void {
    const { clock, dialler, folder, id, random, urlOf, version } = this.#host;
    const url = urlOf(peer);
    if (url === undefined) {
      return this.#settle(link, new SwarmError('NOT_RUNNING', `no URL is known for ${peer}`));
    }
    const client = new ClusterClient({ clock, dialler, folder, random, version, url, name: id, dials: 'once' });
    link.dials.add(client);
    link.dialledAt = clock.now();
    client.watch(DIAL_MS).then(
      () => {
        if (!link.dials.delete(client)) return;
        for (const late of link.dials) void late.close();
        link.dials.clear();
        link.open = client;
        this.#settle(link, client);
      },
      (error: unknown) => {
        link.dials.delete(client);
        void client.close();
        if (link.dials.size === 0) this.#settle(link, asSwarmError(error, 'NOT_RUNNING'));
      },
    );
  }

  #settle({ waiting }: Link, result: ClusterClient | SwarmError): void {
    for (const settle of waiting.splice(0)) settle(result);
  }

  #closeIdle(): void {
    const before = this.#host.clock.now() - IDLE_MS;
    for (const [peer, link] of this.#links) {
      if (link.usedAt >= before) continue;
      this.#links.delete(peer);
      void this.#close(link);
    }
  }

  async #close(link: Link): Promise<void> {
    const clients = [...link.dials, ...(link.open === undefined ? [] : [link.open])];
    link.dials.clear();
    this.#settle(link, new SwarmError('STOPPED', 'the connection was closed'));
    await Promise.all(clients.map((client) => client.close()));
  }
}
