import { MAX_APPLIED_AT_ONCE } from '#base/limits/log.ts';
import { type Configuration, configuration, majority, type Standing } from '#base/protocol/state.ts';
import { type Millis, type NodeId, nodeId } from '#base/values/ids.ts';
import { type RaftConfig, raftConfig } from '#consensus/raft/config.ts';
import type { ObserverOptions } from '#siblings/quorum-manager/observer.ts';
import type { Policy } from '#siblings/quorum-manager/policy.ts';
import type { Chance } from '../../support/simulation/chance.ts';
import type { Skew } from '../../support/simulation/virtual-time.ts';
import type { NetworkConditions } from './network.ts';
import type { PlannedOutage } from './outages.ts';

const FAULT_KINDS = [
  'partition',
  'isolate',
  'one-way',
  'clog',
  'reset',
  'pause',
  'crash',
  'power-cut',
  'slow-disk',
  'stuck-disk',
  'failed-disk',
  'transfer',
  'graceful-stop',
  'wipe',
  'damage',
] as const;

/** Only with the quorum manager: the links of a machine flap, or it fails permanently without notice. */
type SteeredFault = 'flap' | 'death';

export type FaultKind = (typeof FAULT_KINDS)[number] | SteeredFault;

export interface NodePlan {
  readonly id: NodeId;
  /** Not there from the beginning: a machine that may be added later. */
  readonly isSpare: boolean;
  readonly config: RaftConfig;
  readonly skew: Skew;
}

/** All random decisions that are made before a run. */
export interface Plan {
  readonly nodes: readonly NodePlan[];
  readonly bootstrap: Configuration;
  readonly conditions: NetworkConditions;
  readonly diskLatency: { readonly min: Millis; readonly max: Millis };
  readonly faults: readonly FaultKind[];
  readonly faultEveryMs: { readonly min: Millis; readonly max: Millis };
  readonly faultPhaseMs: Millis;
  /** Most faults are shorter than an election. Three in ten last up to this long. */
  readonly longestFaultMs: Millis;
  /** Time in which a healed swarm must elect a leader, serve through every node and converge. */
  readonly recoveryMs: Millis;
  /** Half of the paused machines sleep, so that their clocks stand still. */
  readonly sleeps: boolean;
  readonly callEveryMs: { readonly min: Millis; readonly max: Millis };
  readonly requestTimeoutMs: Millis;
  readonly keys: number;
  readonly handicap: Handicap | undefined;
  readonly snapshotEveryEntries: number;
  /** Entries that a node applies in one turn. */
  readonly maxAppliedAtOnce: number;
  /** Duration of one turn of a process, in which a part of a backlog is applied. */
  readonly turnMs: Millis;
  /** Share of the applied entries at which a callback asks something of its node. */
  readonly callbackShare: number;
  /** Pauses between membership changes; undefined: there are none. */
  readonly changeEveryMs: { readonly min: Millis; readonly max: Millis } | undefined;
  /** Share of the reads that trust the leader's lease. */
  readonly leaseReadShare: number;
  /** Whether there are three electable voters or more, even if one of them loses its log. */
  readonly bearsDamage: boolean;
  /** The quorum manager chooses the voters; undefined: no changes of that kind. */
  readonly steering: SteeringPlan | undefined;
  /** The machines run whole instances; undefined: bare nodes. */
  readonly instances: InstancePlan | undefined;
}

/** What whole instances need besides the plan of their machines. */
export interface InstancePlan {
  readonly leaseMs: Millis;
  /** Time between two comparisons of the members' states; 0: never. */
  readonly verifyEveryMs: Millis;
  readonly users: number;
  readonly userPauseMs: { readonly min: Millis; readonly max: Millis };
  /** Longest pause between snapshots that an operator asks for. */
  readonly snapshotEveryMs: Millis | undefined;
  /** Users let the quorum manager change the voters. */
  readonly movesVoters: boolean;
  /** Longest pause between changes of a wall clock; undefined: there are none. */
  readonly clockJumpEveryMs: Millis | undefined;
  /** The number of concurrent runs. */
  readonly hosts: number;
  /** Some tasks run in worktrees, and go through a merge queue. */
  readonly hasMerges: boolean;
  readonly outages: readonly PlannedOutage[];
}

export interface SteeringPlan {
  readonly policy: Policy;
  readonly observer: ObserverOptions;
  readonly joinEveryMs: { readonly min: Millis; readonly max: Millis };
  readonly domains: ReadonlyMap<NodeId, string>;
  readonly weights: ReadonlyMap<NodeId, number>;
}

/** Machines that may be added, each once. */
const SPARES = 6;

/**
 * Faults that last into the recovery. The other nodes are a majority with working links to each other, and must serve
 * in spite of them.
 */
export interface Handicap {
  /**
   * `deaf` nodes can send but not receive, `mute` nodes receive but not send; `parted` ones reach all nodes but each
   * other.
   */
  readonly kind: (typeof HANDICAPS)[number];
  readonly nodes: readonly NodeId[];
}

const HANDICAPS = ['cut-off', 'deaf', 'mute', 'down', 'stuck-disk', 'parted'] as const;

