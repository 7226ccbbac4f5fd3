import { randomUUID } from 'node:crypto';
import { SwarmError } from '#base/errors/errors.ts';
import { DEFAULT_VERIFY_MS } from '#base/limits/tasks.ts';
import { isReplacedFile, watchDirectory } from '#base/shell/file-identity.ts';
import { stateAround } from '#base/state/user-folder.ts';
import type { ClusterId, NodeId } from '#base/values/ids.ts';
import type { NodeStatus } from '#consensus/node/port.ts';
import type { ClientConnection, ClientHandlers } from '#consensus/transport/client-connection.ts';
import { openTransportServer } from '#consensus/transport/server.ts';
import type { TaskMachine } from '#domain/machine/machine.ts';
import { reportStandInReadiness } from '#runs/host/stand-in-reporter.ts';
import { SharedRunCleaner } from '#runs/machines/cleaner.ts';
import { keepMemberAwake } from '#runs/machines/member-awake.ts';
import { Successor } from '#runs/machines/successor.ts';
import { cloneOf } from '#runs/machines/successor-clone.ts';
import { createCrdtSynchronizer } from '#siblings/crdt-synchronizer/plugin.ts';
import { createPerformanceBenchmarker } from '#siblings/performance-benchmarker/plugin.ts';
import { createQuorumManager, refuseQuorumRequests } from '#siblings/quorum-manager/plugin.ts';
import { monitorPeers } from '#siblings/security-manager/peer-monitor.ts';
import { ClusterClient } from '#swarm/client/client.ts';
import { RELEASE } from '#swarm/client/release.ts';
import { AttemptHistory } from '#swarm/data-dir/attempt-history.ts';
import { BlobStore } from '#swarm/data-dir/blob-store.ts';
import { registryIn } from '#swarm/data-dir/endpoints.ts';
import { noteQuarantine, quarantined } from '#swarm/data-dir/identity.ts';
import type { Roster, RosterNode } from '#swarm/data-dir/roster.ts';
import { TranscriptFolder } from '#swarm/data-dir/transcript-folder.ts';
import { enterSwarm } from '#swarm/members/membership.ts';
import { Callers, isNeeded } from '#swarm/server/demand.ts';
import { Instance } from '#swarm/server/instance.ts';
import type { PluginFactory } from '#swarm/server/instance-plugin.ts';
import { reportStatus, Service } from '#swarm/server/service.ts';
import { agentsOf, attemptSettings, workerSettings } from '#swarm/server/worker-settings.ts';
import { NodeMetrics } from '#swarm/telemetry/node-metrics.ts';
import type { TaskTracer, TracerOptions } from '#swarm/telemetry/task-tracer.ts';
import type { AttemptOptions, InstanceServices } from '#work/attempt/worker/attempt-options.ts';
import { filteredSession } from '#work/attempt/worker/filtered-session.ts';
import { tasksOfOtherMachine } from '#work/attempt/worker/fitness.ts';
import { mergeSettingsOf, resultPlaceOf } from '#work/attempt/worker/queue-workspace.ts';
import { SpareSupply } from '#work/attempt/worker/spare-supply.ts';
import { Worker, type WorkerOptions } from '#work/attempt/worker/worker.ts';
import { createAttemptRunner } from '#work/attempt/worker/worker-attempt.ts';
import { QueueKeeper } from '#work/merge-queue/keeper.ts';
import { ResultFollower } from '#work/merge-queue/result-follower.ts';
import { lacksFileSandbox } from '#work/sandbox/unconfined-steps.ts';
import { openState, type StateOptions } from './state.ts';

export interface ComposeOptions extends StateOptions {
  /** Tasks that may be assigned to it at the same time. Default 1; 0: none, it claims tasks by itself. */
  readonly capacity?: number;
  /** It takes the tasks of the run with this key. Default: the tasks without a run. */
  readonly runKey?: string;
  onRoleChanged(status: NodeStatus): void;
  /** The disk is nearly full and commands are refused (`DISK_FULL`); undefined: there is space again. */
  onRoomChanged?(shortage: SwarmError | undefined): void;
  /** The instance was removed from the swarm. */
  onRemoved?(): void;
  /** The instance has stopped by itself. */
  onStopped(error: Error): void;
}

export interface RunningInstance {
  readonly url: string;
  readonly instance: Instance;
  /** Resolves when the swarm has admitted the instance and knows its URL. Rejects if it was removed before. */
  readonly entered: Promise<void>;
  /** True if its swarm is used, or was since the last call (`swarm/server/demand.ts`). */
  isNeeded(): boolean;
  /** Stops the node and frees its port and folder. `hand-over`: transfers leadership first. */
  stop(manner: 'hand-over' | 'at-once'): Promise<void>;
}

