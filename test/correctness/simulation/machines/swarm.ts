/** A shared run on several machines, and what happens to them. */

import type { Millis } from '#base/values/ids.ts';
import type { TaskEvent } from '#domain/machine/change.ts';
import { hasEnded } from '#domain/run/run.ts';
import { startingMachineOf } from '#domain/run/sharing.ts';
import type { HostStep } from '../hosts/host-process.ts';
import { MAIN_VERIFY, QUEUE, TARGET_TEST } from '../merge-queue/plan.ts';
import type { Change } from '../merge-queue/repository.ts';
import { SharedLog } from '../merge-queue/shared-log.ts';
import type { World } from '../merge-queue/world.ts';
import { Violation } from '../violation.ts';
import { Machine } from './machine.ts';
import { type Incident, type MachinesPlan, SHARED_FILE } from './plan.ts';
import { Promises } from './promises.ts';
import { User } from './user.ts';

/** The time in which the members register, before the user starts the run. */
const JOIN_MS: Millis = 200;
/** More commits could exhaust the landing tasks or the checks of a run, after which it rightly asks its user. */
const MAX_COMMITS = 3;

export class SharedRun {
  readonly log: SharedLog;
  readonly #world: World;
  readonly #plan: MachinesPlan;
  readonly #machines: readonly Machine[];
  readonly #promises: Promises;
  readonly #user: User;
  /** The incidents that are yet to come. */
  readonly #incidents: Incident[];
  /** The machines that return only once the run has finished. */
  readonly #lost = new Set<Machine>();
  #commits = 0;

