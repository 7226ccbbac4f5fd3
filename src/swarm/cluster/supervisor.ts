import { existsSync, readdirSync, statSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { type ErrorCode, invariant, SwarmError } from '../../protocol/errors.ts';
import type { NodeId } from '../../protocol/ids.ts';
import { majority } from '../../protocol/state.ts';
import { loadSpawn, type Spawn } from '../../shell/spawn.ts';
import { holderOf } from '../../storage/folder-lock.ts';
import { isLeftDown, isRemoved } from '../data-dir/identity.ts';
import type { SwarmFolder } from '../data-dir/layout.ts';
import {
  type Child,
  type ChildExit,
  type ChildMessage,
  describeExit,
  fateOf,
  INSTANCE_EXIT,
  isOfTheSwarm,
  startChild,
} from './child.ts';

export type SupervisorEvent =
  | { readonly type: 'started'; readonly id: NodeId; readonly pid: number | undefined }
  | { readonly type: 'ready'; readonly id: NodeId; readonly url: string }
  | { readonly type: 'exited'; readonly id: NodeId; readonly how: string; readonly restartInMs: number }
  | { readonly type: 'gave-up'; readonly id: NodeId; readonly reason: string }
  /** It works, but its log file cannot be written. */
  | { readonly type: 'no-log'; readonly id: NodeId; readonly reason: string }
  /** It was removed from the swarm. It is started when it is added again. */
  | { readonly type: 'removed'; readonly id: NodeId }
  /** Its state differs from that of the majority. It is started when an operator has lifted the quarantine. */
  | { readonly type: 'quarantined'; readonly id: NodeId };

export interface SupervisorOptions {
  readonly folder: SwarmFolder;
  readonly ids: readonly NodeId[];
  /** Program and arguments that run instance `id`. */
  command(id: NodeId): readonly string[];
  onEvent(event: SupervisorEvent): void;
  /** From each instance, every ten seconds at least: whether anything needs the swarm. */
  onNeeded?(isNeeded: boolean): void;
  /** Processes that can load their data at the same time. Default: processors of this machine. */
  readonly atOnce?: number;
}

/** Crashes within the window after which an instance is reported and left down. */
const MAX_CRASHES = 5;
const CRASH_WINDOW_MS = 60_000;
const FIRST_PAUSE_MS = 50;
/** Pause before the restart of an instance that was hindered by an outside cause. */
const HINDERED_PAUSE_MS = 5_000;
/** Time for the process of an earlier supervisor to hand its tasks back and end. */
const ORPHAN_TIMEOUT_MS = 15_000;
const LOOK_FOR_ORPHAN_MS = 50;
/** Time for a stopping instance to hand its tasks back. */
const STOP_GRACE_MS = 10_000;
/** Time for all instances to withdraw. One that hangs must not keep the others from handing their tasks back. */
const WITHDRAW_GRACE_MS = 2_500;
/** Time for a halting instance to end the processes of its tasks. */
const HALT_GRACE_MS = 1_000;
/** After this time the other instances start too, as one of them may be needed for a majority. */
const HEAD_START_MS = 5_000;
/** Processes that start at the same time, for each processor: most of what a start takes is waiting for the disk. */
const STARTING_PER_PROCESSOR = 4;
/** A log that takes a processor for longer than the rest of a start. */
const LONG_LOG_BYTES = 8 * 1024 * 1024;
/** Interval of the checks for instances that were added again. */
const LOOK_FOR_RETURN_MS = 500;

/** Errors of a single instance, with which the others can start. */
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
  /** Its report that the disk is nearly full. */
  shortage?: string | undefined;
  /** The last reported hindrance; undefined while it works. */
  hindrance?: string | undefined;
}

/**
 * Keeps one process per instance. A killed one restarts with its identity and data. One that is hindered is started again until
 * it works. One that keeps crashing, or reports that it cannot work, stays down.
 */
