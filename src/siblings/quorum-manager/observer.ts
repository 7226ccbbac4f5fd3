import type { NodeStatus, PeerStatus } from '../../node/port.ts';
import type { Millis, NodeId } from '../../protocol/ids.ts';
import { members, type Standing } from '../../protocol/state.ts';
import { PhiAccrual, SUSPECT_PHI } from './phi-accrual.ts';

/** What the leader knows about one member. */
export interface Observation {
  readonly id: NodeId;
  readonly voter: boolean;
  readonly isLeader: boolean;
  /** Its last answer is recent, and the silence since then is not suspicious. True for the leader. */
  readonly reachable: boolean;
  /** Suspicion that the member has failed: see `PhiAccrual`. 0 for the leader. */
  readonly phi: number;
  readonly silentMs: Millis;
  /** Time for which this leader has reached it without interruption. */
  readonly steadyMs: Millis;
  /** How often the leader lost contact with it within `FLAP_WINDOW_MS`. */
  readonly flaps: number;
  /** Log entries that it is known to lack. */
  readonly lag: number;
  /** It has nearly all of the log and follows it as it grows. True for the leader. */
  readonly keepsUp: boolean;
  /** Whether it can keep leadership, as it reports itself; undefined for the leader and before its first answer. */
  readonly standing: Standing | undefined;
  readonly roundTripMs: Millis | undefined;
  /** Usual time of a write on its disk. */
  readonly writeMs: Millis | undefined;
  readonly uptimeMs: Millis | undefined;
  /** Failure domain: members with one label are likely to fail together. Default: the host name. */
  readonly domain: string | undefined;
  /** It belongs to a client's session and ends with it, so it is never chosen as a voter. */
  readonly transient: boolean;
  readonly weight: number;
}

/** Silent for so long that the member is not expected to return by itself. */
export function isPresumedDead({ isLeader, reachable, silentMs }: Observation, replaceAfterMs: Millis): boolean {
  return !isLeader && !reachable && silentMs >= replaceAfterMs;
}

export function isHealthy({ isLeader, keepsUp, reachable }: Observation): boolean {
  return isLeader || (reachable && keepsUp);
}

export function votersIn(observations: readonly Observation[]): readonly NodeId[] {
  return observations.filter(({ voter }) => voter).map(({ id }) => id);
}

/** The same members in any order. */
export function isSameSet(left: readonly NodeId[], right: readonly NodeId[]): boolean {
  return left.length === right.length && left.every((id) => right.includes(id));
}

/** What is known about a member besides its link. */
export interface MemberFacts {
  readonly writeMs?: Millis | undefined;
  readonly uptimeMs?: Millis | undefined;
  readonly domain?: string | undefined;
  readonly transient: boolean;
  readonly weight: number;
}

export interface ObserverOptions {
  /** Interval between two heartbeats. */
  readonly heartbeatMs: Millis;
  /**
   * A link without traffic in both directions for longer than this counts as lost, however irregular it was before.
   */
  readonly freshMs: Millis;
  /** Log entries that a member may lack and still count as caught up. */
  readonly maxLag: number;
}

/** Time for which a lost contact counts in `flaps`. */
const FLAP_WINDOW_MS = 600_000;

interface Link {
  phi: PhiAccrual;
  beat: number;
  /** `#missedMs` of the observer when this heartbeat arrived. */
  missedMs: Millis;
  /** Start of the current uninterrupted contact; undefined while there is none. */
  reachableSince?: Millis | undefined;
  /** When contact was lost. */
  losses: readonly Millis[];
}

/**
 * What one leader observes of the other members since its election. It runs once a heartbeat; the caller passes in the
 * time.
 *
 * If the observer itself pauses for longer than `freshMs` (a stopped process, a blocked event loop), the silence of
 * that time says nothing about the members: it is not counted as theirs, and their uninterrupted contact starts again.
 */
