import type { CommitNotice, Message } from '#base/protocol/message.ts';
import type { LogIndex, Millis, NodeId } from '#base/values/ids.ts';
import type { Transport } from '../transport/port.ts';

/**
 * How long the news of a commit may wait for another message to the same peer. A frame of its own costs the leader and
 * the peer as much as an append, and under load the next append follows at once.
 */
const MAX_NOTICE_DELAY_MS: Millis = 2;

/** One frame per peer for the messages of a turn. Holds messages back until the write they depend on is durable. */
export class Outbox {
  readonly #transport: Transport;
  readonly #now: () => Millis;
  readonly #ready = new Map<NodeId, Message[]>();
  #held: { readonly sequence: number; readonly messages: readonly Message[] }[] = [];
  /** Commit notices that wait for company; the latest of each peer. */
  readonly #notices = new Map<NodeId, CommitNotice>();
  #noticeDeadline: Millis = Number.POSITIVE_INFINITY;
  /** Where the latest commands begin that a peer has forwarded: it answers them once it knows of their commit. */
  readonly #awaited = new Map<NodeId, LogIndex>();

  constructor(transport: Transport, now: () => Millis) {
    this.#transport = transport;
    this.#now = now;
  }

  add(messages: readonly Message[]): void {
    for (const message of messages) {
      if (message.type === 'commit-notice') this.#addNotice(message);
      else this.#push(message);
      if (message.type === 'proposal-receipt' && message.firstIndex !== undefined) {
        this.#awaited.set(message.to, message.firstIndex);
      }
    }
  }

  #addNotice(notice: CommitNotice): void {
    this.#notices.delete(notice.to);
    if (this.#isAwaited(notice)) return this.#push(notice);
    if (this.#notices.size === 0) this.#noticeDeadline = this.#now() + MAX_NOTICE_DELAY_MS;
    this.#notices.set(notice.to, notice);
  }

  #push(message: Message): void {
    this.#ready.getOrInsert(message.to, []).push(message);
  }

  #isAwaited({ to, commitIndex }: CommitNotice): boolean {
    const awaited = this.#awaited.get(to);
    if (awaited === undefined || awaited > commitIndex) return false;
    this.#awaited.delete(to);
    return true;
  }

  /** Holds `messages` back until write `sequence` is durable. */
  hold(messages: readonly Message[], sequence: number): void {
    if (messages.length > 0) this.#held.push({ sequence, messages });
  }

  /** Writes up to `sequence` are durable: releases the messages that waited for them. */
  release(sequence: number): void {
    const waiting = this.#held.findIndex((batch) => batch.sequence > sequence);
    const released = waiting < 0 ? this.#held : this.#held.slice(0, waiting);
    this.#held = waiting < 0 ? [] : this.#held.slice(waiting);
    for (const batch of released) this.add(batch.messages);
  }

  get hasReady(): boolean {
    return this.#ready.size > 0;
  }

  /** When the oldest commit notice must leave. */
  deadline(): Millis {
    return this.#noticeDeadline;
  }

  expire(now: Millis): void {
    if (now >= this.#noticeDeadline) this.releaseNotices();
  }

  /** Commit notices do not wait any longer. */
  releaseNotices(): void {
    this.#noticeDeadline = Number.POSITIVE_INFINITY;
    for (const notice of this.#notices.values()) this.#push(notice);
    this.#notices.clear();
  }

  flush(): void {
    for (const [peer, messages] of this.#ready) {
      const notice = this.#notices.get(peer);
      if (notice !== undefined && this.#notices.delete(peer)) {
        // An append has the commit index, too.
        if (!messages.some(({ type }) => type === 'append-request')) messages.push(notice);
        if (this.#notices.size === 0) this.#noticeDeadline = Number.POSITIVE_INFINITY;
      }
      this.#transport.send(peer, messages);
    }
    this.#ready.clear();
  }
}