  constructor(world: World, plan: MachinesPlan) {
    this.#world = world;
    this.#plan = plan;
    this.#incidents = [...(plan.night?.incidents ?? [])];
    const workers = () => this.#machines.flatMap((machine) => [...machine.workers.values()]);
    const log = new SharedLog(world, {
      onAppended: (events) => {
        for (const event of events) this.#observe(event);
        for (const process of workers()) process.onAppended();
      },
      silences: () => workers().map((process) => ({ id: process.id, silentMs: process.silentMs() })),
    });
    const promises = new Promises(world, log);
    const options = {
      ...{ log, plan, tried: new Set<string>(), world },
      onStep: this.#onStep.bind(this),
      onLanding: promises.onLanding.bind(promises),
    };
    const machines = [...new Set(plan.workers.map(({ machine }) => machine))].map((name) => new Machine(name, options));
    this.log = log;
    this.#promises = promises;
    this.#machines = machines;
    this.#user = new User({
      log,
      machines,
      plan,
      promises,
      world,
      home: () => this.#home,
      onStarted: () => this.#scheduleDeaths(),
    });
  }

  get #run() {
    return this.log.machine.runs.get(QUEUE);
  }

  /** The machine on which the result is to land. */
  get #home(): Machine {
    const { sharing } = this.#run?.plan ?? {};
    return this.#machines.find(({ name }) => sharing && name === startingMachineOf(sharing)) ?? this.#user.machine;
  }

  get #hasEnded(): boolean {
    return this.#run !== undefined && hasEnded(this.#run.phase);
  }

  /** Whether the run has ended. After a night, all machines must also be back, and have nothing left to do. */
  get isOver(): boolean {
    if (!this.#hasEnded || this.#user.wantsLanding) return false;
    if (this.#plan.night === undefined) return true;
    if (this.#machines.some(({ host, isConnected }) => host !== undefined || !isConnected)) return false;
    if (this.#run?.phase !== 'finished') return true;
    return this.#run.plan.sharing?.standsInFor === undefined || this.#home.order === undefined;
  }

  checkEnd(): void {
    const { night } = this.#plan;
    if (night?.userLands) this.#promises.checkExplicitLanding(this.#home);
    if (night !== undefined && this.#run?.phase === 'finished') this.#promises.checkMorning(this.#home, this.#machines);
    this.log.checkReplay();
  }

  /** The run and its unfinished tasks. */
  describe(): string {
    const open = [...this.log.machine.tasks.values()].filter(({ phase }) => phase.state !== 'completed');
    const tasks = open.map(({ id, merge, phase, reason }) => `${id} ${phase.state} ${merge?.status ?? ''} (${reason})`);
    return `the run is ${this.#run?.phase}: ${tasks.join(', ')}`;
  }

  start(): void {
    this.log.start();
    for (const machine of this.#machines) machine.boot();
    this.#after(JOIN_MS, () => this.#user.attend());
  }

  #scheduleDeaths(): void {
    for (const machine of this.#machines) {
      const death = this.#plan.faults.find((one) => one.kind === 'dead machine' && one.machine === machine.name);
      if (death === undefined) continue;
      this.#after(death.from, () => this.#kill(machine));
      if (this.#plan.night !== undefined) this.#lost.add(machine);
    }
  }

  #kill(machine: Machine): void {
    this.#world.note(machine.name, machine.host === undefined ? 'dead member' : 'dead host');
    machine.die();
  }

  #return(machine: Machine): void {
    this.#world.note(machine.name, 'machine returns');
    machine.boot();
  }

  /** May start the next incident, during the step that a host on `machine` is about to take or just after it. */
  #onStep(machine: Machine, step: HostStep | undefined): void {
    const { chance } = this.#world;
    const { focus = [], rate = 0 } = this.#plan.night ?? {};
    const [incident] = this.#incidents;
    if (incident === undefined) return;
    const isScripted = incident.at !== undefined;
    if (isScripted ? incident.at !== step : !chance.happens(focus.some((one) => one === step) ? 0.7 : rate)) return;
    this.#incidents.shift();
    const victim = isScripted || chance.happens(0.8) ? machine : chance.pick(this.#machines);
    this.#after(isScripted ? 0 : chance.pick([0, chance.integer(0, 30)]), () => this.#strike(incident, victim));
  }

  #strike({ durationMs, kind }: Incident, machine: Machine): void {
    const { fail, note } = this.#world;
    if (!machine.isAwake) return;
    note(machine.name, kind, () => `${durationMs} ms`);
    this.log.delays.onFault(durationMs);
    const die = (): void => {
      this.#kill(machine);
      this.#after(durationMs, () => this.#return(machine));
    };
    const effects: Readonly<Record<Incident['kind'], () => unknown>> = {
      death: die,
      'death until morning': () => {
        // Only the machine that has the plan can submit the tasks.
        const mustReturn = machine.name === this.#plan.healthy || !this.#user.hasStarted;
        if (mustReturn || this.#hasEnded) return die();
        this.#kill(machine);
        this.#lost.add(machine);
      },
      crash: () => machine.host?.kill(),
      partition: () => machine.cut(durationMs),
      'no network': () => [machine.cut(durationMs), machine.loseRemote(durationMs)],
      'no remote': () => machine.loseRemote(durationMs),
      sleep: () => machine.sleep(durationMs),
      'harmless commit': () => this.#commit('teammate', {}),
      'commit that breaks a criterion': () => this.#commit('user', {}),
      'commit that conflicts': () => this.#commit('teammate', { file: SHARED_FILE }),
      'commit that fails verify with the work': () =>
        this.#commit('teammate', { clashes: TARGET_TEST, verify: MAIN_VERIFY }),
      interrupt: () => this.#user.interrupt(),
      stop: () => this.#user.stop().catch(fail),
      resume: () => this.#user.resume(),
      cancel: () => this.#user.cancel('cancel'),
      'stop and cancel': () => this.#user.cancel('stop and cancel'),
    };
    effects[kind]();
  }

  /** Moves the target in the clone of the user. The target alone always passes `verify`. */
  #commit(author: 'teammate' | 'user', effect: Omit<Change, 'name'>): void {
    const { clone, repository } = this.#home.git;
    const change = { ...effect, name: `${author}-${this.#commits}` };
    const failures = repository.failuresOf(MAIN_VERIFY, [...repository.changesOf(clone.target), change]);
    if (failures.length > 0 || this.#commits++ >= MAX_COMMITS) return;
    clone.commit(change);
    this.#promises.onCommit();
  }

  #observe(event: TaskEvent): void {
    const { fail, note } = this.#world;
    if (event.type === 'account' && event.hold?.code === 'FAILING') note(event.account, 'stands aside');
    if (event.type === 'run') this.#onRun(event.change);
    if (event.type === 'queue' && event.baseFailure !== undefined) {
      fail(new Violation('A machine is not the base', `the run reports a failing base: ${event.baseFailure}`));
    }
    if (event.type === 'task') this.#onTask(event);
  }

  #onRun(change: Extract<TaskEvent, { readonly type: 'run' }>['change']): void {
    if (change === 'running') this.#onHost();
    if (change === 'stopped') this.#user.onStopped();
    if (change === 'cancelled') this.#promises.onCancelled();
    if (change !== 'finished' && change !== 'cancelled') return;
    for (const machine of this.#lost) this.#after(this.#world.chance.integer(0, 3_000), () => this.#return(machine));
  }

  #onTask(event: Extract<TaskEvent, { readonly type: 'task' }>): void {
    const { fail, note } = this.#world;
    const record = this.log.machine.tasks.get(event.taskId);
    if (event.to === 'queued' && record !== undefined) this.#promises.onQueued(record, this.#machines);
    if (event.reason.includes('leaves it to other workers')) note(event.taskId, 'declined');
    if (event.to === 'completed' && event.taskId.includes('/land')) note(event.taskId, 'result reconciled');
    if (event.to === 'completed' && event.taskId.includes('/check')) this.#promises.onChecked();
    // In a night, the goal may be unmet, and `Promises.checkStop` judges what the user is asked.
    if (this.#plan.night !== undefined) return;
    if (event.to === 'failed' || event.to === 'parked' || event.taskId.includes('replan')) {
      fail(new Violation('No decision', `${event.taskId} is ${event.to}: ${event.reason}`));
    }
  }

  /** The run has a new host. The plan may limit the life of the first stand-in. */
  #onHost(): void {
    const { healthy, standInLifeMs } = this.#plan;
    const { host, standsInFor } = this.#run?.plan.sharing ?? {};
    const machine = this.#machines.find(({ name }) => name === host);
    if (machine === undefined || standsInFor === undefined) return;
    this.#world.note(machine.name, 'stand-in');
    if (this.#machines.filter(({ isUp }) => !isUp).length > 1) this.#world.note(machine.name, 'second stand-in');
    else if (standInLifeMs !== undefined && host !== healthy) this.#after(standInLifeMs, () => this.#kill(machine));
  }

  #after(ms: Millis, run: () => void): void {
    const { time } = this.#world;
    time.schedule({ at: time.now + ms, owner: undefined, run });
  }
}
