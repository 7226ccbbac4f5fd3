import { InvariantError, invariant, type Outcome, SwarmError } from '#base/errors/errors.ts';
import { MAX_WAITING_READS, SNAPSHOT_EVERY_BYTES, SNAPSHOT_EVERY_ENTRIES } from '#base/limits/log.ts';
import type { Message } from '#base/protocol/message.ts';
import type { Configuration, Entry, SnapshotMeta } from '#base/protocol/state.ts';
import type { Clock } from '#base/time/clock.ts';
import type { ClusterId, LogIndex, Millis, NodeId } from '#base/values/ids.ts';
import type { RaftConfig } from '../raft/config.ts';
import type { Core } from '../raft/core.ts';
import type { Effects, Event, ReadTrust } from '../raft/effects.ts';
import type { MembershipChange } from '../raft/membership.ts';
import { createRaft, type Raft } from '../raft/raft.ts';
import { createRandom } from '../raft/random.ts';
import type { LogStorage } from '../storage/port.ts';
import type { Transport } from '../transport/port.ts';
import { LeadershipTransfer } from './leadership-transfer.ts';
import { MembershipWatch } from './membership.ts';
import { Outbox } from './outbox.ts';
import { PhaseTimer } from './phases.ts';
import type { Applied, NodeListener, NodeStatus, StateMachine } from './port.ts';
import { busy, ProposalQueue, refusalOfCommand } from './proposal-queue.ts';
import { ReadBarriers } from './reads.ts';
import type { ReplicatedLog } from './replicated-log.ts';
import { Snapshots } from './snapshots.ts';
import { AppliedState } from './state-machine.ts';
import { leaderOf, roleChanged, roleView, statusOf } from './status.ts';

interface NodeOptions<Result> {
  readonly id: NodeId;
  readonly clusterId: ClusterId;
  /** Used until the snapshot or the log holds a configuration. */
  readonly bootstrap: Configuration;
  readonly config: RaftConfig;
  /** Seeds election timeouts and request numbers. Must differ for each process and node. */
  readonly seed: number;
  /** Timeout of proposals and reads. */
  readonly requestTimeoutMs?: Millis;
  /** How much is applied between two snapshots. Defaults: see `limits`. */
  readonly snapshotEveryBytes?: number;
  readonly snapshotEveryEntries?: number;
  /** Entries applied in one turn of the event loop. Default: see `limits`. */
  readonly maxAppliedAtOnce?: number;
  readonly storage: LogStorage;
  readonly transport: Transport;
  readonly clock: Clock;
  /** Already restored from the recovered snapshot, if there is one. */
  readonly machine: StateMachine<Result>;
  readonly listener: NodeListener<Result>;
}

const DEFAULT_REQUEST_TIMEOUT_MS = 10_000;

/** Starts a node as a follower, with its links open and its log loaded. */
export function createNode<Result>(options: NodeOptions<Result>): Node<Result> {
  return new Node(options);
}

/**
 * The node's event loop. Each input is one `step` of the core, whose effects are carried out in a fixed order: write
 * and send in parallel, apply, answer. Commands and reads of one event loop turn are batched at its end, and each
 * peer gets one frame.
 *
 * Steps never nest: calls from callbacks during a step wait for the next turn. A nested step would apply later
 * entries before the current ones.
 *
 * Callbacks are called exactly once; when the node stops, all pending ones get an error.
 */
