import { hasCode, messageOf, type Outcome, RETRY_SAFETY, SwarmError } from '#base/errors/errors.ts';
import {
  type Configuration,
  type Entry,
  type EntryKind,
  isJoint,
  isVoter,
  members,
  type SnapshotMeta,
  type Standing,
} from '#base/protocol/state.ts';
import type { Clock } from '#base/time/clock.ts';
import { pause, systemClock } from '#base/time/clock.ts';
import type { ClusterId, LogIndex, Millis, NodeId, Term } from '#base/values/ids.ts';
import type { Applied, NodeListener, PeerStatus, StateMachine } from '../node/port.ts';
import { inBatches, type Proposal, Proposals, refusalOfCommand } from '../node/proposal-queue.ts';
import type { ReplicatedLog } from '../node/replicated-log.ts';
import {
  encodeConfiguration,
  leaveJoint,
  type MembershipChange,
  MembershipError,
  nextConfiguration,
} from '../raft/membership.ts';
import type { SnapshotStore } from '../storage/port.ts';
import { Election } from './election.ts';
import { LogFollower } from './follower.ts';
import type { EtcdGateway } from './gateway.ts';
import type { EtcdNodeStatus } from './port.ts';
import { ReadBarriers } from './reads.ts';
import type { EtcdStore, LogState } from './store.ts';
import { Upkeep } from './upkeep.ts';

export interface EtcdNodeOptions<Result> {
  readonly id: NodeId;
  readonly clusterId: ClusterId;
  readonly gateway: EtcdGateway;
  readonly store: EtcdStore;
  /** The position of `machine`: the latest snapshot, or the empty log. */
  readonly state: LogState;
  readonly machine: StateMachine<Result>;
  readonly listener: NodeListener<Result>;
  /** Unique per start of the process. */
  readonly life: string;
  /** The latest log level of this release. */
  readonly level: number;
  /** When it stands for election, as for a Raft node. */
  readonly rank: number;
  readonly standing: Standing;
  /** Copies of the state on this disk. */
  readonly copies: Pick<SnapshotStore, 'latest' | 'latestBytes' | 'save'>;
  /** The age beyond which the node compacts etcd's history while it leads. Default: no compaction. */
  readonly retentionMs?: Millis | undefined;
  readonly clock?: Clock;
  readonly random?: () => number;
  readonly requestTimeoutMs?: Millis;
  readonly leaseSeconds?: number;
  readonly snapshotEveryEntries?: number;
  /** Called once, after the node has stopped. */
  close?(): Promise<void>;
}

const REQUEST_TIMEOUT_MS: Millis = 10_000;
const RETRY_MS: Millis = 100;
const RESIGN_TIMEOUT_MS: Millis = 1_000;

/** How long a member waits before it stands for election. The last resort waits for the others. */
const WAIT_PER_RANK_MS: Millis = 20;
const LAST_RESORT_MS: Millis = 1_000;
const LEARNER_MS: Millis = 2_000;

const REPLACED = 'a snapshot replaced the log entries that may contain the command';

/**
 * A member of a swarm whose log is in etcd. Commands of one turn are written as one value, one value at a time, so that
 * those of a member keep their order. A command completes when this member has applied it.
 */
export class EtcdNode<Result> implements ReplicatedLog<Result> {
  readonly id: NodeId;
  readonly #options: EtcdNodeOptions<Result>;
  readonly #clock: Clock;
  readonly #election: Election;
  readonly #log: LogFollower<Result>;
  readonly #proposals = new Proposals<Result>(1);
  readonly #reads: ReadBarriers;
  /** Values that may be in the log and were not seen there yet, each with its batch of proposals. */
  readonly #sent = new Map<string, number>();
  #values = 0;
  #restorations = 0;
  #isSending = false;
  #timer: { readonly at: Millis; readonly cancel: () => void } | undefined;
  #copying: Promise<void> = Promise.resolve();
  #reportedRole = '';
  #begunTerm = 0;
  readonly #upkeep: Upkeep;
  #lastError: SwarmError | undefined;
  #diskFullError: SwarmError | undefined;
  #isStopped = false;
  #closing: Promise<void> | undefined;

