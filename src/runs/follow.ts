import type { RunDisplay } from '../cli/view/run-display.ts';
import type { Notifier } from '../integrations/notifications/notify.ts';
import { SwarmError } from '../protocol/errors.ts';
import { majority } from '../protocol/state.ts';
import type { SwarmClient } from '../swarm/client/client.ts';
import type { SupervisorEvent } from '../swarm/cluster/supervisor.ts';
import type { RunOrder } from '../swarm/data-dir/run-folder.ts';
import type { Notice } from '../swarm/port.ts';
import type { TaskSpec } from '../tasks/command.ts';
import { commandFor, type Decisions } from '../tasks/decision.ts';
import { isSettled, type TaskJson, type TaskState } from '../tasks/task.ts';
import { hasLimits, type UsageLimits } from '../tasks/usage.ts';

interface RunSessionOptions {
  readonly client: Pick<SwarmClient, 'execute' | 'query' | 'watch'>;
  readonly order: RunOrder;
  /** Tasks of a resumed run whose work has changed. */
  readonly changed?: readonly TaskSpec[];
  readonly display: RunDisplay;
  readonly voters: readonly string[];
  /** Voters that must be up. Default: a majority. */
  readonly needed?: number;
  /** Applies from now on; an absent limit keeps its value. */
  readonly budget?: UsageLimits;
  readonly notifier?: Pick<Notifier, 'onAccount' | 'onTasks'>;
  /** True if a person can log in while the run waits. Otherwise it ends when an expired login keeps all tasks waiting. */
  readonly isAttended?: boolean;
  /** Of a resumed run: what a person has decided. Absent: all failed and parked tasks are tried again. */
  readonly decided?: { readonly by: string; readonly decisions: Decisions };
}

/** The first election may take long on a busy machine. */
const PATIENCE_MS = 60_000;
/** Time for running tasks to finish after Ctrl-C; then they are handed back. */
const WIND_DOWN_MS = 5_000;
/** For other accounts to begin a task, after a login has expired. */
const LOGIN_PATIENCE_MS = 10_000;

/** Submits the tasks of a run once, follows them, and ends the run. */
export class RunSession {
  /** Resolves when every task has ended. Rejects with NO_QUORUM when too many instances stay down for that. */
  readonly settled: Promise<void>;
  readonly #options: RunSessionOptions;
  readonly #states = new Map<string, TaskState>();
  readonly #down = new Set<string>();
  /** While the latest query of the task list is pending: the tasks of notices that arrived since. */
  #heard: TaskJson[] | undefined;
  #phase: 'beginning' | 'following' = 'beginning';
  #resolveSettled: () => void = () => undefined;
  #rejectSettled: (error: unknown) => void = () => undefined;
  #idle: (() => void) | undefined;
  #exhausted: string | undefined;

  constructor(options: RunSessionOptions) {
    this.#options = options;
    this.settled = new Promise((resolve, reject) => {
      this.#resolveSettled = resolve;
      this.#rejectSettled = reject;
    });
    // Until the caller awaits it, a rejection must not count as unhandled.
    this.settled.catch(() => undefined);
  }

