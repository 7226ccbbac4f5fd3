/** A shared run on several machines. Nobody types anything after it has started. */

import type { Millis } from '#base/values/ids.ts';
import type { RunFence } from '#consensus/tasks/commands/command.ts';
import { dueCheck } from '#consensus/tasks/goal/status.ts';
import type { TaskEvent } from '#consensus/tasks/machine/change.ts';
import { successionOf } from '#consensus/tasks/run/succession.ts';
import { unusedId } from '#consensus/tasks/task/task-id.ts';
import { toJson } from '#consensus/tasks/task/task-json.ts';
import { GOAL } from '../merge-queue/goal.ts';
import { LEASE_MS, MAIN_VERIFY, QUEUE } from '../merge-queue/plan.ts';
import { SharedLog } from '../merge-queue/shared-log.ts';
import { WorkerProcess } from '../merge-queue/worker-process.ts';
import type { World } from '../merge-queue/world.ts';
import { Violation } from '../violation.ts';
import { MemberFaults } from './member.ts';
import { type MachinesPlan, type PlannedWorker, STARTER } from './plan.ts';

const STEP_MS: Millis = 1_000;

export class SharedRun {
  readonly log: SharedLog;
  readonly #world: World;
  readonly #plan: MachinesPlan;
  readonly #processes: WorkerProcess[] = [];
  readonly #dead = new Set<string>();
  /** The files on which `verify` has run. */
  readonly #tried = new Set<string>();

  constructor(world: World, plan: MachinesPlan) {
    this.#world = world;
    this.#plan = plan;
    this.log = new SharedLog(world, {
      onAppended: (events) => {
        for (const event of events) this.#observe(event);
        for (const process of this.#processes) process.onAppended();
      },
      silences: () => this.#processes.map((process) => ({ id: process.id, silentMs: process.silentMs() })),
    });
  }

  get run() {
    return this.log.machine.runs.get(QUEUE);
  }

  /** The run and its unfinished tasks. */
  describe(): string {
    const open = [...this.log.machine.tasks.values()].filter(({ phase }) => phase.state !== 'completed');
    const tasks = open.map(({ id, merge, phase, reason }) => `${id} ${phase.state} ${merge?.status ?? ''} (${reason})`);
    return `the run is ${this.run?.phase}: ${tasks.join(', ')}`;
  }

  start(): void {
    const { faults, tasks, workers } = this.#plan;
    const { log } = this;
    log.start();
    const sharing = { host: STARTER, helpers: 'joined' };
    const plan = { settings: '{}', base: this.#world.repository.base, goal: GOAL, leaseMs: LEASE_MS, sharing };
    log.execute({ kind: 'start-run', key: QUEUE, name: QUEUE, plan });
    this.#host(STARTER);
    const specs = tasks.map(({ dependsOn, id }) =>
      this.#spec(id, { dependsOn: dependsOn.map((on) => `${QUEUE}/${on}`) }),
    );
    log.execute({ kind: 'submit', key: 'tasks', tasks: specs });
    for (const worker of workers) this.#launch(worker);
    for (const { from, machine } of faults.filter(({ kind }) => kind === 'dead machine')) {
      // The members have joined before the run starts.
      this.#after(Math.max(from, STEP_MS), () => this.#kill(machine));
    }
  }

  #spec(id: string, fields: object): object {
    const { batch, remote } = this.#plan;
    const worktree = { run: QUEUE, base: this.#world.repository.base, verify: MAIN_VERIFY, remote };
    return { id: `${QUEUE}/${id}`, prompt: 'work', worktree: { ...worktree, ...(batch && { batch }) }, ...fields };
  }

  #launch(worker: PlannedWorker): void {
    const { executor, id, machine } = worker;
    const faults = new MemberFaults(this.#world, this.#plan, worker);
    const role = machine === STARTER ? { runKey: QUEUE } : ({ runKey: undefined, isJoined: true } as const);
    const registration = { ...role, machineName: machine, executorName: executor, account: `${executor}@${machine}` };
    const surroundings = {
      ...{ world: this.#world, log: this.log, tried: this.#tried },
      onStep: () => undefined,
      isGitDown: () => false,
      losesResponse: () => false,
    };
    this.#processes.push(new WorkerProcess(surroundings, { id, capacity: 1, member: { faults, registration } }));
    if (machine !== STARTER) this.#standBy(worker);
  }

  #kill(machine: string): void {
    this.#world.note(machine, this.run?.plan.sharing?.host === machine ? 'dead host' : 'dead member');
    this.#dead.add(machine);
    for (const process of this.#processes) if (process.id.startsWith(machine)) process.kill();
  }

  /** Replaces a lost host when `successionOf` says so. */
  #standBy(worker: PlannedWorker): void {
    const { id: instanceId, machine } = worker;
    const { log, run } = this;
    if (this.#dead.has(machine)) return;
    const due = run && successionOf(log.machine, run, { instanceId, hasStarted: false });
    this.#after(due?.delayMs ?? STEP_MS, () => {
      const command = {
        kind: 'take-run' as const,
        runId: QUEUE,
        fence: due?.fence,
        host: machine,
        helpers: 'all',
        isStandIn: true,
      };
      if (due !== undefined && !this.#dead.has(machine) && log.execute(command).ok) this.#standIn(machine);
      this.#standBy(worker);
    });
  }

  #standIn(machine: string): void {
    const { healthy, standInLifeMs } = this.#plan;
    this.#host(machine);
    if (this.#dead.size > 1) this.#world.note(machine, 'second stand-in');
    else if (standInLifeMs !== undefined && machine !== healthy) this.#after(standInLifeMs, () => this.#kill(machine));
  }

  /** Renews its lease, has the goal checked when the tasks are done, and then finishes the run. */
  #host(machine: string, held: RunFence = { runId: QUEUE, fence: this.run?.fence ?? 0 }): void {
    this.#after(STEP_MS, () => {
      const { log } = this;
      if (this.#dead.has(machine) || !log.execute({ kind: 'renew-run', ...held }).ok) return;
      if (this.run?.phase === 'landing') log.execute({ kind: 'finish-run', ...held });
      else if (!log.execute({ kind: 'close-run', ...held }).ok) this.#startCheck();
      this.#host(machine, held);
    });
  }

  #startCheck(): void {
    const { machine } = this.log;
    const tasks = [...machine.tasks.values()];
    if (dueCheck(machine.describeRuns(QUEUE)[0]?.goal, tasks.map(toJson))?.kind !== 'add') return;
    const id = unusedId('check', tasks);
    this.log.execute({ kind: 'submit', key: id, tasks: [this.#spec(id, { role: { name: 'tester' } })] });
  }

  #observe(event: TaskEvent): void {
    const { fail, note } = this.#world;
    if (event.type === 'account' && event.hold?.code === 'FAILING') note(event.account, 'stands aside');
    if (event.type === 'queue' && event.baseFailure !== undefined) {
      fail(new Violation('A machine is not the base', `the run reports a failing base: ${event.baseFailure}`));
    }
    if (event.type !== 'task') return;
    if (event.reason.includes('leaves it to other workers')) note(event.taskId, 'declined');
    if (event.to === 'failed' || event.to === 'parked' || event.taskId.includes('replan')) {
      fail(new Violation('No decision', `${event.taskId} is ${event.to}: ${event.reason}`));
    }
  }

  #after(ms: Millis, run: () => void): void {
    const { time } = this.#world;
    time.schedule({ at: time.now + ms, owner: undefined, run });
  }
}
