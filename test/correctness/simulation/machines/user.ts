/** The user of a shared run, who starts it, stops, resumes, cancels and lands it on any machine, and makes the decisions that it asks for. */

import { hasCode, ifSwarmError, orElse } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import { hasEnded, type RunJson } from '#domain/run/run.ts';
import { waitsForPerson } from '#domain/task/decision.ts';
import { toJson } from '#domain/task/task-json.ts';
import type { PlannedRun } from '#runs/prepare/plan.ts';
import type { Roster } from '#swarm/data-dir/roster.ts';
import type { HostProcess } from '../hosts/host-process.ts';
import { continuedRun, PLAIN_TASK, resumedRun, runSettings, TARGET } from '../hosts/planned-run.ts';
import { PROVISIONAL_VERIFY } from '../hosts/port.ts';
import { goalOf } from '../merge-queue/goal.ts';
import { LEASE_MS, MAIN_VERIFY, QUEUE } from '../merge-queue/plan.ts';
import type { SharedLog } from '../merge-queue/shared-log.ts';
import type { World } from '../merge-queue/world.ts';
import type { Machine } from './machine.ts';
import { type CANCELS, INVITER, type MachinesPlan } from './plan.ts';
import type { Promises } from './promises.ts';

interface UserOptions {
  readonly world: World;
  readonly plan: MachinesPlan;
  readonly log: SharedLog;
  readonly machines: readonly Machine[];
  readonly promises: Promises;
  /** Called when the user is first told that the run has started. */
  onStarted(): void;
  /** The machine on which the result is to land. */
  home(): Machine;
}

export class User {
  /** The machine on which the user has last typed `run` or `runs resume`. */
  machine: Machine;
  hasStarted = false;
  /** Whether the user is yet to get an answer from `land`. */
  wantsLanding: boolean;
  readonly #options: UserOptions;
  /** Whether the user stays at the keyboard until a host says that it has started. Only then do they resume a run unasked. */
  #insists = true;
  #process: HostProcess | undefined;
  #isWaiting = false;

  constructor(options: UserOptions) {
    const { machines, plan } = options;
    this.#options = options;
    this.wantsLanding = plan.night?.userLands === true;
    this.machine = machines.find(({ name }) => name === plan.starter) as Machine;
  }