export class PeerObserver {
  readonly #options: ObserverOptions;
  readonly #links = new Map<NodeId, Link>();
  /** Start of the current observation without a pause. */
  #since: Millis | undefined;
  /** Total length of the pauses. */
  #missedMs: Millis = 0;
  #observedAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(options: ObserverOptions) {
    this.#options = options;
  }

  /** Length of the current observation without a pause. */
  observedMs(now: Millis): Millis {
    return now - (this.#since ?? now);
  }

  observe(status: NodeStatus, factsOf: (id: NodeId) => MemberFacts, now: Millis): readonly Observation[] {
    const { configuration, id: self, peers } = status;
    const pauseMs = now - this.#observedAt;
    if (this.#since === undefined) this.#since = now;
    else if (pauseMs > this.#options.freshMs) this.#resume(pauseMs, now);
    this.#observedAt = now;
    const ids = members(configuration);
    for (const id of this.#links.keys()) if (!ids.includes(id)) this.#links.delete(id);
    return ids.map((id): Observation => {
      const facts = factsOf(id);
      const voter = configuration.voters.includes(id);
      if (id === self) return { ...observeSelf(status, facts), id, voter };
      const peer = peers.find((one) => one.id === id);
      const seen = peer === undefined ? {} : this.#observePeer(peer, now, status.heartbeatMs);
      return { ...unobserved(facts), ...seen, id, voter };
    });
  }

  #resume(pauseMs: Millis, now: Millis): void {
    this.#since = now;
    this.#missedMs += pauseMs;
    for (const link of this.#links.values()) {
      link.phi = new PhiAccrual(this.#options.heartbeatMs);
      link.reachableSince = undefined;
    }
  }

  #observePeer(peer: PeerStatus, now: Millis, beatMs: Millis = this.#options.heartbeatMs) {
    const { freshMs, heartbeatMs, maxLag } = this.#options;
    const { aliveMs, beat, id, lag, mode, roundTripMs, silentMs, standing } = peer;
    const before = this.#links.get(id);
    const link: Link = before ?? { phi: new PhiAccrual(heartbeatMs), beat: 0, missedMs: this.#missedMs, losses: [] };
    this.#links.set(id, link);
    const isResting = beatMs > 2 * heartbeatMs;
    if (beat !== link.beat) {
      const heardAt = now - silentMs;
      link.beat = beat;
      // Heard before the pause and processed after it: the pause still counts as missed.
      link.missedMs = this.#missedMs - Math.max(0, (this.#since ?? now) - heardAt);
      if (isResting) link.phi.resume(heardAt);
      else link.phi.heartbeat(heardAt);
    }
    // The intervals measured before say nothing about a leader that rests.
    const detector = isResting ? new PhiAccrual(beatMs) : link.phi;
    const phi = beat === 0 ? 0 : detector.phiAfter(silentMs);
    // The latest answer to a resting leader is up to a heartbeat old. One from before a pause says nothing about now.
    const oldestMs = Math.max(freshMs, Math.min(2 * beatMs, this.observedMs(now)));
    const reachable = beat > 0 && phi < SUSPECT_PHI && aliveMs <= oldestMs;
    if (!reachable && link.reachableSince !== undefined) link.losses = [...link.losses, now];
    link.reachableSince = reachable ? (link.reachableSince ?? now) : undefined;
    link.losses = link.losses.filter((at) => now - at < FLAP_WINDOW_MS);
    return {
      reachable,
      phi,
      silentMs: Math.max(0, silentMs - (this.#missedMs - link.missedMs)),
      steadyMs: link.reachableSince === undefined ? 0 : now - link.reachableSince,
      flaps: link.losses.length,
      lag,
      keepsUp: mode === 'replicate' && lag <= maxLag,
      standing,
      roundTripMs,
    };
  }
}

/** A member without any measurement by this leader. */
function unobserved({ domain, transient, uptimeMs, weight, writeMs }: MemberFacts) {
  return {
    isLeader: false,
    reachable: false,
    phi: 0,
    silentMs: 0,
    steadyMs: 0,
    flaps: 0,
    lag: 0,
    keepsUp: false,
    standing: undefined,
    roundTripMs: undefined,
    domain,
    transient,
    uptimeMs,
    weight,
    writeMs,
  };
}

function observeSelf({ role, writeMs }: NodeStatus, facts: MemberFacts) {
  const isLeader = role === 'leader';
  return { ...unobserved(facts), isLeader, reachable: isLeader, keepsUp: isLeader, writeMs };
}
