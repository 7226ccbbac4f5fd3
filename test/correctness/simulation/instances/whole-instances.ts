import { type ErrorCode, SwarmError } from '#base/errors/errors.ts';
import type { Message } from '#base/protocol/message.ts';
import { swarmFolder } from '#base/state/state-layout.ts';
import type { Clock } from '#base/time/clock.ts';
import { type Millis, type NodeId, nodeId } from '#base/values/ids.ts';
import { createNode, type Node } from '#consensus/node/node.ts';
import type { NodeListener } from '#consensus/node/port.ts';
import { type MembershipChange, MembershipError, nextConfiguration } from '#consensus/raft/membership.ts';
import { createPeerMonitor } from '#consensus/transport/inbound-filter.ts';
import type { Transport } from '#consensus/transport/port.ts';
import { type ApplyResult, TaskMachine } from '#domain/machine/machine.ts';
import { PROMPT_WORK, WORKTREE_WORK } from '#domain/task/task.ts';
import { CrdtPlugin } from '#siblings/crdt-synchronizer/plugin.ts';
import { Synchronizer, type SynchronizerOptions } from '#siblings/crdt-synchronizer/synchronizer.ts';
import { createQuorumManager, OBSERVER_OPTIONS } from '#siblings/quorum-manager/plugin.ts';
import { defaultPolicy, type Policy, readPolicy } from '#siblings/quorum-manager/policy.ts';
import { monitorPeers } from '#siblings/security-manager/peer-monitor.ts';
import { type ClientOptions, ClusterClient } from '#swarm/client/client.ts';
import { type Blobs, nameOf } from '#swarm/data-dir/blob-store.ts';
import { completeState } from '#swarm/data-dir/stored-state.ts';
import { Instance } from '#swarm/server/instance.ts';
import type { PluginHost } from '#swarm/server/instance-plugin.ts';
import { Service } from '#swarm/server/service.ts';
import type { AttemptOptions, InstanceServices } from '#work/attempt/worker/attempt-options.ts';
import { Worker, type WorkerOptions } from '#work/attempt/worker/worker.ts';
import { createAttemptRunner } from '#work/attempt/worker/worker-attempt.ts';
import { QueueKeeper } from '#work/merge-queue/keeper.ts';
import type { Chance } from '../../../support/simulation/chance.ts';
import type { VirtualTime } from '../../../support/simulation/virtual-time.ts';
import type { Count } from '../clients.ts';
import type { InstancePlan, Plan } from '../plan.ts';
import { SteeringChecks } from '../steering-checks.ts';
import type { Program, SimulatedSwarm, Station } from '../swarm.ts';
import { Violation } from '../violation.ts';
import { AGENT, type Attempts } from './attempts.ts';
import { ClientNetwork, type End } from './client-network.ts';
import type { Crews } from './crews.ts';
import { DocumentDisk } from './document-disk.ts';
import type { Ledger } from './ledger.ts';
import type { Merges } from './merges.ts';
import { createProcessClock } from './process-clock.ts';

/** A whole instance: node, state machine, coordinator, worker, siblings, and the service for clients. */
export interface InstanceProgram extends Program {
  readonly node: Node<ApplyResult>;
  readonly machine: TaskMachine;
  readonly url: string;
  /** Unique per start. */
  readonly life: string;
  /** The run that it works for. */
  readonly runKey: string | undefined;
  /** Its shared documents; undefined while they are being loaded. */
  readonly documents: () => Synchronizer | undefined;
}

interface WholeInstancesOptions {
  readonly plan: Plan;
  readonly instances: InstancePlan;
  readonly time: VirtualTime;
  readonly chance: Chance;
  readonly attempts: Attempts;
  readonly ledger: Ledger;
  readonly crews: Pick<Crews, 'keyOf'>;
  readonly merges: Pick<Merges, 'partsOf'> | undefined;
  readonly swarm: () => SimulatedSwarm<InstanceProgram>;
  readonly note: (who: string, what: string) => void;
  readonly count: Count;
  /** A bug, or a violation that an exception would not report. */
  readonly onAlarm: (error: unknown) => void;
}

