import type { Notifier } from '../integrations/notifications/notify.ts';
import { SwarmError } from '../protocol/errors.ts';
import { majority } from '../protocol/state.ts';
import type { ClusterClient } from '../swarm/client/client.ts';
import type { SupervisorEvent } from '../swarm/cluster/supervisor.ts';
import type { RunOrder } from '../swarm/data-dir/run-folder.ts';
import type { Notice } from '../swarm/port.ts';
import type { TaskSpec } from '../tasks/command.ts';
import { canProgress, isActive } from '../tasks/completion.ts';
import { commandFor, type Decisions } from '../tasks/decision.ts';
import type { TaskJson, TaskState } from '../tasks/task.ts';
import { hasLimits, type UsageLimits } from '../tasks/usage.ts';
import type { RunListener } from './events.ts';
import { type Leadership, NO_LEADERSHIP, observeLeader } from './leadership.ts';

/** Review decisions, and the name of the user who made them. */
export interface Review {
  readonly by: string;
  readonly decisions: Decisions;
}

interface FollowerOptions {
  readonly client: Pick<ClusterClient, 'execute' | 'query' | 'watch'>;
  readonly order: RunOrder;
  /** Tasks of a resumed run that were edited in the task file. */
  readonly changed?: readonly TaskSpec[];
  readonly onEvent: RunListener;
  readonly voters: readonly string[];
  /** Voters that must be up. Default: a majority. */
  readonly quorum?: number;
  /** Applies from now on; an absent limit keeps its value. */
  readonly budget?: UsageLimits;
  readonly notifier?: Pick<Notifier, 'onAccount' | 'onTasks'>;
  /** Whether a user can log in while the run waits. Otherwise the run ends when an expired login blocks all tasks. */
  readonly isAttended?: boolean;
  /** For a resumed run. Absent: all failed and parked tasks are retried. */
  readonly review?: Review;
}

/** The first election can be slow on a busy machine. */
const REQUEST_TIMEOUT_MS = 60_000;
/** How long running tasks may continue after an interrupt before they are released. */
const DRAIN_TIMEOUT_MS = 5_000;
/** How long other accounts have to start a task after a login has expired. */
const LOGIN_TIMEOUT_MS = 10_000;

/** Submits the tasks of a run and follows them until none can progress. */
export class RunFollower {
  /** Resolves when no task can progress. Rejects with NO_QUORUM when too many voters stay down. */
  readonly settled: Promise<void>;
  readonly #options: FollowerOptions;
  readonly #states = new Map<string, TaskState>();
  readonly #down = new Set<string>();
  /** Task updates received while the latest query of the task list is pending. */
  #received: TaskJson[] | undefined;
  #phase: 'submitting' | 'following' = 'submitting';
  #resolveSettled: () => void = () => undefined;
  #rejectSettled: (error: unknown) => void = () => undefined;
  #onIdle: (() => void) | undefined;
  #exhausted: string | undefined;
  #leadership = NO_LEADERSHIP;

  constructor(options: FollowerOptions) {
    this.#options = options;
    this.settled = new Promise((resolve, reject) => {
      this.#resolveSettled = resolve;
      this.#rejectSettled = reject;
    });
    // Until the caller awaits it, a rejection must not count as unhandled.
    this.settled.catch(() => undefined);
  }

  /** Submits the tasks. A resumed run repeats the submission under the same key, which has no effect. */
  async start(): Promise<void> {
    const { client, order, review, budget = {} } = this.#options;
    await client.watch(REQUEST_TIMEOUT_MS);
    const timeout = { timeoutMs: REQUEST_TIMEOUT_MS };
    // Before any task can start.
    if (hasLimits(budget)) await client.execute({ kind: 'configure', ...budget }, timeout);
    const { repeated } = await client.execute({ kind: 'submit', key: order.key, tasks: order.tasks }, timeout);
    if (repeated) {
      await this.#reviseChanged();
      if (review === undefined) await this.#retryFailed();
      else await this.#applyReview(review);
    }
    await client.execute({ kind: 'resume' }, timeout);
    // Not earlier: all tasks of a resumed run may be settled until its failures are retried.
    this.#phase = 'following';
    await this.#catchUp();
  }

  onNotice(notice: Notice): void {
    this.#options.onEvent({ type: 'notice', notice });
    if (notice.type === 'role') this.#leadership = observeLeader(this.#leadership, notice.status);
    if (notice.type !== 'applied') return;
    for (const event of notice.events) {
      if (event.type === 'budget') this.#exhausted = event.exhausted;
      // A resumed swarm replays earlier events while it starts.
      if (event.type === 'account' && this.#phase === 'following') {
        this.#options.notifier?.onAccount(event.account, event.hold);
        if (event.hold?.code === 'LOGIN') this.#onLoginExpired();
      }
    }
    this.#received?.push(...notice.tasks);
    this.#update(notice.tasks);
  }