class Node<Result> implements ReplicatedLog<Result> {
  readonly id: NodeId;
  readonly phases: PhaseTimer;
  readonly #options: NodeOptions<Result>;
  readonly #raft: Raft;
  readonly #outbox: Outbox;
  readonly #proposals: ProposalQueue<Result>;
  readonly #reads: ReadBarriers;
  readonly #transfer: LeadershipTransfer;
  readonly #membership: MembershipWatch;
  readonly #snapshots: Snapshots;
  readonly #requestTimeoutMs: Millis;
  readonly #timedRequests: readonly { deadline(): Millis; expire(now: Millis): void }[];
  readonly #state: AppliedState<Result>;
  #isStepping = false;
  /** Inputs that arrived during a step, in order. */
  readonly #postponed: (() => void)[] = [];
  #electionsWon = 0;
  #sleptMs: Millis;
  /** `ending`: its messages are sent at the end, so they need no other turn. */
  #turn: 'none' | 'scheduled' | 'ending' = 'none';
  /** The deadline of the requests that the next turn submits; undefined until the first request. */
  #turnDeadline: Millis | undefined;
  #stopped = false;
  #closing: Promise<void> | undefined;
  #timer: { readonly at: Millis; readonly cancel: () => void } | undefined;

  constructor(options: NodeOptions<Result>) {
    this.id = options.id;
    this.#options = options;
    this.#sleptMs = options.clock.sleptMs?.() ?? 0;
    this.#requestTimeoutMs = options.requestTimeoutMs ?? DEFAULT_REQUEST_TIMEOUT_MS;
    const random = createRandom(options.seed);
    // Batch and read numbers must not repeat those of an earlier process.
    const firstNumber = Math.floor(random() * 2 ** 32) * 2 ** 20;
    this.#reads = new ReadBarriers(firstNumber);
    this.#raft = createRaft({
      id: options.id,
      config: options.config,
      random,
      now: options.clock.now(),
      ...options.storage.recovered,
      bootstrap: options.bootstrap,
    });
    const { core } = this.#raft;
    this.phases = new PhaseTimer(core, options.clock);
    this.#state = new AppliedState({
      machine: options.machine,
      index: core.snapshot?.index,
      maxAtOnce: options.maxAppliedAtOnce,
      onApplied: (entry, result) => this.#onApplied(entry, result),
    });
    this.#outbox = new Outbox(options.transport, () => options.clock.now());
    this.#proposals = new ProposalQueue({
      retryAfterMs: options.config.heartbeatIntervalMs,
      core,
      firstBatch: firstNumber,
      now: () => options.clock.now(),
      send: (message) => {
        this.#outbox.add([message]);
        if (message.type === 'proposal-forward') this.#step({ type: 'forwarded' });
      },
      append: (commands) =>
        options.storage.shortage === undefined
          ? this.#step({ type: 'propose', commands })?.proposal
          : { kind: 'refused', code: 'DISK_FULL' },
    });
    this.#snapshots = new Snapshots({
      core,
      store: options.storage.snapshots,
      state: this.#state,
      restore: () => options.machine.restore(),
      everyBytes: options.snapshotEveryBytes ?? SNAPSHOT_EVERY_BYTES,
      everyEntries: options.snapshotEveryEntries ?? SNAPSHOT_EVERY_ENTRIES,
      send: (message) => {
        this.#outbox.add([message]);
        this.#scheduleTurn();
      },
      step: (event) => this.#step(event),
      onTrouble: (error) => options.listener.onTrouble?.(error),
    });
    this.#transfer = new LeadershipTransfer({ core, clock: options.clock, step: (event) => this.#step(event) });
    this.#membership = new MembershipWatch({
      core,
      onPeers: (peers) => {
        // A removed peer must still receive the message that tells it so.
        this.#outbox.releaseNotices();
        this.#outbox.flush();
        options.transport.setPeers(peers);
      },
      onRemoved: () => options.listener.onRemoved?.(),
    });
    this.#timedRequests = [
      this.#proposals,
      this.#reads,
      this.#transfer,
      this.#membership,
      this.#snapshots.sender,
      this.#outbox,
    ];
    options.storage.start({
      onDurable: (sequence) => this.#accept(() => this.#onDurable(sequence)),
      onFailed: (error) => this.#fail(error),
      onRoomChanged: (shortage) => options.listener.onRoomChanged?.(shortage),
    });
    options.transport.start({
      onMessages: (_from, messages) => this.#accept(() => this.#onMessages(messages)),
      onLinkOpened: (peer) => this.#accept(() => this.#onLinkOpened(peer)),
      onLinkClosed: (peer) => this.#accept(() => this.#onLinkClosed(peer)),
      onUnknownPeer: (peer) => !this.#stopped && this.#membership.admitUnknownPeer(peer, options.clock.now()),
    });
    this.#membership.update();
    this.#step({ type: 'tick' });
  }

  propose(command: Uint8Array, done: (outcome: Outcome<Applied<Result>>) => void): void {
    const refusal = this.#stopped
      ? stoppedError(this.id)
      : (this.#options.storage.shortage ?? refusalOfCommand(command, this.#proposals.pending));
    if (refusal !== undefined) return done({ ok: false, error: refusal });
    if (this.phases.isUsed) this.phases.onProposed();
    this.#proposals.pending.add(command, this.#requestDeadline(), done);
    this.#scheduleTurn();
  }

  readBarrier(done: (outcome: Outcome<LogIndex>) => void, trust: ReadTrust = 'quorum'): void {
    const { size } = this.#reads;
    if (this.#stopped) return done({ ok: false, error: stoppedError(this.id) });
    if (size >= MAX_WAITING_READS) return done({ ok: false, error: busy(`${size} reads are pending`) });
    this.#reads.add({ done, deadline: this.#requestDeadline(), trust });
    this.#scheduleTurn();
  }

  changeMembership(changes: readonly MembershipChange[], done: (outcome: Outcome<Configuration>) => void): void {
    this.#accept(() => {
      const reply = this.#step({ type: 'change-membership', changes })?.membership;
      if (reply === undefined) done({ ok: false, error: stoppedError(this.id) });
      else this.#membership.begin(reply, this.#requestDeadline(), done);
      // A cluster of one node has committed the change already.
      this.#membership.update();
      this.#arm();
    });
  }

  snapshot(done: (outcome: Outcome<SnapshotMeta>) => void): void {
    this.#accept(() => {
      if (this.#stopped) done({ ok: false, error: stoppedError(this.id) });
      else this.#snapshots.taker.take(done);
    });
  }

  transfer(target: NodeId | undefined, done: (outcome: Outcome<NodeId>) => void): void {
    this.#accept(() => {
      if (this.#stopped) done({ ok: false, error: stoppedError(this.id) });
      else this.#transfer.request(target, done);
    });
  }

  shiftRank(shift: number): void {
    this.#accept(() => void this.#step({ type: 'shift-rank', shift }));
  }

  status(): NodeStatus {
    return {
      ...statusOf(this.#raft.core, this.#options.clock.now()),
      clusterId: this.#options.clusterId,
      appliedIndex: this.#state.index,
      electionsWon: this.#electionsWon,
      snapshotBytes: this.#options.storage.snapshots.latestBytes,
    };
  }

  /** The core's state, for tests. */
  inspect(): Readonly<Core> {
    return this.#raft.core;
  }

  committed(from: LogIndex, limit: number): readonly Entry[] {
    const { log } = this.#raft.core;
    const first = Math.max(from, log.firstIndex) as LogIndex;
    return log.range(first, Math.min(log.commitIndex, first + limit - 1) as LogIndex);
  }

  stop(manner: 'hand-over' | 'at-once'): Promise<void> {
    if (manner === 'at-once') this.abandon();
    this.#closing ??= this.#close();
    return this.#closing;
  }

  /** Also needed after a failure: a node that stopped by itself still holds its links and its folder. */
  async #close(): Promise<void> {
    if (!this.#stopped && this.#transfer.isPossible()) {
      // Stops in any case, whether or not another node took over.
      await new Promise<void>((resolve) => this.#accept(() => this.#transfer.transferAway(() => resolve())));
    }
    this.abandon();
    try {
      await this.#options.transport.close();
    } finally {
      await this.#options.storage.close();
    }
  }

  /** Stops without notice, as in a crash. Pending callbacks get `STOPPED`. */
  abandon(): void {
    if (this.#stopped) return;
    this.#stopped = true;
    this.#timer?.cancel();
    this.#state.stop();
    const error = stoppedError(this.id);
    // The node has stopped, so each of them reports that to its caller.
    for (const input of this.#postponed.splice(0)) input();
    this.#proposals.stop(error.message);
    this.#reads.failAll(error);
    this.#transfer.fail(error);
    this.#membership.fail(error);
    this.#snapshots.stop(error);
  }

  /** The same for all requests of a turn, since reading the clock for each takes longer than adding it. */
  #requestDeadline(): Millis {
    this.#turnDeadline ??= Math.ceil(this.#options.clock.now() + this.#requestTimeoutMs);
    return this.#turnDeadline;
  }

  /** Processes an input now, or with the next turn if a step is in progress. Keeps their order. */
  #accept(input: () => void): void {
    if (!this.#isStepping && this.#postponed.length === 0) return input();
    this.#postponed.push(input);
    this.#scheduleTurn();
  }

  #onMessages(messages: readonly Message[]): void {
    for (const message of messages) {
      if (this.#proposals.onMessage(message)) continue;
      this.#step({ type: 'message', message });
      this.#snapshots.onMessage(message);
    }
    this.#scheduleTurn();
  }

  #onLinkOpened(peer: NodeId): void {
    this.#step({ type: 'link-opened', peer });
    // Commands may be waiting for a link to the leader.
    this.#scheduleTurn();
  }

  #onLinkClosed(peer: NodeId): void {
    this.#proposals.onLinkClosed(peer);
    this.#snapshots.sender.onLinkClosed(peer);
    this.#step({ type: 'link-closed', peer });
  }

  #onDurable(sequence: number): void {
    this.#outbox.release(sequence);
    this.#step({ type: 'durable', sequence });
  }

  /** Processes one event and returns its effects, for callers that need the reply. */
  #step(event: Event): Effects | undefined {
    if (this.#stopped) return undefined;
    invariant(!this.#isStepping, 'steps must not be nested');
    const before = roleView(this.#raft.core);
    this.#isStepping = true;
    try {
      const now = this.#options.clock.now();
      this.#noteSleep(now);
      const effects = this.#raft.step(event, now);
      if (this.phases.isUsed) this.phases.onStepped();
      this.#carryOut(effects);
      if (this.phases.isUsed) this.phases.onApplied(this.#state.index);
      this.#membership.update();
      if (roleChanged(before, this.#raft.core)) this.#onRoleChanged();
      this.#arm();
      if (this.#outbox.hasReady && this.#turn === 'none') this.#scheduleTurn();
      return effects;
    } catch (error) {
      // The effects may be incomplete, so the node cannot continue after any error.
      this.#fail(error instanceof Error ? error : new Error(String(error)));
      if (!(error instanceof InvariantError || error instanceof SwarmError)) throw error;
      return undefined;
    } finally {
      this.#isStepping = false;
    }
  }

  #noteSleep(now: Millis): void {
    const sleptMs = this.#options.clock.sleptMs?.() ?? 0;
    if (sleptMs === this.#sleptMs) return;
    this.#sleptMs = sleptMs;
    this.#carryOut(this.#raft.step({ type: 'slept' }, now));
  }

  #carryOut(effects: Effects): void {
    const { durability } = this.#raft.core;
    if (effects.restored !== undefined) this.#restore(effects.restored);
    if (effects.write !== undefined) this.#options.storage.write(effects.write);
    this.#outbox.add(effects.messages);
    if (durability.completed === durability.issued) this.#outbox.add(effects.messagesOnceDurable);
    else this.#outbox.hold(effects.messagesOnceDurable, durability.issued);
    this.#state.add(effects.committed);
    if (this.#state.isBehind || effects.restored !== undefined) this.#applyPart();
    const retryAt = this.#options.clock.now() + this.#options.config.heartbeatIntervalMs;
    for (const reply of effects.reads) this.#reads.onReply(reply, this.#state.index, retryAt);
    if (effects.compactTo !== undefined) this.#options.storage.compact(effects.compactTo);
    for (const peer of effects.snapshotsTo) this.#snapshots.sender.begin(peer);
    if (effects.transfer !== undefined) this.#transfer.onReply(effects.transfer);
  }

  #applyPart(): void {
    this.#state.applyPart();
    this.#reads.onApplied(this.#state.index);
    if (this.#state.isBehind) this.#scheduleTurn();
  }

  #onApplied(entry: Entry, result: Result | undefined): void {
    this.#snapshots.taker.onApplied(entry);
    this.#proposals.pending.onApplied(entry, result);
    this.#options.listener.onApplied?.(entry, result);
  }

  #restore({ index }: SnapshotMeta): void {
    this.#snapshots.finishRestoration(index);
    this.#proposals.pending.onRestored(index);
    this.#options.listener.onRestored?.(index);
  }

  #onRoleChanged(): void {
    const { core } = this.#raft;
    const leaderId = leaderOf(core);
    if (core.role.kind === 'leader') this.#electionsWon += 1;
    else {
      this.#snapshots.sender.endAll();
      this.#membership.onLeadershipLost();
    }
    this.#proposals.onLeaderChanged(leaderId);
    this.#transfer.onLeader(leaderId);
    this.#options.listener.onRoleChanged?.(this.status());
    if (leaderId !== undefined) {
      this.#reads.retryNow();
      this.#scheduleTurn();
    }
  }

  #scheduleTurn(): void {
    if (this.#turn === 'scheduled' || this.#stopped) return;
    this.#turn = 'scheduled';
    this.#options.clock.defer(() => this.#endTurn());
  }

  /** Submits everything that was gathered during the turn. */
  #endTurn(): void {
    this.#turn = 'ending';
    this.#turnDeadline = undefined;
    // Only those present now: inputs that they postpone wait for the turn after this one.
    for (let left = this.#postponed.length; left > 0; left--) this.#postponed.shift()?.();
    if (this.#state.isBehind) this.#step({ type: 'tick' });
    if (this.#stopped) return;
    const now = this.#options.clock.now();
    this.#proposals.submit(now);
    const attempts = this.#reads.begin(now, now + 3 * this.#options.config.heartbeatIntervalMs);
    for (const attempt of attempts) this.#step({ type: 'read', ...attempt });
    if (this.#stopped) return;
    this.#snapshots.taker.takeIfDue();
    this.#outbox.flush();
    if (this.#turn === 'ending') this.#turn = 'none';
    this.#arm();
  }

  #arm(): void {
    if (this.#stopped) return;
    let at = this.#raft.deadline();
    for (const waiting of this.#timedRequests) at = Math.min(at, waiting.deadline());
    // An early timer finds nothing due and is set again, which costs less than moving it with each message.
    if (at === Number.POSITIVE_INFINITY || (this.#timer !== undefined && this.#timer.at <= at)) return;
    this.#timer?.cancel();
    this.#timer = { at, cancel: this.#options.clock.setTimer(at, () => this.#onTimer()) };
  }

  #onTimer(): void {
    if (this.#stopped) return;
    this.#timer = undefined;
    const now = this.#options.clock.now();
    for (const waiting of this.#timedRequests) waiting.expire(now);
    this.#step({ type: 'tick' });
    this.#scheduleTurn();
  }

  #fail(error: Error): void {
    if (this.#stopped) return;
    this.abandon();
    this.#options.listener.onStopped?.(error);
  }
}

export type { Node };

function stoppedError(id: NodeId): SwarmError {
  return new SwarmError('STOPPED', `node ${id} has stopped`);
}