  constructor(options: EtcdNodeOptions<Result>) {
    const { clock = systemClock, id, life, level, random = Math.random } = options;
    this.id = id;
    this.#options = options;
    this.#clock = clock;
    const shared = { ...options, clock, random, onTrouble: (error: unknown) => this.#onError(error) };
    this.#election = new Election({
      ...shared,
      presence: () => ({ life, level, waitMs: this.#waitMs }),
      onChanged: () => this.#onElectionChanged(),
      onReplaced: () => {
        const message = `another process is running as ${id}, probably from a copy of its data directory; remove one of them`;
        this.#fail(new SwarmError('DATA_LOCKED', message));
      },
    });
    this.#log = new LogFollower({
      ...shared,
      election: this.#election,
      onValue: ({ name }, first, term) => {
        const batch = this.#sent.get(name);
        if (batch !== undefined) this.#proposals.place(this.#proposals.takeForwarded(batch), first, term);
        this.#sent.delete(name);
      },
      onApplied: (entry, result) => this.#proposals.onApplied(entry, result),
      onAdvanced: () => this.#reads.serve(),
      onRestored: () => this.#onRestored(),
    });
    this.#reads = new ReadBarriers({
      ...shared,
      retryMs: RETRY_MS,
      applied: () => this.#log.state,
      run: (work) => this.#run(work),
    });
    this.#upkeep = new Upkeep(shared);
    this.#run(() => this.#log.follow());
    this.#run(() => this.#log.check());
    this.#run(() => this.#election.attend());
  }

  propose(command: Uint8Array, done: (outcome: Outcome<Applied<Result>>) => void): void {
    const refusal = this.#stoppedError ?? refusalOfCommand(command, this.#proposals);
    if (refusal !== undefined) return done({ ok: false, error: refusal });
    this.#proposals.add(command, this.#deadline(), (outcome) => done(this.#withEtcdCause(outcome)));
    this.#arm();
    if (this.#isSending) return;
    this.#isSending = true;
    this.#clock.defer(() => this.#run(() => this.#sendAll()));
  }

  readBarrier(done: (outcome: Outcome<LogIndex>) => void): void {
    const error = this.#stoppedError;
    if (error !== undefined) return done({ ok: false, error });
    this.#reads.add(done, this.#deadline());
    this.#arm();
  }

  changeMembership(changes: readonly MembershipChange[], done: (outcome: Outcome<Configuration>) => void): void {
    const { isLeading, leader } = this.#election;
    if (leader === undefined || !isLeading) return done({ ok: false, error: this.#notLeader() });
    const joint = nextConfiguration(this.#log.state.configuration, changes);
    // No majority of members decides anything here, so there is no joint phase to go through.
    const next = !(joint instanceof MembershipError) && isJoint(joint) ? leaveJoint(joint) : joint;
    if (next instanceof MembershipError) {
      return done({ ok: false, error: new SwarmError(next.code, next.message) });
    }
    this.#run(async () => {
      const error = await this.#record('config', encodeConfiguration(next), leader.term);
      done(error === undefined ? { ok: true, value: next } : { ok: false, error });
    });
  }

  /** Writes a copy of the state to the disk of this member. Snapshots that replace the log are in etcd. */
  snapshot(done: (outcome: Outcome<SnapshotMeta>) => void): void {
    this.#copying = this.#copying.then(() => new Promise((resolve) => this.#copy(done, resolve)));
  }

  transfer(target: NodeId | undefined, done: (outcome: Outcome<NodeId>) => void): void {
    if (!this.#election.isLeading) return done({ ok: false, error: this.#notLeader() });
    const fail = (why: string): void => done({ ok: false, error: new SwarmError('TRANSFER_FAILED', why) });
    const next = target ?? this.#election.successor?.id;
    if (next === undefined) return fail('no other connected member is eligible to become leader');
    this.#election.transfer(next).then(
      (isDone) => (isDone ? done({ ok: true, value: next }) : fail(`${next} is not connected to etcd`)),
      (error: unknown) => fail(messageOf(error)),
    );
  }

  shiftRank(): void {
    // The members do not vote, so ranks have no effect.
  }

  status(): EtcdNodeStatus {
    const { clusterId, copies } = this.#options;
    const { firstIndex, snapshotIndex, state } = this.#log;
    const { configuration, index, term } = state;
    const { contactMs, isLeading, leader } = this.#election;
    const follower = isVoter(configuration, this.id) ? 'follower' : 'learner';
    return {
      id: this.id,
      clusterId,
      configuration,
      firstIndex,
      snapshotIndex,
      commitIndex: index,
      appliedIndex: index,
      lastIndex: index,
      role: isLeading ? 'leader' : follower,
      term: Math.max(leader?.term ?? 0, term) as Term,
      leaderId: leader?.id,
      leaderContactMs: isLeading ? undefined : contactMs,
      electionsWon: this.#begunTerm === 0 ? 0 : 1,
      snapshotBytes: copies.latestBytes,
      writeMs: undefined,
      peers: isLeading ? members(configuration).flatMap((id) => (id === this.id ? [] : this.#peer(id))) : [],
      repairing: undefined,
      ...(isLeading && { etcd: this.#upkeep.report }),
    };
  }

  committed(from: LogIndex, limit: number): readonly Entry[] {
    return this.#log.entries(from, limit);
  }

  stop(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    this.#abandon();
    // If etcd is unreachable, the lease expires instead.
    await this.#election.resign(RESIGN_TIMEOUT_MS).catch(() => undefined);
    this.#options.gateway.close();
    await this.#copying;
    await this.#options.close?.();
  }

  #abandon(): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#timer?.cancel();
    this.#log.stop();
    this.#upkeep.stop();
    const error = new SwarmError('STOPPED', `node ${this.id} has stopped`);
    this.#proposals.stop(error.message);
    this.#reads.failAll(error);
  }

  /** Stops the node after an unrecoverable error. */
  #fail(error: Error): void {
    if (this.#isStopped) return;
    this.#abandon();
    this.#options.listener.onStopped?.(error);
  }

  #run(work: () => Promise<void>): void {
    work().catch((error: unknown) => this.#fail(error instanceof Error ? error : new Error(String(error))));
  }

  get #stoppedError(): SwarmError | undefined {
    return this.#isStopped ? new SwarmError('STOPPED', `node ${this.id} has stopped`) : undefined;
  }

  #notLeader(): SwarmError {
    const leaderId = this.#election.leader?.id;
    const advice = leaderId === undefined ? 'try again shortly' : `send the request to ${leaderId}`;
    return new SwarmError('NOT_LEADER', `${this.id} is not the leader; ${advice}`, {
      leaderId,
    });
  }

  #peer(id: NodeId): PeerStatus {
    const silentMs = this.#election.silentMs(id);
    const { index } = this.#log.state;
    return {
      id,
      matchIndex: index,
      mode: silentMs === 0 ? 'replicate' : 'probe',
      lag: 0,
      inFlight: 0,
      lastContactMs: silentMs,
      beat: 1,
      silentMs,
      aliveMs: silentMs,
      roundTripMs: undefined,
      standing: undefined,
    };
  }

  /** Null: it does not stand for election. */
  get #waitMs(): Millis | null {
    const { rank, standing } = this.#options;
    if (standing === 'never') return null;
    const isLate = standing === 'last-resort' ? LAST_RESORT_MS : 0;
    return rank * WAIT_PER_RANK_MS + isLate + (isVoter(this.#log.state.configuration, this.id) ? 0 : LEARNER_MS);
  }

  #onElectionChanged(): void {
    const { isLeading, leader } = this.#election;
    if (this.#isStopped) return;
    if (isLeading && leader !== undefined) this.#lead(leader.term);
    else this.#upkeep.stop();
    const role = `${isLeading} ${leader?.id} ${leader?.term}`;
    if (role === this.#reportedRole) return;
    this.#reportedRole = role;
    this.#options.listener.onRoleChanged?.(this.status());
  }

  #lead(term: Term): void {
    this.#run(() => this.#upkeep.run());
    if (term !== this.#begunTerm) {
      this.#begunTerm = term;
      this.#run(() => this.#beginTerm(term));
    }
    // A member that should not lead hands over as soon as there is a better one.
    const { successor } = this.#election;
    if (successor === undefined || successor.waitMs + LAST_RESORT_MS / 2 >= (this.#waitMs ?? Infinity)) return;
    this.#election.transfer(successor.id).catch((error) => this.#onError(error));
  }

  async #beginTerm(term: Term): Promise<void> {
    const error = await this.#record('noop', Buffer.from(String(term)), term);
    if (error !== undefined && this.#election.leader?.term === term) this.#begunTerm = 0;
  }

  /** Writes an entry of the leader itself, and resolves when it is applied here, or with the error. */
  async #record(kind: EntryKind, data: Uint8Array, term: Term): Promise<SwarmError | undefined> {
    const name = this.#nextName();
    const deadline = this.#deadline();
    const restorations = this.#restorations;
    const isApplied = (): boolean => !this.#sent.has(name);
    this.#sent.set(name, 0);
    while (!isApplied()) {
      const { segment } = this.#log;
      try {
        const appended = await this.#options.store.append({ name, records: [[kind, data]] }, { segment, term });
        if (appended === 'refused' && !isApplied()) {
          this.#sent.delete(name);
          return this.#notLeader();
        }
        await this.#log.until(() => isApplied() || this.#log.segment > segment);
      } catch (error) {
        if (!(error instanceof SwarmError)) throw error;
        this.#onError(error);
        if (this.#clock.now() > deadline) return new SwarmError('OUTCOME_UNKNOWN', error.message);
        await pause(this.#clock, RETRY_MS);
      }
      if (this.#isStopped) return this.#stoppedError;
    }
    if (restorations !== this.#restorations) return new SwarmError('OUTCOME_UNKNOWN', REPLACED);
    return undefined;
  }

  /** Unique among all values of the swarm; identifies the writer. */
  #nextName(): string {
    this.#values += 1;
    return `${this.id}.${this.#options.life.slice(0, 8)}.${this.#values}`;
  }

  async #sendAll(): Promise<void> {
    while (this.#proposals.hasWaiting && !this.#isStopped) {
      for (const batch of inBatches(this.#proposals.takeWaiting())) await this.#send(batch);
    }
    this.#isSending = false;
  }

  /** Writes a batch once, however often it has to be sent. Returns when it is in the log, or when no caller waits for it. */
  async #send(batch: readonly Proposal<Result>[]): Promise<void> {
    const name = this.#nextName();
    const records = batch.map(({ command }) => ['command', command] as const);
    this.#sent.set(name, this.#proposals.forward(this.id, batch));
    const isOpen = (): boolean => this.#sent.has(name) && batch.some(({ stage }) => stage !== 'settled');
    let mayBeWritten = false;
    while (isOpen()) {
      const { segment } = this.#log;
      try {
        const appended = await this.#options.store.append({ name, records }, { segment });
        this.#setDiskFull(undefined);
        if (appended === 'written') return;
        // Everything in the ended segment is applied then. If this is not, it never will be.
        await this.#log.until(() => this.#log.segment > segment || !isOpen());
      } catch (error) {
        if (!(error instanceof SwarmError)) throw error;
        mayBeWritten ||= RETRY_SAFETY[error.code] === 'if-idempotent';
        if (!mayBeWritten) return this.#requeueOrFail(name, error);
        this.#onError(error);
        await pause(this.#clock, RETRY_MS);
      }
    }
  }

  /** Handles a batch that was not written: retries it later, or fails it if etcd rejects it. */
  async #requeueOrFail(name: string, error: SwarmError): Promise<void> {
    const proposals = this.#proposals.takeForwarded(this.#sent.get(name) ?? 0);
    this.#sent.delete(name);
    if (hasCode(error, 'DISK_FULL', 'PROPOSAL_TOO_LARGE')) {
      this.#proposals.fail(proposals, error.code, error.message);
      if (error.code === 'DISK_FULL') this.#setDiskFull(error);
      return;
    }
    this.#proposals.putBack(proposals);
    this.#onError(error);
    await pause(this.#clock, RETRY_MS);
  }

  #onRestored(): void {
    this.#restorations += 1;
    for (const batch of this.#sent.values()) {
      this.#proposals.fail(this.#proposals.takeForwarded(batch), 'OUTCOME_UNKNOWN', REPLACED);
    }
    this.#sent.clear();
  }

  #deadline(): Millis {
    return this.#clock.now() + (this.#options.requestTimeoutMs ?? REQUEST_TIMEOUT_MS);
  }

  /** Sets the timer of the oldest request. */
  #arm(): void {
    const at = Math.min(this.#proposals.deadline(), this.#reads.deadline);
    if (this.#isStopped || this.#timer !== undefined || at === Number.POSITIVE_INFINITY) return;
    const expire = (): void => {
      this.#timer = undefined;
      const now = this.#clock.now();
      this.#proposals.expire(now, { hasLeader: false });
      const error = new SwarmError('NO_QUORUM', 'the read timed out');
      for (const { done } of this.#reads.takeExpired(now)) done(this.#withEtcdCause({ ok: false, error }));
      this.#log.wake();
      this.#arm();
    };
    this.#timer = { at, cancel: this.#clock.setTimer(at, expire) };
  }

  /** Reports etcd as the cause: advice about a quorum of instances does not apply to this engine. */
  #withEtcdCause<T>(outcome: Outcome<T>): Outcome<T> {
    if (outcome.ok || !hasCode(outcome.error, 'NO_QUORUM', 'OUTCOME_UNKNOWN')) return outcome;
    const why = this.#lastError?.message ?? `request to ${this.#options.gateway.place} timed out`;
    const { code } = outcome.error;
    const what = code === 'NO_QUORUM' ? 'the log is unavailable' : 'the command may or may not have been written';
    return { ok: false, error: new SwarmError(code, `${what}: ${why}`) };
  }

  /** Reports an error unless it repeats the previous one. Undefined clears it: etcd is responding again. */
  #onError(error: unknown): void {
    if (error === undefined) {
      this.#lastError = undefined;
      return;
    }
    if (!(error instanceof SwarmError)) return this.#fail(error instanceof Error ? error : new Error(String(error)));
    if (error.code === 'DISK_FULL') this.#setDiskFull(error);
    const isNew = this.#lastError?.message !== error.message;
    this.#lastError = error;
    if (isNew && !this.#isStopped) this.#options.listener.onTrouble?.(error);
  }

  #setDiskFull(error: SwarmError | undefined): void {
    if (this.#diskFullError?.message === error?.message) return;
    this.#diskFullError = error;
    this.#options.listener.onRoomChanged?.(error);
  }

  #copy(done: (outcome: Outcome<SnapshotMeta>) => void, next: () => void): void {
    const { copies, machine } = this.#options;
    const { configuration, index, term } = this.#log.state;
    const answer = (outcome: Outcome<SnapshotMeta>): void => {
      done(outcome);
      next();
    };
    const error = this.#stoppedError ?? (index === 0 ? new SwarmError('NOT_READY', 'the log is empty') : undefined);
    if (error !== undefined) return answer({ ok: false, error });
    if (copies.latest?.index === index) return answer({ ok: true, value: copies.latest });
    const meta = { index, term, configuration };
    copies.save(meta, machine.capture(index), (saved) => answer(saved.ok ? { ok: true, value: meta } : saved));
  }
}