  /** Submits the tasks; a resumed run submits them again under the same key, which changes nothing. */
  async begin(): Promise<void> {
    const { client, order, budget = {} } = this.#options;
    await client.watch(PATIENCE_MS);
    const patience = { timeoutMs: PATIENCE_MS };
    // Before any task can start.
    if (hasLimits(budget)) await client.execute({ kind: 'configure', ...budget }, patience);
    const { repeated } = await client.execute({ kind: 'submit', key: order.key, tasks: order.tasks }, patience);
    if (repeated) {
      await this.#reviseChanged();
      if (this.#options.decided === undefined) await this.#retryFailed();
      else await this.#carryOut(this.#options.decided);
    }
    await client.execute({ kind: 'resume' }, patience);
    // Not earlier: in a resumed run all tasks may have ended, some with failures that are retried now.
    this.#phase = 'following';
    await this.#catchUp();
  }

  onNotice(notice: Notice): void {
    this.#options.display.onNotice(notice);
    if (notice.type !== 'applied') return;
    for (const event of notice.events) {
      if (event.type === 'budget') this.#exhausted = event.exhausted;
      // While a resumed swarm starts, it may repeat what was told before.
      if (event.type === 'account' && this.#phase === 'following') {
        this.#options.notifier?.onAccount(event.account, event.hold);
        if (event.hold?.code === 'LOGIN') this.#endWithoutLogin();
      }
    }
    this.#heard?.push(...notice.tasks);
    this.#note(notice.tasks);
  }

  /** Other accounts may go on; if none does, only a person can change that. */
  #endWithoutLogin(): void {
    if (this.#options.isAttended === true) return;
    setTimeout(() => {
      if (this.#activeCount() === 0) this.#resolveSettled();
    }, LOGIN_PATIENCE_MS).unref();
  }

  onSupervisor(event: SupervisorEvent): void {
    const { display, voters, needed = majority(voters.length) } = this.#options;
    display.onSupervisor(event);
    if (event.type !== 'gave-up') return;
    this.#down.add(event.id);
    const down = voters.filter((id) => this.#down.has(id));
    if (voters.length - down.length >= needed) return;
    const message = `${down.join(', ')} of ${voters.length} voters stay down, and the others are too few`;
    this.#rejectSettled(
      new SwarmError('NO_QUORUM', `${message}; "raft-manager run --resume" tries again, with all that was done`),
    );
  }

  /** Notices may have been missed while there was no link. */
  onRelinked(): void {
    this.#catchUp().catch((error: unknown) => this.#rejectSettled(error));
  }

  /** Why the budget allows no new tasks, in words. */
  get exhausted(): string | undefined {
    return this.#exhausted;
  }

  tasks(): Promise<readonly TaskJson[]> {
    return this.#options.client.query({ kind: 'tasks' });
  }

  /** Starts no new tasks, and gives running ones a few seconds to finish. */
  async windDown(): Promise<void> {
    const { client, display } = this.#options;
    display.onStopping();
    await client.execute({ kind: 'pause', reason: 'the run was interrupted' });
    if (this.#activeCount() === 0) return;
    await new Promise<void>((resolve) => {
      const late = setTimeout(resolve, WIND_DOWN_MS);
      this.#idle = () => {
        clearTimeout(late);
        resolve();
      };
    });
  }

  async #reviseChanged(): Promise<void> {
    const { changed = [], client, display } = this.#options;
    const completed = new Set((await this.tasks()).filter(({ state }) => state === 'completed').map(({ id }) => id));
    for (const task of changed) {
      if (completed.has(task.id)) {
        display.onChanged(`${task.id} has changed in the task file, and was completed before`);
        continue;
      }
      await client.execute({ kind: 'revise', task }, { timeoutMs: PATIENCE_MS });
      display.onChanged(`${task.id} continues as it is in the task file now`);
    }
  }

  /** `run --resume` tries failed tasks again, with those that depend on them. */
  async #retryFailed(): Promise<void> {
    const { client } = this.#options;
    for (const { id, state } of await this.tasks()) {
      if (state === 'failed' || state === 'parked') await client.execute({ kind: 'retry', taskId: id });
    }
  }

  async #carryOut({ by, decisions }: NonNullable<RunSessionOptions['decided']>): Promise<void> {
    for (const [taskId, decision] of decisions) {
      await this.#options.client.execute(commandFor(taskId, decision, by), { timeoutMs: PATIENCE_MS });
    }
  }

  async #catchUp(): Promise<void> {
    const heard: TaskJson[] = [];
    this.#heard = heard;
    const { budget, holds } = await this.#options.client.query({ kind: 'overview' });
    const listed = await this.tasks();
    // A later query replaces this one: after a reconnection, `heard` has a gap and may be older than the list.
    if (this.#heard !== heard) return;
    this.#heard = undefined;
    this.#exhausted = budget.exhausted ?? undefined;
    // Notices may arrive before the list does, and are newer than it.
    const tasks = [...listed, ...heard];
    this.#options.display.onTasks(tasks, holds);
    this.#note(tasks);
  }

  #note(tasks: readonly TaskJson[]): void {
    this.#options.notifier?.onTasks(tasks);
    for (const { id, state } of tasks) this.#states.set(id, state);
    if (this.#phase === 'following' && this.#isOver()) this.#resolveSettled();
    if (this.#activeCount() === 0) this.#idle?.();
  }

  /** True when no task is at work and none can begin: all have ended, or need one that waits for a person, or a budget. */
  #isOver(): boolean {
    if (this.#activeCount() > 0) return false;
    if (this.#exhausted !== undefined) return true;
    const stateOf = (id: string): TaskState => this.#states.get(id) ?? 'queued';
    return this.#options.order.tasks.every(({ dependsOn, id }) => {
      return isSettled(stateOf(id)) || dependsOn.some((other) => stateOf(other) !== 'completed');
    });
  }

  #activeCount(): number {
    return [...this.#states.values()].filter((state) => state === 'assigned' || state === 'running').length;
  }
}
