import { invariant, type Outcome, SwarmError } from '#base/errors/errors.ts';
import type { Ballot, Misconduct } from '#base/protocol/message.ts';
import { type Configuration, members } from '#base/protocol/state.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { Clock } from '#base/time/clock.ts';
import { every, systemClock, wallTimeOf } from '#base/time/clock.ts';
import { settled, tolerate } from '#base/time/request-retry.ts';
import type { FullId, Millis, NodeId } from '#base/values/ids.ts';
import type { Applied, NodeListener, NodeStatus } from '#consensus/node/port.ts';
import type { ReplicatedLog } from '#consensus/node/replicated-log.ts';
import { encodeEnvelope } from '#domain/commands/codec.ts';
import type { TaskCommand } from '#domain/commands/command.ts';
import type { TaskResult } from '#domain/commands/result.ts';
import type { TaskEvent } from '#domain/machine/change.ts';
import type { ApplyResult, TaskMachine } from '#domain/machine/machine.ts';
import type { UsageLimits } from '#domain/task/usage.ts';
import type { InstanceServices } from '#work/attempt/worker/attempt-options.ts';
import type { Worker } from '#work/attempt/worker/worker.ts';
import type { ClientSurroundings } from '../client/client.ts';
import { CommandSession } from '../client/session.ts';
import type { Blobs } from '../data-dir/blob-store.ts';
import type { AddressBook, InstanceRegistry } from '../data-dir/endpoints.ts';
import { Auditor, type AuditorOptions, collectHashes, orderQuarantine } from './auditor.ts';
import { BlobExchange, type BlobPeer } from './blob-exchange.ts';
import { Coordinator } from './coordinator.ts';
import type { InstancePlugin, PluginFactory, PluginHost, RequestHandler } from './instance-plugin.ts';
import { LevelBarrier } from './level-barrier.ts';
import { Watchers } from './service.ts';
import { createSwarmTools } from './swarm-tools.ts';

export interface InstanceOptions extends ClientSurroundings {
  readonly id: NodeId;
  readonly leaseMs: Millis;
  /** Time between two comparisons of the members while this one leads; 0: never. */
  readonly verifyEveryMs: Millis;
  /** Version of this package. */
  readonly version: string;
  readonly folder: SwarmFolder;
  readonly machine: TaskMachine;
  createWorker(services: InstanceServices): Worker;
  /** Name of the instance in its folder; the member id may differ. */
  readonly name: NodeId;
  readonly addresses: Pick<AddressBook, keyof AddressBook>;
  readonly registry: InstanceRegistry;
  readonly blobStore: Blobs;
  /** Plugins that run inside this instance. Default: none. */
  readonly plugins?: readonly PluginFactory[];
  /** Connects to another member for blobs; undefined while its URL is unknown. */
  connect(memberId: string): BlobPeer | undefined;
  /** Budget according to the roster. */
  readonly budget: UsageLimits;
  onTrouble(error: unknown): void;
  onRoleChanged(status: NodeStatus): void;
  /** It was removed from the swarm: its work is given up, and its folder records that. */
  onRemoved?(): void;
  onRoomChanged?(shortage: SwarmError | undefined): void;
  /** The node stopped by itself: its disk failed, or an invariant was violated. */
  onStopped(error: Error): void;
}

/** Time allowed for announcing this member's URL. If there is no quorum for so long, the next start announces it. */
const ANNOUNCE_TIMEOUT_MS = 60_000;
/** Time for a member to reach a checkpoint and to verify its state. */
const AUDIT_TIMEOUT_MS = 10_000;
const SWEEP_INTERVAL_MS = 30_000;
/**
 * Time between the removal of this member and its stop. The client that asked for the removal gets its answer, a
 * removed leader transfers leadership, and a member that was added again while it was down reads that entry too.
 */
const REMOVAL_GRACE_MS = 1_000;

/**
 * One agent instance. Its node follows the log, its worker does the tasks that the log assigns to it, and its
 * coordinator assigns tasks while the node leads.
 */
