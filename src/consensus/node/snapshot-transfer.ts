import { crc32 } from 'node:zlib';
import { SwarmError } from '#base/errors/errors.ts';
import { MAX_SNAPSHOT_CHUNK_BYTES } from '#base/limits/log.ts';
import type { Message, SnapshotAnswer, SnapshotChunk } from '#base/protocol/message.ts';
import { NO_DATA, type SnapshotMeta } from '#base/protocol/state.ts';
import type { Millis, NodeId } from '#base/values/ids.ts';
import { type Core, envelope } from '../raft/core.ts';
import type { SnapshotReader, SnapshotReceipt, SnapshotStore } from '../storage/port.ts';
import type { Restoration } from './port.ts';

interface SenderOptions {
  readonly core: Core;
  readonly store: SnapshotStore;
  /** How long to wait for an answer before asking again. */
  readonly answerTimeoutMs: Millis;
  send(message: Message): void;
  onTrouble(error: SwarmError): void;
}

/**
 * The transfer to one peer. `asked`: waiting for the peer to report how much it has; `reading`: the next chunk is
 * being read from disk; `sent`: the chunk at `offset` is unanswered.
 */
interface Session {
  readonly peer: NodeId;
  reader: SnapshotReader | undefined;
  phase: 'opening' | 'asked' | 'reading' | 'sent';
  offset: number;
  retryAt: Millis;
}

/**
 * Sends snapshots to peers, one chunk at a time. The next chunk is sent once the previous one is durable on the peer,
 * so neither its memory nor the link fills up, and heartbeats wait for one chunk at most.
 */
export class SnapshotSender {
  readonly #options: SenderOptions;
  readonly #sessions = new Map<NodeId, Session>();

  constructor(options: SenderOptions) {
    this.#options = options;
  }

  /** Starts or resumes a transfer to `peer`. */
  begin(peer: NodeId): void {
    const session = this.#sessions.get(peer) ?? this.#newSession(peer);
    const { core, store } = this.#options;
    const { reader } = session;
    if (reader !== undefined && reader.meta.index >= core.log.base.index) return this.#ask(session, reader);
    if (session.phase === 'opening' && session.retryAt > core.now) return;
    reader?.close();
    session.reader = undefined;
    session.phase = 'opening';
    session.retryAt = core.now + this.#options.answerTimeoutMs;
    store.open((outcome) => {
      if (!this.#isCurrent(session) || session.phase !== 'opening') {
        if (outcome.ok) outcome.value.close();
      } else if (outcome.ok) {
        session.reader = outcome.value;
        this.#ask(session, outcome.value);
      } else this.#options.onTrouble(outcome.error);
    });
  }

  onAnswer(answer: SnapshotAnswer): void {
    const session = this.#sessions.get(answer.from);
    const reader = session?.reader;
    if (session === undefined || reader === undefined || reader.meta.index !== answer.index) return;
    if (answer.status === 'installed') return this.#end(session);
    // The peer has discarded its data. The transfer restarts at the next retry.
    if (answer.status === 'refused') return;
    const isNews = session.phase === 'asked' || (session.phase === 'sent' && answer.heldBytes > session.offset);
    if (!isNews) return;
    session.retryAt = this.#options.core.now + this.#options.answerTimeoutMs;
    if (answer.heldBytes < reader.totalBytes) this.#sendNext(session, reader, answer.heldBytes);
  }

  /** Pauses the transfer. The reader stays open for when the peer reconnects. */
  onLinkClosed(peer: NodeId): void {
    const session = this.#sessions.get(peer);
    if (session !== undefined) session.retryAt = Number.POSITIVE_INFINITY;
  }

