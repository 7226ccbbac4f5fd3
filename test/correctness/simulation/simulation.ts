import type { Configuration } from '#base/protocol/state.ts';
import type { NodeId } from '#base/values/ids.ts';
import type { StateMachine } from '#consensus/node/port.ts';
import { decodeConfiguration } from '#consensus/raft/membership.ts';
import { Chance } from '../../support/simulation/chance.ts';
import { VirtualTime } from '../../support/simulation/virtual-time.ts';
import type { Count } from './clients.ts';
import { Faults } from './faults.ts';
import { drawInstancePlan } from './instances/instance-plan.ts';
import { InstanceWorkload } from './instances/instance-workload.ts';
import type { InstanceProgram } from './instances/whole-instances.ts';
import { Invariants } from './invariants.ts';
import type { ListMachine, Values } from './list-machine.ts';
import { type ListServer, ListWorkload } from './list-workload.ts';
import { Members } from './members.ts';
import { runMicrotasks } from './microtasks.ts';
import { drawApplying, drawPlan, type InstancePlan, type Plan } from './plan.ts';
import { recover } from './recovery.ts';
import { type CreateAutopilot, Steering } from './steering.ts';
import { drawSteeredPlan } from './steering-plan.ts';
import { type Program, SimulatedSwarm, type SwarmBugs, type SwarmOptions } from './swarm.ts';
import { EventHash, Trace } from './trace.ts';
import { Violation } from './violation.ts';
import type { Workload } from './workload.ts';

export interface SimulationOptions {
  readonly seed: number;
  /** Called with each line of the trace, which is only made for this. */
  readonly print?: (line: string) => void;
  readonly encoding?: 'wire' | 'objects';
  readonly bugs?: Partial<SwarmBugs> & {
    readonly readsWithoutBarrier?: boolean;
    /** Wraps the state machine of a node. */
    readonly wrapMachine?: (id: NodeId, machine: ListMachine) => StateMachine<Values>;
  };
  /** Changes the drawn plan. */
  readonly adjust?: (plan: Plan) => Plan;
  /** The machines run whole instances, not bare nodes. */
  readonly instances?: boolean;
  /** The quorum manager chooses the voters, under faults made for it. */
  readonly steered?: boolean;
  /** Replaces the quorum manager's autopilot, to prove that the checks detect a faulty one. */
  readonly createAutopilot?: CreateAutopilot;
}

export interface SimulationReport {
  readonly seed: number;
  /** Equal for equal runs. */
  readonly eventHash: string;
  readonly events: number;
  readonly virtualMs: number;
  /** Number of events by name: proof that a run was not idle. */
  readonly counts: ReadonlyMap<string, number>;
  /** How long each failed voter kept its vote. */
  readonly replacementsMs: readonly number[];
  readonly failure:
    | { readonly property: string; readonly message: string; readonly tail: readonly string[] }
    | undefined;
}

/** More events than any run should need: beyond this there is a busy loop. */
const MAX_EVENTS = 400_000;

/** Seeds from one to the next whose frames go through the codec. In the others the messages themselves are passed on. */
const WIRE_EVERY = 8;

/** Events from one look to the next whether a goal is reached. */
const LOOK_EVERY = 10;

/** A run in progress. */
export interface World {
  readonly plan: Plan;
  readonly time: VirtualTime;
  readonly swarm: SimulatedSwarm;
  readonly workload: Workload;
  readonly invariants: Invariants;
  readonly faults: Faults;
  readonly members: Members;
  readonly steering: Steering | undefined;
  readonly note: (who: string, what: string) => void;
  /** Runs until `isDone` or until `deadline`, checking all properties after every event. */
  run(deadline: number, isDone: () => boolean): 'done' | 'late';
}

const asDrawn = (plan: Plan): Plan => plan;

/** Runs one seed: faults, then recovery, then the final checks. A run that fails is repeated with its trace. */
export async function simulate(options: SimulationOptions): Promise<SimulationReport> {
  const { report, trace } = await runOnce(options);
  if (report.failure === undefined || trace !== undefined) return report;
  const again = await runOnce({ ...options, print: () => undefined });
  if (again.report.failure !== undefined) return again.report;
  const tail = ['The same seed ran without a failure the second time: something besides the seed decides.'];
  return { ...report, failure: { ...report.failure, tail } };
}