export class Instance {
  readonly watchers: Watchers;
  readonly barrier: LevelBarrier;
  readonly #options: InstanceOptions;
  readonly #clock: Clock;
  readonly #coordinator: Coordinator;
  readonly #auditor: Auditor;
  readonly #worker: Worker;
  readonly #session: CommandSession;
  readonly #blobs: BlobExchange;
  readonly #plugins: readonly InstancePlugin[];
  /** Resolves when this node has applied everything that was committed before the present term. */
  readonly caughtUp: Promise<void>;
  #onCaughtUp: () => void = () => undefined;
  #url = '';
  #node: ReplicatedLog<ApplyResult> | undefined;
  /** Aborted when this node stops leading; undefined while it follows. */
  #leadership: AbortController | undefined;
  #isLogFull = false;
  #endSweeps: (() => void) | undefined;

  constructor(options: InstanceOptions) {
    this.#options = options;
    this.#clock = options.clock ?? systemClock;
    this.caughtUp = new Promise((resolve) => {
      this.#onCaughtUp = resolve;
    });
    this.watchers = new Watchers(options.machine);
    this.barrier = new LevelBarrier(options.machine, this.#clock);
    const isLogFull = (): boolean => this.#isLogFull;
    this.#coordinator = new Coordinator({
      ...options,
      isLogFull,
      propose: async (command) => (await tolerate(() => this.#send(this.#encode(command))))?.ok === true,
      silences: () => this.status().peers.map((peer) => ({ id: peer.id, silentMs: peer.lastContactMs ?? 0 })),
      isMember: (member) => this.#isMember(member),
    });
    this.#session = new CommandSession((command) => this.#send(command), options);
    const { id, blobStore: store, connect } = options;
    const configuration = (): Configuration => this.status().configuration;
    this.#auditor = new Auditor(this.#auditing(configuration));
    this.#blobs = new BlobExchange({ id, store, connect, configuration });
    const node = (): ReplicatedLog<ApplyResult> => this.#required();
    const services = {
      isLogFull,
      session: this.#session,
      blobs: this.#blobs,
      clock: this.#clock,
      onTrouble: options.onTrouble,
    };
    const tools = { ...options, ...services, instanceId: id, node };
    this.#worker = options.createWorker({ ...services, toolsFor: (task) => createSwarmTools(tools, task) });
    this.#plugins = (options.plugins ?? []).map((create) => create(this.#host()));
  }

  /** Receives the node's events, each entry once and in log order. */
  readonly listener: NodeListener<ApplyResult> = {
    onApplied: (entry, applied) => {
      // A node that has just become a voter must have the blobs that were stored before.
      if (entry.kind === 'config') this.#onConfiguration();
      // Each leader begins its term with a no-op, behind everything that was committed before. §8
      if (entry.kind === 'noop' && entry.term === this.status().term) this.#onCaughtUp();
      if (applied === undefined) return;
      this.#coordinator.onApplied(applied.events);
      this.#worker.onApplied(applied.events);
      this.#options.addresses.onApplied(applied.events);
      this.#noteNamed(applied.events);
      for (const plugin of this.#plugins) plugin.onApplied?.(entry.index, applied.events);
      this.watchers.onApplied(entry.index, applied.events);
      this.barrier.update();
    },
    onRoleChanged: (status) => {
      this.watchers.push({ type: 'role', status });
      this.#options.onRoleChanged(status);
      if (status.role !== 'leader') this.#follow();
      else this.#lead().catch(this.#options.onTrouble);
    },
    onRestored: (index) => {
      this.#options.addresses.onRestored();
      this.#worker.onRestored();
      for (const plugin of this.#plugins) plugin.onRestored?.();
      this.watchers.push({ type: 'restored', index });
      this.barrier.update();
    },
    onRemoved: () => {
      const leave = (): void => void this.#goIfRemoved().catch(this.#options.onTrouble);
      this.#clock.setTimer(this.#clock.now() + REMOVAL_GRACE_MS, leave);
    },
    onTrouble: (error) => this.#options.onTrouble(error),
    onRoomChanged: (shortage) => {
      this.#isLogFull = shortage !== undefined;
      this.#options.onRoomChanged?.(shortage);
    },
    onStopped: (error) => this.#options.onStopped(error),
  };

  async #lead(): Promise<void> {
    if (this.#leadership !== undefined) return;
    this.#leadership = new AbortController();
    const { signal } = this.#leadership;
    const propose = (command: TaskCommand): Promise<Applied<ApplyResult>> =>
      settled((done) => this.#required().propose(this.#encode(command), done));
    if (!this.barrier.isLifted) await this.barrier.raise(propose, signal);
    if (signal.aborted) return;
    this.#coordinator.begin();
    this.#auditor.begin();
    for (const plugin of this.#plugins) plugin.onLeading?.();
  }

  #follow(): void {
    if (this.#leadership === undefined) return;
    this.#leadership.abort();
    this.#leadership = undefined;
    this.#coordinator.end();
    this.#auditor.end();
    for (const plugin of this.#plugins) plugin.onNotLeading?.();
  }

  get requests(): ReadonlyMap<number, RequestHandler> {
    return new Map(this.#plugins.flatMap(({ requests = new Map() }) => [...requests]));
  }

  #onConfiguration(): void {
    this.#fetchBlobs().catch(this.#options.onTrouble);
    for (const plugin of this.#plugins) plugin.onConfiguration?.();
  }

  #host(): PluginHost {
    const { dialler, folder, id, machine, name, onTrouble, random = Math.random, version } = this.#options;
    return {
      dialler,
      folder,
      id,
      machine,
      name,
      onTrouble,
      random,
      version,
      clock: this.#clock,
      status: () => this.status(),
      onPhases: (listener) => this.#required().phases?.add(listener) ?? (() => undefined),
      execute: (command, options) => this.#session.execute(command, options),
      readBarrier: async () => void (await this.#request((node, done) => node.readBarrier(done))),
      changeMembership: (changes) => this.#request((node, done) => node.changeMembership(changes, done)),
      transfer: (target) => settled((done) => this.#required().transfer(target, done)),
      shiftRank: (shift) => this.#required().shiftRank(shift),
      urlOf: (member) => this.#urlOf(member),
      quarantine: (member, why) => this.#quarantine(member, why),
    };
  }

  #urlOf(member: NodeId): string | undefined {
    return member === this.#options.id ? this.#url : this.#options.addresses.find(member);
  }

  #auditing(configuration: () => Configuration): AuditorOptions {
    const { id, machine, onTrouble, verifyEveryMs } = this.#options;
    return {
      clock: this.#clock,
      self: id,
      machine,
      everyMs: verifyEveryMs,
      configuration,
      checkpoint: (full) => this.#checkpoint(full),
      collect: (ids, at) => collectHashes(ids.map(this.#placeOf), at, this.#auditOptions),
      quarantine: (member, order) => {
        this.noteMisconduct({ kind: 'divergence', subject: `member ${member}`, detail: order.why });
        return orderQuarantine(this.#placeOf(member), order, this.#auditOptions);
      },
      onAlarm: onTrouble,
    };
  }

  readonly #placeOf = (member: NodeId) => ({ id: member, url: this.#urlOf(member) ?? null });

  get #auditOptions() {
    const { clock, dialler, folder, id: name, random, version } = this.#options;
    return { clock, dialler, folder, name, random, version, timeoutMs: AUDIT_TIMEOUT_MS };
  }

  async #checkpoint(full: boolean): Promise<number> {
    const result = await this.#send(this.#encode({ kind: 'checkpoint', full }));
    invariant(result.ok && 'index' in result.value, 'the log accepts every checkpoint');
    return result.value.index;
  }

  /** Makes a checkpoint first, so that the order only concerns the process that has recorded it. */
  async #quarantine(member: NodeId, why: string): Promise<void> {
    const order = { index: await this.#checkpoint(false), why };
    await orderQuarantine(this.#placeOf(member), order, this.#auditOptions);
  }

  noteMisconduct(misconduct: Misconduct): void {
    for (const plugin of this.#plugins) plugin.onMisconduct?.(misconduct);
  }

  noteBallot(ballot: Ballot): void {
    for (const plugin of this.#plugins) plugin.onBallot?.(ballot);
  }

  /** Publishes the URL of `node` and registers as a worker as soon as there is a quorum. */
  start(node: ReplicatedLog<ApplyResult>, url: string): void {
    this.#node = node;
    this.#url = url;
    this.#options.registry.publish(url);
    const join = (): Promise<unknown> => Promise.all([this.#worker.join(), this.#announce()]);
    this.barrier.lifted.then(join).catch(this.#options.onTrouble);
    for (const plugin of this.#plugins) plugin.start?.();
    const sweep = (): void => void this.#tidyBlobs().catch(this.#options.onTrouble);
    this.#endSweeps = every(this.#clock, SWEEP_INTERVAL_MS, sweep);
  }

  /** Keeps blobs of new turns that the next sweep would not know yet. */
  #noteNamed(events: readonly TaskEvent<FullId>[]): void {
    const { blobStore, machine } = this.#options;
    for (const event of events) {
      const saved = event.type === 'turn' ? machine.tasks.get(event.taskId)?.saved : undefined;
      if (saved?.blob !== undefined) blobStore.noteNamed(saved.blob.sha256);
    }
  }

  /** Fetches the blobs that open tasks need, and removes the others. */
  async #tidyBlobs(): Promise<void> {
    const { blobStore, machine } = this.#options;
    await this.#fetchBlobs();
    await blobStore.sweep(machine.namedBlobs());
  }

  #fetchBlobs(): Promise<void> {
    return this.#blobs.fetchMissing(this.#options.machine.namedBlobs());
  }

  /** Records the URL of this node in the log, unless it is there already. */
  async #announce(): Promise<void> {
    const { id, machine } = this.#options;
    if (machine.members.get(id)?.url === this.#url) return;
    const command = { kind: 'announce', memberId: id, url: this.#url } as const;
    await this.#session.execute(command, { timeoutMs: ANNOUNCE_TIMEOUT_MS });
  }

  #isMember(id: string): boolean {
    return members(this.status().configuration).some((member) => member === id);
  }

  async #goIfRemoved(): Promise<void> {
    const { id, onRemoved, registry } = this.#options;
    if (this.#isMember(id)) return;
    registry.noteRemoval();
    this.#endSweeps?.();
    await Promise.all(this.#plugins.map((plugin) => plugin.stop?.()));
    // The node stops first, as reports of the worker would wait for a leader that does not answer a removed member.
    await this.#stopNode('hand-over');
    await this.#worker.abandon('lost');
    onRemoved?.();
  }

  status(): NodeStatus {
    return this.#required().status();
  }

  /** Accepts no more tasks. When several instances stop, all withdraw before the first one drains. */
  withdraw(): Promise<void> {
    return this.#worker.withdraw();
  }

  /** Hands unfinished tasks back. The node keeps running. */
  drain(): Promise<void> {
    return this.#worker.leave();
  }

  async stop(manner: 'hand-over' | 'at-once'): Promise<void> {
    this.#follow();
    this.#endSweeps?.();
    await Promise.all(this.#plugins.map((plugin) => plugin.stop?.()));
    await this.#stopNode(manner);
    this.#options.addresses.close();
    this.#options.registry.withdraw();
  }

  /** Stops an instance whose files were replaced. It drops its attempts, and leaves alone what is at its paths now. */
  async abandon(): Promise<void> {
    this.#follow();
    this.#endSweeps?.();
    this.#options.addresses.discard();
    const plugins = this.#plugins.map(async (plugin) => plugin.stop?.());
    await Promise.allSettled([this.#stopNode('at-once'), this.#worker.abandon('lost'), ...plugins]);
  }

  #stopNode(manner: 'hand-over' | 'at-once'): Promise<void> {
    this.barrier.close(new SwarmError('STOPPED', `${this.#options.id} has stopped`));
    return this.#required().stop(manner);
  }

  #encode(body: TaskCommand): Uint8Array {
    return encodeEnvelope({ at: wallTimeOf(this.#clock), body });
  }

  async #send(command: Uint8Array): Promise<TaskResult> {
    const { result } = await this.#request<Applied<ApplyResult>>((node, done) => node.propose(command, done));
    return result.result;
  }

  /** Sends a request to the log, behind the barrier. */
  #request<T>(send: (node: ReplicatedLog<ApplyResult>, done: (outcome: Outcome<T>) => void) => void): Promise<T> {
    return settled((done) => {
      const node = this.#required();
      this.barrier.pass(done, () => send(node, done));
    });
  }

  #required(): ReplicatedLog<ApplyResult> {
    if (this.#node === undefined) throw new SwarmError('NOT_RUNNING', `${this.#options.id} has not started`);
    return this.#node;
  }
}
