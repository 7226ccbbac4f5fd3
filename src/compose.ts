import { randomInt, randomUUID } from 'node:crypto';
import { hasCode, SwarmError } from '#base/errors/errors.ts';
import { DEFAULT_VERIFY_MS } from '#base/limits/tasks.ts';
import { mkdirSync, removeAbandonedFolders } from '#base/shell/files.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import { stateAround } from '#base/state/user-folder.ts';
import { systemClock } from '#base/time/clock.ts';
import type { ClusterId, NodeId } from '#base/values/ids.ts';
import { accessTo } from '#consensus/etcd/engine.ts';
import type { EtcdNode } from '#consensus/etcd/node.ts';
import { createNode } from '#consensus/node/node.ts';
import type { NodeListener, NodeStatus } from '#consensus/node/port.ts';
import type { ReplicatedLog } from '#consensus/node/replicated-log.ts';
import { raftConfig } from '#consensus/raft/config.ts';
import { lockFolder } from '#consensus/storage/folder-lock.ts';
import type { SnapshotStore } from '#consensus/storage/port.ts';
import { searchSnapshots } from '#consensus/storage/snapshot-folder.ts';
import { SnapshotFiles } from '#consensus/storage/snapshot-store.ts';
import { openWal, type WalOptions } from '#consensus/storage/wal.ts';
import { withoutRemedy } from '#consensus/storage/wal-damage.ts';
import { LATEST_LEVEL } from '#consensus/tasks/commands/level.ts';
import { type ApplyResult, TaskMachine } from '#consensus/tasks/machine/machine.ts';
import type { ClientConnection, ClientHandlers } from '#consensus/transport/client-connection.ts';
import type { Transport } from '#consensus/transport/port.ts';
import { openTransportServer } from '#consensus/transport/server.ts';
import type { ExecutorName } from '#definitions/agents/executor-name.ts';
import { SharedRunCleaner } from '#runs/machines/cleaner.ts';
import { createCrdtSynchronizer } from '#siblings/crdt-synchronizer/plugin.ts';
import { createPerformanceBenchmarker } from '#siblings/performance-benchmarker/plugin.ts';
import { createQuorumManager, refuseQuorumRequests } from '#siblings/quorum-manager/plugin.ts';
import { openInstanceSecurity } from '#siblings/security-manager/instance-security.ts';
import { monitorPeers } from '#siblings/security-manager/peer-monitor.ts';
import { ClusterClient } from '#swarm/client/client.ts';
import { AttemptHistory } from '#swarm/data-dir/attempt-history.ts';
import { BlobStore } from '#swarm/data-dir/blob-store.ts';
import { AddressBook, registryIn } from '#swarm/data-dir/endpoints.ts';
import { loadRetention } from '#swarm/data-dir/etcd-retention.ts';
import { readIfThere, writeWhole } from '#swarm/data-dir/files.ts';
import { checkNoQuarantine, confirmIdentity, noteQuarantine, quarantined } from '#swarm/data-dir/identity.ts';
import { loadNodeAgents, type NodeAgents } from '#swarm/data-dir/node-agents.ts';
import {
  bootstrapConfiguration,
  executorOf,
  foundingLevel,
  loadRoster,
  type Roster,
  type RosterNode,
} from '#swarm/data-dir/roster.ts';
import { loadState } from '#swarm/data-dir/stored-state.ts';
import { TranscriptFolder } from '#swarm/data-dir/transcript-folder.ts';
import { type Assignment, applyAssignment } from '#swarm/hosting/assignment.ts';
import { askMembers, enterSwarm, resolveIdentity } from '#swarm/members/membership.ts';
import { Callers, isNeeded } from '#swarm/server/demand.ts';
import { Instance } from '#swarm/server/instance.ts';
import type { PluginFactory, PluginHost } from '#swarm/server/instance-plugin.ts';
import { reportStatus, Service } from '#swarm/server/service.ts';
import { agentsOf, attemptSettings, workerSettings } from '#swarm/server/worker-settings.ts';
import { NodeMetrics } from '#swarm/telemetry/node-metrics.ts';
import type { TaskTracer, TracerOptions } from '#swarm/telemetry/task-tracer.ts';
import type { AttemptOptions, InstanceServices } from '#work/attempt/worker/attempt-options.ts';
import { mergeSettingsOf, resultPlaceOf } from '#work/attempt/worker/queue-workspace.ts';
import { SpareSupply } from '#work/attempt/worker/spare-supply.ts';
import { Worker, type WorkerOptions } from '#work/attempt/worker/worker.ts';
import { createAttemptRunner } from '#work/attempt/worker/worker-attempt.ts';
import type { Executor } from '#work/executors/port.ts';
import { checkExecutor, createExecutor } from '#work/executors/registry.ts';
import { QueueKeeper } from '#work/merge-queue/keeper.ts';
import { ResultFollower } from '#work/merge-queue/result-follower.ts';

