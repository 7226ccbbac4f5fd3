import { type ErrorCode, type Outcome, SwarmError } from '#base/errors/errors.ts';
import {
  BUSY_RETRY_AFTER_MS,
  MAX_APPEND_BYTES,
  MAX_COMMAND_BYTES,
  MAX_PENDING_PROPOSAL_BYTES,
  MAX_PENDING_PROPOSALS,
} from '#base/limits/log.ts';
import type { Message, ProposalForward, ProposalReceipt, ProposalRefusal } from '#base/protocol/message.ts';
import type { Entry } from '#base/protocol/state.ts';
import type { LogIndex, Millis, NodeId, Term } from '#base/values/ids.ts';
import { type Core, envelope } from '../raft/core.ts';
import type { ProposalReply } from '../raft/effects.ts';
import type { Applied } from './port.ts';
import { leaderOf } from './status.ts';

interface ProposalQueueOptions {
  /** Pause before commands that the leader could not take are sent again. */
  readonly retryAfterMs: Millis;
  readonly core: Core;
  /** See `Proposals`. */
  readonly firstBatch: number;
  now(): Millis;
  send(message: Message): void;
  append(commands: readonly Uint8Array[]): ProposalReply | undefined;
}

/** Passes commands to the leader: appends them to its own log if this node leads, or forwards them in batches. */
export class ProposalQueue<Result> {
  readonly #options: ProposalQueueOptions;
  readonly pending: Proposals<Result>;
  #forwards: ProposalForward[] = [];
  #retryAt: Millis = 0;

  constructor(options: ProposalQueueOptions) {
    this.#options = options;
    this.pending = new Proposals(options.firstBatch);
  }

  /** Handles messages about forwarded commands; false for all others. */
  onMessage(message: Message): boolean {
    switch (message.type) {
      case 'proposal-forward':
        // A follower's commands. They are appended at the end of the turn, with this node's own.
        this.#forwards.push(message);
        return true;
      case 'proposal-receipt':
        this.#onReceipt(message);
        return true;
      case 'proposal-refusal':
        this.#onRefusal(message);
        return true;
      default:
        return false;
    }
  }

