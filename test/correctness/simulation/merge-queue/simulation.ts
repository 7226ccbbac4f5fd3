/** A seeded simulation of one merge queue in virtual time. */

import type { Millis } from '#base/values/ids.ts';
import { Chance } from '../../../support/simulation/chance.ts';
import { VirtualTime } from '../../../support/simulation/virtual-time.ts';
import { runMicrotasks } from '../microtasks.ts';
import { Outages } from '../outages.ts';
import type { SimulationReport } from '../simulation.ts';
import { EventHash, Trace } from '../trace.ts';
import { Violation } from '../violation.ts';
import { checkOutcome, checkRuns } from './outcome.ts';
import { planOf, type QueuePlan, withCalmBatches, withDecisions, withOutages } from './plan.ts';
import { Repository } from './repository.ts';
import { MAX_FAULT_MS, QueueSwarm } from './swarm.ts';
import type { World } from './world.ts';

export interface QueueSimulationOptions {
  readonly seed: number;
  /** Adds outages to the seed's plan. */
  readonly hasOutages?: boolean;
  /** Receives the trace. */
  readonly print?: (line: string) => void;
  /** Replaces parts of the seed's plan. */
  readonly plan?: Partial<QueuePlan>;
}

/** Time for all tasks to settle after the last fault. */
const SETTLE_MS: Millis = 600_000;
/** Time for the last holder to leave, and then again the time for which the log must stay idle. */
const IDLE_MS: Millis = 10_000;
/** More entries within one second are a busy loop. */
const MAX_ENTRIES_PER_SECOND = 300;

/** Never rejects: a violated property is the `failure` of the report. */
export async function simulateQueue(options: QueueSimulationOptions): Promise<SimulationReport> {
  const report = await runOnce(options);
  const needsTrace = report.failure !== undefined && options.print === undefined;
  return needsTrace ? runOnce({ ...options, print: () => undefined }) : report;
}

function runOnce(options: QueueSimulationOptions): Promise<SimulationReport> {
  // `runMicrotasks` only works outside of promise callbacks.
  return new Promise((resolve) => setImmediate(() => resolve(new QueueRun(options).report())));
}

class QueueRun {
  readonly #seed: number;
  readonly #world: World;
  readonly #swarm: QueueSwarm;
  readonly #trace: Trace | undefined;
  readonly #hash = new EventHash();
  readonly #counts = new Map<string, number>();
  readonly #errors: unknown[] = [];
  #events = 0;

  constructor({ hasOutages, plan: replaced, print, seed }: QueueSimulationOptions) {
    const chance = new Chance(seed);
    const drawn = withDecisions(planOf(chance.stream('plan')), chance.stream('decisions'));
    const own = replaced === undefined ? withCalmBatches(drawn, chance.stream('calm')) : drawn;
    const plan = { ...(hasOutages ? withOutages(drawn, chance.stream('outages')) : own), ...replaced };
    const time = new VirtualTime();
    this.#seed = seed;
    this.#trace = print && new Trace(print);
    this.#trace?.note(0, 'plan', JSON.stringify(plan));
    this.#world = {
      plan,
      time,
      chance: chance.stream('events'),
      repository: new Repository(plan.failing),
      outages: new Outages(plan.outages, {
        time,
        note: (event) => this.#world.note('world', event),
        fail: (violation) => this.#world.fail(violation),
      }),
      note: (who, event, details) => {
        this.#counts.set(event, (this.#counts.get(event) ?? 0) + 1);
        this.#trace?.note(time.now, who, `${event} ${details?.() ?? ''}`);
      },
      fail: (error) => void this.#errors.push(error),
    };
    this.#swarm = new QueueSwarm(this.#world);
  }

  report(): SimulationReport {
    let failure: SimulationReport['failure'];
    try {
      this.#run();
    } catch (error) {
      const isViolation = error instanceof Violation;
      const message = isViolation ? error.message : String(error instanceof Error ? error.stack : error);
      failure = { property: isViolation ? error.property : 'No exception', message, tail: this.#trace?.tail ?? [] };
    }
    const totals = { events: this.#events, eventHash: this.#hash.hex, virtualMs: this.#world.time.now };
    return { ...totals, seed: this.#seed, counts: this.#counts, replacementsMs: [], failure };
  }

  #run(): void {
    const { plan, time } = this.#world;
    const { log } = this.#swarm;
    this.#swarm.start();
    // A worker that stops gracefully may first be paused, and is restarted after a delay.
    this.#runFor(plan.faultsUntil + (plan.faultRate === 0 ? 0 : 3 * MAX_FAULT_MS));
    const deadline = Math.max(time.now, ...plan.outages.map(({ until }) => until)) + SETTLE_MS;
    for (this.#swarm.retryLost(); this.#swarm.isBusy; this.#runFor(1_000)) {
      const open = this.#swarm.unfinished.map(({ id, merge, phase }) => `${id} ${phase.state} ${merge?.status ?? ''}`);
      if (time.now > deadline) throw new Violation('Liveness', `no end in sight: ${open.join(', ')}`);
    }
    this.#runFor(IDLE_MS);
    const { length } = log.entries;
    this.#runFor(IDLE_MS);
    if (log.entries.length > length) throw new Violation('No busy loop', 'the log grows although no task is open');
    checkOutcome(this.#world, this.#swarm);
    checkRuns(plan, this.#counts);
  }

  #runFor(ms: Millis): void {
    const { time } = this.#world;
    const { delays, entries, ledger } = this.#swarm.log;
    let second = { endsAt: 0, entries: 0 };
    for (const end = time.now + ms; time.now < end; this.#events++) {
      const event = time.step();
      if (event === undefined) throw new Error('the coordinator has stopped');
      this.#hash.add(event.at, event.owner);
      runMicrotasks();
      if (this.#errors.length > 0) throw this.#errors[0];
      ledger.checkRefs();
      if (time.now >= second.endsAt) {
        second = { endsAt: time.now + 1_000, entries: entries.length };
        delays.checkStandstill();
      }
      if (entries.length - second.entries > MAX_ENTRIES_PER_SECOND) {
        throw new Violation('No busy loop', `over ${MAX_ENTRIES_PER_SECOND} entries within a second`);
      }
    }
  }
}