  /** This node no longer leads, or stops. */
  endAll(): void {
    for (const session of this.#sessions.values()) this.#end(session);
  }

  /** The next retry. */
  deadline(): Millis {
    let earliest = Number.POSITIVE_INFINITY;
    for (const { retryAt } of this.#sessions.values()) earliest = Math.min(earliest, retryAt);
    return earliest;
  }

  expire(now: Millis): void {
    for (const session of this.#sessions.values()) {
      if (session.retryAt > now) continue;
      // Also set while the disk is busy, or no retry would follow.
      session.retryAt = now + this.#options.answerTimeoutMs;
      this.begin(session.peer);
    }
    this.#dropIdle();
  }

  /** Ends transfers to peers that have caught up by appends or were removed. */
  #dropIdle(): void {
    const { role } = this.#options.core;
    for (const session of this.#sessions.values()) {
      const isWanted = role.kind === 'leader' && role.progress.get(session.peer)?.mode === 'snapshot';
      if (!isWanted) this.#end(session);
    }
  }

  #newSession(peer: NodeId): Session {
    const session: Session = { peer, reader: undefined, phase: 'opening', offset: 0, retryAt: 0 };
    this.#sessions.set(peer, session);
    return session;
  }

  #ask(session: Session, reader: SnapshotReader): void {
    if (session.phase === 'reading') return;
    session.phase = 'asked';
    this.#send(session, reader, { offset: 0, data: NO_DATA });
  }

  #sendNext(session: Session, reader: SnapshotReader, offset: number): void {
    session.phase = 'reading';
    session.offset = offset;
    const length = Math.min(MAX_SNAPSHOT_CHUNK_BYTES, reader.totalBytes - offset);
    reader.read(offset, length, (outcome) => {
      if (!this.#isCurrent(session) || session.reader !== reader) return;
      session.phase = 'sent';
      if (outcome.ok) this.#send(session, reader, { offset, data: outcome.value });
      else this.#options.onTrouble(outcome.error);
    });
  }

  #send(session: Session, reader: SnapshotReader, chunk: { offset: number; data: Uint8Array }): void {
    const { core, send, answerTimeoutMs } = this.#options;
    session.retryAt = core.now + answerTimeoutMs;
    send({
      type: 'snapshot-chunk',
      ...envelope(core, session.peer),
      index: reader.meta.index,
      snapshotTerm: reader.meta.term,
      totalBytes: reader.totalBytes,
      ...chunk,
      crc: crc32(chunk.data),
    });
  }

  #end(session: Session): void {
    session.reader?.close();
    this.#sessions.delete(session.peer);
  }

  #isCurrent(session: Session): boolean {
    return this.#sessions.get(session.peer) === session;
  }
}

interface ReceiverOptions {
  readonly core: Core;
  readonly store: SnapshotStore;
  restore(): Restoration;
  send(message: Message): void;
  /** The snapshot is durable, and `restoration` holds its state. */
  onReceived(snapshot: SnapshotMeta, restoration: Restoration): void;
  onTrouble(error: SwarmError): void;
}

/** `idle`: ready for the next chunk. In all other phases the disk is busy, and chunks are ignored. */
interface Transfer {
  /** The first chunk of this transfer, which identifies its sender and snapshot. */
  readonly first: SnapshotChunk;
  receipt: SnapshotReceipt | undefined;
  phase: 'opening' | 'idle' | 'appending' | 'finishing';
}

/** Receives the leader's snapshot: writes its chunks to disk, and loads the complete file into the state machine. */
export class SnapshotReceiver {
  readonly #options: ReceiverOptions;
  #transfer: Transfer | undefined;

  constructor(options: ReceiverOptions) {
    this.#options = options;
  }

