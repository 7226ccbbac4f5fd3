import { isDeepStrictEqual } from 'node:util';
import { invariant } from '#base/errors/errors.ts';
import type { Message } from '#base/protocol/message.ts';
import { logIndex, type NodeId, term } from '#base/values/ids.ts';
import type { Event } from '#consensus/raft/effects.ts';
import type { createRaft, Raft } from '#consensus/raft/raft.ts';
import { checkDelta, checkState, observe } from '../../support/raft/invariants.ts';
import { IDS } from './membership.ts';
import { captureState, type DiskImage, NOW, type NodeState, resume, settledMessage, written } from './node-state.ts';

/** Longer than any timeout. */
const LONG_MS = 1_000_000;

/** One node in the middle of an event, with its disk and what it sends. Its invariants are checked after every step. */
export class LiveNode {
  readonly sent: Message[] = [];
  readonly #id: NodeId;
  readonly #raft: Raft;
  #disk: NodeState['disk'];
  /** The disk after each write under way. */
  #writes: readonly DiskImage[];
  #waiting: NodeState['waiting'];

  constructor(create: typeof createRaft, state: NodeState) {
    this.#id = state.id;
    this.#raft = resume(create, state);
    this.#disk = state.disk;
    this.#writes = state.writes.map(({ disk }) => disk);
    this.#waiting = state.waiting;
  }

  get state(): NodeState {
    return captureState(this.#raft.core, { disk: this.#disk, writes: this.#writes, waiting: this.#waiting });
  }

  step(event: Event, now = NOW): void {
    const { core } = this.#raft;
    const before = observe(core);
    const { write, messages, messagesOnceDurable } = this.#raft.step(event, now);
    checkState(core);
    checkDelta(before, observe(core));
    if (write !== undefined) {
      this.#writes = [...this.#writes, written(this.#writes.at(-1) ?? this.#disk, write)];
    }
    // `timeout-now` only starts a campaign, and here a campaign may start at any time.
    this.sent.push(...messages.filter(({ type }) => type !== 'timeout-now').map(settledMessage));
    const held = messagesOnceDurable.map(settledMessage);
    if (this.#writes.length === 0) this.sent.push(...held);
    else for (const message of held) this.#hold(message);
  }

  /** The same message need not wait twice: it may arrive more than once anyway. */
  #hold(message: Message): void {
    const writes = this.#writes.length;
    const isHeld = this.#waiting.some((held) => isDeepStrictEqual(held.message, message));
    if (!isHeld) this.#waiting = [...this.#waiting, { writes, message }];
  }

  /** The oldest write is durable. */
  completeWrite(): void {
    const [disk, ...others] = this.#writes;
    invariant(disk !== undefined, 'a write is under way');
    this.#disk = disk;
    this.#writes = others;
    const waiting = this.#waiting.map(({ writes, message }) => ({ writes: writes - 1, message }));
    this.#waiting = waiting.filter(({ writes }) => writes > 0);
    this.sent.push(...waiting.filter(({ writes }) => writes === 0).map(({ message }) => message));
    this.step({ type: 'durable', sequence: 1 });
  }

  /**
   * The election timeout fires, and the pre-vote is granted. Safety does not depend on pre-votes, only how often
   * elections happen, and here they may happen at any time. That includes nodes that are not voters: each has just
   * rejected a candidate with an empty log. Does nothing on a node that cannot campaign even then.
   */
  campaign(): void {
    const { core } = this.#raft;
    const { term: before } = core;
    const others = IDS.filter((id) => id !== this.#id);
    const envelope = { from: others[0] as NodeId, to: this.#id, term: term(before + 1) };
    const emptyLog = { lastLogIndex: logIndex(0), lastLogTerm: term(0), transfer: false };
    // A sole voter leads until it crashes.
    if (core.role.kind === 'leader' && core.membership.voters.every((id) => id === this.#id)) return;
    for (let now = NOW + LONG_MS; core.role.kind !== 'pre-candidate' && core.term === before; now += LONG_MS) {
      invariant(now < NOW + 9 * LONG_MS, `${this.#id} does not campaign`);
      if (core.role.kind === 'follower') {
        this.step({ type: 'message', message: { type: 'pre-vote-request', ...envelope, ...emptyLog } }, core.now);
        if (this.#raft.deadline() === Number.POSITIVE_INFINITY) break;
      }
      this.step({ type: 'tick' }, now);
    }
    for (const from of others) {
      if (core.role.kind !== 'pre-candidate') break;
      this.step(
        { type: 'message', message: { type: 'pre-vote-response', ...envelope, from, granted: true } },
        core.now,
      );
    }
    const isPreVote = ({ type }: Message): boolean => type.startsWith('pre-vote');
    this.sent.splice(0, this.sent.length, ...this.sent.filter((message) => !isPreVote(message)));
    this.#waiting = this.#waiting.filter(({ message }) => !isPreVote(message));
  }
}
