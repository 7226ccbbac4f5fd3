/** Executes the steps of the merge policy while a queue is held. */

import { hasCode, hasKind, ifCode, ifSwarmError, messageOf, SwarmError } from '#base/errors/errors.ts';
import { type Outage, outageDelayMs, outageOfError } from '#base/errors/outage.ts';
import { conflictReason, isOutageReason, WAITING_FOR_TURN } from '#base/errors/reasons.ts';
import { MAX_LINE_CHARS, MAX_NOTE_CHARS } from '#base/limits/tasks.ts';
import type { Clock } from '#base/time/clock.ts';
import { pause, systemClock } from '#base/time/clock.ts';
import { OutageWait } from '#base/time/outage-wait.ts';
import { isRetriable } from '#base/time/request-retry.ts';
import type { Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { clip } from '#base/values/text.ts';
import type { Rejection } from '#domain/commands/queue-command.ts';
import {
  type Batch,
  type Failure,
  isWaiting,
  MergePolicy,
  type PolicyStep,
  UNCHECKED,
} from '#domain/queue/merge-policy.ts';
import { isMergeable } from '#domain/queue/queue-record.ts';
import type { QueueView, RequestView } from '#domain/queue/queue-view.ts';
import { failsAlike } from '../checks/failure-signature.ts';
import { Build } from './build.ts';
import type { QueueHold } from './hold.ts';
import { lineOf } from './output.ts';
import type { CheckPhase, MergeWorkspace, QueueReading } from './port.ts';
import { loggedRejection } from './rejection.ts';
import { failedBatchText, type SplitNotice } from './split-text.ts';

type Passed = Extract<Build['end'], { readonly kind: 'passed' }>;

export interface DriverOptions {
  readonly workspace: MergeWorkspace;
  /** How many batches are verified concurrently, each on top of the one before. Default: 1. */
  readonly jobs?: number | undefined;
  /** True when the caller no longer needs the queue. A pending decision is finished first. */
  isDone(view: QueueView): boolean;
  /** Receives the output of `setup` and `verify`. */
  onOutput?(text: string): void;
  /** The clock for timers. Default: the system clock. */
  readonly clock?: Clock | undefined;
}

/** Consecutive errors after which the queue is left to another worker, because the cause may be this machine. */
const MAX_ERRORS = 3;
/** The length of an outage after which the queue is left to another worker. The next holder continues to wait. */
const HAND_OVER_MS: Millis = 120_000;

/**
 * Merges the requests of a queue until `isDone`, until the lease ends or `hold.signal` is aborted, or until another machine
 * should try. Operational errors cause a back-off, with the reason in the log; only bugs are thrown.
 */
export function driveQueue(hold: QueueHold, options: DriverOptions): Promise<void> {
  return new Driver(hold, options).run();
}

/** Lets the branches follow the pending decision of a queue, and records that. Any holder may do it, also repeatedly. */
async function finishDecision(hold: QueueHold, workspace: MergeWorkspace, view: QueueView): Promise<void> {
  const notice = await workspace.follow(view, { signal: hold.signal, confirm: () => hold.report() });
  await hold.log.execute({ kind: 'record-merge', ...hold.fence, head: view.head, ...present({ notice }) });
}

class Driver {
  readonly #hold: QueueHold;
  readonly #options: DriverOptions;
  readonly #policy = new MergePolicy(failsAlike);
  /** The builds in progress. The first is stacked on the head, and each other on the one before. */
  #builds: readonly Build[] = [];
  /** Consecutive operational errors that are no outage. */
  #errors = 0;
  readonly #outage: OutageWait;
  /** Whether the outage has kept a build from reaching `verify`, so that it is over when a build gets there. */
  #endsWithSetup = false;
  readonly #pastSetup = new WeakSet<Build>();
  readonly #awaitingTurn = new WeakSet<Build>();
  readonly #clock: Clock;
  /** Whether the queue showed an outage at the latest reading. An earlier holder may have reported it. */
  #isOutageShown = false;
  readonly #showWait = (waitsFor = '') => this.#hold.report({ waitsFor }).catch(ifSwarmError);

  constructor(hold: QueueHold, options: DriverOptions) {
    this.#hold = hold;
    this.#options = options;
    this.#clock = options.clock ?? systemClock;
    // A queue has one holder, so its tries need no jitter.
    this.#outage = new OutageWait({
      clock: options.clock,
      limitMs: HAND_OVER_MS,
      random: () => 0,
      show: this.#showWait,
      signal: hold.signal,
    });
  }

  async run(): Promise<void> {
    try {
      while (!this.#hold.signal.aborted) {
        const next = await this.#step().catch((error: unknown) => this.#backOff(error));
        if (next === 'stop') return;
      }
    } finally {
      await this.#abortFrom(0);
    }
  }

  async #step(): Promise<'stop' | undefined> {
    const { fence, log } = this.#hold;
    const { isDone, workspace } = this.#options;
    const reading = await log.read();
    const { view } = reading;
    this.#isOutageShown = isOutageReason(view?.waitsFor);
    if (view !== undefined && view.lease?.fence !== fence.fence) return 'stop';
    if (view?.decision !== undefined) {
      await finishDecision(this.#hold, workspace, view);
      return this.#recover(view);
    }
    if (view === undefined || isDone(view)) {
      await this.#abortFrom(0);
      await workspace.unpin(fence.fence);
      if (view !== undefined) await this.#recover(view);
      return 'stop';
    }
    if (!view.isOnTrial) return this.#advance(view, reading);
    await this.#explain(view, view.requests.some(isWaiting) ? WAITING_FOR_TURN : '');
    return this.#wait(reading);
  }

  async #advance(view: QueueView, reading: QueueReading): Promise<'stop' | undefined> {
    const { jobs = 1, workspace } = this.#options;
    const outdated = this.#builds.findIndex((build, at) => !isCurrent(build, this.#builds[at - 1], view));
    if (outdated !== -1) return this.#abortFrom(outdated);
    const [first] = this.#builds;
    if (first?.end !== undefined) {
      if (view.reservedBy === undefined || first.stacked.length === 0) return this.#conclude(first, view);
      await this.#outage.end();
      await this.#explain(view, `waiting for ${view.reservedBy}, who has reserved "merge"`);
      return this.#wait(reading);
    }
    const running = this.#builds.map(({ batch }) => batch);
    const hasRoom =
      running.length < jobs && !this.#builds.some(({ end }) => end !== undefined && end.kind !== 'passed');
    const step = hasRoom ? this.#policy.next(view, running, this.#clock.now()) : undefined;
    if (step?.kind === 'reject') return this.#reject(step.request, step.rejection);
    if (step?.kind === 'probe') return this.#probe(step.batch, view);
    const unable = step?.kind === 'verify' ? workspace.whyUnable(step.batch.task) : undefined;
    if (step?.kind === 'verify' && unable === undefined) return this.#start(step.batch, view);
    if (first !== undefined) return this.#wait(reading, step);
    if (unable !== undefined && view.requests.some(isWaiting)) {
      await this.#explain(view, unable);
      return 'stop';
    }
    await this.#recover(view);
    return this.#wait(reading, step);
  }

  /** Adds a build on top of the others, stacks it, and rejects what conflicts with the head. */
  async #stack(batch: Batch, { head }: QueueView): Promise<Build> {
    const { workspace } = this.#options;
    const { signal } = this.#hold;
    const ahead = this.#builds;
    const build = new Build({ batch, parent: ahead.at(-1)?.commit ?? head, signal, workspace, onWait: this.#showWait });
    this.#builds = [...ahead, build];
    await build.stack();
    if (ahead.length === 0) await this.#rejectConflicts(build);
    return build;
  }

  /**
   * Ends the wait of requests that conflict with each other, because the resolution needs the first of them merged. An error of
   * git is left to the build that follows the wait.
   */
  async #probe(batch: Batch, view: QueueView): Promise<undefined> {
    const position = this.#builds.length;
    const { stacked } = await this.#stack(batch, view).finally(() => this.#abortFrom(position));
    if (stacked.length < batch.requests.length) this.#policy.endWait(stacked);
  }

  async #start(batch: Batch, view: QueueView): Promise<undefined> {
    const { onOutput } = this.#options;
    const { write } = this.#hold;
    const ahead = this.#builds;
    const build = await this.#stack(batch, view);
    if (build.end !== undefined) return;
    const verifying = this.#builds.flatMap(({ stacked }) => stacked.map(({ taskId }) => taskId));
    await this.#hold.report({ verifying, ...(!isOutageReason(view.waitsFor) && { waitsFor: '' }) });
    const show = (text: string): void => {
      if (batch.requests.length > 0) write(text);
      onOutput?.(text);
    };
    const onPhase = (phase: CheckPhase): void => {
      if (phase !== 'verify') return;
      this.#pastSetup.add(build);
      if (this.#endsWithSetup) void this.#outage.end();
    };
    const onTurn = (reason: string | undefined) => this.#showTurn(build, reason);
    build.verify({ onOutput: show, onPhase, onSplit: (notice) => this.#announce(notice), onTurn }, ahead);
  }

  /** Shows that the queue waits for its turn while all its builds do. An outage keeps its reason, which the host times. */
  async #showTurn(build: Build, reason: string | undefined): Promise<void> {
    if (reason === undefined) this.#awaitingTurn.delete(build);
    else this.#awaitingTurn.add(build);
    const isIdle = this.#builds.every((one) => one.end !== undefined || this.#awaitingTurn.has(one));
    if (!this.#isOutageShown) await this.#showWait(isIdle ? reason : undefined);
  }

  /** Tells the user why a batch needs further runs. */
  async #announce({ advice, reason }: SplitNotice): Promise<void> {
    const fields = { splitReason: lineOf(reason), ...present({ advice: advice && lineOf(advice) }) };
    // The next step of the holder meets the same error, and handles it.
    await this.#hold.report(fields).catch(ifSwarmError);
  }

  /** Sends pending output, the reason for splitting a batch, and the duration of a pass for this holder and later ones. */
  async #reportEnd({ batch, end, stacked }: Build): Promise<void> {
    if (end?.kind === 'failed' && stacked.length > 1)
      await this.#announce({ reason: failedBatchText(stacked, end.failure) });
    const durationMs = end?.kind === 'passed' ? end.durationMs : undefined;
    if (durationMs === undefined) return this.#hold.flush();
    return this.#hold.report({ verifyTime: { taskId: batch.task.taskId, durationMs } });
  }

  /**
   * Rejects the requests that conflict with the head. Work that conflicts with other work of its batch stays in the
   * queue, because that work may yet be rejected.
   */
  async #rejectConflicts({ batch, candidate, parent: head, stacked }: Build): Promise<void> {
    for (const request of batch.requests) {
      if (request === stacked[0]) return;
      const files = candidate?.conflicts.find(({ taskId }) => taskId === request.taskId)?.files ?? [];
      await this.#reject(request, { ...conflictIn(files), head });
    }
  }

  async #conclude(build: Build, view: QueueView): Promise<'stop' | undefined> {
    const { batch, end, stacked } = build;
    if (end?.kind === 'error') return this.#returnLostWork(build, end.error, view);
    await this.#reportEnd(build);
    const failed = end?.kind === 'failed' ? end : undefined;
    const failure = failed?.failure;
    if (batch.requests.length === 0) await this.#concludeBase(batch, failure, view);
    else if (end?.kind === 'passed') await this.#decide(build, end);
    else this.#policy.onFailed(batch, stacked, failure ?? conflictIn([]), failed);
    this.#builds = this.#builds.slice(1);
    if (failure !== undefined) await this.#abortFrom(0);
    const detail = failure !== undefined && batch.requests.length === 0 ? view.recheck?.outage : undefined;
    if (detail !== undefined) return (await this.#outage.pause({ cause: 'machine', detail })) ? undefined : 'stop';
    if (end?.kind !== 'passed' || stacked.length === 0) await this.#recover(view);
    return undefined;
  }

  /**
   * Records the outcome of verifying the base. Only a second failure is reported to the log, because the first may be
   * flaky. The log may then end the lease.
   */
  async #concludeBase(batch: Batch, failure: Failure | undefined, { head }: QueueView): Promise<void> {
    const base = { commit: head, taskId: batch.task.taskId, ...present({ failure: failure?.reason }) };
    const isOfHead = batch.onto === undefined && batch.task.worktree.verify !== undefined;
    if (isOfHead && (failure === undefined || this.#policy.hasBaseFailed(batch))) await this.#hold.report({ base });
    this.#policy.onBase(batch, failure);
  }

  /**
   * Rejects the requests whose commits the remote lacks, which would block the queue. Their attempts push them again,
   * or other attempts repeat the work.
   *
   * @throws `error` if no request can be returned for this cause.
   */
  async #returnLostWork({ batch }: Build, error: unknown, { head }: QueueView): Promise<undefined> {
    const { remote } = batch.task.worktree;
    const missing = error instanceof SwarmError && Array.isArray(error.details.missing) ? error.details.missing : [];
    const lost = batch.requests.filter((request) => isWaiting(request) && missing.includes(request.work.commit));
    if (lost.length === 0 || remote === undefined) throw error;
    const reason = `its commit is not in remote ${remote}`;
    for (const request of lost) await this.#reject(request, { ...UNCHECKED, reason, head });
    return this.#abortFrom(0);
  }

  async #decide(
    { batch, candidate, commit: to, parent: from, stacked }: Build,
    { isSetupReused, notice, output, parentTests, passesEarlierTests, tests }: Passed,
  ): Promise<void> {
    const { fence, log, signal } = this.#hold;
    const added = new Map(candidate?.stacked.map((work) => [work.taskId, work]));
    const earlier = this.#policy.earlierFailure(stacked);
    const verified = batch.task.worktree.verify !== undefined;
    const tree = verified ? await this.#options.workspace.treeOf(to) : undefined;
    // The notice comes first, so that a crash cannot leave a merge without it.
    if (notice !== undefined) await this.#hold.report({ advice: lineOf(notice) });
    await this.#options.workspace.pin(to, { fence: fence.fence, task: batch.task, signal });
    await log.execute({
      kind: 'decide-merge',
      ...fence,
      from,
      to,
      tasks: stacked.map(({ index, taskId }) => ({ taskId, index, commit: to, ...added.get(taskId) })),
      rewritten: candidate?.rewritten ?? [],
      verified,
      ...present({ tree, tests: tests?.counts, parentTests, passesEarlierTests }),
      ...(isSetupReused && { setupReused: true }),
      output: output.slice(-MAX_NOTE_CHARS),
      ...present({ flaky: earlier?.code === 'MERGE_FAILED' ? undefined : earlier?.reason }),
    });
    this.#policy.onMerged(stacked, to);
  }

  async #reject(request: RequestView, failure: Rejection): Promise<undefined> {
    const { index, taskId, worktree } = request;
    const rejection = loggedRejection(failure, { base: this.#policy.baseFailureOf(request), remote: worktree.remote });
    const { fence, log } = this.#hold;
    // The task may have been cancelled just now.
    await log.execute({ kind: 'reject-merge', ...fence, taskId, index, rejection }).catch(ifCode('WRONG_STATE'));
  }

  /** Waits until the queue has changed, a build has ended, or the time of `step` is over. */
  async #wait({ changed }: QueueReading, step?: PolicyStep): Promise<undefined> {
    const over = new AbortController();
    const running = this.#builds.filter(({ end }) => end === undefined).map(({ done }) => done);
    const timeouts =
      step?.kind === 'wait' && step.forMs !== undefined ? [pause(this.#clock, step.forMs, over.signal)] : [];
    await Promise.race([changed(AbortSignal.any([this.#hold.signal, over.signal])), ...running, ...timeouts]);
    over.abort();
  }

  async #abortFrom(position: number): Promise<undefined> {
    const aborted = this.#builds.slice(position);
    this.#builds = this.#builds.slice(0, position);
    await Promise.all(aborted.map((build) => build.abort()));
  }

  /**
   * Pauses after an error, and decides whether to give up the queue. Builds that have passed are kept, so an
   * unreachable remote costs no further run of `verify`.
   */
  async #backOff(error: unknown): Promise<'stop' | undefined> {
    const { report, signal } = this.#hold;
    if (signal.aborted || hasCode(error, 'STALE_FENCE')) return 'stop';
    const outage = outageOf(error);
    if (outage === undefined && !(error instanceof SwarmError)) throw error;
    const broken = this.#builds.findIndex(({ end }) => end === undefined || end.kind === 'error');
    const [first] = this.#builds;
    const isPastSetup = first !== undefined && this.#pastSetup.has(first);
    if (broken !== -1) await this.#abortFrom(broken);
    this.#endsWithSetup = broken === 0 && !isPastSetup && outage?.cause !== 'disk';
    if (outage !== undefined) return (await this.#outage.pause(outage)) ? undefined : 'stop';
    this.#errors += 1;
    const waitsFor = lineOf(`retrying after an error: ${messageOf(error)}`);
    // A slow log does not end an outage, and the host would restart its timer after another reason.
    const keepsReason = this.#isOutageShown && isRetriable(error);
    // The log rejects a decision for work that has just left the queue, which is no delay.
    if (!keepsReason && !hasCode(error, 'WRONG_STATE')) await report({ waitsFor }).catch(() => undefined);
    await pause(this.#clock, outageDelayMs(this.#errors, 0), signal);
    // No other worker can take the queue while the log does not answer.
    return this.#errors < MAX_ERRORS || isRetriable(error) ? undefined : 'stop';
  }

  async #recover(view: QueueView): Promise<undefined> {
    this.#errors = 0;
    await this.#outage.end();
    // The queue of a swarm without a run ends with its last task.
    await this.#explain(view, '').catch(ifCode('STALE_FENCE'));
  }

  async #explain({ waitsFor = '' }: QueueView, reason: string): Promise<void> {
    if (reason !== waitsFor) await this.#hold.report({ waitsFor: clip(reason, MAX_LINE_CHARS) });
  }
}

/**
 * The outage behind an error, if any. A git that was killed and a remote that refuses a request count too, so finished
 * work waits for them until the run's limit.
 */
function outageOf(error: unknown): Outage | undefined {
  return hasKind(error, 'killed', 'service') ? { cause: 'git', detail: error.message } : outageOfError(error);
}

/** Whether a build can still be merged: its parent will become the head, and none of its work has left the queue. */
function isCurrent({ parent, stacked }: Build, ahead: Build | undefined, { head, requests }: QueueView): boolean {
  const mergeable = new Set(requests.filter(isMergeable).map(({ index }) => index));
  return parent === (ahead?.commit ?? head) && stacked.every(({ index }) => mergeable.has(index));
}

/** The failure of a commit that conflicts with the head. */
function conflictIn(files: readonly string[]): Failure {
  return { code: 'MERGE_CONFLICT', reason: clip(conflictReason(files), MAX_LINE_CHARS), output: '' };
}