export class Supervisor {
  readonly #options: SupervisorOptions;
  readonly #instances: readonly ManagedInstance[];
  #phase: 'starting' | 'running' | 'stopping' = 'starting';
  #lookForReturn: NodeJS.Timeout | undefined;
  #spawnProcess: Spawn | undefined;
  #waiters: (() => void)[] = [];

  constructor(options: SupervisorOptions) {
    this.#options = options;
    this.#instances = options.ids.map((id) => ({ id, state: 'down', isCaughtUp: false, crashes: [] }));
  }

  /**
   * Starts every instance that was not removed, and waits until each is ready, or has said that it cannot work.
   * A majority goes on without those whose data or disk are no good: that is what it is a majority for.
   *
   * @throws SwarmError of the first instance that cannot work otherwise; the others are stopped then.
   */
  async start(): Promise<void> {
    this.#spawnProcess = await loadSpawn();
    await this.#beginInTurn();
    const hasSettled = ({ state }: ManagedInstance): boolean => ['ready', 'down', 'removed'].includes(state);
    await this.#until(() => this.#instances.every(hasSettled));
    // One that has just been ready and says that it ends is no matter of the start any more.
    const failed = this.#instances.flatMap(({ failure, state }) => (state === 'down' && failure) || []);
    const [first] = failed;
    if (first === undefined || this.#canDoWithout(failed)) {
      if (this.#phase === 'starting') this.#phase = 'running';
      this.#tryAgainToEnter();
      return;
    }
    await this.stop();
    throw first;
  }

  /**
   * Who begins, and who comes after them. To come up with a long log takes a processor for a second: where all at once
   * would have to share too few of them, a majority that goes first serves all the sooner.
   */
  #turns(): readonly [first: readonly ManagedInstance[], rest: readonly ManagedInstance[]] {
    const { folder } = this.#options;
    const hasLog = ({ id }: ManagedInstance): boolean => existsSync(folder.wal(id));
    const able = this.#instances.filter((instance) => hasLog(instance) && !isLeftDown(folder, instance.id));
    const first = able.slice(0, majority(this.#instances.length));
    if (first.every(({ id }) => logBytes(folder.wal(id)) < LONG_LOG_BYTES)) return [this.#instances, []];
    if (this.#processors >= this.#instances.length || first.length < majority(this.#instances.length))
      return [this.#instances, []];
    return [first, this.#instances.filter((instance) => !first.includes(instance))];
  }

  async #beginInTurn(): Promise<void> {
    const [first, rest] = this.#turns();
    await this.#beginFewAtATime(first);
    if (rest.length > 0) await this.#headStart(first);
    await this.#beginFewAtATime(rest);
  }

  /** Fifty processes that start at once would keep the processors from those that elect a leader meanwhile. */
  async #beginFewAtATime(instances: readonly ManagedInstance[]): Promise<void> {
    const most = STARTING_PER_PROCESSOR * this.#processors;
    const starting = (): number => this.#instances.filter(({ state }) => state === 'starting').length;
    for (const instance of instances) {
      await this.#until(() => starting() < most || this.#phase === 'stopping');
      if (this.#phase === 'stopping') return;
      this.#begin(instance);
    }
  }

  get #processors(): number {
    return this.#options.atOnce ?? availableParallelism();
  }

  /** Until they serve, or one of them will not. */
  async #headStart(first: readonly ManagedInstance[]): Promise<void> {
    const serve = (): boolean => first.every(({ isCaughtUp }) => isCaughtUp);
    const isHindered = (): boolean => first.some(({ state }) => state !== 'starting' && state !== 'ready');
    await this.#untilAtMost(HEAD_START_MS, () => serve() || isHindered());
  }

  #begin(instance: ManagedInstance): void {
    if (isLeftDown(this.#options.folder, instance.id)) this.#setAside(instance);
    else this.#spawnOnceFree(instance, performance.now() + ORPHAN_TIMEOUT_MS);
  }

  #canDoWithout(failures: readonly SwarmError[]): boolean {
    const ready = this.#instances.filter(({ state }) => state === 'ready').length;
    const isSingle = (failure: SwarmError): boolean =>
      SINGLE_INSTANCE_ERRORS.has(failure.code) || isOfTheSwarm(failure);
    return ready >= majority(this.#instances.length) && failures.every(isSingle);
  }

  /** Restarts instances that could not be admitted before the others were up. */
  #tryAgainToEnter(): void {
    for (const instance of this.#instances) {
      const { failure, state } = instance;
      if (state !== 'down' || failure === undefined || !isOfTheSwarm(failure)) continue;
      instance.failure = undefined;
      this.#tryLater(instance, failure.message);
    }
  }

  /** The report of an instance whose disk is nearly full; undefined without one. */
  get shortage(): string | undefined {
    return this.#instances.find(({ child, shortage }) => child !== undefined && shortage !== undefined)?.shortage;
  }

  /** Stops all instances. First they all hand their tasks back, then they end. Those that take too long are killed. */
  async stop(): Promise<void> {
    this.#phase = 'stopping';
    this.#wake();
    clearInterval(this.#lookForReturn);
    const late = setTimeout(() => void this.halt(), STOP_GRACE_MS);
    for (const instance of this.#instances) {
      clearTimeout(instance.restart);
      if (instance.state === 'ready') instance.child?.order({ type: 'withdraw' });
      else if (instance.state !== 'withdrawn') instance.child?.kill();
    }
    // Otherwise a task that one hands back could be assigned to another, which counts as an attempt.
    await this.#untilAtMost(WITHDRAW_GRACE_MS, () => this.#instances.every(({ state }) => state !== 'ready'));
    for (const { child } of this.#instances) child?.order({ type: 'drain' });
    await this.#until(() => this.#instances.every(({ child, state }) => child === undefined || state === 'drained'));
    for (const { child } of this.#instances) child?.order({ type: 'stop' });
    await this.#until(() => this.#instances.every(({ child }) => child === undefined));
    clearTimeout(late);
  }

  /** Ends all processes at once, including those of running tasks. Acknowledged data is on disk. */
  async halt(): Promise<void> {
    this.#phase = 'stopping';
    this.#wake();
    clearInterval(this.#lookForReturn);
    for (const { child, restart } of this.#instances) {
      clearTimeout(restart);
      child?.order({ type: 'halt' });
    }
    const late = setTimeout(() => {
      for (const { child } of this.#instances) child?.kill();
    }, HALT_GRACE_MS);
    await this.#until(() => this.#instances.every(({ child }) => child === undefined));
    clearTimeout(late);
  }

  /** Waits until the process of an earlier supervisor has left the folder, as two must never use it. */
  #spawnOnceFree(instance: ManagedInstance, deadline: number): void {
    const isTaken = holderOf(this.#options.folder.wal(instance.id)) !== undefined;
    if (!isTaken || performance.now() > deadline) return this.#spawn(instance);
    instance.state = 'waiting';
    instance.restart = setTimeout(() => this.#spawnOnceFree(instance, deadline), LOOK_FOR_ORPHAN_MS);
  }

  #spawn(instance: ManagedInstance): void {
    instance.state = 'starting';
    instance.isCaughtUp = false;
    instance.shortage = undefined;
    const { command, folder, onEvent } = this.#options;
    invariant(this.#spawnProcess !== undefined, '`start` must be called before an instance is spawned');
    instance.child = startChild(command(instance.id), folder.nodeLog(instance.id), {
      spawn: this.#spawnProcess,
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
      return;
    }
    if (message.type === 'caught-up') {
      instance.isCaughtUp = true;
      return this.#wake();
    }
    if (message.type === 'needed') return this.#options.onNeeded?.(message.isNeeded);
    if (message.type === 'no-log') return this.#options.onEvent({ ...message, id: instance.id });
    if (message.type === 'withdrawn' && instance.state !== 'ready') return;
    instance.state = message.type;
    if (message.type === 'ready') instance.hindrance = undefined;
    if (message.type === 'ready') this.#options.onEvent({ type: 'ready', id: instance.id, url: message.url });
    this.#wake();
  }

  #onExit(instance: ManagedInstance, exit: ChildExit): void {
    instance.child = undefined;
    instance.state = 'down';
    if (isLeftDown(this.#options.folder, instance.id)) this.#setAside(instance);
    else if (this.#phase !== 'stopping') this.#afterCrash(instance, exit);
    this.#wake();
  }

  /** Leaves an instance that was removed, or is in quarantine, alone until its folder says otherwise. */
  #setAside(instance: ManagedInstance): void {
    instance.state = 'removed';
    const { folder, onEvent } = this.#options;
    onEvent({ type: isRemoved(folder, instance.id) ? 'removed' : 'quarantined', id: instance.id });
    if (this.#phase === 'stopping') return;
    this.#lookForReturn ??= setInterval(() => this.#takeBack(), LOOK_FOR_RETURN_MS);
  }

  #takeBack(): void {
    const isAway = ({ state }: ManagedInstance): boolean => state === 'removed';
    for (const instance of this.#instances.filter(isAway)) {
      if (!isLeftDown(this.#options.folder, instance.id)) this.#spawn(instance);
    }
    if (this.#instances.some(isAway)) return;
    clearInterval(this.#lookForReturn);
    this.#lookForReturn = undefined;
  }

  #afterCrash(instance: ManagedInstance, exit: ChildExit): void {
    const how = describeExit(exit);
    const reported = instance.failure;
    // If its data were deleted, its disk is in order, and it restarts under another id.
    const isWiped = exit.code === INSTANCE_EXIT.diskFailed && !existsSync(this.#options.folder.wal(instance.id));
    const fate = isWiped ? ({ kind: 'crashed' } as const) : fateOf(exit.code, reported);
    instance.failure = undefined;
    if (fate.kind === 'crashed') return this.#restart(instance, how);
    // During the start of the swarm the operator is told instead.
    if (fate.kind === 'hindered' && this.#phase === 'running') {
      return this.#tryLater(instance, `${how}: ${fate.why}`);
    }
    // The instance's own report says more, if it arrived.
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
    const restartInMs = FIRST_PAUSE_MS * 2 ** (instance.crashes.length - 1);
    this.#spawnIn(instance, restartInMs);
    this.#options.onEvent({ type: 'exited', id: instance.id, how, restartInMs });
  }

  #giveUp(instance: ManagedInstance, reason: string, word?: SwarmError): void {
    instance.failure = word ?? new SwarmError('STOPPED', `instance ${instance.id}: ${reason}`);
    this.#options.onEvent({ type: 'gave-up', id: instance.id, reason: word?.message ?? reason });
  }

  /** Restarts the instance until it works. Reported once, as the log of this process may be on the same full disk. */
  #tryLater(instance: ManagedInstance, how: string): void {
    this.#spawnIn(instance, HINDERED_PAUSE_MS);
    if (instance.hindrance !== how) {
      this.#options.onEvent({ type: 'exited', id: instance.id, how, restartInMs: HINDERED_PAUSE_MS });
    }
    instance.hindrance = how;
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
    const over = new AbortController();
    await Promise.race([delay(ms, undefined, { signal: over.signal }).catch(() => undefined), this.#until(condition)]);
    over.abort();
  }

  #wake(): void {
    const waiters = this.#waiters;
    this.#waiters = [];
    for (const wake of waiters) wake();
  }
}

/** Log and snapshots. */
function logBytes(folder: string): number {
  return readdirSync(folder).reduce((sum, name) => {
    return sum + (statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? 0);
  }, 0);
}