  /** Handles a chunk from this node's leader. */
  onChunk(chunk: SnapshotChunk): void {
    const { log, durability } = this.#options.core;
    if (chunk.index <= log.commitIndex) {
      this.#transfer = undefined;
      // Committed entries may not be durable here yet; the sender asks again.
      if (chunk.index <= durability.durableIndex) this.#answer(chunk, 'installed');
      return;
    }
    const transfer = this.#transfer;
    if (transfer === undefined || !isSameSource(transfer.first, chunk)) return this.#begin(chunk);
    const { receipt, phase } = transfer;
    if (receipt === undefined || phase === 'opening' || phase === 'appending') return;
    if (phase === 'idle' && chunk.data.length > 0 && chunk.offset === receipt.heldBytes) {
      if (crc32(chunk.data) === chunk.crc) return this.#append(transfer, receipt, chunk);
      this.#options.onTrouble(new SwarmError('MALFORMED', `received a corrupt snapshot chunk from ${chunk.from}`));
    }
    this.#answer(chunk, 'receiving', receipt.heldBytes);
  }

  #begin(chunk: SnapshotChunk): void {
    const transfer: Transfer = { first: chunk, receipt: undefined, phase: 'opening' };
    this.#transfer = transfer;
    const { index, snapshotTerm, totalBytes, term } = chunk;
    this.#options.store.receive({ index, term: snapshotTerm, totalBytes, leaderTerm: term }, (outcome) => {
      if (this.#transfer !== transfer) return;
      if (!outcome.ok) return this.#refuse(transfer, outcome.error);
      transfer.receipt = outcome.value;
      transfer.phase = 'idle';
      this.#continue(transfer, outcome.value);
    });
  }

  #append(transfer: Transfer, receipt: SnapshotReceipt, chunk: SnapshotChunk): void {
    transfer.phase = 'appending';
    receipt.append(chunk.data, (outcome) => {
      if (this.#transfer !== transfer) return;
      if (!outcome.ok) return this.#refuse(transfer, outcome.error);
      transfer.phase = 'idle';
      this.#continue(transfer, receipt);
    });
  }

  /** Reports the progress, and verifies the file once it is complete. */
  #continue(transfer: Transfer, receipt: SnapshotReceipt): void {
    this.#answer(transfer.first, 'receiving', receipt.heldBytes);
    if (receipt.heldBytes < transfer.first.totalBytes) return;
    transfer.phase = 'finishing';
    receipt.finish((outcome) => {
      if (this.#transfer !== transfer) return;
      if (outcome.ok) this.#load(transfer);
      else this.#refuse(transfer, outcome.error);
    });
  }

  #load(transfer: Transfer): void {
    const restoration = this.#options.restore();
    let failure: SwarmError | undefined;
    const add = (piece: Uint8Array): void => {
      if (failure !== undefined) return;
      try {
        restoration.add(piece);
      } catch (error) {
        if (!(error instanceof SwarmError)) throw error;
        failure = error;
      }
    };
    this.#options.store.load(add, (outcome) => {
      if (this.#transfer !== transfer) return;
      if (failure !== undefined) return this.#refuse(transfer, failure);
      if (!outcome.ok) return this.#refuse(transfer, outcome.error);
      this.#transfer = undefined;
      this.#options.onReceived(outcome.value, restoration);
      this.#answer(transfer.first, 'installed');
    });
  }

  #refuse(transfer: Transfer, error: SwarmError): void {
    this.#transfer = undefined;
    this.#options.onTrouble(error);
    this.#answer(transfer.first, 'refused');
  }

  #answer(chunk: SnapshotChunk, status: SnapshotAnswer['status'], heldBytes = 0): void {
    const { core, send } = this.#options;
    send({
      type: 'snapshot-answer',
      from: core.id,
      to: chunk.from,
      // The term of the request: a later leader has not asked.
      term: chunk.term,
      index: chunk.index,
      status,
      heldBytes,
    });
  }
}

/** Chunks of different leaders or snapshots are never mixed. */
function isSameSource(left: SnapshotChunk, right: SnapshotChunk): boolean {
  return (
    left.from === right.from &&
    left.term === right.term &&
    left.index === right.index &&
    left.snapshotTerm === right.snapshotTerm &&
    left.totalBytes === right.totalBytes
  );
}
