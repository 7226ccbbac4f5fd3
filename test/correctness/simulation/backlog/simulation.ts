/**
 * A seeded simulation of a backlog with `unfinished: skip`. A storm of faults and decisions is followed by a calm, at whose
 * end the run must be at rest. The user then decides on a task and resumes, and the next storm begins.
 */

import type { Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { LANDING_SOURCE } from '#domain/goal/goal.ts';
import type { TaskEvent } from '#domain/machine/change.ts';
import { NO_USAGE } from '#domain/task/usage.ts';
import type { PlannedRun } from '#runs/prepare/plan.ts';
import { HostProcess, type HostSite, type HostStep, type Landing } from '../hosts/host-process.ts';
import { clientOptionsOf } from '../hosts/log-link.ts';
import { continuedRun, PLAIN_TASK, runSettings, TARGET } from '../hosts/planned-run.ts';
import { LEASE_MS, MAIN_VERIFY, QUEUE } from '../merge-queue/plan.ts';
import { type Scenario, type SeedOptions, simulateScenario } from '../merge-queue/scenario.ts';
import { SharedLog } from '../merge-queue/shared-log.ts';
import { WorkerProcess } from '../merge-queue/worker-process.ts';
import type { Agents, World } from '../merge-queue/world.ts';
import type { SimulationReport } from '../simulation.ts';
import { Backlog } from './backlog.ts';
import { code } from './coder.ts';
import { Decisions } from './decisions.ts';
import { type BacklogPlan, drawBacklog, goalOf } from './plan.ts';
import { checkRest } from './progress.ts';
import { consult } from './roles.ts';
import { checkAddedTask, checkLanding } from './safety.ts';

const DEADLINE_MS: Millis = 30 * 60_000;
const MAX_LOOK_MS: Millis = 2_000;
const MAX_FAULT_MS: Millis = 2 * LEASE_MS;
/** The rests after which the user causes no more faults, so that every run finishes. */
const MAX_STORMS = 3;
/** What an attempt of a coder uses, and what one uses that judges, plans or removes work. */
const TOKENS_PER_ATTEMPT = 1_000;
const TOKENS_PER_CHECK = 100;
/** How much more often a host crashes just before and after it moves the target. */
const LANDING_CRASH_FACTOR = 8;
/** The short steps of a host in which a decision can outdate what it has read. */
const RACING_STEPS: readonly HostStep[] = ['plan check', 'land', 'decide', 'advance', 'record'];

/** Never rejects: a violated property is the `failure` of the report. */
export function simulateBacklog(options: SeedOptions<BacklogPlan>): Promise<SimulationReport> {
  const create = (world: World, plan: BacklogPlan): Scenario => new BacklogRun(world, plan);
  return simulateScenario({ ...options, deadlineMs: DEADLINE_MS, draw: drawBacklog, create });
}

class BacklogRun implements Scenario {
  readonly log: SharedLog;
  isOver = false;
  readonly #backlog: Backlog;
  readonly #decisions: Decisions;
  readonly #site: HostSite;
  readonly #workers = new Map<string, WorkerProcess>();
  readonly #tried = new Set<string>();
  #host: HostProcess | undefined;
  /** Whether the latest host has crashed, was interrupted, or may have missed an action of the user. */
  #needsHost = true;
  /** The limit that the next host gives the run. */
  #maxTokens: number | undefined;
  #storms = 0;
  #landings = 0;

  constructor(plain: World, plan: BacklogPlan) {
    const agents: Agents = {
      code: (record, start) => code(this.#backlog, record, start),
      consult: (record, result) => consult(this.#backlog, { ...result, record }),
      usageOf: ({ spec }) => ({
        ...NO_USAGE,
        turns: 1,
        outputTokens: spec.role || spec.worktree?.takesOut ? TOKENS_PER_CHECK : TOKENS_PER_ATTEMPT,
      }),
    };
    const world = { ...plain, agents };
    this.#backlog = new Backlog(world, plan);
    this.log = new SharedLog(world, {
      onAppended: (events) => {
        for (const event of events) this.#observe(event);
        for (const worker of this.#workers.values()) worker.onAppended();
      },
      silences: () => [...this.#workers.values()].map((one) => ({ id: one.id, silentMs: one.silentMs() })),
    });
    this.#decisions = new Decisions(this.#backlog, this.log);
    this.#maxTokens = plan.budget && plan.budget * TOKENS_PER_ATTEMPT;
    this.#site = {
      name: 'local',
      order: undefined,
      git: {
        ...{ clone: this.#backlog.clone, repository: world.repository, isLinear: plan.remote === undefined },
        isOffline: () => false,
        onLanding: (landing) => this.#onLanding(landing),
      },
      clientOptions: ({ clock, id }) => clientOptionsOf(world, this.log, { clock, id }),
      startWorkers: () => ({ drain: async () => undefined, stop: async () => undefined }),
      onStep: (step) => this.#onHostStep(step),
    };
  }

  get #run() {
    return this.log.machine.describeRuns(QUEUE)[0];
  }

  start(): void {
    this.log.start();
    for (const at of this.#backlog.plan.capacities.keys()) this.#launchWorker(at);
    this.#beginStorm();
    this.#look();
  }

  describe(): string {
    const tasks = [...this.log.machine.tasks.values()].map(({ id, phase }) => `${id} ${phase.state}`);
    return `the run is ${this.#run?.state}: ${tasks.join(', ')}`;
  }

  checkEnd(): void {
    this.log.checkReplay();
  }

  /** The product would take a violation in one of its steps for an error of git. */
  #check(check: () => void): void {
    try {
      check();
    } catch (error) {
      this.#backlog.world.fail(error);
    }
  }

  #onLanding(landing: Landing): void {
    const isPart = this.log.machine.runs.get(QUEUE)?.phase === 'stopped';
    const order = this.#landings++ === 0 ? 'first' : 'further';
    this.#backlog.world.note('host', `${order} landing ${isPart ? 'of a part' : 'at the end'}`);
    this.#check(() => checkLanding(this.#backlog, landing));
  }

  #observe(event: TaskEvent): void {
    const record = event.type === 'task' ? this.log.machine.tasks.get(event.taskId) : undefined;
    if (event.type !== 'task' || record === undefined) return;
    this.#backlog.world.note(
      'log',
      'task',
      () =>
        `${record.id} ${event.to} ${record.reason} ${event.from ? '' : (record.spec.worktree?.takesOut ?? record.spec.prompt)}`,
    );
    if (event.from === undefined) this.#check(() => checkAddedTask(this.#backlog, record, this.log.ledger.head));
    if (record.replannedFor === 'criteria' && event.to === 'parked') this.#backlog.world.note('log', 'repair waits');
    if (record.spec.source === LANDING_SOURCE) this.#backlog.world.note('log', 'landing task');
    if (record.abandoned && record.spec.role === undefined) this.#backlog.world.note('log', 'repair abandoned');
  }

  #beginStorm(): void {
    const { chance, time } = this.#backlog.world;
    if (this.#storms++ < MAX_STORMS)
      this.#backlog.stormUntil = time.now + chance.integer(0, this.#backlog.plan.stormMs);
  }

  /** The user looks at the run once, and schedules the next look. */
  #look(): void {
    const { isStormy, plan, world } = this.#backlog;
    const { chance } = world;
    const phase = this.log.machine.runs.get(QUEUE)?.phase;
    if (isStormy && chance.happens(plan.decisionRate)) this.#act();
    if (this.#host?.isAlive !== true) {
      if (phase === 'finished' || !this.#needsHost) this.#rest();
      // In a storm, the user may decide more before resuming.
      else if (!isStormy || chance.happens(0.5)) this.#launchHost();
    }
    this.#after(chance.integer(100, MAX_LOOK_MS), () => this.#look());
  }

  #act(): void {
    if (this.log.machine.tasks.size === 0 || this.log.machine.runs.get(QUEUE)?.phase === 'finished') return;
    this.#decisions.act();
    this.#needsHost = true;
  }

  #rest(): void {
    const { chance } = this.#backlog.world;
    const run = this.#run;
    if (run === undefined) throw new Error('the host has not started the run');
    checkRest({ backlog: this.#backlog, head: this.log.ledger.head, run, tasks: [...this.log.machine.tasks.values()] });
    this.isOver = run.state === 'finished';
    if (this.isOver) return;
    if (run.budget.exhausted !== null) {
      this.#backlog.world.note('user', 'budget raised');
      this.#maxTokens = run.usage.outputTokens + chance.pick([8, 100]) * TOKENS_PER_ATTEMPT;
    } else this.#decisions.review();
    this.#needsHost = true;
    this.#beginStorm();
  }

  #launchHost(): void {
    const { chance, fail, note } = this.#backlog.world;
    const run = this.#run;
    // Without a review, a resume retries every task that waits.
    const review = chance.happens(0.85) ? { by: 'user', decisions: new Map() } : undefined;
    if (run !== undefined && review === undefined) note('user', 'resume');
    const options = { budget: present({ maxTokens: this.#maxTokens }), ...present({ review }) };
    const planned = run === undefined ? this.#firstRun() : continuedRun(run, this.#site.order);
    this.#needsHost = false;
    this.#host = new HostProcess(this.#backlog.world, this.#site, planned, options);
    void this.#host.exited.then((exit) => exit.kind === 'failed' && fail(exit.error));
  }

  #firstRun(): PlannedRun {
    const { plan, world } = this.#backlog;
    const { base } = world.repository;
    const worktree = { run: QUEUE, base, verify: MAIN_VERIFY, ...present({ remote: plan.remote }) };
    const tasks = plan.tasks.map(({ dependsOn, id }): TaskSpec => {
      const items = plan.items.filter((item) => item.tasks.includes(id)).map((item) => item.id);
      return { ...PLAIN_TASK, id, title: id, prompt: `build ${items.join(' ')}`, dependsOn, worktree };
    });
    const settings = runSettings({ roster: { leaseMs: LEASE_MS }, worktrees: {} });
    return { key: QUEUE, name: QUEUE, settings, tasks, changed: [], base, into: TARGET, goal: goalOf(plan) };
  }

  #onHostStep(step: HostStep): void {
    const { isStormy, plan, world } = this.#backlog;
    const host = this.#host;
    if (step === 'update result' && host?.signal.aborted === false) {
      this.#needsHost = false;
      this.#backlog.hasLateCommit = false;
    }
    if (isStormy && RACING_STEPS.includes(step) && world.chance.happens(plan.decisionRate / 3))
      this.#after(0, () => this.#act());
    // A host that lands has mostly outlasted the storm.
    const isLanding = (step === 'advance' || step === 'record') && this.#storms <= MAX_STORMS;
    if (!world.chance.happens(plan.crashRate * (isLanding ? LANDING_CRASH_FACTOR : Number(isStormy)))) return;
    this.#needsHost = true;
    if (!isLanding && world.chance.happens(0.2)) {
      world.note('user', 'interrupt');
      return host?.interrupt();
    }
    world.note('host', `crash before ${step}`);
    if (this.#run?.landedPart !== undefined) world.note('host', 'crash between two landings');
    if (isLanding) this.#backlog.stormUntil = Math.max(this.#backlog.stormUntil, world.time.now + 2 * MAX_LOOK_MS);
    host?.kill();
  }

  #launchWorker(at: number): void {
    const { plan, world } = this.#backlog;
    const isFaultDue = (): boolean => this.#backlog.isStormy && world.chance.happens(plan.faultRate);
    const onStep = (worker: WorkerProcess): void => {
      if (isFaultDue()) this.#after(world.chance.integer(0, 30), () => this.#disturb(worker, at));
    };
    const surroundings = { world, log: this.log, tried: this.#tried, onStep, isGitDown: () => false };
    const options = { id: `w${at + 1}`, capacity: plan.capacities[at] ?? 1 };
    this.#workers.set(options.id, new WorkerProcess({ ...surroundings, losesResponse: isFaultDue }, options));
  }

  #disturb(worker: WorkerProcess, at: number): void {
    const { chance, note } = this.#backlog.world;
    const durationMs = chance.integer(100, MAX_FAULT_MS);
    const fault = chance.pick(['kill', 'partition', 'election']);
    if (!worker.isAlive) return;
    note(worker.id, fault);
    this.log.delays.onFault(3 * MAX_FAULT_MS);
    if (fault === 'election') return this.log.elect();
    if (fault === 'partition') return worker.cut(durationMs);
    worker.kill();
    this.#after(durationMs, () => this.#launchWorker(at));
  }

  #after(ms: Millis, run: () => void): void {
    const { time } = this.#backlog.world;
    time.schedule({ at: time.now + ms, owner: undefined, run });
  }
}