/** Draws a swarm, its network and its faults. */
export function drawPlan(chance: Chance): Plan {
  const voterCount = chance.pick([1, 2, 3, 3, 3, 3, 3, 5, 5, 5]);
  const learnerCount = chance.happens(0.15) ? 1 : 0;
  const founders = voterCount + learnerCount;
  const changes = chance.happens(0.5);
  const ids = Array.from({ length: founders + (changes ? SPARES : 0) }, (_, at) => nodeId(`n${at + 1}`));
  const voters = ids.slice(0, voterCount);
  // The nodes that are left after removals must be electable.
  const standings = changes ? [] : drawStandings(chance, voterCount);
  const timing = drawTiming(chance);
  const leases = chance.happens(0.25);
  const handicap = changes ? undefined : drawHandicap(chance, voters);
  return {
    nodes: ids.map((id, at) => ({
      id,
      isSpare: at >= founders,
      config: raftConfig({
        ...timing,
        leaseReads: leases,
        standing: standings[at] ?? 'eligible',
        rank: chance.happens(0.3) ? chance.integer(0, 8) : 0,
      }),
      skew: { offsetMs: chance.integer(0, 1_000_000), rate: 0.97 + 0.06 * chance.fraction() },
    })),
    bootstrap: configuration(voters, ids.slice(voterCount, founders)),
    conditions: drawConditions(chance),
    diskLatency: { min: 0, max: chance.pick([0, 2, 5, 20]) },
    faults: drawFaults(chance),
    faultEveryMs: chance.pick([
      { min: 20, max: 300 },
      { min: 100, max: 800 },
      { min: 300, max: 2000 },
    ]),
    faultPhaseMs: chance.integer(5000, 12_000),
    longestFaultMs: 5_000,
    recoveryMs: 20_000,
    sleeps: true,
    callEveryMs: { min: 1, max: chance.pick([60, 150, 300]) },
    requestTimeoutMs: chance.pick([500, 2000, 5000]),
    keys: chance.integer(1, 4),
    handicap,
    snapshotEveryEntries: chance.pick([4, 15, 60, Number.POSITIVE_INFINITY]),
    ...APPLIED_AT_ONCE,
    changeEveryMs: changes ? { min: 20, max: chance.pick([200, 800, 2000]) } : undefined,
    leaseReadShare: leases ? 0.6 : 0,
    bearsDamage: voterCount >= 3 && !changes && handicap === undefined,
    steering: undefined,
    instances: undefined,
  };
}

/** Any backlog in one turn, without calls from callbacks. */
export const APPLIED_AT_ONCE = { maxAppliedAtOnce: MAX_APPLIED_AT_ONCE, turnMs: 0, callbackShare: 0 } as const;

/** Half of the swarms apply backlogs in small parts; half of those ask something of their nodes meanwhile. */
export function drawApplying(chance: Chance): Pick<Plan, keyof typeof APPLIED_AT_ONCE> {
  if (chance.happens(0.5)) return APPLIED_AT_ONCE;
  const callbackShare = chance.pick([0, 0.1]);
  return { maxAppliedAtOnce: chance.pick([1, 2, 5]), turnMs: chance.pick([0, 1, 5]), callbackShare };
}

/** Only a minority has the standing `never`, so that every majority has a node that may lead. */
function drawStandings(chance: Chance, voterCount: number): Standing[] {
  const standings: Standing[] = Array.from({ length: voterCount }, () => 'eligible');
  if (chance.happens(0.5)) return standings;
  const reluctant = chance.integer(1, voterCount);
  const abstaining = chance.happens(0.3) ? chance.integer(0, voterCount - majority(voterCount)) : 0;
  const changed = standings.map((standing, at): Standing => {
    if (at < abstaining) return 'never';
    return at < reluctant ? 'last-resort' : standing;
  });
  return chance.shuffle(changed);
}

export function drawTiming(chance: Chance) {
  const scale = chance.pick([1, 1, 2, 4]);
  return {
    heartbeatIntervalMs: 25 * scale,
    electionTimeoutMinMs: 250 * scale,
    electionTimeoutMaxMs: 500 * scale,
    maxInflightAppends: chance.pick([1, 2, 64]),
    // Small enough that a backlog takes several appends.
    maxAppendBytes: chance.pick([40, 200, 512 * 1024]),
    maxUncommittedBytes: chance.pick([400, 64 * 1024 * 1024]),
    snapshotTailEntries: chance.pick([0, 3, 30]),
  };
}

function drawConditions(chance: Chance): NetworkConditions {
  const isRough = chance.happens(0.7);
  const share = (most: number): number => (isRough && chance.happens(0.6) ? most * chance.fraction() : 0);
  return {
    latency: { min: 1, max: chance.pick([1, 3, 10, 40]) },
    drop: share(0.15),
    duplicate: share(0.15),
    reorder: share(0.3),
    delay: share(0.1),
    delayMs: chance.pick([50, 300, 1500]),
  };
}

function drawFaults(chance: Chance): readonly FaultKind[] {
  const chosen = chance.some(FAULT_KINDS, 0.5);
  return chosen.length > 0 ? chosen : ['crash'];
}

function drawHandicap(chance: Chance, voters: readonly NodeId[]): Handicap | undefined {
  const spare = voters.length - majority(voters.length);
  if (spare === 0 || chance.happens(0.4)) return undefined;
  const kind = chance.pick(HANDICAPS);
  const shuffled = chance.shuffle(voters);
  return { kind, nodes: shuffled.slice(0, kind === 'parted' ? 2 : chance.integer(1, spare)) };
}
