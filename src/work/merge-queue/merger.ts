/** An attempt's side of the merge queue: it learns the head, submits its commit and waits for the verdict. */

import { ifCode, ifSwarmError, SwarmError } from '#base/errors/errors.ts';
import type { Outage } from '#base/errors/outage.ts';
import { isOutageReason } from '#base/errors/reasons.ts';
import { type Timeline, timed } from '#base/state/timeline.ts';
import { type OutageWaitOptions, waitOutOutage } from '#base/time/outage-wait.ts';
import { retry } from '#base/time/request-retry.ts';
import { present } from '#base/values/present.ts';
import type { CommandFields, TaskFence } from '#domain/commands/command.ts';
import type { Rejection, RequestedWork } from '#domain/commands/queue-command.ts';
import { isDecided, isInQueue, isQueuedForMerge } from '#domain/queue/queue-record.ts';
import type { QueueView, RequestView } from '#domain/queue/queue-view.ts';
import { bareId } from '#domain/task/task-id.ts';
import type { WorktreeResult, WorktreeSpec } from '#domain/task/worktree.ts';
import type { RunPlace } from '../git/place.ts';
import { fetchCommits, followTasks, readResultTip } from '../worktree/result/result-branch.ts';
import { driveQueue } from './driver.ts';
import { withQueue } from './hold.ts';
import type { Measure } from './measure.ts';
import type { MergeWorkspace, QueueLog } from './port.ts';

export type Submission = Omit<CommandFields['enqueue'], keyof TaskFence>;

export type MergeVerdict =
  /** The work is merged. `output` is the end of the output of `verify`. */
  | { readonly kind: 'merged'; readonly work: WorktreeResult; readonly output: string }
  | { readonly kind: 'rejected'; readonly work: WorktreeResult; readonly rejection: Rejection };

export interface MergerOptions extends Pick<OutageWaitOptions, 'clock' | 'random'> {
  readonly log: QueueLog;
  readonly claim: TaskFence;
  readonly spec: WorktreeSpec;
  readonly signal: AbortSignal;
  readonly measure: Measure;
  readonly timeline?: Timeline | undefined;
  /**
   * The means to hold the queue, present only for a claimant. A claimant holds the queue itself unless another holder
   * has it, and withdraws its work when it is interrupted.
   */
  readonly own?: {
    readonly holder: string;
    openWorkspace(place: RunPlace): MergeWorkspace;
    onOutput(text: string): void;
  };
}

type Phase = CommandFields['report-phase']['phase'];

export class Merger {
  readonly #options: MergerOptions;
  #head: string | undefined;
  #phase: Phase = 'setup';
  #isOutageShown = false;
  #shownDelay: string | undefined;

  constructor(options: MergerOptions) {
    this.#options = options;
  }

  /** Returns the place of the task in this repository. Its `head` is always that of the latest `refresh`. */
  async open(repository: Pick<RunPlace, 'repository' | 'root'>): Promise<RunPlace> {
    const latest = (): string | undefined => this.#head;
    const place = {
      ...repository,
      run: this.#options.spec.run,
      get head() {
        return latest();
      },
    };
    await this.refresh(place);
    return place;
  }

  /** Returns the current head, and fetches it if the repository may lack it. Starts the queue if needed. */
  async refresh(place: RunPlace): Promise<string> {
    const { claim: task, log, signal, spec } = this.#options;
    const { base, remote } = spec;
    const known = (await log.read()).view?.head;
    let head = known ?? (await readResultTip(place, { base, remote, signal }));
    if (known === undefined) {
      const start = { kind: 'start-queue', queue: log.name, head, task } as const;
      ({ head } = await retry(() => log.execute(start), { signal }));
    }
    // Without a remote there is nothing to fetch, and the first call has shown that this clone has the result.
    const isHere = head === this.#head || (remote === undefined && this.#head !== undefined);
    if (!isHere) await fetchCommits(place, [head], { remote, signal });
    this.#head = head;
    return head;
  }

  /** Shows what the attempt is doing. Only for display, so a failure is ignored. */
  async report(phase: Phase, waitsFor?: string): Promise<void> {
    const { claim, log } = this.#options;
    this.#phase = phase;
    this.#isOutageShown = isOutageReason(waitsFor);
    await log.execute({ kind: 'report-phase', ...claim, phase, ...present({ waitsFor }) }).catch(ifSwarmError);
  }

  /** Repeats `work` during an outage with `waitOutOutage`, and shows the reason for the wait on the task. */
  patiently<T>(work: () => Promise<T>, outageOf?: (error: unknown) => Outage | undefined): Promise<T> {
    const { clock, random, signal } = this.#options;
    return waitOutOutage(work, { clock, random, signal, show: (reason) => this.showWait(reason) }, outageOf);
  }

