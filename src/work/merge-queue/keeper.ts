/** Lets a worker hold the merge queues that need a holder. */

import { hasCode } from '#base/errors/errors.ts';
import { WAITING_FOR_TURN } from '#base/errors/reasons.ts';
import type { Clock } from '#base/time/clock.ts';
import { pause, systemClock } from '#base/time/clock.ts';
import type { Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import type { TaskMachine } from '#domain/machine/machine.ts';
import { isWaiting } from '#domain/queue/merge-policy.ts';
import { isInQueue } from '#domain/queue/queue-record.ts';
import type { CheckedTask, QueueView, RequestView } from '#domain/queue/queue-view.ts';
import { isExcluded, worksFor } from '#domain/run/sharing.ts';
import { driveQueue } from './driver.ts';
import { withQueue } from './hold.ts';
import type { MergeWorkspace } from './port.ts';
import type { LocalQueues } from './queue-log.ts';

export interface MergeSettings {
  /** Returns the repository of a queue on this machine. Must be cheap, because it is called before the queue is taken. */
  openWorkspace(queue: string): MergeWorkspace;
  /** Whether this machine must not verify the work of a shared run. */
  isUnfitFor?(queue: string): boolean;
  /** How many batches are verified concurrently. Default: 1. */
  readonly jobs?: number | undefined;
}

interface KeeperOptions extends MergeSettings {
  readonly instanceId: string;
  /** How many tasks the instance may be assigned at once; 0 if it is assigned none. */
  readonly capacity: number;
  /** The key of the run whose tasks the worker takes. Default: it takes the tasks without a run. */
  readonly runKey?: string | undefined;
  readonly machine: TaskMachine;
  readonly queues: LocalQueues;
  /** Whether the worker may take a queue now. */
  isWorking(): boolean;
  onTrouble(error: unknown): void;
  /** The clock for timers. Default: the system clock. */
  readonly clock?: Clock | undefined;
}

/** The pause before a queue is taken again after an error, so that another worker gets it first. */
const PAUSE_MS: Millis = 500;
/** How long a worker leaves a queue to other machines that make no progress with it, for example for lack of a sandbox. */
const LAST_RESORT_MS: Millis = 30_000;

type Turn = 'now' | 'last-resort';

export class QueueKeeper {
  readonly #options: KeeperOptions;
  readonly #held = new Map<string, { readonly ended: Promise<void>; readonly leaving: AbortController }>();
  /** The queues that this machine leaves to others, while those make no progress. */
  readonly #stalls = new Map<string, { isOverdue: boolean }>();
  readonly #stopping = new AbortController();

  constructor(options: KeeperOptions) {
    this.#options = options;
  }

  /** Takes the queues that have work of this worker's run and no holder. Must be called when a queue may have changed. */
  look(): void {
    const { instanceId, isWorking, machine } = this.#options;
    this.#endStalls();
    for (const [name, { leaving }] of this.#held) if (this.#isDismissed(name)) leaving.abort();
    if (machine.queues.size === 0 || !isWorking() || this.#stopping.signal.aborted) return;
    const own = [...machine.heldBy(instanceId)].flatMap((id) => machine.tasks.get(id)?.spec.worktree?.run ?? []);
    const decided = [...machine.queues.values()].flatMap(({ decision, name }) => (decision === undefined ? [] : name));
    for (const name of new Set([...own, ...machine.queuesWithRequests(), ...decided])) {
      const { holder = instanceId } = machine.queues.get(name)?.lease ?? {};
      if (holder !== instanceId || this.#held.has(name) || this.#isDismissed(name)) continue;
      const workspace = this.#options.openWorkspace(name);
      if (!this.#isNeeded(name, { workspace, hasAttempt: own.includes(name) })) continue;
      const turn = this.#turnAt(name);
      if (turn === 'later') continue;
      const leaving = new AbortController();
      const signal = AbortSignal.any([this.#stopping.signal, leaving.signal]);
      const ended = this.#hold(name, { signal, turn, workspace }).finally(() => {
        this.#held.delete(name);
        this.look();
      });
      this.#held.set(name, { ended, leaving });
    }
  }

  #endStalls(): void {
    const { queues } = this.#options;
    for (const name of this.#stalls.keys()) if (!isStalled(queues.read(name).view)) this.#stalls.delete(name);
  }

  /** When this worker may take a queue that needs a holder. If the queue has stalled, schedules another `look`. */
  #turnAt(name: string): Turn | 'later' {
    const { clock = systemClock, instanceId, machine, queues } = this.#options;
    const { view } = queues.read(name);
    if (!view?.avoided?.includes(machine.instances.get(instanceId)?.machine ?? '')) return 'now';
    if (this.#stalls.get(name)?.isOverdue) {
      this.#stalls.delete(name);
      return 'last-resort';
    }
    if (this.#stalls.has(name) || !isStalled(view)) return 'later';
    const stall = { isOverdue: false };
    this.#stalls.set(name, stall);
    void pause(clock, LAST_RESORT_MS, this.#stopping.signal).then(() => {
      stall.isOverdue = true;
      this.look();
    });
    return 'later';
  }

  /**
   * Whether this helper must leave the queue of a shared run, because the run has stopped or has excluded it, or its
   * machine is unfit. The host does not stop a helper, which may still have an attempt after it was excluded.
   */
  #isDismissed(name: string): boolean {
    const { instanceId, isUnfitFor, machine, runKey } = this.#options;
    const run = machine.runs.get(name);
    if (runKey !== undefined || run?.plan.sharing === undefined) return false;
    const hasStopped = run.phase === 'stopped' || run.phase === 'cancelled';
    return hasStopped || isExcluded(machine.instances.get(instanceId) ?? {}, run) || isUnfitFor?.(name) === true;
  }

  #isNeeded(name: string, { hasAttempt, workspace }: { hasAttempt: boolean; workspace: MergeWorkspace }): boolean {
    const { capacity, instanceId, machine, queues, runKey } = this.#options;
    const { view } = queues.read(name);
    if (view === undefined) return false;
    const role = { ...machine.instances.get(instanceId), ...present({ runKey }) };
    const isOurs = ({ runId }: CheckedTask): boolean =>
      runId === undefined ? runKey === undefined : worksFor(role, machine.runs.get(runId));
    // The decision of a cancelled run outlives its requests.
    if (view.decision !== undefined && runKey !== undefined && machine.runs.get(name)?.key === runKey) return true;
    // An instance that takes no tasks leaves the queue to claimants, unless one has gone and left its work there.
    const isWanted = (request: RequestView): boolean => capacity > 0 || request.lease === undefined;
    const hasWork = view.requests.some((request) => isInQueue(request) && isOurs(request) && isWanted(request));
    if (!hasWork && !(hasAttempt && capacity > 0)) return false;
    const waiting = view.requests.find(isWaiting);
    // A worker that cannot verify the work takes the queue only to report why.
    return waiting === undefined || view.waitsFor === undefined || workspace.whyUnable(waiting) === undefined;
  }

  async #hold(
    name: string,
    { signal, turn, workspace }: { signal: AbortSignal; turn: Turn; workspace: MergeWorkspace },
  ): Promise<void> {
    const { clock = systemClock, instanceId: holder, jobs, onTrouble, queues } = this.#options;
    try {
      // Commands must not be proposed while an entry is being applied.
      await pause(clock, 0, signal);
      if (signal.aborted) return;
      const isLastResort = turn === 'last-resort' || undefined;
      await withQueue(queues.logOf(name), { clock, holder, isLastResort, signal }, (hold) =>
        driveQueue(hold, { clock, isDone: isIdle, jobs, workspace }),
      );
      if (queues.read(name).view?.waitsFor === undefined) return;
    } catch (error) {
      if (!hasCode(error, 'RESERVED', 'WRONG_STATE')) onTrouble(error);
    }
    await pause(clock, PAUSE_MS, signal);
  }

  /** Ends running verifications, and releases the queues. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    await Promise.all([...this.#held.values()].map(({ ended }) => ended));
  }
}

function isIdle({ active, requests }: QueueView): boolean {
  return active === undefined && !requests.some(isInQueue);
}

/** True if work waits, and the queue has no holder or a delay other than the wait for its turn. */
function isStalled(view: QueueView | undefined): boolean {
  const isDelayed = view?.waitsFor !== undefined && view.waitsFor !== WAITING_FOR_TURN;
  return view?.requests.some(isInQueue) === true && (view.lease === undefined || isDelayed);
}
