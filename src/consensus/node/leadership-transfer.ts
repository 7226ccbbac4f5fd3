import { type Outcome, SwarmError } from '#base/errors/errors.ts';
import { isVoter } from '#base/protocol/state.ts';
import type { Clock } from '#base/time/clock.ts';
import type { Millis, NodeId } from '#base/values/ids.ts';
import type { Core } from '../raft/core.ts';
import type { Event, TransferReply } from '../raft/effects.ts';

type Done = (outcome: Outcome<NodeId>) => void;

interface LeadershipTransferOptions {
  readonly core: Core;
  readonly clock: Clock;
  step(event: Event): void;
}

/** Pending leadership transfers. They end when another leader is known, or at their deadline. */
export class LeadershipTransfer {
  readonly #options: LeadershipTransferOptions;
  #waiting: { readonly done: Done; readonly deadline: Millis }[] = [];

  constructor(options: LeadershipTransferOptions) {
    this.#options = options;
  }

  request(target: NodeId | undefined, done: Done): void {
    this.#await(done);
    this.#options.step({ type: 'transfer', target });
  }

  /** True on a leader that is connected to another voter. */
  isPossible(): boolean {
    const { role, openLinks, membership } = this.#options.core;
    return role.kind === 'leader' && [...openLinks].some((peer) => isVoter(membership, peer));
  }

  /** Waits for the transfer in progress, or starts one. */
  transferAway(done: Done): void {
    const { role } = this.#options.core;
    if (role.kind === 'leader' && role.transfer !== undefined) this.#await(done);
    else this.request(undefined, done);
  }

  onReply(reply: TransferReply): void {
    if (reply.kind === 'handed-over') return;
    const error = new SwarmError(reply.code, reply.reason);
    // A refusal belongs to the latest request; an earlier transfer continues.
    if (reply.kind === 'refused') this.#waiting.pop()?.done({ ok: false, error });
    else this.fail(error);
  }

  onLeader(leaderId: NodeId | undefined): void {
    if (leaderId !== undefined && leaderId !== this.#options.core.id) this.#end({ ok: true, value: leaderId });
  }

  deadline(): Millis {
    return this.#waiting[0]?.deadline ?? Number.POSITIVE_INFINITY;
  }

  expire(now: Millis): void {
    if (this.#waiting.length === 0) return;
    const late = this.#waiting.filter(({ deadline }) => deadline <= now);
    this.#waiting = this.#waiting.filter(({ deadline }) => deadline > now);
    const error = new SwarmError('TRANSFER_FAILED', 'leadership transfer timed out: no other node became leader');
    for (const { done } of late) done({ ok: false, error });
  }

  fail(error: SwarmError): void {
    this.#end({ ok: false, error });
  }

  #await(done: Done): void {
    const { clock, core } = this.#options;
    this.#waiting.push({ done, deadline: clock.now() + 2 * core.config.electionTimeoutMaxMs });
  }

  #end(outcome: Outcome<NodeId>): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const { done } of waiting) done(outcome);
  }
}