  /** Shows why the attempt waits, or with undefined that it continues. */
  showWait(reason: string | undefined): Promise<void> {
    if (reason !== undefined) this.#options.own?.onOutput(`${reason}\n`);
    return this.report(this.#phase, reason);
  }

  /** Shows that a check waits for its turn, or with undefined that it runs. An outage keeps its reason, which the host times. */
  async showTurn(reason: string | undefined): Promise<void> {
    if (!this.#isOutageShown) await this.report('working', reason);
  }

  /** What became of work that an earlier attempt or process of this task submitted; undefined if nothing has yet. */
  async earlierVerdict(place: RunPlace): Promise<MergeVerdict | undefined> {
    const request = this.#requestIn((await this.#options.log.read()).view);
    if (request === undefined || (isInQueue(request) && !isDecided(request))) return undefined;
    return this.#verdict(place, async () => undefined);
  }

  /** Submits work, and waits until it is merged or rejected. @throws SwarmError STALE_FENCE; the reason of the signal. */
  async merge(place: RunPlace, submission: Submission): Promise<MergeVerdict> {
    const { claim, log, own, signal } = this.#options;
    let enqueued: Promise<unknown> | undefined;
    const enqueue = async (): Promise<void> => {
      enqueued ??= retry(() => log.execute({ kind: 'enqueue', ...claim, ...submission }), { signal });
      await enqueued;
    };
    this.#phase = 'working';
    try {
      return await this.#verdict(place, enqueue);
    } catch (error) {
      if (own !== undefined) await log.execute({ kind: 'withdraw', ...claim }).catch(ifSwarmError);
      throw error;
    }
  }

  async #verdict(place: RunPlace, enqueue: () => Promise<void>): Promise<MergeVerdict> {
    const { measure, own, spec } = this.#options;
    // A claimant takes the queue first, so that its work is verified on its own machine.
    if (own !== undefined) await this.#drive(place, enqueue);
    await enqueue();
    const isVerified = isInQueue(await this.#until(place, (request) => !isQueuedForMerge(request))) && spec.verify;
    const settle = () => this.#until(place, (request) => !isInQueue(request));
    const errorOf = (request: RequestView) => ({ error: isDecided(request) ? undefined : request.rejection?.reason });
    const ended = await (isVerified ? measure('verify', settle, errorOf) : settle());
    const { outcome: work, output = '', rejection, status } = ended;
    if (status !== 'merged' && rejection !== undefined) return { kind: 'rejected', work, rejection };
    const from = ended.work.commit;
    await this.#followHere(place, { from, to: work.commit ?? from }).catch(ifSwarmError);
    return { kind: 'merged', work, output };
  }

  /**
   * Updates this clone after a merge, because the holder may be on another machine. The task is merged either way, so
   * the caller ignores errors.
   */
  async #followHere(place: RunPlace, move: { readonly from: string; readonly to: string }): Promise<void> {
    const { claim, signal, spec } = this.#options;
    await this.refresh(place);
    if (spec.remote !== undefined) await followTasks(place, [{ ...move, taskId: bareId(claim.taskId) }], { signal });
  }

  /** The work of the task's latest request, if it has one. */
  async submittedWork(): Promise<RequestedWork | undefined> {
    return this.#requestIn((await this.#options.log.read()).view)?.work;
  }

  /** Waits until the attempt may use an agent again after a rejection. */
  async untilResumed(place: RunPlace): Promise<void> {
    await timed(this.#options.timeline, 'returned', () => this.#until(place, ({ status }) => status !== 'returned'));
  }

  async #until(place: RunPlace, isReached: (request: RequestView) => boolean): Promise<RequestView> {
    const { claim, log, own, signal } = this.#options;
    for (;;) {
      const { changed, view } = await log.read();
      const request = this.#requestIn(view);
      if (request !== undefined && isReached(request)) return request;
      signal.throwIfAborted();
      if (request === undefined) throw new SwarmError('STALE_FENCE', `${claim.taskId} has left the merge queue`);
      this.#showDelay(request.waitsFor ?? view?.waitsFor);
      if (own !== undefined && view?.lease === undefined) await this.#drive(place, async () => undefined);
      await changed(signal);
    }
  }

  async #drive(place: RunPlace, onHeld: () => Promise<void>): Promise<void> {
    const { log, own, signal } = this.#options;
    if (own === undefined) return;
    await withQueue(log, { holder: own.holder, signal }, async (hold) => {
      await onHeld();
      const isDone = (view: QueueView): boolean => {
        const request = this.#requestIn(view);
        this.#showDelay(request?.waitsFor);
        return !isInQueue(request);
      };
      await driveQueue(hold, { isDone, onOutput: own.onOutput, workspace: own.openWorkspace(place) });
    }).catch(ifCode('RESERVED'));
  }

  /** Tells a claimant why its work waits, once for each reason. */
  #showDelay(reason: string | undefined): void {
    if (reason !== undefined && reason !== this.#shownDelay) this.#options.own?.onOutput(`${reason}\n`);
    this.#shownDelay = reason;
  }

  #requestIn(view: QueueView | undefined): RequestView | undefined {
    const { fence, taskId } = this.#options.claim;
    return view?.requests.find((one) => one.lease?.fence === fence && bareId(one.taskId) === bareId(taskId));
  }
}
