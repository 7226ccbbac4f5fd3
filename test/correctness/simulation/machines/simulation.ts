/** A seeded simulation of a shared run with its real hosts: once the faults stop, it finishes or waits for its user. */

import type { Millis } from '#base/values/ids.ts';
import { type SeedOptions, simulateScenario } from '../merge-queue/scenario.ts';
import type { SimulationReport } from '../simulation.ts';
import { type MachinesPlan, nightOf, planOf } from './plan.ts';
import { SharedRun } from './swarm.ts';

interface Options extends SeedOptions<MachinesPlan> {
  /** Draws a night, in which the hosts meet faults, instead of a plan whose members break. */
  readonly isNight?: boolean;
}

/** Shorter than the first pause after a usage limit, so that a task which waits for one is noticed. */
const DEADLINE_MS: Millis = 10 * 60_000;

/** Never rejects: a violated property is the `failure` of the report. */
export function simulateMachines({ isNight, ...options }: Options): Promise<SimulationReport> {
  return simulateScenario({
    ...options,
    deadlineMs: DEADLINE_MS,
    draw: isNight ? nightOf : planOf,
    create: (world, plan) => new SharedRun(world, plan),
  });
}