/**
 * Starts one agent instance from its folder. Every part is created here and handed to the parts that use it:
 *
 * - The **node** (`node/`) runs Raft over the log on disk (`storage/`) and the links to other members (`transport/`), or
 *   follows a log in etcd (`etcd/`).
 * - The **machine** (`tasks/`) is the replicated state that committed commands lead to.
 * - The **instance** (`swarm/server/`) reacts to committed commands: its worker does the tasks that are assigned to it, and its
 *   coordinator assigns tasks while the node leads. Plugins (`siblings/`) run beside them.
 * - The **service** answers the requests of clients.
 *
 * @throws SwarmError DATA_LOCKED, DATA_FOREIGN, DATA_DAMAGED, DISK_FAILED, DISK_FULL, PORT_IN_USE, BAD_INPUT
 */
export async function startInstance(options: ComposeOptions): Promise<RunningInstance> {
  const { folder, id: name, version, onTrouble } = options;
  const state = await openState(options, (error) => stopWith(error, options, stop));
  const { addresses, agents, executor, log, machine, member, memberId, roster, security } = state;
  const clusterId = roster.clusterId as ClusterId;
  // Tells this process from earlier ones of the same member.
  const life = randomUUID();

  // The worker with its hooks and executor, the coordinator, and the plugins.
  const blobs = new BlobStore(folder.blobs(name));
  const tracer = await openTracer({ clusterId, instance: memberId, agent: agents.own.name, version }, options);
  const history = { folder: new TranscriptFolder(stateAround(folder.root)), onTrouble };
  const attempts: AttemptOptions = {
    ...attemptSettings(roster, folder),
    tracer,
    openTranscript: (attempt) => new AttemptHistory(history, attempt),
    instanceId: memberId,
    life,
    executor,
    machine,
    ...(await agentsOf(state, executor)),
    status: () => instance.status(),
  };
  const metrics = new NodeMetrics();
  const worker = { capacity: 1, ...options, ...state.worker, ...workerSettings(agents.own, executor, roster, folder) };
  const instance = new Instance({
    ...options,
    ...instanceSettings(roster),
    id: memberId,
    name,
    machine,
    addresses,
    blobStore: blobs,
    onStopped: (error) => (isReplacedFile(error) ? abandon(error) : options.onStopped(error)),
    createWorker: (services) => createWorker({ ...worker, ...attempts, ...services }),
    registry: registryIn(folder, name, life),
    plugins: [
      ...siblingPlugins(roster),
      (host) => new ResultFollower({ ...host, placeOf: (run) => resultPlaceOf(attempts, run) }),
      ...(actsForClone(options, roster) ? sharedRunPlugins(attempts) : []),
      metrics.plugin,
      ...(tracer === undefined ? [] : [tracer.plugin]),
      security.plugin,
    ],
    connect: (peer) => {
      const url = addresses.find(peer as NodeId);
      return url === undefined ? undefined : new ClusterClient({ folder, name: memberId, version, url });
    },
  });

  // The links to other members and to clients.
  const isOwn = (one: string): boolean => roster.nodes.some(({ id }) => one === id || one.startsWith(`${id}.`));
  const callers = new Callers(isOwn);
  let service: Service | undefined;
  const onClient = (connection: ClientConnection): ClientHandlers =>
    callers.count(connection, started(service, name).accept(connection));
  const server = await openServer(options, { ...state, instance, life, metrics, onClient });

  // The node, which connects all of them.
  const node = log.start({ transport: server.transport, listener: instance.listener, life });
  instance.start(node, server.url);
  const entry = enterSwarm(
    { folder, name, version, memberId, url: server.url, voter: member.voter, ...state.admission },
    { isFoundLocally: roster.seeds === undefined && node.status().configuration.voters.every(isOwn), onTrouble },
  );
  const { abandon, stop } = endingsOf(instance, { entry, server }, options);
  service = new Service({
    node,
    machine,
    blobs,
    version,
    snapshots: log.snapshots,
    barrier: instance.barrier,
    watchers: instance.watchers,
    requests: instance.requests,
    onQuarantined: (why) => {
      noteQuarantine(folder, name, why);
      stopWith(quarantined(folder, name, why), options, stop);
    },
  });
  const isStillNeeded = (): boolean => isNeeded(demandOn({ callers, instance, machine }), isOwn);
  return { url: server.url, instance, entered: entry.entered, isNeeded: isStillNeeded, stop };
}

/** The two ends of an instance: `stop`, and `abandon` when its files were replaced, which an idle one must notice too. */
function endingsOf(
  instance: Instance,
  { entry, server }: { readonly entry: { abandon(): void }; readonly server: { close(): Promise<void> } },
  { folder, id, onStopped, onTrouble }: ComposeOptions,
): Pick<RunningInstance, 'stop'> & { abandon(error: Error): void } {
  let abandoned: Promise<void> | undefined;
  const end = async (ending: () => Promise<void>): Promise<void> => {
    watch.close();
    entry.abandon();
    await ending();
    await server.close();
  };
  const abandon = (error: Error): void => {
    if (abandoned !== undefined) return;
    abandoned = end(() => instance.abandon()).catch(onTrouble);
    onStopped(error);
  };
  const watch = watchDirectory(folder.wal(id), abandon);
  return {
    abandon,
    stop: (manner) => abandoned ?? end(() => (watch.check() === null ? instance.stop(manner) : instance.abandon())),
  };
}

