/** The workers and the user of one merge queue, and the faults that they meet. */

import type { Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import type { TaskEvent } from '#domain/machine/change.ts';
import { canProgress } from '#domain/run/completion.ts';
import { isFinished, type TaskRecord } from '#domain/task/task.ts';
import { qualifiedId, renameTask } from '#domain/task/task-id.ts';
import { toJson } from '#domain/task/task-json.ts';
import { Clone } from '../hosts/clone.ts';
import { PLAIN_TASK } from '../hosts/planned-run.ts';
import { GoalChecks } from './goal-checks.ts';
import { LEASE_MS, type PlannedTask, QUEUE, SECRET_VERIFY } from './plan.ts';
import { RunUser } from './run-user.ts';
import { SharedLog } from './shared-log.ts';
import { type Surroundings, WorkerProcess } from './worker-process.ts';
import type { World } from './world.ts';

/** Longer than a lease, and than the time for which a command is repeated. */
export const MAX_FAULT_MS: Millis = 3 * LEASE_MS;
const MAX_DECISION_MS: Millis = 2_000;

export class QueueSwarm {
  readonly log: SharedLog;
  readonly #world: World;
  /** Present if the run has outages or a goal. Otherwise a host would have nothing to do until the last task has ended. */
  readonly #user: RunUser | undefined;
  readonly #goal: GoalChecks | undefined;
  readonly #clone: Clone;
  /** The tasks that the user is yet to add. */
  readonly #late: Set<PlannedTask>;
  readonly #surroundings: Surroundings;
  readonly #processes = new Map<string, WorkerProcess>();
  #gitDownUntil: Millis = 0;
  #edits = 0;
  #openDecisions = 0;

  constructor(world: World) {
    const { chance, plan, time } = world;
    const isFaultDue = (): boolean => {
      const isDue = time.now < plan.faultsUntil && chance.happens(plan.faultRate);
      if (isDue) this.log.delays.onFault(3 * MAX_FAULT_MS);
      return isDue;
    };
    this.#world = world;
    this.#clone = new Clone(world.repository);
    this.#late = new Set(plan.tasks.filter(({ isLate }) => isLate));
    this.log = new SharedLog(world, {
      onAppended: (events) => {
        for (const event of events) this.#observe(event);
        for (const process of this.processes) process.onAppended();
      },
      silences: () => this.processes.map((process) => ({ id: process.id, silentMs: process.silentMs() })),
    });
    this.#goal = plan.unmetCriteria === undefined ? undefined : new GoalChecks(world, this.log);
    const isHosted = plan.hasRun && (plan.outages.length > 0 || this.#goal !== undefined);
    const run = { clone: this.#clone, goal: this.#goal, log: this.log, stopWorkers: () => this.#stopAll(), world };
    this.#user = isHosted ? new RunUser(run) : undefined;
    this.#surroundings = {
      world,
      log: this.log,
      tried: new Set(),
      onStep: (process) => {
        if (isFaultDue()) this.#after(chance.integer(0, 30), () => this.#disturb(process));
      },
      isGitDown: () => time.now < this.#gitDownUntil,
      losesResponse: isFaultDue,
    };
  }

  get processes(): readonly WorkerProcess[] {
    return [...this.#processes.values()];
  }

  start(): void {
    const { chance, plan } = this.#world;
    this.log.start();
    // A run without tasks would finish at once.
    if (this.#user !== undefined && this.#late.size === plan.tasks.length) this.#late.clear();
    const early = plan.tasks.filter((task) => !this.#late.has(task));
    if (this.#user !== undefined) this.#user.start(early.map((task) => this.#specOf(task)));
    else {
      if (plan.hasRun) this.log.execute({ kind: 'start-run', key: QUEUE, name: QUEUE, plan: { settings: '{}' } });
      if (early.length > 0) this.#submit(early);
    }
    for (const task of this.#late) this.#after(chance.integer(0, plan.faultsUntil), () => this.#addLate(task));
    for (const at of plan.capacities.keys()) this.#launch(`w${at + 1}`);
  }

  #observe(event: TaskEvent): void {
    if (event.type === 'run' && event.change === 'landing') this.#goal?.onClosed();
    if (event.type !== 'task') return;
    if (event.to === 'parked') this.#decideLater(event.taskId);
    // Without a goal, the host would end the run before the late tasks are due.
    const [late] = this.#user === undefined || this.#goal !== undefined ? [] : this.#late;
    if (late !== undefined && !canProgress([...this.log.machine.tasks.values()].map(toJson)))
      this.#after(0, () => this.#addLate(late));
  }

  /** The user commits, and adds a task that starts from that commit. */
  #addLate(task: PlannedTask): void {
    const { hasRun, faultsUntil } = this.#world.plan;
    if (hasRun && !this.log.machine.runs.has(QUEUE)) return this.#after(faultsUntil / 10, () => this.#addLate(task));
    if (!this.#late.delete(task)) return;
    this.#clone.commit({ name: `user-${task.id}` });
    this.#submit([task]);
  }

  #specOf({ dependsOn, hasReviewer, hasSecondPass, id, verify }: PlannedTask): TaskSpec {
    const { batch, remote } = this.#world.plan;
    const place = { run: QUEUE, base: this.#clone.target, ...present({ batch, remote, verify }) };
    const strict = this.#world.plan.hasStrictReviewer && { review: { when: 'findings' as const } };
    const review = hasSecondPass ? { when: 'findings' as const } : {};
    const worktree = {
      ...place,
      ...(hasSecondPass && { secondPass: true as const }),
      ...(hasReviewer && { review }),
      ...strict,
    };
    const variables = verify === SECRET_VERIFY && { envFrom: ['TOKEN'] };
    return { ...PLAIN_TASK, id, title: id, prompt: 'work', dependsOn, worktree, ...variables };
  }

  #submit(tasks: readonly PlannedTask[]): void {
    const idOf = (id: string): string => (this.#world.plan.hasRun ? qualifiedId(QUEUE, id) : id);
    const specs = tasks.map((task) => renameTask(this.#specOf(task), idOf));
    this.log.execute({ kind: 'submit', key: `key-${tasks[0]?.id}`, tasks: specs });
  }

  #launch(id: string): void {
    const capacity = this.#world.plan.capacities[Number(id.slice(1)) - 1] ?? 1;
    this.#processes.set(id, new WorkerProcess(this.#surroundings, { id, capacity }));
  }

  /** It is restarted after a delay. */
  #kill(process: WorkerProcess): void {
    if (!process.isAlive) return;
    process.kill();
    this.#after(this.#world.chance.integer(1, MAX_FAULT_MS), () => this.#launch(process.id));
  }

  #stop(process: WorkerProcess): Promise<void> {
    return process.leave().then(() => this.#kill(process), this.#world.fail);
  }

  /** Resolves when all workers have stopped, or after the time within which a fault may have killed one meanwhile. */
  async #stopAll(): Promise<void> {
    const stopped = this.processes.filter(({ isAlive }) => isAlive).map((process) => this.#stop(process));
    await Promise.race([Promise.all(stopped), new Promise<void>((resolve) => this.#after(MAX_FAULT_MS, resolve))]);
  }

  #disturb(process: WorkerProcess): void {
    const { chance, note, time } = this.#world;
    const durationMs = chance.integer(100, MAX_FAULT_MS);
    const faults: Readonly<Record<string, () => void>> = {
      kill: () => this.#kill(process),
      stop: () => void this.#stop(process),
      pause: () => {
        time.pause(process.id);
        this.#after(durationMs, () => time.resume(process.id));
      },
      partition: () => process.cut(durationMs),
      outage: () => {
        this.#gitDownUntil = time.now + durationMs;
      },
      election: () => this.log.elect(),
    };
    if (chance.happens(0.4)) {
      this.#intervene();
      return;
    }
    const [name, fault] = chance.pick(Object.entries(faults));
    note(process.id, name, () => `${durationMs} ms`);
    fault();
  }

  /** Something that a user does, preferably to a task in the queue. */
  #intervene(): void {
    const { chance, note, plan, repository } = this.#world;
    const { log } = this;
    const open = [...log.machine.tasks.values()].filter(({ phase }) => phase.state !== 'completed');
    if (open.length === 0) return;
    const inQueue = open.filter(({ merge }) => merge !== undefined);
    const { id: taskId, spec } = chance.pick(inQueue.length > 0 && chance.happens(0.8) ? inQueue : open);
    const name = `edit-${this.#edits++}`;
    chance.pick<() => unknown>([
      () => log.execute({ kind: 'cancel', taskId }),
      () => {
        log.execute({ kind: 'cancel', taskId });
        log.execute({ kind: 'retry', taskId });
      },
      () => log.execute({ kind: 'retry', taskId: chance.pick(open).id }),
      () => log.execute({ kind: 'comment', taskId, by: 'user', text: name }),
      () => log.execute({ kind: 'revise', task: { ...spec, prompt: name } }),
      () => log.execute({ kind: 'reserve', reservationId: name, holder: 'user', paths: ['merge'] }),
      () => this.#mayCancelRun() && log.execute({ kind: 'cancel-run', runId: QUEUE }),
      () => {
        // Without a run, the next queue would start at this commit.
        if (!plan.hasRun || !log.machine.queues.has(QUEUE)) return;
        note('user', 'foreign commit');
        repository.branch = repository.commit(repository.branch, { name });
      },
    ])();
  }

  /** The user approves every commit that is held, and answers every question. */
  #decideLater(taskId: string): void {
    this.#openDecisions += 1;
    this.#after(this.#world.chance.integer(1, MAX_DECISION_MS), () => {
      this.#openDecisions -= 1;
      const { last, phase } = this.log.machine.tasks.get(taskId) ?? {};
      const code = phase?.state === 'parked' && phase.cause === 'asked' ? last?.code : undefined;
      if (code === 'NEEDS_APPROVAL') this.#approve(taskId);
      if (code === 'QUESTION') this.log.execute({ kind: 'retry', taskId, answer: { by: 'user', text: 'this one' } });
    });
  }

  /** In a plan that loses records, the user may have second thoughts, at once or while the commit is on its way. */
  #approve(taskId: string): void {
    const { chance, note, plan, time } = this.#world;
    this.log.execute({ kind: 'approve', taskId, by: 'user' });
    if (plan.recordLossRate === undefined || time.now >= plan.faultsUntil || chance.happens(0.3)) return;
    this.#after(chance.integer(0, MAX_DECISION_MS / 4), () => {
      const { ok } = this.log.execute({ kind: 'comment', taskId, by: 'user', text: 'wait' });
      if (ok) note('user', 'message after approval');
    });
  }

  /** Rarely, unless a merge is decided and not yet recorded. */
  #mayCancelRun(): boolean {
    const { chance, plan } = this.#world;
    return plan.hasRun && chance.happens(this.log.machine.queues.get(QUEUE)?.decision === undefined ? 0.1 : 1);
  }

  /** Retries the tasks that were parked because their workers were lost. */
  retryLost(): void {
    for (const { id: taskId, phase } of [...this.log.machine.tasks.values()]) {
      if (phase.state === 'parked' && phase.cause === 'losses') this.log.execute({ kind: 'retry', taskId });
    }
  }

  /** A stopped run is resumed, and the decision of a cancelled one may still wait for git. */
  get isBusy(): boolean {
    const { hasWork, instances, queues } = this.log.machine;
    if (this.#openDecisions > 0 || this.#user?.isBusy) return true;
    const isRestarting = this.processes.some(({ isAlive }) => !isAlive);
    return hasWork || isRestarting || instances.size < this.processes.length || queues.get(QUEUE)?.lease !== undefined;
  }

  get unfinished(): readonly TaskRecord[] {
    return [...this.log.machine.tasks.values()].filter(({ phase }) => !isFinished(phase.state));
  }

  #after(ms: Millis, run: () => void): void {
    const { time } = this.#world;
    time.schedule({ at: time.now + ms, owner: undefined, run });
  }
}
