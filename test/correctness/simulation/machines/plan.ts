/** The machines, tasks and faults that a seed stands for. */

import type { Millis } from '#base/values/ids.ts';
import type { Chance } from '../../../support/simulation/chance.ts';
import { HOST_STEPS, type HostStep } from '../hosts/host-process.ts';
import { MAIN_VERIFY, type PlannedTask, type QueuePlan, TARGET_TEST } from '../merge-queue/plan.ts';

/** The machine that has invited the others. */
export const INVITER = 'alpha';

export interface PlannedWorker {
  readonly id: string;
  readonly machine: string;
  readonly executor: string;
}

const KINDS = [
  'broken agent',
  'failing agent',
  'usage limit',
  'expired login',
  'broken verify',
  'dead machine',
] as const;

/** A `broken agent` fails at once, and a `failing agent` after it has used tokens. */
export interface Fault {
  readonly kind: (typeof KINDS)[number];
  readonly machine: string;
  /** Of the faults of an agent or an account. */
  readonly executor: string;
  readonly from: Millis;
  readonly until: Millis;
}

export interface MachinesPlan extends QueuePlan {
  readonly workers: readonly PlannedWorker[];
  readonly faults: readonly Fault[];
  /** The machine on which the user starts the run. */
  readonly starter: string;
  /** The machine of the worker that no fault touches. In a night, it is only never lost for long. */
  readonly healthy: string;
  /** How long the first stand-in for the host lives, unless it is on that machine. Undefined: to the end. */
  readonly standInLifeMs: Millis | undefined;
  /** Present if the steps of hosts meet incidents, the user intervenes, and all machines return in the morning. */
  readonly night?: Night;
}

const FAULTS = ['death', 'death until morning', 'crash', 'partition', 'no network', 'no remote', 'sleep'] as const;
const COMMITS = [
  'harmless commit',
  'commit that breaks a criterion',
  'commit that conflicts',
  'commit that fails verify with the work',
] as const;
export const INCIDENTS = [...FAULTS, ...COMMITS, 'interrupt', 'stop', 'resume'] as const;

/** The log refuses to cancel a run that is landing, unless it is stopped first. */
export const CANCELS = ['cancel', 'stop and cancel'] as const;

export interface Incident {
  readonly kind: (typeof INCIDENTS)[number] | (typeof CANCELS)[number];
  /** How long a fault lasts. */
  readonly durationMs: Millis;
  /** The step of a host just before which it strikes that host's machine. If absent, chance decides. */
  readonly at?: HostStep;
}

interface Night {
  /** What happens, in this order. */
  readonly incidents: readonly Incident[];
  /** The probability that the next incident comes at a step of a host. */
  readonly rate: number;
  /** The steps at which it is much higher. Most steps are rare among the requests of a host. */
  readonly focus: readonly HostStep[];
  /** Whether the user types `land` once the run has finished or was cancelled. */
  readonly userLands?: boolean;
  /** Whether the run starts before the trial of its base has ended. */
  readonly isOnTrial?: boolean;
}

/** The steps at which a cancel competes with a landing, or with a host that was just replaced. */
const LATE_STEPS: readonly HostStep[] = ['open', 'land', 'decide', 'advance'];

/** The file in which changes conflict. */
export const SHARED_FILE = 'a.ts';

/** Longer than a host waits for a response of the log. */
export const LONG_MS: Millis = 70_000;

/** Longer than any simulation. */
const FOR_EVER: Millis = 24 * 3_600_000;

/** No fault touches one of the workers. The log outlives the machines, as it does in etcd or with enough voters. */
export function planOf(chance: Chance): MachinesPlan {
  const machines = [INVITER, 'beta', 'gamma', 'delta'].slice(0, chance.integer(3, 4));
  const workers = machines.flatMap((machine) =>
    Array.from({ length: chance.integer(1, 2) }, (_, at) => {
      return { id: `${machine}-${at + 1}`, machine, executor: chance.pick(['claude-code', 'codex']) };
    }),
  );
  const healthy = chance.pick(workers);
  const faults = faultsOf(chance, workers, healthy);
  const standIn = chance.stream('stand-in');
  return {
    workers,
    faults,
    starter: INVITER,
    healthy: healthy.machine,
    standInLifeMs: standIn.happens(0.5) ? standIn.integer(0, 10_000) : undefined,
    tasks: tasksOf(chance),
    capacities: workers.map(() => 1),
    hasRun: true,
    hasRepairTurns: true,
    remote: 'origin',
    batch: chance.happens(0.5) ? 1 : undefined,
    jobs: chance.integer(1, 2),
    failing: [],
    flakiness: 0,
    hasRandomName: false,
    faultRate: 0,
    faultsUntil: 0,
    outages: [],
  };
}