  /** Looks at the run, acts if it needs the user, and schedules the next look. */
  attend(): void {
    const { log, world } = this.#options;
    const { phase } = log.machine.runs.get(QUEUE) ?? {};
    const isOver = phase !== undefined && hasEnded(phase);
    if (isOver && !this.wantsLanding) return;
    if (phase === 'stopped' && !this.#insists && !this.#isWaiting) this.#review();
    if (isOver) this.#land();
    else if (this.#insists && !this.#isWaiting) this.#startOrResume();
    world.time.schedule({
      at: world.time.now + world.chance.integer(500, 4_000),
      owner: undefined,
      run: () => this.attend(),
    });
  }

  /** A run is interrupted once its host and all machines that help it are dead. The user then has to resume it. */
  onStopped(): void {
    const { log, machines, world } = this.#options;
    const [run] = log.machine.describeRuns(QUEUE);
    const isHelping = ({ isUp, name }: Machine): boolean =>
      isUp && (name !== INVITER || run?.sharing?.helpers === 'all');
    if (run?.state !== 'interrupted' || machines.some((one) => one.host !== undefined || isHelping(one))) return;
    world.note('user', 'interrupted without workers');
    this.#insists = true;
  }

  /** Ctrl-C in the terminal of the user's own host. */
  interrupt(): void {
    if (!this.#process?.isAlive || !this.machine.isAwake) return;
    this.#options.world.note('user', 'user interrupts');
    this.#process.interrupt();
    this.#insists = true;
  }

  /** `runs stop` on any machine. */
  async stop(): Promise<void> {
    const { log, world } = this.#options;
    const machine = this.#pickMachine();
    if (machine === undefined || this.#isWaiting) return;
    world.note('user', 'user stops', () => machine.name);
    const { host } = machine;
    this.#insists = true;
    this.#isWaiting = true;
    host?.interrupt();
    await host?.exited;
    log.execute({ kind: 'stop-run', runId: QUEUE, fence: log.machine.runs.get(QUEUE)?.fence ?? 1 });
    this.#isWaiting = false;
  }

  /** `runs resume` on any machine, although the user has not stopped the run. */
  resume(): void {
    if (!this.#isWaiting) this.#startOrResume();
  }

  /** `runs cancel` on a machine without a host, after `runs stop` if `kind` says so. */
  cancel(kind: (typeof CANCELS)[number]): void {
    const { log } = this.#options;
    if (kind === 'stop and cancel')
      log.execute({ kind: 'stop-run', runId: QUEUE, fence: log.machine.runs.get(QUEUE)?.fence ?? 1 });
    log.execute({ kind: 'cancel-run', runId: QUEUE });
  }

  /** `land`, once the lock of the run is free. The user repeats it after an interrupt, a crash or an error of the log. */
  #land(): void {
    const machine = this.#options.home();
    const [run] = this.#options.log.machine.describeRuns(QUEUE);
    if (run === undefined || !machine.isConnected || machine.host !== undefined) return;
    const process = machine.launch(
      { ...continuedRun(run, machine.order), duty: 'deliver', staleFence: run.fence },
      { isExplicit: true },
    );
    void process.exited.then(({ kind }) => {
      this.wantsLanding = kind !== 'reported' || process.signal.aborted;
    });
  }

  #startOrResume(): void {
    const [run] = this.#options.log.machine.describeRuns(QUEUE);
    const machine = run === undefined ? this.machine : this.#pickMachine();
    if (!machine?.isConnected) return;
    const planned =
      run === undefined
        ? this.#newRun()
        : orElse(
            () => resumedRun(run, machine.order),
            (error) => this.#onRefused(error, run),
          );
    if (planned === undefined) return;
    // A stand-in gives way to the user, who waits for the lock.
    if (machine.host?.run.duty === 'stand-in') machine.host.interrupt();
    this.#insists = true;
    if (machine.host === undefined) this.#launch(machine, planned);
  }

  /** A user who sees that the run continues with a host stops insisting. */
  #onRefused(error: unknown, { paused, sharing }: RunJson): undefined {
    ifSwarmError(error);
    const { host } = this.#options.machines.find(({ name }) => name === sharing?.host) ?? {};
    if (hasCode(error, 'ALREADY_RUNNING') && paused === null && host?.signal.aborted === false)
      this.#insists = !this.hasStarted;
  }

  #launch(machine: Machine, planned: PlannedRun): void {
    const { onStarted, promises, world } = this.#options;
    if (planned.resumedIn !== undefined)
      world.note('user', machine === this.machine ? 'user resumes' : 'user resumes elsewhere');
    const process = machine.launch(planned);
    promises.onAsked(machine);
    this.machine = machine;
    this.#process = process;
    this.#isWaiting = true;
    void process.started.then((hasStarted) => {
      this.#isWaiting = false;
      if (!hasStarted) return;
      this.#insists = process.signal.aborted;
      if (!this.hasStarted) onStarted();
      this.hasStarted = true;
    });
  }

  #pickMachine(): Machine | undefined {
    const { machines, world } = this.#options;
    if (this.machine.isConnected && world.chance.happens(0.5)) return this.machine;
    const connected = machines.filter(({ isConnected }) => isConnected);
    return connected.length === 0 ? undefined : world.chance.pick(connected);
  }

  /** Answers a run that has stopped although the user has not asked for that. */
  #review(): void {
    const { log, promises, world } = this.#options;
    const waiting = [...log.machine.tasks.values()].filter((task) => waitsForPerson(toJson(task), 'run'));
    promises.checkStop(waiting);
    world.note('user', 'user decides');
    for (const { id: taskId, spec } of waiting)
      log.execute({ kind: 'retry', taskId, ...(spec.role && { answer: { by: 'user', text: 'again' } }) });
    this.#insists = true;
  }

  #newRun(): PlannedRun {
    const { plan, world } = this.#options;
    const { batch, remote = 'origin', starter, workers } = plan;
    const { base } = world.repository;
    const executor = workers.find(({ machine }) => machine === starter)?.executor as Roster['executor'];
    const settings = runSettings({
      roster: { executor, leaseMs: LEASE_MS },
      worktrees: { remote },
      ...(starter !== INVITER && { usesMembers: true }),
    });
    const trial = plan.night?.isOnTrial && { trial: { detected: [], provisional: [] } };
    const worktree = {
      run: QUEUE,
      base,
      verify: trial ? PROVISIONAL_VERIFY : MAIN_VERIFY,
      remote,
      ...present({ batch }),
    };
    const tasks = plan.tasks.map(({ dependsOn, id }) => ({
      ...PLAIN_TASK,
      id,
      title: id,
      prompt: 'work',
      dependsOn,
      worktree,
    }));
    return {
      key: QUEUE,
      name: QUEUE,
      base,
      into: TARGET,
      goal: goalOf(world),
      settings: { ...settings, ...trial },
      tasks,
      changed: [],
    };
  }
}