/** One instance for each directory that outlives runs. */
function actsForClone({ assignment, capacity, id }: ComposeOptions, { nodes }: Roster): boolean {
  return assignment?.runKey === undefined && capacity !== 0 && nodes[0]?.id === id;
}

function sharedRunPlugins(attempts: AttemptOptions): readonly PluginFactory[] {
  return [
    (host) => new Successor(host, cloneOf(host, attempts.workspace)),
    (host) => reportStandInReadiness(host, attempts.workspace),
    (host) => new SharedRunCleaner(host, attempts),
    (host) => keepMemberAwake(host, process.env),
  ];
}

/** The worker of an instance, with the runner of its attempts and the holder of its merge queues. */
function createWorker(given: AttemptOptions & InstanceServices & Omit<WorkerOptions, 'runAttempt'>): Worker {
  const options = { ...given, session: filteredSession(given) };
  const spares = new SpareSupply(options);
  const isUnfitFor = (run: string): boolean => lacksFileSandbox(tasksOfOtherMachine(options, run), options.environment);
  return new Worker({
    ...options,
    spares,
    runAttempt: createAttemptRunner({ ...options, spares }),
    createKeeper: (worker) => new QueueKeeper({ ...options, ...mergeSettingsOf(options), ...worker, isUnfitFor }),
  });
}

interface ServerParts extends Awaited<ReturnType<typeof openState>> {
  readonly instance: Instance;
  readonly life: string;
  readonly metrics: NodeMetrics;
  onClient(connection: ClientConnection): ClientHandlers;
}

/** Listens for connections from other members and from clients. */
async function openServer(
  { onTrouble, version }: ComposeOptions,
  { addresses, instance, life, member, memberId, metrics, onClient, roster, security }: ServerParts,
): ReturnType<typeof openTransportServer> {
  const clusterId = roster.clusterId as ClusterId;
  const { credentials, links, token } = security;
  const server = await openTransportServer({
    identity: { ...RELEASE, nodeId: memberId, clusterId, version, token, nonce: life },
    ...listenerSettings(roster, member),
    security: links,
    credentials,
    resolve: async (peer) => addresses.find(peer),
    onPeerUrl: (peer, url) => addresses.onPeerUrl(peer, url),
    random: Math.random,
    metrics: () => metrics.read(),
    onClient,
    status: (role) => reportStatus(onClient, role),
    health: () => ({ id: memberId, clusterId, swarm: roster.name, ...healthOf(instance.status(), roster) }),
    onTrouble,
    onMisconduct: (misconduct) => instance.noteMisconduct(misconduct),
    onBallot: (ballot) => instance.noteBallot(ballot),
    onRevoked: () => security.onRevokedByPeer(),
  });
  security.attach(server);
  return server;
}

/** Undefined unless the standard variables of OpenTelemetry ask for traces. */
async function openTracer(
  identity: Omit<TracerOptions, 'onWarning'>,
  { onTrouble, onWarning }: ComposeOptions,
): Promise<TaskTracer | undefined> {
  const options = { ...identity, onWarning: onWarning ?? ((text: string) => onTrouble(new Error(text))) };
  const isAsked = Object.keys(process.env).some((name) => name.startsWith('OTEL_'));
  return isAsked ? (await import('#swarm/telemetry/task-tracer.ts')).openTracer(process.env, options) : undefined;
}

function demandOn(parts: { readonly callers: Callers; readonly instance: Instance; readonly machine: TaskMachine }) {
  const { callers, instance, machine } = parts;
  const { hasWork, reservations } = machine;
  return { isCalled: callers.look(), peers: instance.status().peers, hasWork, reservations: reservations.size };
}

function siblingPlugins({ engine }: Roster): readonly PluginFactory[] {
  const quorumManager = engine === undefined ? createQuorumManager : refuseQuorumRequests;
  return [quorumManager, monitorPeers, createCrdtSynchronizer, createPerformanceBenchmarker];
}

function started(service: Service | undefined, name: NodeId): Service {
  if (service === undefined) throw new SwarmError('BUSY', `${name} is starting`);
  return service;
}

/** Stops an instance for `error`. */
function stopWith(
  error: SwarmError,
  { onStopped }: Pick<ComposeOptions, 'onStopped'>,
  stop: RunningInstance['stop'],
): void {
  stop('at-once').then(() => onStopped(error), onStopped);
}

function instanceSettings(roster: Roster) {
  const { leaseMs, verifyEveryMs = DEFAULT_VERIFY_MS } = roster;
  return { leaseMs, verifyEveryMs, budget: roster };
}

function listenerSettings({ host = '127.0.0.1' }: Roster, { advertised, port }: RosterNode) {
  return { host, port, ...(advertised === undefined ? {} : { advertised: [advertised] }) };
}

function healthOf(
  { role, term, leaderId, commitIndex }: NodeStatus,
  { engine }: Roster,
): Readonly<Record<string, unknown>> {
  return { role, term, leaderId: leaderId ?? null, commitIndex, ...(engine === undefined ? {} : { engine: 'etcd' }) };
}
