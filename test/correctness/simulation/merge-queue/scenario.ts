/** Runs a seeded scenario on the model of git in virtual time, until the scenario says that it is over. */

import type { Millis } from '#base/values/ids.ts';
import { Chance } from '../../../support/simulation/chance.ts';
import { VirtualTime } from '../../../support/simulation/virtual-time.ts';
import { runMicrotasks } from '../microtasks.ts';
import { Outages } from '../outages.ts';
import type { SimulationReport } from '../simulation.ts';
import { EventHash, Trace } from '../trace.ts';
import { Violation } from '../violation.ts';
import type { QueuePlan } from './plan.ts';
import { Repository } from './repository.ts';
import type { SharedLog } from './shared-log.ts';
import type { World } from './world.ts';

/** The processes and users of one simulation. */
export interface Scenario {
  readonly log: SharedLog;
  readonly isOver: boolean;
  start(): void;
  /** Says what is unfinished. */
  describe(): string;
  checkEnd(): void;
}

export interface SeedOptions<Plan> {
  readonly seed: number;
  /** Replaces parts of the seed's plan. */
  readonly plan?: Partial<Plan>;
  /** Receives the trace. */
  readonly print?: (line: string) => void;
}

interface ScenarioOptions<Plan> extends SeedOptions<Plan> {
  readonly deadlineMs: Millis;
  draw(chance: Chance): Plan;
  create(world: World, plan: Plan): Scenario;
}

/** Never rejects: a violated property is the `failure` of the report. */
export async function simulateScenario<Plan extends QueuePlan>(
  options: ScenarioOptions<Plan>,
): Promise<SimulationReport> {
  // `runMicrotasks` only works outside of promise callbacks.
  const report = await new Promise<SimulationReport>((resolve) => setImmediate(() => resolve(runOnce(options))));
  const needsTrace = report.failure !== undefined && options.print === undefined;
  return needsTrace ? simulateScenario({ ...options, print: () => undefined }) : report;
}

function runOnce<Plan extends QueuePlan>(options: ScenarioOptions<Plan>): SimulationReport {
  const { create, deadlineMs, draw, plan: replaced, print, seed } = options;
  const chance = new Chance(seed);
  const plan = { ...draw(chance.stream('plan')), ...replaced };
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
  const scenario = create(world, plan);
  trace?.note(0, 'plan', JSON.stringify(plan));
  let events = 0;
  let failure: SimulationReport['failure'];
  try {
    for (scenario.start(); !scenario.isOver; events++) {
      const event = time.step();
      if (event === undefined || time.now > deadlineMs) throw new Violation('Liveness', scenario.describe());
      hash.add(event.at, event.owner);
      runMicrotasks();
      if (errors.length > 0) throw errors[0];
      scenario.log.ledger.checkRefs();
    }
    scenario.checkEnd();
  } catch (error) {
    failure = { ...failureOf(error), tail: trace?.tail ?? [] };
  }
  return { seed, events, counts, failure, eventHash: hash.hex, virtualMs: time.now, replacementsMs: [] };
}

function failureOf(error: unknown): Record<'message' | 'property', string> {
  if (error instanceof Violation) return { property: error.property, message: error.message };
  return { property: 'No exception', message: String(error instanceof Error ? error.stack : error) };
}
