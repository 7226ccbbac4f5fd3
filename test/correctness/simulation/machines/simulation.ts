/** A seeded simulation of a shared run with its real hosts: once the faults stop, it finishes or waits for its user. */

import type { Millis } from '#base/values/ids.ts';
import { Chance } from '../../../support/simulation/chance.ts';
import { VirtualTime } from '../../../support/simulation/virtual-time.ts';
import { Repository } from '../merge-queue/repository.ts';
import type { World } from '../merge-queue/world.ts';
import { runMicrotasks } from '../microtasks.ts';
import { Outages } from '../outages.ts';
import type { SimulationReport } from '../simulation.ts';
import { EventHash, Trace } from '../trace.ts';
import { Violation } from '../violation.ts';
import { type MachinesPlan, nightOf, planOf } from './plan.ts';
import { SharedRun } from './swarm.ts';

interface Options {
  readonly seed: number;
  /** Draws a night, in which the hosts meet faults, instead of a plan whose members break. */
  readonly isNight?: boolean;
  /** Replaces parts of the seed's plan. */
  readonly plan?: Partial<MachinesPlan>;
  /** Receives the trace. */
  readonly print?: (line: string) => void;
}

/** Shorter than the first pause after a usage limit, so that a task which waits for one is noticed. */
const DEADLINE_MS: Millis = 10 * 60_000;

/** Never rejects: a violated property is the `failure` of the report. */
export async function simulateMachines(options: Options): Promise<SimulationReport> {
  // `runMicrotasks` only works outside of promise callbacks.
  const report = await new Promise<SimulationReport>((resolve) => setImmediate(() => resolve(runOnce(options))));
  const needsTrace = report.failure !== undefined && options.print === undefined;
  return needsTrace ? simulateMachines({ ...options, print: () => undefined }) : report;
}

function runOnce({ isNight, plan: replaced, print, seed }: Options): SimulationReport {
  const chance = new Chance(seed);
  const plan = { ...(isNight ? nightOf : planOf)(chance.stream('plan')), ...replaced };
  const [time, hash] = [new VirtualTime(), new EventHash()];
  const trace = print && new Trace(print);
  const counts = new Map<string, number>();
  const errors: unknown[] = [];
  const fail = (error: unknown): void => void errors.push(error);
  const note: World['note'] = (who, event, details) => {
    counts.set(event, (counts.get(event) ?? 0) + 1);
    trace?.note(time.now, who, `${event} ${details?.() ?? ''}`);
  };
  const outages = new Outages([], { time, fail, note: (event) => note('world', event) });
  const world = { plan, time, outages, note, fail, chance: chance.stream('events'), repository: new Repository([]) };
  const shared = new SharedRun(world, plan);
  trace?.note(0, 'plan', JSON.stringify(plan));
  let events = 0;
  let failure: SimulationReport['failure'];
  try {
    for (shared.start(); !shared.isOver; events++) {
      const event = time.step();
      if (event === undefined || time.now > DEADLINE_MS) throw new Violation('Liveness', shared.describe());
      hash.add(event.at, event.owner);
      runMicrotasks();
      if (errors.length > 0) throw errors[0];
      shared.log.ledger.checkRefs();
    }
    shared.checkEnd();
  } catch (error) {
    failure = { ...failureOf(error), tail: trace?.tail ?? [] };
  }
  return { seed, events, counts, failure, eventHash: hash.hex, virtualMs: time.now, replacementsMs: [] };
}

function failureOf(error: unknown): Record<'message' | 'property', string> {
  if (error instanceof Violation) return { property: error.property, message: error.message };
  return { property: 'No exception', message: String(error instanceof Error ? error.stack : error) };
}