/** Nothing is read or written there. */
const FOLDER = swarmFolder('/simulated');
const VERSION = 'simulated';

/** Errors that must not occur in a swarm whose members all work as they should. */
const ALARMING: ReadonlySet<ErrorCode> = new Set<ErrorCode>(['DIVERGED', 'DATA_DAMAGED', 'DATA_FOREIGN', 'MALFORMED']);

/** What is on a machine besides its log, and survives its processes. */
interface Place {
  readonly documents: DocumentDisk;
  readonly blobs: Blobs;
  wallShiftMs: Millis;
}

/** Starts whole instances on simulated machines, with the parts that `compose/instance.ts` connects, and links clients to them. */
export class WholeInstances {
  readonly #options: WholeInstancesOptions;
  readonly #network: ClientNetwork;
  readonly #places = new Map<NodeId, Place>();
  /** Where each instance has published that it answers. */
  readonly #urls = new Map<NodeId, string>();
  readonly #checks: SteeringChecks;
  #policy = defaultPolicy(3);
  #starts = 0;

  constructor(options: WholeInstancesOptions) {
    const { chance, swarm, time } = options;
    this.#options = options;
    this.#network = new ClientNetwork({ time, chance: chance.stream('links'), network: () => swarm().network });
    const policy = (): Policy => this.#policy;
    this.#checks = new SteeringChecks({
      time,
      steering: {
        observer: OBSERVER_OPTIONS,
        get policy() {
          return policy();
        },
      },
      get swarm() {
        return swarm();
      },
    });
  }

  /** The options of a client in the process `end`. */
  clientOf(end: End, clock: Clock, chance: Chance): ClientOptions {
    return {
      clock,
      folder: FOLDER,
      name: end.id,
      version: VERSION,
      random: () => chance.fraction(),
      dialler: {
        addresses: () => chance.shuffle([...this.#urls].filter(([id]) => id !== end.id).map(([, url]) => url)),
        open: (how) => this.#network.dial(end, how),
      },
    };
  }

  #placeOf(id: NodeId): Place {
    const known = this.#places.get(id);
    if (known !== undefined) return known;
    const { chance, plan, time } = this.#options;
    const own = chance.stream(`documents ${id}`);
    const latency = (): Millis => own.integer(plan.diskLatency.min, plan.diskLatency.max);
    const place = {
      documents: new DocumentDisk({ id, time, latency }),
      blobs: memoryBlobs(),
      wallShiftMs: own.integer(-600_000, 600_000),
    };
    this.#places.set(id, place);
    return place;
  }

  /** Sets the wall clock of a machine forward or back. */
  setWallClock(id: NodeId, shiftMs: Millis): void {
    this.#placeOf(id).wallShiftMs += shiftMs;
  }

  /** Tasks in worktrees run on a model of git. */
  #createWorker(
    options: AttemptOptions & InstanceServices & Pick<WorkerOptions, 'random' | 'runKey'> & { readonly clock: Clock },
  ): Worker {
    const parts = this.#options.merges?.partsOf(nodeId(options.instanceId), options);
    const plain = createAttemptRunner(options);
    const settings = {
      ...options,
      agent: AGENT.name,
      capabilities: [PROMPT_WORK, WORKTREE_WORK],
      capacity: 1 + (this.#starts % 2),
    };
    return new Worker({
      ...settings,
      runAttempt: (attempt) => (parts && attempt.record.spec.worktree ? parts.runAttempt : plain)(attempt),
      createKeeper: (worker) => parts && new QueueKeeper({ ...settings, ...parts.merging, ...worker }),
    });
  }

  start(station: Station): InstanceProgram {
    const { attempts, chance, count, crews, instances, ledger, plan, time } = this.#options;
    const { disk, id, node: settings, plan: machinePlan } = station;
    this.#starts += 1;
    const life = `${id} ${this.#starts}`;
    const url = `ws://${id}:${10_000 + this.#starts}`;
    const runKey = crews.keyOf(id);
    let isAlive = true;
    let documents: Synchronizer | undefined;
    const keep = (opened: Synchronizer): void => {
      documents = opened;
    };
    const end: End = { id, isAlive: () => isAlive };
    const place = this.#placeOf(id);
    const clock = createProcessClock({
      id,
      time,
      skew: machinePlan.skew,
      turnMs: plan.turnMs,
      isAlive: end.isAlive,
      wallShiftMs: () => place.wallShiftMs,
    });
    const random = chance.stream(life);
    const shared = this.clientOf(end, clock, random);
    const machine = new TaskMachine();
    disk.loadInto(machine);
    const incomplete = completeState(machine, settings.storage.recovered);
    if (incomplete !== undefined) throw incomplete;
    const onTrouble = (error: unknown): void => this.#onTrouble(id, error);

    const instance: Instance = new Instance({
      ...shared,
      id,
      name: id,
      machine,
      onTrouble,
      blobStore: place.blobs,
      leaseMs: instances.leaseMs,
      verifyEveryMs: instances.verifyEveryMs,
      // Tasks without a run use no tokens, so only those of runs could exceed it.
      budget: instances.hosts === 0 ? {} : { maxTokens: 1 },
      addresses: {
        onApplied: () => undefined,
        onRestored: () => undefined,
        learn: () => undefined,
        close: () => undefined,
        find: (peer) => this.#urls.get(peer) ?? machine.members.get(peer)?.url,
      },
      registry: {
        publish: (own) => this.#urls.set(id, own),
        withdraw: () => this.#urls.delete(id),
        noteRemoval: () => this.#urls.delete(id),
      },
      connect: (peer) => {
        const there = this.#urls.get(nodeId(peer));
        return there === undefined ? undefined : new ClusterClient({ ...shared, url: there });
      },
      createWorker: (services) =>
        this.#createWorker({
          ...services,
          clock,
          random: shared.random,
          runKey,
          instanceId: id,
          swarmName: 'simulated',
          swarmRoot: FOLDER.root,
          life,
          definition: AGENT,
          machine,
          executor: attempts.executorOf(life, clock, runKey),
          hooks: { kind: 'allowed' },
          workspace: '/',
          environment: {},
          status: () => instance.status(),
        }),
      plugins: [
        (host) => createQuorumManager({ ...host, changeMembership: (changes) => this.#change(host, changes) }),
        monitorPeers,
        (host) => new CrdtPlugin(host, async () => ({ Synchronizer: withDocuments(place.documents, end, keep) })),
      ],
      onRoleChanged: () => undefined,
      onRemoved: () => {
        count('instances that left after their removal', 1);
        this.#options.swarm().destroy(id);
      },
      onStopped: () => undefined,
    });
    const observer = station.observe<ApplyResult>(
      () => machine.stateHash,
      () => '',
    );
    const check: NodeListener<ApplyResult> = {
      onApplied: (entry, result) => {
        if (result === undefined) return;
        ledger.onApplied(entry, result, machine);
      },
    };
    const node = createNode<ApplyResult>({
      ...settings,
      clock,
      machine,
      transport: observed(settings.transport, { clock, instance, self: id }),
      listener: inTurn(observer, check, instance.listener),
    });
    instance.start(node, url);
    const service = new Service({
      node,
      machine,
      clock,
      version: VERSION,
      blobs: place.blobs,
      snapshots: settings.storage.snapshots,
      barrier: instance.barrier,
      watchers: instance.watchers,
      requests: instance.requests,
      onQuarantined: (why) =>
        this.#options.onAlarm(new Violation('No false accusation', `${id} is quarantined: ${why}`)),
    });
    this.#network.listen(url, { ...end, accept: (connection) => service.accept(connection) });
    return {
      node,
      machine,
      url,
      life,
      runKey,
      documents: () => documents,
      get digest() {
        return machine.stateHash;
      },
      storedDigest: () => {
        const stored = new TaskMachine();
        disk.loadInto(stored);
        return stored.stateHash;
      },
      stop: async () => {
        await instance.drain();
        await instance.stop('hand-over');
      },
      onEnded: () => {
        isAlive = false;
        this.#network.onEnded(end);
      },
    };
  }

  /** The quorum manager proposes a change of the voters, for which it knows the others from messages only. */
  #change({ changeMembership, id, machine, status }: PluginHost, changes: readonly MembershipChange[]) {
    const now = status();
    const next = nextConfiguration(now.configuration, changes);
    if (!(next instanceof MembershipError)) {
      this.#policy = readPolicy(machine.records, now.configuration).value;
      const order = { kind: 'change', changes, voters: next.voters, why: 'quorum manager' } as const;
      this.#options.count('changes by the quorum manager', 1);
      try {
        this.#checks.check({ id, since: 0, order, status: now });
      } catch (error) {
        this.#options.onAlarm(error);
      }
    }
    return changeMembership(changes);
  }

  onMessage(message: Message, what: 'sent' | 'received'): void {
    this.#checks.onMessage(message, what);
  }

  #onTrouble(id: NodeId, error: unknown): void {
    const { note, onAlarm } = this.#options;
    if (!(error instanceof SwarmError) || ALARMING.has(error.code)) return onAlarm(error);
    note(id, `reports ${error.code}: ${error.message}`);
  }
}

