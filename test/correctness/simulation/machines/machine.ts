/** One machine of a shared run: its clone, its members with the real `Successor`, and its host. */

import { SwarmError } from '#base/errors/errors.ts';
import { type Millis, nodeId } from '#base/values/ids.ts';
import type { Succession } from '#domain/run/succession.ts';
import { Successor } from '#runs/machines/successor.ts';
import type { PlannedRun } from '#runs/prepare/plan.ts';
import { leavesWorkToMembers } from '#runs/submit/sharing.ts';
import { Clone } from '../hosts/clone.ts';
import {
  type Crew,
  HostProcess,
  type HostSite,
  type HostStep,
  type Landing,
  type SiteGit,
} from '../hosts/host-process.ts';
import { clientOptionsOf } from '../hosts/log-link.ts';
import { continuedRun, type Order } from '../hosts/planned-run.ts';
import { QUEUE } from '../merge-queue/plan.ts';
import type { SharedLog } from '../merge-queue/shared-log.ts';
import { WorkerProcess } from '../merge-queue/worker-process.ts';
import type { World } from '../merge-queue/world.ts';
import { Violation } from '../violation.ts';
import { MemberFaults } from './member.ts';
import { INVITER, type MachinesPlan, type PlannedWorker } from './plan.ts';

interface MachineOptions {
  readonly world: World;
  readonly plan: MachinesPlan;
  readonly log: SharedLog;
  /** The files on which `verify` has run. */
  readonly tried: Set<string>;
  /** `step` is undefined for a request to the log. */
  onStep(machine: Machine, step: HostStep | undefined): void;
  onLanding(landing: Landing): void;
}

export class Machine implements HostSite {
  readonly name: string;
  readonly git: SiteGit;
  order: Order | undefined;
  /** The latest process of each worker. */
  readonly workers = new Map<string, WorkerProcess>();
  readonly #options: MachineOptions;
  readonly #planned: readonly PlannedWorker[];
  #host: HostProcess | undefined;
  #isUp = false;
  readonly #until = { cut: 0, offline: 0, asleep: 0 };

  constructor(name: string, options: MachineOptions) {
    const { onLanding, plan, world } = options;
    const { repository, time } = world;
    this.name = name;
    this.#options = options;
    this.#planned = plan.workers.filter(({ machine }) => machine === name);
    const isOffline = (): boolean => time.now < this.#until.offline;
    this.git = { repository, clone: new Clone(repository), isLinear: false, isOffline, onLanding };
  }

  /** The process that has the lock of the run. */
  get host(): HostProcess | undefined {
    return this.#host?.isAlive ? this.#host : undefined;
  }

  get isUp(): boolean {
    return this.#isUp;
  }

  get isAwake(): boolean {
    return this.#isUp && this.#options.world.time.now >= this.#until.asleep;
  }

  /** Whether a command that a user types here can reach the log. */
  get isConnected(): boolean {
    return this.isAwake && this.#options.world.time.now >= this.#until.cut;
  }