async function runOnce(options: SimulationOptions) {
  const trace = options.print === undefined ? undefined : new Trace(options.print);
  const run = new Run(options, trace);
  const error = await new Promise<unknown>((resolve) => {
    // Promises are run by `runMicrotasks`, which only works outside of them.
    setImmediate(() => resolve(errorOf(run, trace === undefined ? 0 : STACK_LINES)));
  });
  const report: SimulationReport = {
    seed: options.seed,
    eventHash: run.hash.hex,
    events: run.events,
    virtualMs: run.time.now,
    counts: run.counts(),
    replacementsMs: run.steering?.replacementsMs ?? [],
    failure: error === undefined ? undefined : { ...explain(error), tail: trace?.tail ?? [] },
  };
  return { report, trace };
}

const STACK_LINES = 20;

/** What went wrong. `stackLines`: operational errors are frequent, and each would cost as much as many events. */
function errorOf(run: Run, stackLines: number): unknown {
  const before = Error.stackTraceLimit;
  Error.stackTraceLimit = stackLines;
  try {
    run.live();
    return undefined;
  } catch (error) {
    return error;
  } finally {
    Error.stackTraceLimit = before;
  }
}

function explain(error: unknown): { readonly property: string; readonly message: string } {
  if (error instanceof Violation) return { property: error.property, message: error.message };
  return { property: 'No exception', message: error instanceof Error ? `${error.stack}` : String(error) };
}

class Run implements World {
  readonly plan: Plan;
  readonly time = new VirtualTime();
  readonly swarm: SimulatedSwarm;
  readonly workload: Workload;
  readonly invariants: Invariants;
  readonly faults: Faults;
  readonly members: Members;
  readonly steering: Steering | undefined;
  readonly note: (who: string, what: string) => void;
  events = 0;
  readonly hash = new EventHash();
  /** Errors that came up in promises. */
  readonly #alarms: unknown[] = [];
  readonly #counts = new Map<string, number>();

