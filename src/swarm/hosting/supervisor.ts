import { existsSync, readdirSync, statSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { type ErrorCode, SwarmError } from '#base/errors/errors.ts';
import { majority } from '#base/protocol/state.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { NodeId } from '#base/values/ids.ts';
import { holderOf } from '#consensus/storage/folder-lock.ts';
import { isLeftDown, isRemoved } from '../data-dir/identity.ts';
import { fateOf, INSTANCE_EXIT, isOfTheSwarm } from '../server/exit-codes.ts';
import { type Child, type ChildExit, type ChildMessage, describeExit, startChild } from './child.ts';

export type SupervisorEvent =
  | { readonly type: 'started'; readonly id: NodeId; readonly pid: number | undefined }
  | { readonly type: 'ready'; readonly id: NodeId; readonly url: string }
  | { readonly type: 'exited'; readonly id: NodeId; readonly how: string; readonly restartInMs: number }
  | { readonly type: 'gave-up'; readonly id: NodeId; readonly reason: string }
  /** The instance is running, but its log file cannot be written. */
  | { readonly type: 'no-log'; readonly id: NodeId; readonly reason: string }
  /** A problem that the user should see. Instances with the same invalid setting report the same `text`. */
  | { readonly type: 'warning'; readonly id: NodeId; readonly text: string }
  /** The instance was removed from the swarm. It is restarted when it is added back. */
  | { readonly type: 'removed'; readonly id: NodeId }
  /** Its state diverged from the majority. It is restarted when an operator lifts the quarantine. */
  | { readonly type: 'quarantined'; readonly id: NodeId };

/** Wraps a listener so that it receives each warning once, however many instances or restarts report it. */
export function withoutRepeatedWarnings(onEvent: (event: SupervisorEvent) => void): (event: SupervisorEvent) => void {
  const reported = new Set<string>();
  return (event) => {
    if (event.type === 'warning') {
      if (reported.has(event.text)) return;
      reported.add(event.text);
    }
    onEvent(event);
  };
}

export interface SupervisorOptions {
  readonly folder: SwarmFolder;
  readonly ids: readonly NodeId[];
  /** Program and arguments that run instance `id`. */
  command(id: NodeId): readonly string[];
  /** The environment of the instances. Default: that of this process. */
  readonly environment?: NodeJS.ProcessEnv;
  onEvent(event: SupervisorEvent): void;
  /** Called for each instance at least every ten seconds, with whether the swarm is in use. */
  onNeeded?(isNeeded: boolean): void;
  /** Whether `folder` is still the directory in which the instances were started. Default: true. */
  isInPlace?(): boolean;
  /** Number of processes that can load their data concurrently. Default: the number of CPUs. */
  readonly parallelism?: number;
}

/** Number of crashes within the window after which an instance is reported and no longer restarted. */
const MAX_CRASHES = 5;
const CRASH_WINDOW_MS = 60_000;
const FIRST_RESTART_DELAY_MS = 50;
/** Delay before restarting an instance that failed for an external reason, such as a full disk. */
const RETRY_DELAY_MS = 5_000;
/** Time for an instance orphaned by a previous supervisor to release its tasks and exit. */
export const ORPHAN_TIMEOUT_MS = 15_000;
const ORPHAN_POLL_MS = 50;
/** Time for a stopping instance to release its tasks. */
const STOP_GRACE_MS = 10_000;
/** Time for all instances to withdraw. One that hangs must not prevent the others from releasing their tasks. */
const WITHDRAW_GRACE_MS = 2_500;
/** Time for a halting instance to terminate the processes of its tasks. */
const HALT_GRACE_MS = 1_000;
/**
 * The longest head start of the first group of instances. Then the others start too, as one of them may be needed for a
 * majority.
 */
const HEAD_START_MS = 5_000;
/** Concurrent starts per CPU. More than one, because startup mostly waits for the disk. */
const STARTING_PER_PROCESSOR = 4;
/** Log size above which replay dominates the CPU time of startup. */
const LONG_LOG_BYTES = 8 * 1024 * 1024;
/** Polling interval for removed or quarantined instances that may be started again. */
const READMISSION_POLL_MS = 500;

/** Errors that affect a single instance and do not prevent the others from starting. */
const SINGLE_INSTANCE_ERRORS: ReadonlySet<ErrorCode> = new Set([
  'DATA_DAMAGED',
  'DISK_FAILED',
  'NO_AGENT_FILE',
  'REVOKED',
]);

interface ManagedInstance {
  readonly id: NodeId;
  child?: Child | undefined;
  state: 'starting' | 'ready' | 'withdrawn' | 'drained' | 'waiting' | 'down' | 'removed';
  isCaughtUp: boolean;
  crashes: number[];
  restart?: NodeJS.Timeout;
  failure?: SwarmError | undefined;
  /** The low disk space warning that the instance reported. */
  shortage?: string | undefined;
  /** The last reported external failure; undefined while the instance is running. */
  lastRetryReason?: string | undefined;
}

/**
 * Runs one process per instance. A killed instance restarts with its identity and data. One that fails for an external
 * reason is retried until it starts. One that keeps crashing, or reports a permanent error, stays down.
 */
export class Supervisor {
  readonly #options: SupervisorOptions;
  readonly #instances: readonly ManagedInstance[];
  #phase: 'starting' | 'running' | 'stopping' = 'starting';
  #readmissionPoll: NodeJS.Timeout | undefined;
  #waiters: (() => void)[] = [];

  constructor(options: SupervisorOptions) {
    this.#options = options;
    this.#instances = options.ids.map((id) => ({ id, state: 'down', isCaughtUp: false, crashes: [] }));
  }

  /**
   * Starts every instance that was not removed, and waits until each is ready, or has reported an error.
   * Instances with corrupt data or a failed disk are tolerated as long as a majority is ready.
   *
   * @throws SwarmError of the first failed instance if the failures cannot be tolerated; all instances are then stopped.
   */
  async start(): Promise<void> {
    await this.#startAll();
    const hasSettled = ({ state }: ManagedInstance): boolean => ['ready', 'down', 'removed'].includes(state);
    await this.#until(() => this.#instances.every(hasSettled));
    // An instance that became ready and then reported an error is not a startup failure.
    const failed = this.#instances.flatMap(({ failure, state }) => (state === 'down' && failure) || []);
    const [first] = failed;
    if (first === undefined || this.#canTolerate(failed)) {
      if (this.#phase === 'starting') this.#phase = 'running';
      this.#retryAdmissions();
      return;
    }
    await this.stop();
    throw first;
  }

  /**
   * Splits the instances into two start groups. Replaying a long log takes about a second of CPU time, so with fewer
   * CPUs than instances the swarm is available sooner if a majority starts first.
   */
  #startGroups(): readonly [first: readonly ManagedInstance[], rest: readonly ManagedInstance[]] {
    const { folder } = this.#options;
    const hasLog = ({ id }: ManagedInstance): boolean => existsSync(folder.wal(id));
    const startable = this.#instances.filter((instance) => hasLog(instance) && !isLeftDown(folder, instance.id));
    const first = startable.slice(0, majority(this.#instances.length));
    if (first.every(({ id }) => logBytes(folder.wal(id)) < LONG_LOG_BYTES)) return [this.#instances, []];
    if (this.#processors >= this.#instances.length || first.length < majority(this.#instances.length))
      return [this.#instances, []];
    return [first, this.#instances.filter((instance) => !first.includes(instance))];
  }

  async #startAll(): Promise<void> {
    const [first, rest] = this.#startGroups();
    await this.#startThrottled(first);
    if (rest.length > 0) await this.#headStart(first);
    await this.#startThrottled(rest);
  }

  /** Limits concurrent starts, which would otherwise starve the instances that are electing a leader. */
  async #startThrottled(instances: readonly ManagedInstance[]): Promise<void> {
    const limit = STARTING_PER_PROCESSOR * this.#processors;
    const starting = (): number => this.#instances.filter(({ state }) => state === 'starting').length;
    for (const instance of instances) {
      await this.#until(() => starting() < limit || this.#phase === 'stopping');
      if (this.#phase === 'stopping') return;
      this.#startOne(instance);
    }
  }

  get #processors(): number {
    return this.#options.parallelism ?? availableParallelism();
  }

  /** Waits until the first group has caught up, one of its instances fails, or the head start is over. */
  async #headStart(first: readonly ManagedInstance[]): Promise<void> {
    const areCaughtUp = (): boolean => first.every(({ isCaughtUp }) => isCaughtUp);
    const hasFailed = (): boolean => first.some(({ state }) => state !== 'starting' && state !== 'ready');
    await this.#untilAtMost(HEAD_START_MS, () => areCaughtUp() || hasFailed());
  }

  #startOne(instance: ManagedInstance): void {
    if (isLeftDown(this.#options.folder, instance.id)) this.#setAside(instance);
    else this.#spawnWhenUnlocked(instance, performance.now() + ORPHAN_TIMEOUT_MS);
  }

  #canTolerate(failures: readonly SwarmError[]): boolean {
    const ready = this.#instances.filter(({ state }) => state === 'ready').length;
    const isSingle = (failure: SwarmError): boolean =>
      SINGLE_INSTANCE_ERRORS.has(failure.code) || isOfTheSwarm(failure);
    return ready >= majority(this.#instances.length) && failures.every(isSingle);
  }

  /** Restarts instances that could not be admitted before the others were up. */
  #retryAdmissions(): void {
    for (const instance of this.#instances) {
      const { failure, state } = instance;
      if (state !== 'down' || failure === undefined || !isOfTheSwarm(failure)) continue;
      instance.failure = undefined;
      this.#retryLater(instance, failure.message);
    }
  }

  /** The low disk space warning of a running instance, if there is one. */
  get shortage(): string | undefined {
    return this.#instances.find(({ child, shortage }) => child !== undefined && shortage !== undefined)?.shortage;
  }

  /** Stops all instances. They all release their tasks first, then exit. Those that take too long are killed. */
  async stop(): Promise<void> {
    this.#phase = 'stopping';
    this.#wake();
    clearInterval(this.#readmissionPoll);
    const deadline = setTimeout(() => void this.halt(), STOP_GRACE_MS);
    for (const { child, restart, state } of this.#instances) {
      clearTimeout(restart);
      if (!['ready', 'withdrawn', 'drained'].includes(state)) child?.kill();
    }
    await this.#drain(this.#instances);
    for (const { child } of this.#instances) child?.order({ type: 'stop' });
    await this.#until(() => this.#instances.every(({ child }) => child === undefined));
    clearTimeout(deadline);
  }

  /** The running instances release their tasks and take no more, but keep the log. Waits at most ten seconds. */
  async drain(): Promise<void> {
    const timer = new AbortController();
    const timeout = delay(STOP_GRACE_MS, undefined, { signal: timer.signal }).catch(() => undefined);
    await Promise.race([this.#drain(this.#instances.filter(({ state }) => state === 'ready')), timeout]);
    timer.abort();
  }

  /** The running instances take no more tasks, and continue those that they have. */
  withdraw(): Promise<void> {
    return this.#withdraw(this.#instances);
  }

  async #withdraw(instances: readonly ManagedInstance[]): Promise<void> {
    for (const { child, state } of instances) if (state === 'ready') child?.order({ type: 'withdraw' });
    await this.#untilAtMost(WITHDRAW_GRACE_MS, () => instances.every(({ state }) => state !== 'ready'));
  }

  async #drain(instances: readonly ManagedInstance[]): Promise<void> {
    // Otherwise a task released by one instance could be assigned to another, which counts as an attempt.
    await this.#withdraw(instances);
    for (const { child } of instances) child?.order({ type: 'drain' });
    await this.#until(() => instances.every(({ child, state }) => child === undefined || state === 'drained'));
  }

  /** Terminates all processes immediately, including those of running tasks. Acknowledged data is on disk. */
  async halt(): Promise<void> {
    this.#phase = 'stopping';
    this.#wake();
    clearInterval(this.#readmissionPoll);
    for (const { child, restart } of this.#instances) {
      clearTimeout(restart);
      child?.order({ type: 'halt' });
    }
    const deadline = setTimeout(() => {
      for (const { child } of this.#instances) child?.kill();
    }, HALT_GRACE_MS);
    await this.#until(() => this.#instances.every(({ child }) => child === undefined));
    clearTimeout(deadline);
  }

  /** Waits for an orphaned process to unlock the data directory, which two processes must never share. */
  #spawnWhenUnlocked(instance: ManagedInstance, deadline: number): void {
    const isLocked = holderOf(this.#options.folder.wal(instance.id)) !== undefined;
    if (!isLocked || performance.now() > deadline) return this.#spawn(instance);
    instance.state = 'waiting';
    instance.restart = setTimeout(() => this.#spawnWhenUnlocked(instance, deadline), ORPHAN_POLL_MS);
  }

  #spawn(instance: ManagedInstance): void {
    // A start would recreate the directory.
    if (this.#options.isInPlace?.() === false) {
      instance.state = 'down';
      return this.#wake();
    }
    instance.state = 'starting';
    instance.isCaughtUp = false;
    instance.shortage = undefined;
    const { command, environment, folder, onEvent } = this.#options;
    instance.child = startChild(command(instance.id), folder.nodeLog(instance.id), {
      environment,
      mark: { AGENT_ID: instance.id, RAFT_MANAGER_DIR: folder.root },
      onMessage: (message) => this.#onMessage(instance, message),
      onExit: (exit) => this.#onExit(instance, exit),
    });
    onEvent({ type: 'started', id: instance.id, pid: instance.child.pid });
  }

  #onMessage(instance: ManagedInstance, message: ChildMessage): void {
    if (message.type === 'unfit') {
      instance.failure = new SwarmError(message.code as ErrorCode, message.message);
      return;
    }
    if (message.type === 'room') {
      instance.shortage = message.shortage ?? undefined;
      if (message.shortage !== null)
        this.#options.onEvent({ type: 'warning', id: instance.id, text: message.shortage });
      return;
    }
    if (message.type === 'caught-up') {
      instance.isCaughtUp = true;
      return this.#wake();
    }
    if (message.type === 'needed') return this.#options.onNeeded?.(message.isNeeded);
    if (message.type === 'no-log' || message.type === 'warning')
      return this.#options.onEvent({ ...message, id: instance.id });
    if (message.type === 'withdrawn' && instance.state !== 'ready') return;
    instance.state = message.type;
    if (message.type === 'ready') instance.lastRetryReason = undefined;
    if (message.type === 'ready') this.#options.onEvent({ type: 'ready', id: instance.id, url: message.url });
    this.#wake();
  }

  #onExit(instance: ManagedInstance, exit: ChildExit): void {
    instance.child = undefined;
    instance.state = 'down';
    if (isLeftDown(this.#options.folder, instance.id)) this.#setAside(instance);
    else if (this.#phase !== 'stopping' && this.#options.isInPlace?.() !== false) this.#afterCrash(instance, exit);
    this.#wake();
  }

  /** Keeps a removed or quarantined instance stopped until its marker file is deleted. */
  #setAside(instance: ManagedInstance): void {
    instance.state = 'removed';
    const { folder, onEvent } = this.#options;
    onEvent({ type: isRemoved(folder, instance.id) ? 'removed' : 'quarantined', id: instance.id });
    if (this.#phase === 'stopping') return;
    this.#readmissionPoll ??= setInterval(() => this.#startReadmitted(), READMISSION_POLL_MS);
  }

  #startReadmitted(): void {
    const isSetAside = ({ state }: ManagedInstance): boolean => state === 'removed';
    for (const instance of this.#instances.filter(isSetAside)) {
      if (!isLeftDown(this.#options.folder, instance.id)) this.#spawn(instance);
    }
    if (this.#instances.some(isSetAside)) return;
    clearInterval(this.#readmissionPoll);
    this.#readmissionPoll = undefined;
  }

  #afterCrash(instance: ManagedInstance, exit: ChildExit): void {
    const how = describeExit(exit);
    const reported = instance.failure;
    // If its data was deleted, the disk is not at fault, and the instance restarts under a new id.
    const isWiped = exit.code === INSTANCE_EXIT.diskFailed && !existsSync(this.#options.folder.wal(instance.id));
    const fate = isWiped ? ({ kind: 'crashed' } as const) : fateOf(exit.code, reported);
    instance.failure = undefined;
    if (fate.kind === 'crashed') return this.#restart(instance, how);
    // During startup the error is reported to the operator instead.
    if (fate.kind === 'hindered' && this.#phase === 'running') {
      return this.#retryLater(instance, `${how}: ${fate.why}`);
    }
    // The error that the instance reported, if any, is more specific.
    const reason = `${fate.why} (${how}); see ${this.#options.folder.nodeLog(instance.id)}`;
    this.#giveUp(instance, reason, reported);
  }

  #restart(instance: ManagedInstance, how: string): void {
    const now = Date.now();
    instance.crashes = [...instance.crashes.filter((at) => now - at < CRASH_WINDOW_MS), now];
    if (instance.crashes.length >= MAX_CRASHES) {
      const reason = `crashed ${MAX_CRASHES} times within a minute, most recently with ${how}; see ${this.#options.folder.nodeLog(instance.id)}`;
      return this.#giveUp(instance, reason);
    }
    const restartInMs = FIRST_RESTART_DELAY_MS * 2 ** (instance.crashes.length - 1);
    this.#spawnIn(instance, restartInMs);
    this.#options.onEvent({ type: 'exited', id: instance.id, how, restartInMs });
  }

  #giveUp(instance: ManagedInstance, reason: string, reported?: SwarmError): void {
    instance.failure = reported ?? new SwarmError('STOPPED', `instance ${instance.id}: ${reason}`);
    this.#options.onEvent({ type: 'gave-up', id: instance.id, reason: reported?.message ?? reason });
  }

  /** Retries until the instance starts. Reported once, as the log of this process may be on the same full disk. */
  #retryLater(instance: ManagedInstance, how: string): void {
    this.#spawnIn(instance, RETRY_DELAY_MS);
    if (instance.lastRetryReason !== how) {
      this.#options.onEvent({ type: 'exited', id: instance.id, how, restartInMs: RETRY_DELAY_MS });
    }
    instance.lastRetryReason = how;
  }

  #spawnIn(instance: ManagedInstance, ms: number): void {
    instance.state = 'waiting';
    instance.restart = setTimeout(() => this.#spawn(instance), ms);
  }

  /** Resolves once `condition` holds. It is checked whenever an instance changes. */
  async #until(condition: () => boolean): Promise<void> {
    while (!condition()) await new Promise<void>((resolve) => this.#waiters.push(resolve));
  }

  async #untilAtMost(ms: number, condition: () => boolean): Promise<void> {
    const timer = new AbortController();
    await Promise.race([delay(ms, undefined, { signal: timer.signal }).catch(() => undefined), this.#until(condition)]);
    timer.abort();
  }

  #wake(): void {
    const waiters = this.#waiters;
    this.#waiters = [];
    for (const wake of waiters) wake();
  }
}

/** Total size of the log and the snapshots in `folder`. */
function logBytes(folder: string): number {
  return readdirSync(folder).reduce((sum, name) => {
    return sum + (statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? 0);
  }, 0);
}