  /** Starts the members. Outside a night, the inviting machine has only the crew of its host. */
  boot(): void {
    const isJoined = this.name !== INVITER;
    this.#isUp = true;
    if (!isJoined && this.#options.plan.night === undefined) return;
    for (const [at, worker] of this.#planned.entries()) {
      const role = { runKey: undefined, ...(isJoined && { isJoined }) };
      this.#startWorker(worker, role, at === 0 ? (process) => this.#successorIn(process) : undefined);
    }
  }

  /** Ends all processes. The clone and the directory of the run stay. */
  die(): void {
    this.#isUp = false;
    this.#host?.kill();
    for (const process of this.workers.values()) process.kill();
  }

  /** Cuts the machine off from the log. */
  cut(durationMs: Millis): void {
    this.#until.cut = Math.max(this.#until.cut, this.#options.world.time.now + durationMs);
    for (const process of this.workers.values()) process.cut(durationMs);
  }

  /** Cuts the machine off from the remote. */
  loseRemote(durationMs: Millis): void {
    this.#until.offline = Math.max(this.#until.offline, this.#options.world.time.now + durationMs);
  }

  /** Freezes all processes, which later continue as if nothing had happened. */
  sleep(durationMs: Millis): void {
    const { time } = this.#options.world;
    const ids = [`${this.name}-host`, ...this.workers.keys()].map(nodeId);
    this.#until.asleep = time.now + durationMs;
    for (const id of ids) time.pause(id);
    time.schedule({ at: this.#until.asleep, owner: undefined, run: () => ids.map((id) => time.resume(id)) });
  }

  launch(run: PlannedRun, options: { readonly isExplicit?: boolean } = {}): HostProcess {
    this.#host = new HostProcess(this.#options.world, this, run, options);
    return this.#host;
  }

  clientOptions({ clock, id }: HostProcess) {
    const { log, world } = this.#options;
    return clientOptionsOf(world, log, { clock, id, cutUntil: () => this.#until.cut, onStep: () => this.onStep() });
  }

  onStep(step?: HostStep): void {
    this.#options.onStep(this, step);
  }

  startWorkers(host: HostProcess, run: PlannedRun): Crew {
    const facts = { hasMembers: true, isJoined: this.name !== INVITER, isStandIn: run.duty === 'stand-in' };
    const isMember = leavesWorkToMembers(run.settings, facts);
    const { executor: client } = run.settings.roster;
    if (!isMember && !this.#planned.some(({ executor }) => executor === client)) {
      const who = run.duty === 'stand-in' ? 'a stand-in' : 'a host';
      throw new Violation(
        'What decides is in the log',
        `${who} on ${this.name} looks for ${client}, the client of another machine`,
      );
    }
    const role = { runKey: run.key, staleFence: run.staleFence };
    const crew = isMember ? [] : this.#planned.map((one) => this.#startWorker({ ...one, id: `${one.id}-crew` }, role));
    const kill = (): void => void crew.map((process) => process.kill());
    const drain = async (): Promise<void> => void (await Promise.all(crew.map((process) => process.leave())));
    host.onExit(kill);
    return {
      sharing: { host: this.name, helpers: isMember ? 'all' : 'joined' },
      drain,
      stop: () => drain().then(kill),
    };
  }

  #startWorker(worker: PlannedWorker, role: object, plugin?: (process: WorkerProcess) => Successor): WorkerProcess {
    const { log, plan, tried, world } = this.#options;
    const { executor, id, machine } = worker;
    const faults = new MemberFaults(world, plan, worker);
    const registration = { ...role, machineName: machine, executorName: executor, account: `${executor}@${machine}` };
    const quiet = { onStep: () => undefined, losesResponse: () => false };
    const surroundings = { ...quiet, isGitDown: this.git.isOffline, log, tried, world };
    const process = new WorkerProcess(surroundings, { id, capacity: 1, member: { faults, plugin, registration } });
    process.cut(this.#until.cut - world.time.now);
    this.workers.set(id, process);
    return process;
  }

  #successorIn(process: WorkerProcess): Successor {
    const { clock, id, machine } = process;
    const onTrouble = (error: unknown): void => this.#options.world.note(id, 'trouble', () => String(error));
    const launch = async (_run: unknown, { duty, fence }: Omit<Succession, 'delayMs'>): Promise<void> => {
      const [run] = machine.describeRuns(QUEUE);
      const host = run && this.launch({ ...continuedRun(run, this.order), duty, staleFence: fence });
      if (!(await host?.started)) throw new SwarmError('STOPPED', 'the host has exited');
    };
    return new Successor(
      { clock, id, machine, onTrouble, readBarrier: () => process.readBarrier() },
      {
        factsOf: () => ({ hasStarted: this.order?.isStandIn === false }),
        isHosted: () => this.host !== undefined,
        launch,
      },
    );
  }
}