/** The synchronizer with the documents of one machine. */
function withDocuments(documents: DocumentDisk, end: End, onOpened: (one: Synchronizer) => void): typeof Synchronizer {
  return class extends Synchronizer {
    constructor(options: SynchronizerOptions) {
      super({ ...options, openStore: documents.openFor(end) });
      onOpened(this);
    }
  };
}

/** Each event goes to all listeners, one after the other. */
function inTurn<Result>(...listeners: readonly NodeListener<Result>[]): NodeListener<Result> {
  return {
    onApplied: (entry, result) => {
      for (const one of listeners) one.onApplied?.(entry, result);
    },
    onRestored: (index) => {
      for (const one of listeners) one.onRestored?.(index);
    },
    onRemoved: () => {
      for (const one of listeners) one.onRemoved?.();
    },
    onTrouble: (error) => {
      for (const one of listeners) one.onTrouble?.(error);
    },
    onRoomChanged: (shortage) => {
      for (const one of listeners) one.onRoomChanged?.(shortage);
    },
    onRoleChanged: (status) => {
      for (const one of listeners) one.onRoleChanged?.(status);
    },
    onStopped: (error) => {
      for (const one of listeners) one.onStopped?.(error);
    },
  };
}

/** The transport with the product's monitor of its peers, which must find nothing wrong with any of them. */
function observed(
  transport: Transport,
  { clock, instance, self }: { readonly clock: Clock; readonly instance: Instance; readonly self: NodeId },
): Transport {
  const monitor = createPeerMonitor({
    self,
    now: clock.now,
    onBallot: (ballot) => instance.noteBallot(ballot),
  });
  return {
    ...transport,
    start: (listener) =>
      transport.start({
        ...listener,
        onMessages: (from, messages) => {
          const why = monitor.observe(from, messages);
          if (why !== undefined) throw new Violation('No false accusation', `${self} cuts ${from} off: ${why}`);
          listener.onMessages(from, messages);
        },
      }),
  };
}

function memoryBlobs(): Blobs {
  const contents = new Map<string, Uint8Array>();
  return {
    put: async (content) => {
      const name = nameOf(content);
      contents.set(name.sha256, content);
      return name;
    },
    has: (sha256) => contents.has(sha256),
    get: async (sha256) => contents.get(sha256),
    noteNamed: () => undefined,
    sweep: async () => undefined,
  };
}