  constructor(options: SimulationOptions, trace: Trace | undefined) {
    const {
      seed,
      bugs = {},
      encoding = seed % WIRE_EVERY === 0 ? 'wire' : 'objects',
      adjust = asDrawn,
      steered = false,
      createAutopilot,
      instances = false,
    } = options;
    const chance = new Chance(seed);
    const { time } = this;
    const draw = instances ? drawInstancePlan : steered ? drawSteeredPlan : drawPlan;
    const plan = adjust({ ...draw(chance.stream('plan')), ...drawApplying(chance.stream('applying')) });
    const note = (who: string, what: string): void => trace?.note(time.now, who, what);
    const count: Count = (name, times) => {
      this.#counts.set(name, (this.#counts.get(name) ?? 0) + times);
    };
    this.plan = plan;
    this.note = note;
    const common: Common = {
      plan,
      time,
      encoding,
      note,
      count,
      isTraced: trace !== undefined,
      chance: chance.stream('swarm'),
      invariants: () => this.invariants,
      bugs: { disk: bugs.disk, forge: bugs.forge, forgetful: bugs.forgetful },
      onMessage: (message, what) => this.steering?.onMessage(message, what),
    };
    const { swarm, workload } =
      plan.instances === undefined
        ? bareNodes(common, { chance, bugs })
        : wholeInstances(common, { chance, instances: plan.instances, onAlarm: (error) => this.#alarms.push(error) });
    this.swarm = swarm;
    this.workload = workload;
    this.invariants = new Invariants({
      bootstrap: plan.bootstrap,
      durable: (id) => this.swarm.disk(id).durable,
      onCommitted: (entry) => {
        workload.onCommitted(entry);
        if (entry.kind === 'config') this.#onConfiguration(decodeConfiguration(entry.data));
      },
    });
    this.members = new Members({
      plan,
      time,
      chance: chance.stream('members'),
      swarm: this.swarm,
      committed: () => this.invariants.configuration,
      note,
      count,
    });
    this.steering =
      plan.steering === undefined
        ? undefined
        : new Steering({
            plan,
            time,
            note,
            count,
            swarm: this.swarm,
            steering: plan.steering,
            createAutopilot,
            chance: chance.stream('steering'),
            committed: () => this.invariants.configuration,
          });
    this.faults = new Faults({
      plan,
      time,
      chance: chance.stream('faults'),
      swarm: this.swarm,
      mayWipe: () => plan.changeEveryMs !== undefined && this.members.canLoseOne(),
      mayDie: (id) => this.steering?.mayDie(id) === true,
      note,
      count,
    });
  }

  #onConfiguration(configuration: Configuration): void {
    this.members.onCommitted(configuration);
    this.steering?.onCommitted(configuration);
  }

  live(): void {
    const { plan, swarm, workload, faults, members, steering } = this;
    members.onCommitted(plan.bootstrap);
    for (const id of swarm.ids) swarm.start(id);
    faults.begin();
    members.begin();
    steering?.begin();
    workload.begin();
    this.run(plan.faultPhaseMs, () => false);
    recover(this);
    this.invariants.checkEverything();
    workload.checkAtEnd();
  }

  run(deadline: number, isDone: () => boolean): 'done' | 'late' {
    const { time, swarm, invariants, plan } = this;
    while (this.events % LOOK_EVERY !== 0 || !isDone()) {
      if (time.now >= deadline) return 'late';
      const event = time.step();
      if (event === undefined) return 'late';
      this.events += 1;
      this.hash.add(event.at, event.owner);
      if (this.events > MAX_EVENTS) throw new Violation('No busy loop', `${MAX_EVENTS} events by ${time.now} ms`);
      runMicrotasks();
      if (event.owner !== undefined) invariants.check(event.owner);
      if (plan.leaseReadShare > 0) checkLeases(swarm.leaseHolders);
      swarm.rethrow();
      if (this.#alarms.length > 0) throw this.#alarms[0];
    }
    return 'done';
  }

  counts(): ReadonlyMap<string, number> {
    return new Map<string, number>([
      ...this.#counts,
      ['terms with a leader', this.invariants.terms],
      ['entries committed', this.invariants.commitIndex],
      ['entries cut', this.invariants.entriesCut],
      [`swarms of ${this.plan.bootstrap.voters.length}`, 1],
    ]);
  }
}

type Common = Omit<SwarmOptions<Program>, 'start'>;

function bareNodes(
  common: Common,
  { bugs, chance }: { readonly bugs: NonNullable<SimulationOptions['bugs']>; readonly chance: Chance },
) {
  const { count, note, plan, time } = common;
  const workload: ListWorkload = new ListWorkload({
    plan,
    time,
    note,
    count,
    chance: chance.stream('clients'),
    callbacks: chance.stream('callbacks'),
    nodes: () => swarm.ids,
    server: (id) => swarm.server(id),
    readsWithoutBarrier: bugs.readsWithoutBarrier ?? false,
    wrapMachine: bugs.wrapMachine,
  });
  const swarm: SimulatedSwarm<ListServer> = new SimulatedSwarm({
    ...common,
    start: (station) => workload.start(station),
  });
  return { swarm, workload };
}

function wholeInstances(
  common: Common,
  how: { readonly chance: Chance; readonly instances: InstancePlan; readonly onAlarm: (error: unknown) => void },
) {
  const { count, note, plan, time } = common;
  const workload: InstanceWorkload = new InstanceWorkload({
    plan,
    time,
    note,
    count,
    ...how,
    swarm: () => swarm,
  });
  const swarm: SimulatedSwarm<InstanceProgram> = new SimulatedSwarm({
    ...common,
    start: (station) => workload.start(station),
    onMessage: (message, what) => workload.onMessage(message, what),
  });
  return { swarm, workload };
}

/** Two leases at one time would allow different answers to one read. */
function checkLeases(holders: readonly NodeId[]): void {
  if (holders.length > 1) throw new Violation('One lease', `${holders.join(' and ')} hold one at the same time`);
}