/**
 * A night on three machines with different clients, whose agents all work. It has few tasks, because its subject is the host.
 * Each seed draws from only some kinds of incidents, so that rare combinations of those become likely.
 */
export function nightOf(chance: Chance): MachinesPlan {
  const clients = { [INVITER]: 'claude-code', beta: 'codex', gamma: chance.pick(['claude-code', 'gemini']) };
  const workers = Object.entries(clients).map(([machine, executor]) => ({ id: `${machine}-1`, machine, executor }));
  const kinds = [chance.pick(FAULTS), ...chance.some(INCIDENTS, 0.3)];
  const drawn = Array.from({ length: chance.integer(2, 7) }, () => chance.pick(kinds));
  const duration = (): Millis => (chance.happens(0.1) ? LONG_MS : chance.integer(500, 25_000));
  const tasks = tasksOf(chance).slice(0, chance.integer(1, 2));
  const ending = chance.stream('ending');
  const cancel = {
    kind: ending.pick(CANCELS),
    durationMs: 0,
    ...(ending.happens(0.6) && { at: ending.pick(LATE_STEPS) }),
  };
  return {
    ...planOf(chance),
    workers,
    faults: [],
    starter: chance.pick([INVITER, 'beta']),
    healthy: chance.pick(workers).machine,
    standInLifeMs: undefined,
    tasks: tasks.map((task, at) =>
      at === 0 ? { ...task, effect: { file: SHARED_FILE, clashes: TARGET_TEST } } : task,
    ),
    // The inviting machine may have a crew besides its member.
    capacities: [...workers.map(() => 1), 1],
    unmetCriteria: chance.pick([0, 0, 0, 1]),
    night: {
      incidents: [...chance.some([chance.pick(COMMITS)], 0.5), ...drawn]
        .map(
          (kind): Incident => ({
            kind,
            durationMs: duration(),
          }),
        )
        .concat(ending.some([cancel], 0.3)),
      userLands: ending.happens(0.3),
      isOnTrial: chance.stream('trial').happens(0.3),
      rate: chance.pick([0.02, 0.04, 0.1]),
      focus: chance.some(HOST_STEPS, 0.2),
    },
    areas: chance.pick([1, 2, 3]),
  };
}

function faultsOf(chance: Chance, workers: readonly PlannedWorker[], healthy: PlannedWorker): readonly Fault[] {
  const faults: Fault[] = [];
  for (let left = chance.integer(1, 6); left > 0; left--) {
    const kind = chance.pick(KINDS);
    const { executor, machine } = chance.pick(
      kind === 'dead machine' && chance.happens(0.6) ? workers.slice(0, 1) : workers,
    );
    const isOfMachine = kind === 'broken verify' || kind === 'dead machine';
    if (machine === healthy.machine && (isOfMachine || executor === healthy.executor)) continue;
    // A second death is that of the stand-in. Each failing agent costs a task one of its three attempts.
    const limit = { 'dead machine': 1, 'failing agent': 2 }[kind as string] ?? Infinity;
    if (faults.filter((one) => one.kind === kind).length >= limit) continue;
    const from = chance.pick([0, chance.integer(0, 10_000), chance.integer(0, 30_000)]);
    const heals = kind !== 'dead machine' && chance.happens(0.3);
    faults.push({ kind, machine, executor, from, until: from + (heals ? chance.integer(10_000, 60_000) : FOR_EVER) });
  }
  return faults;
}

/** Some conflict, and some fail `verify` until their agent is told. None needs a decision. */
function tasksOf(chance: Chance): readonly PlannedTask[] {
  return Array.from({ length: chance.integer(4, 12) }, (_, at) => ({
    id: `t${at}`,
    verify: MAIN_VERIFY,
    dependsOn: at > 0 && chance.happens(0.2) ? [`t${chance.integer(0, at - 1)}`] : [],
    effect: { ...(chance.happens(0.2) && { file: SHARED_FILE }), ...(chance.happens(0.2) && { breaks: `test-${at}` }) },
    isStubborn: false,
    isLate: false,
  }));
}
