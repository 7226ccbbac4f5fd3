/** The machines, tasks and faults that a seed stands for. */

import type { Millis } from '#base/values/ids.ts';
import type { Chance } from '../../../support/simulation/chance.ts';
import { MAIN_VERIFY, type PlannedTask, type QueuePlan } from '../merge-queue/plan.ts';

/** The machine on which the user starts the run. */
export const STARTER = 'alpha';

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
  /** The machine of the worker that no fault touches. */
  readonly healthy: string;
  /** How long the first stand-in for the host lives, unless it is on that machine. Undefined: to the end. */
  readonly standInLifeMs: Millis | undefined;
}

/** Longer than any simulation. */
const FOR_EVER: Millis = 24 * 3_600_000;

/** No fault touches one of the workers. The log outlives the machines, as it does in etcd or with enough voters. */
export function planOf(chance: Chance): MachinesPlan {
  const machines = [STARTER, 'beta', 'gamma', 'delta'].slice(0, chance.integer(3, 4));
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
    effect: { ...(chance.happens(0.2) && { file: 'a.ts' }), ...(chance.happens(0.2) && { breaks: `test-${at}` }) },
    isStubborn: false,
    isLate: false,
  }));
}