  onSupervisor(event: SupervisorEvent): void {
    const { onEvent, voters, quorum = majority(voters.length) } = this.#options;
    onEvent({ type: 'supervisor', event });
    if (event.type !== 'gave-up') return;
    this.#down.add(event.id);
    const down = voters.filter((id) => this.#down.has(id));
    if (voters.length - down.length >= quorum) return;
    const cause = `quorum lost: ${down.length} of ${voters.length} voters could not be restarted (${down.join(', ')})`;
    this.#rejectSettled(
      new SwarmError('NO_QUORUM', `${cause}; progress is saved, resume with "raft-manager run --resume"`),
    );
  }

  /** Notices may have been missed while the connection was down. */
  onReconnected(): void {
    this.#catchUp().catch((error: unknown) => this.#rejectSettled(error));
  }

  /** Why the budget allows no new tasks; undefined if it does. */
  get exhausted(): string | undefined {
    return this.#exhausted;
  }

  /** From notices rather than status requests, because a node that responds slowly may still be the coordinator. */
  get leadership(): Leadership {
    return this.#leadership;
  }

  tasks(): Promise<readonly TaskJson[]> {
    return this.#options.client.query({ kind: 'tasks' });
  }

  /** Pauses scheduling, and waits a few seconds for running tasks to finish. */
  async drain(): Promise<void> {
    const { client, onEvent } = this.#options;
    onEvent({ type: 'draining' });
    await client.execute({ kind: 'pause', reason: 'the run was interrupted' });
    if (this.#isIdle()) return;
    await new Promise<void>((resolve) => {
      const timer = setTimeout(resolve, DRAIN_TIMEOUT_MS);
      this.#onIdle = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }

  /** Other accounts may continue. If none does, only a user can unblock the run. */
  #onLoginExpired(): void {
    if (this.#options.isAttended === true) return;
    setTimeout(() => {
      if (this.#isIdle()) this.#resolveSettled();
    }, LOGIN_TIMEOUT_MS).unref();
  }

  async #reviseChanged(): Promise<void> {
    const { changed = [], client, onEvent } = this.#options;
    const completed = new Set((await this.tasks()).filter(({ state }) => state === 'completed').map(({ id }) => id));
    for (const task of changed) {
      if (completed.has(task.id)) {
        onEvent({ type: 'warning', text: `${task.id} changed in the task file but is already completed` });
        continue;
      }
      await client.execute({ kind: 'revise', task }, { timeoutMs: REQUEST_TIMEOUT_MS });
      onEvent({ type: 'warning', text: `${task.id} was updated from the task file` });
    }
  }

  /** Retrying a task also unblocks its dependents. */
  async #retryFailed(): Promise<void> {
    const { client } = this.#options;
    for (const { id, state } of await this.tasks()) {
      if (state === 'failed' || state === 'parked') await client.execute({ kind: 'retry', taskId: id });
    }
  }

  async #applyReview({ by, decisions }: Review): Promise<void> {
    for (const [taskId, decision] of decisions) {
      await this.#options.client.execute(commandFor(taskId, decision, by), { timeoutMs: REQUEST_TIMEOUT_MS });
    }
  }

  async #catchUp(): Promise<void> {
    const received: TaskJson[] = [];
    this.#received = received;
    const { budget, holds } = await this.#options.client.query({ kind: 'overview' });
    const listed = await this.tasks();
    // A later query supersedes this one: after a reconnection, `received` has a gap and may be older than the list.
    if (this.#received !== received) return;
    this.#received = undefined;
    this.#exhausted = budget.exhausted ?? undefined;
    // Notices that arrive before the list are newer than it.
    const tasks = [...listed, ...received];
    this.#options.onEvent({ type: 'tasks', tasks, holds });
    this.#update(tasks);
  }

  #update(tasks: readonly TaskJson[]): void {
    this.#options.notifier?.onTasks(tasks);
    for (const { id, state } of tasks) this.#states.set(id, state);
    if (!this.#isIdle()) return;
    if (this.#phase === 'following' && !this.#canStartTask()) this.#resolveSettled();
    this.#onIdle?.();
  }

  #canStartTask(): boolean {
    if (this.#exhausted !== undefined) return false;
    const { tasks } = this.#options.order;
    return canProgress(tasks.map(({ dependsOn, id }) => ({ id, dependsOn, state: this.#states.get(id) ?? 'queued' })));
  }

  #isIdle(): boolean {
    return ![...this.#states.values()].some(isActive);
  }
}
