/** What the steps and the agent of one simulated attempt share: its lease, its view of the log, and its worktree. */

import { SwarmError } from '#base/errors/errors.ts';
import { retry } from '#base/time/request-retry.ts';
import type { TaskFence } from '#domain/commands/command.ts';
import type { TaskMachine } from '#domain/machine/machine.ts';
import { isInQueue } from '#domain/queue/queue-record.ts';
import type { QueueView } from '#domain/queue/queue-view.ts';
import { bareId } from '#domain/task/task-id.ts';
import type { WorktreeSpec } from '#domain/task/worktree.ts';
import { AttemptCapacity } from '#work/attempt/lease/capacity.ts';
import { AttemptInbox } from '#work/attempt/lease/comments.ts';
import type { AssignedTask } from '#work/attempt/worker/local-lease.ts';
import type { MergeVerdict } from '#work/merge-queue/merger.ts';
import type { QueueLog } from '#work/merge-queue/port.ts';
import type { DelayChecks } from './delay-checks.ts';
import { addedTask } from './goal.ts';
import type { QueueLedger } from './ledger.ts';
import { OutageSteps } from './outage-steps.ts';
import { type PlannedTask, QUEUE } from './plan.ts';
import type { ModelWorktree } from './repository.ts';
import type { Host, World } from './world.ts';

export interface Setting {
  readonly world: World;
  readonly host: Host;
  readonly ledger: Pick<QueueLedger, 'onAgent' | 'onReviewer'>;
  readonly delays?: DelayChecks;
  /** The replica of the worker. */
  readonly machine: Pick<TaskMachine, 'tasks'>;
}

const MAX_PAUSE_MS = 20;

/** An attempt is opened less often than it takes a step, so its machine is lost with a higher probability. */
const MOVES_PER_LOSS = 10;

const NO_RECORD = {
  isRecordLost: false,
  isRevising: false,
  isUnfinished: false,
  lostTests: undefined,
  wasAskedAboutLoss: false,
} as const;

export class SimulatedLease {
  readonly setting: Setting;
  readonly claim: TaskFence;
  readonly planned: PlannedTask;
  readonly spec: WorktreeSpec;
  readonly signal: AbortSignal;
  readonly log: QueueLog;
  readonly outages: OutageSteps;
  readonly capacity: AttemptCapacity;
  readonly inbox: AttemptInbox;
  /** Whether the agent's next round belongs to the search of a second pass. */
  isPassDue: boolean;

  constructor(setting: Setting, { changes, fence, queues, record, signal }: AssignedTask) {
    const { host, machine, world } = setting;
    const planned = world.plan.tasks.find(({ id }) => id === bareId(record.id)) ?? addedTask(world, record);
    const spec = record.spec.worktree;
    if (planned === undefined || spec === undefined) throw new Error(`${record.id} is not in the plan`);
    const [claim, log] = [{ taskId: record.id, fence }, queues.logOf(QUEUE)];
    this.setting = setting;
    this.claim = claim;
    this.planned = planned;
    this.spec = spec;
    this.isPassDue = record.secondPass?.state === 'due';
    this.signal = signal;
    this.log = log;
    this.outages = new OutageSteps({ ...setting, claim, log, signal });
    const isEnabled = world.plan.hasChecks === true;
    this.capacity = new AttemptCapacity({ claim, clock: host.clock, isEnabled, log, signal });
    this.inbox = new AttemptInbox({
      changes,
      initial: record.notes,
      notes: () => machine.tasks.get(record.id)?.notes ?? [],
      recordDelivery: (commentsUpTo) =>
        this.persist(() => log.execute({ kind: 'record-delivery', ...claim, commentsUpTo })).then(
          () => undefined,
          () => undefined,
        ),
      onSteered: () => undefined,
    });
  }

  /** Starts the queue, and takes the worktree from earlier attempts. Returns whether it had to be created. */
  async openWorktree(): Promise<boolean> {
    const { claim, log, planned, setting, signal } = this;
    const { note, repository } = setting.world;
    await this.persist(async () => {
      await setting.host.git(signal);
      await log.execute({ kind: 'start-queue', queue: QUEUE, head: repository.branch, task: claim });
    });
    await this.outages.run('git');
    const earlier = repository.worktrees.get(claim.taskId);
    if (earlier?.pausedAt !== undefined) note(setting.host.id, `interrupted before ${earlier.pausedAt}`);
    const fence = Math.max(claim.fence, earlier?.fence ?? 0);
    const isMoved = earlier !== undefined && fence === claim.fence && this.#isLossDue(MOVES_PER_LOSS);
    if (isMoved) note(setting.host.id, 'worktree lost');
    // Another machine has only the pushed commit. A directory without a record counts as half revised.
    const lost = isMoved
      ? { ...NO_RECORD, draft: undefined }
      : earlier?.isRecordLost && { ...NO_RECORD, isRevising: true };
    repository.worktrees.set(claim.taskId, { effect: planned.effect, ...earlier, ...lost, fence, pausedAt: undefined });
    return earlier === undefined || isMoved;
  }

  #isLossDue(factor = 1): boolean {
    const { chance, plan, time } = this.setting.world;
    return (
      plan.recordLossRate !== undefined && time.now < plan.faultsUntil && chance.happens(factor * plan.recordLossRate)
    );
  }

  /** @throws SwarmError STALE_FENCE once a later attempt has it, which stands for the lock of a real worktree. */
  get worktree(): ModelWorktree {
    const { fence, taskId } = this.claim;
    const worktree = this.setting.world.repository.worktrees.get(taskId);
    if (worktree?.fence !== fence) throw new SwarmError('STALE_FENCE', `another attempt has the worktree of ${taskId}`);
    return worktree;
  }

  /** Lets time pass before a step. Never resolves if the process is killed meanwhile. */
  async pause(step: string): Promise<void> {
    this.worktree.pausedAt = step;
    await this.setting.host.step(MAX_PAUSE_MS, this.signal);
    this.signal.throwIfAborted();
    this.worktree.pausedAt = undefined;
    if (!this.#isLossDue()) return;
    this.setting.world.note(this.setting.host.id, `record lost before ${step}`);
    Object.assign(this.worktree, NO_RECORD, { isRecordLost: true });
  }

  async head(): Promise<string> {
    return (await this.log.read()).view?.head ?? this.setting.world.repository.base;
  }

  /** The verdict on the task's latest request; undefined if it has none, or none yet. */
  async verdict(): Promise<MergeVerdict | undefined> {
    return this.verdictIn((await this.log.read()).view);
  }

  verdictIn(view: QueueView | undefined, fromIndex = 0): MergeVerdict | undefined {
    const { fence, taskId } = this.claim;
    const request = view?.requests.find((one) => one.taskId === taskId && one.lease?.fence === fence);
    if (request === undefined || request.index < fromIndex || isInQueue(request)) return undefined;
    const { outcome: work, rejection, status } = request;
    if (status === 'merged' || rejection === undefined) return { kind: 'merged', work, output: '' };
    return { kind: 'rejected', work, rejection };
  }

  /** Repeats a request while the log or git does not answer. */
  persist<T>(work: () => Promise<T>): Promise<T> {
    const { host, world } = this.setting;
    const request = () =>
      work().catch((error: unknown) => {
        throw error instanceof SwarmError && error.code === 'TIMEOUT'
          ? new SwarmError('NO_QUORUM', error.message)
          : error;
      });
    return retry(request, { clock: host.clock, random: () => world.chance.fraction(), signal: this.signal });
  }
}
