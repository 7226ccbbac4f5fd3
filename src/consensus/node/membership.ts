import { type Outcome, SwarmError } from '#base/errors/errors.ts';
import { type Configuration, isJoint, members } from '#base/protocol/state.ts';
import type { LogIndex, Millis, NodeId } from '#base/values/ids.ts';
import type { Core } from '../raft/core.ts';
import type { MembershipReply } from '../raft/effects.ts';
import { leaderOf } from './status.ts';

type Done = (outcome: Outcome<Configuration>) => void;

interface MembershipWatchOptions {
  readonly core: Core;
  /** The nodes to keep links to. */
  onPeers(peers: readonly NodeId[]): void;
  /** The removal of this node is committed. Called once. */
  onRemoved(): void;
}

/** Keeps the links in line with the cluster's members, and reports the outcome of membership changes. */
export class MembershipWatch {
  readonly #options: MembershipWatchOptions;
  #waiting: { readonly index: LogIndex; readonly deadline: Millis; readonly done: Done }[] = [];
  #seen: { readonly latest: Configuration; readonly committed: Configuration; readonly peers: number } | undefined;
  /** Accepted although they are not members here, because they may know newer members. */
  readonly #unknownPeers = new Set<NodeId>();
  #ownState: 'outside' | 'member' | 'removed' = 'outside';

  constructor(options: MembershipWatchOptions) {
    this.#options = options;
  }

  /** Called after every step. */
  update(): void {
    const { core, onPeers } = this.#options;
    const { configurations, log, role } = core;
    const latest = configurations.latest;
    const committed = configurations.at(log.commitIndex);
    const peers = role.kind === 'leader' ? role.progress.size : 0;
    if (latest === this.#seen?.latest && committed === this.#seen.committed && peers === this.#seen.peers) return;
    if (latest !== this.#seen?.latest) this.#unknownPeers.clear();
    this.#seen = { latest, committed, peers };
    onPeers(this.#peers());
    if (latest !== committed || isJoint(latest)) return;
    this.#settle(latest);
    this.#updateOwnState(latest);
  }

  /**
   * Decides whether to accept a link from a node that is not a member here. While this node has no leader, or its log
   * does not reach the point where it became a member itself, its list of members may be outdated, so it accepts the
   * link. It always accepts its leader.
   */
  admitUnknownPeer(peer: NodeId, now: Millis): boolean {
    const { core } = this.#options;
    const isAtHome = members(core.configurations.latest).includes(core.id);
    if (isAtHome && isLed(core, now) && leaderOf(core) !== peer) return false;
    this.#unknownPeers.add(peer);
    this.#options.onPeers(this.#peers());
    return true;
  }

  /** All current members, those of an uncommitted change, accepted unknown peers, and the leader. */
  #peers(): readonly NodeId[] {
    const { core } = this.#options;
    const { configurations, log, role, id } = core;
    const leader = leaderOf(core);
    const known = new Set([
      ...members(configurations.latest),
      ...members(configurations.at(log.commitIndex)),
      ...this.#unknownPeers,
    ]);
    if (role.kind === 'leader') for (const peer of role.progress.keys()) known.add(peer);
    // The log of a new member may still be at a point where its leader was not a member.
    if (leader !== undefined) known.add(leader);
    known.delete(id);
    return [...known];
  }

  begin(reply: MembershipReply, deadline: Millis, done: Done): void {
    if (reply.kind === 'refused') done({ ok: false, error: new SwarmError(reply.code, reply.reason) });
    else if (reply.kind === 'unchanged') done({ ok: true, value: reply.configuration });
    else this.#waiting.push({ index: reply.index, deadline, done });
  }

  /** The next leader completes the change, or never received it. */
  onLeadershipLost(): void {
    this.fail(
      new SwarmError(
        'OUTCOME_UNKNOWN',
        'the leader changed before the membership change was committed; check the member list',
      ),
    );
  }

  deadline(): Millis {
    return this.#waiting[0]?.deadline ?? Number.POSITIVE_INFINITY;
  }

  expire(now: Millis): void {
    if (this.#waiting.length === 0) return;
    const late = this.#waiting.filter(({ deadline }) => deadline <= now);
    this.#waiting = this.#waiting.filter(({ deadline }) => deadline > now);
    const error = new SwarmError(
      'OUTCOME_UNKNOWN',
      'timed out waiting for the membership change to commit; check that a quorum of voters is running',
    );
    for (const { done } of late) done({ ok: false, error });
  }

  fail(error: SwarmError): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const { done } of waiting) done({ ok: false, error });
  }

  #settle(configuration: Configuration): void {
    const at = this.#options.core.configurations.latestIndex;
    const settled = this.#waiting.filter(({ index }) => index <= at);
    this.#waiting = this.#waiting.filter(({ index }) => index > at);
    for (const { done } of settled) done({ ok: true, value: configuration });
  }

  /** A new member's log starts before it was added, so only a node that has been a member can be removed. */
  #updateOwnState(configuration: Configuration): void {
    const isMember = members(configuration).includes(this.#options.core.id);
    if (isMember) this.#ownState = 'member';
    else if (this.#ownState === 'member') {
      this.#ownState = 'removed';
      this.#options.onRemoved();
    }
  }
}

/** True while this node leads or hears from its leader. `now`: an idle learner's core does not advance its time. */
function isLed({ role, config }: Core, now: Millis): boolean {
  if (role.kind === 'leader') return true;
  if (role.kind !== 'follower' || role.leaderContactAt === undefined) return false;
  return now - role.leaderContactAt < config.electionTimeoutMaxMs;
}