export interface ComposeOptions {
  readonly folder: SwarmFolder;
  /** Name of the instance in the roster of `folder`. */
  readonly id: NodeId;
  /** Version of this package. */
  readonly version: string;
  /** Tasks that may be assigned to it at the same time. Default 1; 0: none, it claims tasks by itself. */
  readonly capacity?: number;
  /** It takes the tasks of the run with this key. Default: the tasks without a run. */
  readonly runKey?: string;
  /** Replaces what the roster says about its worker. */
  readonly assignment?: Assignment;
  /** The user named its agent file, so tasks in worktrees use that one too. Default: as in the roster. */
  readonly isAgentChosen?: boolean;
  /** Replaces the executor that the roster names. */
  readonly executor?: Executor;
  /** Called for errors that the instance recovers from. */
  onTrouble(error: unknown): void;
  /** Called for problems that the user should see, such as lost traces. Default: `onTrouble`. */
  readonly onWarning?: ((text: string) => void) | undefined;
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
    ...(await agentsOf(state)),
    status: () => instance.status(),
  };
  const metrics = new NodeMetrics();
  const worker = { capacity: 1, ...options, ...state.worker, ...workerSettings(agents.own, executor, roster) };
  const instance = new Instance({
    ...options,
    ...instanceSettings(roster),
    id: memberId,
    name,
    machine,
    addresses,
    blobStore: blobs,
    createWorker: (services) => createWorker({ ...worker, ...attempts, ...services }),
    registry: registryIn(folder, name, life),
    plugins: [
      ...siblingPlugins(roster),
      (host) => new ResultFollower({ ...host, placeOf: (run) => resultPlaceOf(attempts, run) }),
      ...(cleansClone(options, roster) ? [(host: PluginHost) => new SharedRunCleaner(host, attempts)] : []),
      metrics.plugin,
      ...(tracer === undefined ? [] : [tracer.plugin]),
      security.plugin,
    ],
    levelOf: (peer) => log.levelOf?.(peer) ?? server.levelOf(peer) ?? foundingLevel(roster, peer),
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
  const stop: RunningInstance['stop'] = async (manner) => {
    entry.abandon();
    await instance.stop(manner);
    await server.close();
  };
  service = new Service({
    node,
    machine,
    blobs,
    version,
    snapshots: log.snapshots,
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

/** One instance for each directory that outlives runs. */
function cleansClone({ assignment, capacity, id }: ComposeOptions, { nodes }: Roster): boolean {
  return assignment?.runKey === undefined && capacity !== 0 && nodes[0]?.id === id;
}

/** The worker of an instance, with the runner of its attempts and the holder of its merge queues. */
function createWorker(options: AttemptOptions & InstanceServices & Omit<WorkerOptions, 'runAttempt'>): Worker {
  const spares = new SpareSupply(options);
  return new Worker({
    ...options,
    spares,
    runAttempt: createAttemptRunner({ ...options, spares }),
    createKeeper: (worker) => new QueueKeeper({ ...options, ...mergeSettingsOf(options), ...worker }),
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
  { addresses, instance, life, machine, member, memberId, metrics, onClient, roster, security }: ServerParts,
): ReturnType<typeof openTransportServer> {
  const clusterId = roster.clusterId as ClusterId;
  const { credentials, links, token } = security;
  const server = await openTransportServer({
    identity: { nodeId: memberId, clusterId, version, token, level: LATEST_LEVEL, nonce: life },
    ...listenerSettings(roster, member),
    security: links,
    credentials,
    resolve: async (peer) => addresses.find(peer),
    minLevel: () => machine.level,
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

/** Reads the roster of the instance and opens its log. `onRevoked` is called when its certificate was revoked. */
async function openState(options: ComposeOptions, onRevoked: (error: SwarmError) => void) {
  const { folder, id: name, version, onTrouble } = options;

  // What to run, according to the roster.
  const { assignment } = options;
  const stored = loadRoster(folder);
  const { roster, worker } = assignment ? applyAssignment(stored, assignment, name) : { roster: stored, worker: {} };
  const member = memberOf(roster, options);
  checkNoQuarantine(folder, name);
  const agents = await loadAgents(roster, member, options);
  const executor = await openExecutor(executorOf(roster, member), options.executor);

  // Its member id. An instance that is new or has lost its data gets one from the swarm, and must be admitted.
  const self = { folder, name, version };
  const [isFounder, hasOwnLog] = [roster.seeds === undefined, roster.engine === undefined];
  const { memberId, admission } = await resolveIdentity(self, { isFounder, hasOwnLog });
  const clusterId = roster.clusterId as ClusterId;

  // The log, and the state that it leads to.
  const machine = new TaskMachine();
  const former = admission?.former;
  const runKey = stored.seeds === undefined ? undefined : assignment?.runKey;
  const security = await openInstanceSecurity({ ...self, memberId, former, machine, onRevoked, runKey });
  const place = { ...self, clusterId, machine, member, memberId, onTrouble, roster };
  const log = hasOwnLog ? await openOwnLog(place) : await openLogInEtcd(place);
  removeAbandonedFolders().catch(onTrouble);

  // The URLs of the other members are in the log, which a new instance does not have yet.
  const addresses = new AddressBook({ folder, name, machine });
  if (admission !== undefined) addresses.learn(await askMembers(self));
  return { addresses, admission, agents, executor, log, machine, member, memberId, roster, security, worker };
}

interface LogPlace extends Pick<ComposeOptions, 'folder' | 'onTrouble'> {
  readonly name: NodeId;
  readonly clusterId: ClusterId;
  readonly machine: TaskMachine;
  readonly member: RosterNode;
  readonly memberId: NodeId;
  readonly roster: Roster;
}

/** What the log needs of the other parts. */
interface LogParts {
  readonly transport: Transport;
  readonly listener: NodeListener<ApplyResult>;
  readonly life: string;
}

interface OpenLog {
  readonly snapshots: SnapshotStore;
  start(parts: LogParts): ReplicatedLog<ApplyResult>;
  /** The command level that a member understands, where the log says so. */
  levelOf?(member: NodeId): number | undefined;
}

/** The log on this disk, replicated by the members. */
async function openOwnLog(place: LogPlace): Promise<OpenLog> {
  const { clusterId, folder, machine, member, memberId, name, onTrouble, roster } = place;
  const storage = await openWal({
    folder: folder.wal(name),
    clusterId,
    nodeId: memberId,
    hasPeers: hasPeers(roster),
    ...repairReports(name, onTrouble),
  });
  confirmIdentity(folder, name, memberId);
  await loadState(storage, machine, onTrouble);
  const settings = { ...raftSettings(roster, member), id: memberId, clusterId, storage, machine };
  return {
    snapshots: storage.snapshots,
    start: ({ listener, transport }) => createNode({ ...settings, listener, transport }),
  };
}

/** The log in the etcd that the roster names. On this disk are the lock of the instance, and copies for backups. */
async function openLogInEtcd({
  clusterId,
  folder,
  machine,
  member,
  memberId,
  name,
  roster,
}: LogPlace): Promise<OpenLog> {
  // Most swarms keep their log themselves, and start sooner without this.
  const { openEtcdLog, readCopy } = await import('#consensus/etcd/open.ts');
  const { EtcdNode: OpenedNode } = await import('#consensus/etcd/node.ts');
  const retentionMs = loadRetention(folder, roster);
  const place = folder.wal(name);
  mkdirSync(place, { recursive: true, mode: 0o700 });
  const unlock = lockFolder(place);
  try {
    const copies = new SnapshotFiles(
      { folder: place, clusterId },
      (await searchSnapshots({ folder: place, clusterId })).whole,
    );
    const opened = await openEtcdLog({
      access: accessTo(roster.engine ?? '', process.env),
      bootstrap: bootstrapConfiguration(roster),
      clusterId,
      machine,
      origin: readIfThere(folder.origin(name))?.trim(),
      isFounder: roster.seeds === undefined,
      initialState: () => readCopy(copies),
    });
    writeWhole(folder.origin(name), `${opened.origin}\n`, 0o600);
    const { rank, standing } = member;
    const settings = { ...opened, id: memberId, clusterId, machine, rank, standing, copies, level: LATEST_LEVEL };
    const close = async (): Promise<void> => {
      await copies.close();
      unlock();
    };
    let node: EtcdNode<ApplyResult> | undefined;
    return {
      snapshots: copies,
      levelOf: (id) => node?.levelOf(id),
      start({ life, listener }) {
        node = new OpenedNode<ApplyResult>({ ...settings, life, listener, retentionMs, close });
        return node;
      },
    };
  } catch (error) {
    unlock();
    throw error;
  }
}

/** Deletes what a swarm that is over has left outside its folder. */
export async function removeLog({ clusterId, engine }: Pick<Roster, 'clusterId' | 'engine'>): Promise<void> {
  if (engine === undefined) return;
  const { removeEtcdLog } = await import('#consensus/etcd/open.ts');
  await removeEtcdLog(accessTo(engine, process.env), clusterId);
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

/** @throws SwarmError UNKNOWN_NODE */
function memberOf(roster: Roster, { folder, id }: Pick<ComposeOptions, 'folder' | 'id'>): RosterNode {
  const member = roster.nodes.find((entry) => entry.id === id);
  if (member !== undefined) return member;
  const names = roster.nodes.map((node) => node.id).join(', ');
  throw new SwarmError('UNKNOWN_NODE', `${id} is not listed in ${folder.roster}; expected one of ${names}`);
}

/** @throws SwarmError NO_AGENT_FILE, with which the other instances can still start. */
async function loadAgents(roster: Roster, member: RosterNode, options: ComposeOptions): Promise<NodeAgents> {
  const { folder, id, isAgentChosen, onTrouble, onWarning = onTrouble } = options;
  try {
    const agents = await loadNodeAgents(roster, isAgentChosen ? { ...member, isAgentChosen } : member);
    for (const notice of agents.notices) onWarning(notice);
    return agents;
  } catch (error) {
    if (!hasCode(error, 'BAD_INPUT')) throw error;
    const remedy = `Fix the file, or change "agentFile" of ${id} in ${folder.roster}`;
    throw new SwarmError('NO_AGENT_FILE', `${error.message}. ${remedy}`, error.details);
  }
}

/** @throws SwarmError BAD_INPUT when the executor cannot work on this machine. */
async function openExecutor(name: ExecutorName, given: Executor | undefined): Promise<Executor> {
  const executor = given ?? (await createExecutor(name));
  await checkExecutor(executor, process.env);
  return executor;
}

/** A single voter has no other member that could send it a damaged part of the log again. */
function hasPeers({ nodes, seeds }: Roster): boolean {
  return seeds !== undefined || nodes.filter(({ voter }) => voter).length > 1;
}

function repairReports(name: NodeId, report: (error: unknown) => void): Pick<WalOptions, 'onSalvaged' | 'onRepaired'> {
  return {
    onSalvaged: ({ damage, floor, kept }) => {
      const message = `${withoutRemedy(damage)}. ${name} will not vote until it has received the log up to entry ${floor.index} from its peers; the corrupt files are preserved next to ${kept[0]}`;
      report(new SwarmError('DATA_DAMAGED', message));
    },
    onRepaired: () => report(new Error(`${name} has recovered its log and is voting again`)),
  };
}

function raftSettings(roster: Roster, { rank, standing }: RosterNode) {
  return {
    bootstrap: bootstrapConfiguration(roster),
    config: raftConfig({ rank, standing }),
    seed: randomInt(2 ** 32),
    clock: systemClock,
  };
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