  #onReceipt(receipt: ProposalReceipt): void {
    const proposals = this.pending.takeForwarded(receipt.batch);
    // The batch was refused before.
    if (proposals.length === 0) return;
    if (receipt.firstIndex !== undefined) this.pending.place(proposals, receipt.firstIndex, receipt.term);
    else this.#tryLater(proposals);
  }

  /**
   * Fails a forwarded batch that the leader has refused for lack of disk space. Unlike a busy leader, a full disk does
   * not recover in a moment, so the callers get an error instead of a retry.
   */
  #onRefusal({ batch, code }: ProposalRefusal): void {
    const message = "the leader's disk is nearly full; free disk space, then try again";
    this.pending.fail(this.pending.takeForwarded(batch), code, message);
  }

  onLeaderChanged(leaderId: NodeId | undefined): void {
    this.#retryAt = 0;
    this.pending.onLeaderChanged(leaderId);
  }

  /** Receipts from the leader are lost with its link. */
  onLinkClosed(peer: NodeId): void {
    if (leaderOf(this.#options.core) === peer) this.pending.onLeaderChanged(undefined);
  }

  /** End of a turn: sends all waiting commands to the leader. */
  submit(now: Millis): void {
    const { core } = this.#options;
    this.#answerForwards();
    if (!this.pending.hasWaiting || now < this.#retryAt) return;
    const leaderId = reachableLeader(core);
    if (leaderId === undefined) return;
    const proposals = this.pending.takeWaiting();
    for (const batch of inBatches(proposals)) {
      if (leaderId === core.id) this.#append(batch);
      else this.#forward(leaderId, batch);
    }
  }

  /** Called batch by batch, so that uncommitted entries stay within their limit. */
  #append(proposals: readonly Proposal<Result>[]): void {
    const reply = this.#options.append(proposals.map(({ command }) => command));
    if (reply?.kind === 'appended') {
      this.pending.place(proposals, reply.firstIndex, this.#options.core.term);
    } else if (reply?.code === 'BUSY') {
      this.pending.fail(proposals, 'BUSY', 'too many uncommitted entries; try again shortly');
    } else if (reply?.code === 'DISK_FULL') {
      this.pending.fail(proposals, 'DISK_FULL', 'the disk is nearly full; free disk space, then try again');
    } else this.#tryLater(proposals);
  }

  deadline(): Millis {
    const retryAt = this.pending.hasWaiting && this.#retryAt > 0 ? this.#retryAt : Number.POSITIVE_INFINITY;
    return Math.min(this.pending.deadline(), retryAt);
  }

  expire(now: Millis): void {
    if (now >= this.#retryAt) this.#retryAt = 0;
    this.pending.expire(now, { hasLeader: leaderOf(this.#options.core) !== undefined });
  }

  /** See `Proposals`. */
  stop(message: string): void {
    this.#forwards = [];
    this.pending.stop(message);
  }

  #forward(leaderId: NodeId, proposals: readonly Proposal<Result>[]): void {
    const batch = this.pending.forward(leaderId, proposals);
    const commands = proposals.map(({ command }) => command);
    this.#options.send({ type: 'proposal-forward', ...envelope(this.#options.core, leaderId), batch, commands });
  }

  #answerForwards(): void {
    const forwards = this.#forwards;
    this.#forwards = [];
    for (const { from, batch, commands } of forwards) {
      const reply = this.#options.append(commands);
      const head = { ...envelope(this.#options.core, from), batch };
      if (reply?.kind === 'refused' && reply.code === 'DISK_FULL') {
        this.#options.send({ type: 'proposal-refusal', ...head, code: reply.code });
      }
      const firstIndex = reply?.kind === 'appended' ? reply.firstIndex : undefined;
      this.#options.send({ type: 'proposal-receipt', ...head, firstIndex });
    }
  }

  #tryLater(proposals: readonly Proposal<Result>[]): void {
    this.pending.putBack(proposals);
    this.#retryAt = this.#options.now() + this.#options.retryAfterMs;
  }
}

/** The leader, if it is connected: a command sent over a closed link would be lost. */
function reachableLeader(core: Core): NodeId | undefined {
  const leaderId = leaderOf(core);
  if (leaderId === undefined || leaderId === core.id) return leaderId;
  return core.openLinks.has(leaderId) ? leaderId : undefined;
}

/** Splits commands into batches well below the frame limit. */
export function inBatches<Result>(proposals: readonly Proposal<Result>[]): Proposal<Result>[][] {
  const batches: Proposal<Result>[][] = [];
  let bytes = Number.POSITIVE_INFINITY;
  for (const proposal of proposals) {
    bytes += proposal.command.byteLength;
    const current = batches.at(-1);
    if (current === undefined || bytes > MAX_APPEND_BYTES) {
      batches.push([proposal]);
      bytes = proposal.command.byteLength;
    } else current.push(proposal);
  }
  return batches;
}

function lastOf<Result>({ firstIndex, proposals }: PlacedBatch<Result>): number {
  return firstIndex + proposals.length - 1;
}

type Done<Result> = (outcome: Outcome<Applied<Result>>) => void;

/**
 * A pending command: `waiting` for a leader, `forwarded` to it without a receipt, `placed` at a log index, and
 * finally `settled`, when its `done` has been called.
 */
export interface Proposal<Result> {
  readonly command: Uint8Array;
  readonly done: Done<Result>;
  readonly deadline: Millis;
  stage: 'waiting' | 'forwarded' | 'placed' | 'settled';
}

/** Commands that a leader has appended one after the other. */
interface PlacedBatch<Result> {
  readonly term: Term;
  readonly firstIndex: LogIndex;
  readonly proposals: readonly Proposal<Result>[];
}

/** All pending commands. Each is settled exactly once. */
export class Proposals<Result> {
  /** The proposals, oldest first. That is also the order of their deadlines, since all have the same timeout. */
  #byAge: Proposal<Result>[] = [];
  #waiting: Proposal<Result>[] = [];
  readonly #forwarded = new Map<number, { readonly leader: NodeId; readonly proposals: readonly Proposal<Result>[] }>();
  /**
   * The batches that have a place in the log, by their first index. Several leaders may have assigned the same index,
   * each in its own term.
   */
  readonly #placed = new Map<LogIndex, PlacedBatch<Result>[]>();
  /** Batches whose first entry has been applied, and the last one not yet. */
  #applying: PlacedBatch<Result>[] = [];
  #size = 0;
  #bytes = 0;
  #nextBatch: number;

  /** `firstBatch` must differ for each process, or a receipt meant for the previous one would be accepted. */
  constructor(firstBatch: number) {
    this.#nextBatch = firstBatch;
  }

  /** Number of unsettled commands. */
  get size(): number {
    return this.#size;
  }

  /** Total size of the unsettled commands. */
  get bytes(): number {
    return this.#bytes;
  }

  get hasWaiting(): boolean {
    return this.#waiting.length > 0;
  }

  add(command: Uint8Array, deadline: Millis, done: Done<Result>): void {
    const proposal: Proposal<Result> = { command, deadline, done, stage: 'waiting' };
    this.#size += 1;
    this.#bytes += command.byteLength;
    this.#byAge.push(proposal);
    this.#waiting.push(proposal);
  }

  takeWaiting(): readonly Proposal<Result>[] {
    const waiting = this.#waiting;
    this.#waiting = [];
    return waiting;
  }

  /** Returns commands that the leader did not take to the front of the queue. */
  putBack(proposals: readonly Proposal<Result>[]): void {
    const open = proposals.filter(({ stage }) => stage !== 'settled');
    for (const proposal of open) proposal.stage = 'waiting';
    this.#waiting = [...open, ...this.#waiting];
  }

  /** Records that `proposals` were sent to `leader`; returns their batch number. */
  forward(leader: NodeId, proposals: readonly Proposal<Result>[]): number {
    const batch = this.#nextBatch++;
    for (const proposal of proposals) proposal.stage = 'forwarded';
    this.#forwarded.set(batch, { leader, proposals });
    return batch;
  }

  /** Removes a forwarded batch, whose receipt has arrived or is lost. */
  takeForwarded(batch: number): readonly Proposal<Result>[] {
    const proposals = this.#forwarded.get(batch)?.proposals ?? [];
    this.#forwarded.delete(batch);
    return proposals;
  }

  place(proposals: readonly Proposal<Result>[], firstIndex: LogIndex, term: Term): void {
    for (const proposal of proposals) if (proposal.stage !== 'settled') proposal.stage = 'placed';
    const batch = { term, firstIndex, proposals };
    this.#placed.getOrInsert(firstIndex, []).push(batch);
  }

  /** The term of the committed entry decides whose command it was. */
  onApplied(entry: Entry, result: Result | undefined): void {
    const begun = this.#placed.get(entry.index);
    if (begun !== undefined) {
      this.#placed.delete(entry.index);
      this.#applying.push(...begun);
    }
    let isOver = false;
    for (const { proposals, firstIndex, term } of this.#applying) {
      const at = entry.index - firstIndex;
      const proposal = proposals[at];
      isOver ||= at >= proposals.length - 1;
      if (proposal === undefined) continue;
      if (term === entry.term && entry.kind === 'command') {
        this.#settle(proposal, { ok: true, value: { index: entry.index, result: result as Result } });
      } else {
        const message = `another leader's entry was committed at index ${entry.index}; retry the command`;
        this.fail([proposal], 'PROPOSAL_DROPPED', message);
      }
    }
    if (isOver) this.#applying = this.#applying.filter((batch) => lastOf(batch) > entry.index);
  }

  /** A snapshot replaced the entries up to `index`, so their origin is unknown. */
  onRestored(index: LogIndex): void {
    for (const [first, begun] of this.#placed) {
      if (first > index) continue;
      this.#placed.delete(first);
      this.#applying.push(...begun);
    }
    for (const { firstIndex, proposals } of this.#applying) {
      const replaced = proposals.slice(0, index - firstIndex + 1);
      this.fail(replaced, 'OUTCOME_UNKNOWN', `a snapshot replaced the entries up to ${index}`);
    }
    this.#applying = this.#applying.filter((batch) => lastOf(batch) > index);
  }

  /** Receipts of batches that were sent to another node than `leader` are lost. */
  onLeaderChanged(leader: NodeId | undefined): void {
    for (const [batch, forwarded] of this.#forwarded) {
      if (forwarded.leader === leader) continue;
      const message = `leader ${forwarded.leader} became unavailable before it responded`;
      this.fail(this.takeForwarded(batch), 'OUTCOME_UNKNOWN', message);
    }
  }

  /** Deadline of the oldest command. */
  deadline(): Millis {
    this.#dropSettled();
    return this.#byAge[0]?.deadline ?? Number.POSITIVE_INFINITY;
  }

  /** `hasLeader`: a command that is still waiting was not accepted by the leader. */
  expire(now: Millis, { hasLeader }: { readonly hasLeader: boolean }): void {
    while (this.deadline() <= now) {
      const [oldest] = this.#byAge;
      if (oldest === undefined) return;
      if (oldest.stage === 'waiting') {
        if (hasLeader)
          this.fail([oldest], 'BUSY', 'timed out waiting for the leader to accept the command; try again later');
        else {
          const message =
            'timed out waiting for a leader; the command was not proposed. Check that a quorum of voters is running';
          this.fail([oldest], 'NO_QUORUM', message);
        }
      } else this.fail([oldest], 'OUTCOME_UNKNOWN', 'timed out waiting for the command to commit');
    }
    this.#waiting = this.#waiting.filter(({ stage }) => stage !== 'settled');
  }

  /** The node stops. Only commands that were never sent are certain not to be applied. */
  stop(message: string): void {
    this.fail(this.#waiting, 'STOPPED', message);
    this.fail(this.#byAge, 'OUTCOME_UNKNOWN', `${message}; the outcome of the command is unknown`);
    this.#waiting = [];
    this.#forwarded.clear();
    this.#placed.clear();
    this.#applying = [];
  }

  /** Settles `proposals` with an error; those already settled are skipped. */
  fail(proposals: readonly Proposal<Result>[], code: ErrorCode, message: string): void {
    for (const proposal of proposals) this.#settle(proposal, { ok: false, error: new SwarmError(code, message) });
  }

  #settle(proposal: Proposal<Result>, outcome: Outcome<Applied<Result>>): void {
    if (proposal.stage === 'settled') return;
    proposal.stage = 'settled';
    this.#size -= 1;
    this.#bytes -= proposal.command.byteLength;
    proposal.done(outcome);
  }

  /** Settled commands stay in the list until they reach its front. */
  #dropSettled(): void {
    const open = this.#byAge.findIndex(({ stage }) => stage !== 'settled');
    if (open < 0) this.#byAge = [];
    else if (open > 0) this.#byAge.splice(0, open);
  }
}

/** Why `command` is refused for its size or the number of pending ones. */
export function refusalOfCommand(
  command: Uint8Array,
  underWay: { readonly size: number; readonly bytes: number },
): SwarmError | undefined {
  if (command.byteLength > MAX_COMMAND_BYTES) {
    const message = `command is too large: ${command.byteLength} bytes, the limit is ${MAX_COMMAND_BYTES}`;
    return new SwarmError('PROPOSAL_TOO_LARGE', message);
  }
  const { size, bytes } = underWay;
  if (size < MAX_PENDING_PROPOSALS && bytes < MAX_PENDING_PROPOSAL_BYTES) return undefined;
  return busy(`${size} commands (${bytes} bytes) are pending`);
}

export function busy(why: string): SwarmError {
  return new SwarmError('BUSY', `${why}; try again shortly`, { retryAfterMs: BUSY_RETRY_AFTER_MS });
}
