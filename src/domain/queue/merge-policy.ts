/** Chooses what the holder of a merge queue verifies or rejects next. */

import { MAX_MERGE_BATCH } from '#base/limits/tasks.ts';
import type { Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import type { Rejection } from '../commands/queue-command.ts';
import { checkKey, isPerTask } from './check-key.ts';
import type { CheckedTask, QueueView, RequestView } from './queue-view.ts';

/** How a candidate failed. The log gets only the fields of a `Rejection`. */
export interface Failure extends Omit<Rejection, 'head' | 'isBaseRed'> {
  readonly whole?: WholeOutput;
  /** The command was stopped at its time limit. */
  readonly isTimeout?: true;
  /** Another process holds a port that the command needs. */
  readonly hasHeldPort?: true;
}

/** A summary of a command's output from before it was cut. It stays in the process that ran the command. */
export interface WholeOutput {
  readonly signature: FailureSignature;
  /** More of the output, as much as a rejection has room for. Absent if nothing was cut. */
  readonly rest?: string;
  /** The reason by which the failure is compared, if its own was extended for the user. */
  readonly reason?: string;
}

/** The lines by which two failures are compared: those that report a failure, or the other lines if none does. */
export interface FailureSignature {
  readonly kind: 'failure' | 'other';
  /** How often each normalized line occurs. */
  readonly lines: ReadonlyMap<string, number>;
  /** True if there were too many lines to keep. */
  readonly isPartial: boolean;
}

/** Work that is stacked and verified together. Without requests, the base of `task` is verified alone. */
export interface Batch {
  /** Its commands and variables are those of all `requests`. */
  readonly task: CheckedTask;
  readonly requests: readonly RequestView[];
  /** A commit of the user that belongs to the base, besides the head. */
  readonly onto?: string;
  /** `setup` must run even if its output could be reused, because a failure may be final. */
  readonly isFresh?: boolean;
  /**
   * Whether a batch without requests accepts the outcome of an earlier run on the same files, as one with requests does. By
   * default it does not, because it may have to show that the machine still works. `isFresh` overrides this.
   */
  readonly acceptsKnown?: boolean;
}

export type PolicyStep =
  | { readonly kind: 'verify'; readonly batch: Batch }
  /** Stack the batch only to find its conflicts, and call `endWait` if its requests conflict with each other. */
  | { readonly kind: 'probe'; readonly batch: Batch }
  | { readonly kind: 'reject'; readonly request: RequestView; readonly rejection: Rejection }
  /** `forMs`: ask again after this time, even if the queue has not changed. */
  | { readonly kind: 'wait'; readonly forMs?: Millis };

/** Whether `candidate` shows no failure that `base` lacks. */
type FailsAlike = (base: Failure, candidate: Failure) => boolean;

interface Trial {
  /** The requests of the batch that has failed. */
  readonly requests: readonly RequestView[];
  readonly failure: Failure;
  /** How often these files have failed. */
  readonly count: number;
  /** The reused output of `setup` may be the cause, so this failure confirms none. */
  readonly isSetupReused?: boolean;
}

/** What else a failed run of a batch has shown. */
interface FailureDetails extends Pick<Trial, 'isSetupReused'> {
  /** The request that is known to lose tests. It is tried alone next, because in a smaller batch its loss could be hidden. */
  readonly culprit?: RequestView | undefined;
}

interface Situation {
  readonly queue: QueueView;
  readonly running: readonly Batch[];
  /** The requests that wait, and are in none of the running batches. */
  readonly waiting: readonly RequestView[];
  readonly now: Millis;
}

const FIRST_WINDOW = 32;
const GROWTH = 1.5;
/** The share of the duration of `verify` for which a batch may wait for more work. */
const WAIT_SHARE = 0.5;
/**
 * The multiples of that duration for which a batch in the last stage of a run waits for a task in its checks, and in its second
 * pass. While further tasks lack an agent, the wait delays nothing, so it lasts longer and is for any task in progress. It still
 * has a limit, because those tasks start from the head, and an older head causes more conflicts.
 */
const LAST_STAGE_WAIT = { anyTask: 5, checks: 2, secondPass: 1 } as const;
/** The size of the largest set of requests that is tried again on a failing base with each request left out once. */
const MAX_LEFT_OUT = 8;

const WAIT: PolicyStep = { kind: 'wait' };

/** The failure of a batch whose earlier tests have not plainly passed. */
export const UNCHECKED: Failure = {
  code: 'VERIFY_FAILED',
  reason: 'its earlier tests need a run of their own',
  output: '',
  isUnchecked: true,
};

/**
 * Batches whatever waits or is about to, halves a batch that fails or loses tests, and rejects work that fails twice alone on
 * a base that passes. The size of a batch is halved after a failure and grows after a pass, so frequent failures cost about
 * what a serial queue costs. Nothing here is replicated: a new holder starts with a new policy.
 */
export class MergePolicy {
  readonly #failsAlike: FailsAlike;
  #window = FIRST_WINDOW;
  #hasCheckedBase = false;
  /** The highest index of a request that was part of a batch. Older ones have had their wait. */
  #lastBatched = 0;
  /** The `waitKey` of the next batch, and when that wait began. */
  #ready: { readonly key: string; readonly since: Millis } | undefined;
  /** The groups whose base was verified since their work last failed. Rejecting that work needs no new run of the base. */
  readonly #recentBases = new Set<string>();
  /** The head that the next four fields are about. */
  #head: string | undefined;
  /** The highest index of a request that needs no further probe for conflicts. */
  #lastProbed = 0;
  #bases = new Map<string, Trial | 'passed'>();
  #trials = new Map<string, Trial>();
  /** Requests that fail together on the head. */
  #suspects: readonly RequestView[] = [];

  constructor(failsAlike: FailsAlike) {
    this.#failsAlike = failsAlike;
  }

  /**
   * @param running the batches being verified, each on top of the one before. The next batch is stacked on them.
   * @param now of any monotonic clock.
   */
  next(queue: QueueView, running: readonly Batch[], now: Millis): PolicyStep {
    this.#moveTo(queue.head);
    const taken = new Set(running.flatMap(({ requests }) => requests.map(({ index }) => index)));
    const waiting = waitingIn(queue).filter(({ index }) => !taken.has(index));
    if (!this.#suspects.every((one) => queue.requests.some((other) => isSame(one, other)))) this.#suspects = [];
    if (queue.recheck !== undefined) return running.length === 0 ? this.#verifyBase(queue.recheck.task) : WAIT;
    const unchecked = waiting.find((request) => this.#needsOwnCheck(request));
    if (unchecked !== undefined)
      return { kind: 'reject', request: unchecked, rejection: { ...UNCHECKED, head: queue.head } };
    const first = this.#suspects[0] ?? waiting[0];
    if (first === undefined) return running.length === 0 ? this.#firstCheck(queue) : WAIT;
    return this.#stepFor(first, { now, queue, running, waiting });
  }

  #stepFor(first: RequestView, { now, queue, running, waiting }: Situation): PolicyStep {
    const base = this.#bases.get(groupOf(first));
    const isRed = base !== undefined && base !== 'passed';
    const hasFailed = this.#suspects.length > 0;
    // A batch on top of one that is likely to fail is wasted.
    if (running.length > 0 && (hasFailed || isRed)) return WAIT;
    // No work is tried on a base that may fail only on this machine.
    if (isRed && base.count < 2 && queue.hasOtherMachine) return withFreshSetup(verifyBaseOf(first));
    if (isRed) return withFreshSetup(this.#onRedBase(queue, { base, first }));
    if (!hasFailed) return this.#gather(queue, waiting, this.#readyFor(waitKey(queue, waiting), now));
    return base === undefined ? verifyBaseOf(first) : this.#split(queue, first);
  }

  /** Time behind another batch does not count: a task that misses this one by a moment costs a whole run. */
  #readyFor(key: string, now: Millis): Millis {
    if (this.#ready?.key !== key) this.#ready = { key, since: now };
    return now - this.#ready.since;
  }

  #gather(queue: QueueView, waiting: readonly RequestView[], waitedMs: Millis): PolicyStep {
    const requests = batchFrom(waiting, this.#window);
    // Work that cannot join this batch would be delayed for nothing.
    const forMs = requests.length < waiting.length ? 0 : this.#longestWait(queue, requests) - waitedMs;
    if (forMs > 0) return this.#nextProbe(queue, requests) ?? { kind: 'wait', forMs };
    this.endWait(requests);
    return verify(requests);
  }

  /** The probe of the next new request that can conflict, behind the earlier requests that share a file with it. */
  #nextProbe({ head }: QueueView, requests: readonly RequestView[]): PolicyStep | undefined {
    for (const [at, request] of requests.entries()) {
      if (request.index <= this.#lastProbed) continue;
      this.#lastProbed = request.index;
      const files = new Set(request.work.files);
      const earlier = requests.slice(0, at).filter(({ work }) => work.files?.some((file) => files.has(file)));
      if (earlier.length > 0 || request.work.start !== head)
        return { kind: 'probe', batch: batchOf(request, [...earlier, request]) };
    }
    return undefined;
  }

  /** Lets the batch with these requests start without waiting for further tasks. */
  endWait(requests: readonly RequestView[]): void {
    this.#lastBatched = Math.max(this.#lastBatched, ...requests.map(({ index }) => index));
  }

  /** How long a batch of `requests` may wait for tasks that could join it. */
  #longestWait(queue: QueueView, requests: readonly RequestView[]): Millis {
    const { checking, lastStage, timed, verifyTime, waitsFor } = queue;
    const [first] = requests;
    if (first === undefined || verifyTime === undefined || timed === undefined) return 0;
    const isFull = requests.length >= Math.min(this.#window, first.worktree.batch ?? MAX_MERGE_BATCH);
    // A repair defers other work, and an outage ends only with a try.
    const isUrgent = waitsFor !== undefined || requests.some(({ repair }) => repair !== undefined);
    if (first.index <= this.#lastBatched || isFull || isUrgent || checkKey(timed) !== checkKey(first)) return 0;
    const mayJoin = (task: CheckedTask): boolean => groupOf({ ...task, work: first.work }) === groupOf(first);
    const { durationMs } = verifyTime;
    if (lastStage?.unsubmitted?.some(mayJoin)) return durationMs * LAST_STAGE_WAIT.anyTask;
    if (checking.some(mayJoin)) return Math.floor(durationMs * (lastStage ? LAST_STAGE_WAIT.checks : WAIT_SHARE));
    return lastStage?.secondPasses.some(mayJoin) ? durationMs * LAST_STAGE_WAIT.secondPass : 0;
  }

  /**
   * The gate repeats a failure of the earlier tests, so one is enough here. On a failing base, splitting would show nothing,
   * and work that reached standby unchecked could no longer be returned.
   */
  #needsOwnCheck(request: RequestView): boolean {
    if (!hasAddedTests(request)) return false;
    if (this.#trials.get(keyOf([request]))?.failure.isUnchecked) return true;
    const isBaseRed = typeof this.#bases.get(groupOf(request)) === 'object';
    return (
      isBaseRed &&
      [...this.#trials.values()].some(({ requests }) => requests.some(({ index }) => index === request.index))
    );
  }

  /** The base is verified while the first agents work, so that a failure is known before it is blamed on them. */
  #firstCheck({ active, verified }: QueueView): PolicyStep {
    if (this.#hasCheckedBase || verified || active?.worktree.verify === undefined || isPerTask(active)) return WAIT;
    return this.#verifyBase(active);
  }

  #verifyBase(task: CheckedTask): PolicyStep {
    const step = { kind: 'verify', batch: { task, requests: [] } } as const;
    return this.hasBaseFailed(step.batch) ? withFreshSetup(step) : step;
  }

  #split({ hasOtherMachine, head }: QueueView, first: RequestView): PolicyStep {
    const suspects = this.#suspects;
    if (suspects.length > 1) return verify(suspects.slice(0, Math.floor(suspects.length / 2)));
    const trial = this.#trials.get(keyOf(suspects));
    if (trial === undefined || trial.count < 2) return withFreshSetup(verify(suspects));
    // The machine may have broken since the base passed.
    if (hasOtherMachine && !this.#recentBases.has(groupOf(first))) return verifyBaseOf(first);
    return { kind: 'reject', request: first, rejection: { ...trial.failure, head } };
  }

  /** Nothing is rejected before all combinations are tried, because the run may end when the last task parks. */
  #onRedBase(queue: QueueView, { base, first }: { readonly base: Trial; readonly first: RequestView }): PolicyStep {
    const group = groupOf(first);
    const pool = queue.requests.filter((one) => (isWaiting(one) || one.status === 'standby') && groupOf(one) === group);
    const isAlike = (trial: Trial | undefined): boolean =>
      trial !== undefined && !isLoss(trial) && this.#failsAlike(base.failure, trial.failure);
    const aloneOf = (request: RequestView): Trial | undefined => this.#trials.get(keyOf([request]));
    const all = withinLimit(pool);
    const alike = pool.filter((one) =>
      isWaiting(one) ? isAlike(aloneOf(one)) : one.rejection?.code === 'BASE_FAILING',
    );
    // One of them may break what the others fix.
    const isPoisoned = all.length > 2 && all.length <= MAX_LEFT_OUT && !isAlike(this.#trials.get(keyOf(all)));
    const likely = [...pool.filter(isWaiting).map((one) => [one]), withinLimit(alike)];
    const leftOut = isPoisoned ? all.map((one) => all.filter((other) => other !== one)) : [];
    const trialOf = (requests: readonly RequestView[]): Trial | undefined => this.#trials.get(keyOf(requests));
    const [untried] = [
      ...[all, ...likely].filter((requests) => trialOf(requests) === undefined),
      // A failure that the base lacks may be flaky.
      ...likely.filter((requests) => trialOf(requests)?.count === 1 && !isAlike(trialOf(requests))),
      ...leftOut.filter((requests) => trialOf(requests) === undefined),
    ].filter((requests) => requests.some(isWaiting));
    const alone = aloneOf(first);
    if (untried !== undefined || alone === undefined) return verify(untried ?? [first]);
    // So may the failure of the base, or its cause may be gone by now.
    if (base.count < 2 || !this.#recentBases.has(group)) return verifyBaseOf(first);
    // It makes the base pass, so other work cannot help it.
    if (isLoss(alone)) return { kind: 'reject', request: first, rejection: { ...alone.failure, head: queue.head } };
    const code = isAlike(alone) ? 'BASE_FAILING' : alone.failure.code;
    return { kind: 'reject', request: first, rejection: { ...alone.failure, code, head: queue.head, isBaseRed: true } };
  }

  /** Whether the latest run on the base of `batch` has failed, so that another failure confirms it. */
  hasBaseFailed(batch: Batch): boolean {
    return typeof this.#bases.get(groupOf({ ...batch.task, work: batch })) === 'object';
  }

  /** How the base of `request` has failed; undefined if it has not. */
  baseFailureOf(request: RequestView): Failure | undefined {
    const base = this.#bases.get(groupOf(request));
    return base === 'passed' ? undefined : base?.failure;
  }

  /** The base of `batch` was verified alone. */
  onBase(batch: Batch, failure: Failure | undefined): void {
    const group = groupOf({ ...batch.task, work: batch });
    const known = this.#bases.get(group);
    const count = typeof known === 'object' ? known.count + 1 : 1;
    this.#hasCheckedBase ||= failure === undefined || count > 1;
    this.#recentBases.add(group);
    this.#bases.set(group, failure === undefined ? 'passed' : { failure, count, requests: [] });
    if (failure === undefined) return;
    // On a failing base, one failure can be final.
    for (const [key, { isSetupReused }] of this.#trials) if (isSetupReused) this.#trials.delete(key);
  }

  /** `stacked`: the requests of `batch` that had no conflict. */
  onFailed(
    batch: Batch,
    stacked: readonly RequestView[],
    failure: Failure,
    { culprit, isSetupReused = false }: FailureDetails = {},
  ): void {
    for (const key of new Set([keyOf(batch.requests), keyOf(stacked)])) {
      const count = isSetupReused ? 1 : (this.#trials.get(key)?.count ?? 0) + 1;
      this.#trials.set(key, { count, failure, isSetupReused, requests: batch.requests });
    }
    // Nothing was verified, because all of it had conflicts.
    if (stacked[0] === undefined) return;
    const group = groupOf(stacked[0]);
    this.#recentBases.delete(group);
    // The base may have passed before the port was taken.
    if (failure.hasHeldPort && this.#bases.get(group) === 'passed') this.#bases.delete(group);
    const base = this.#bases.get(group);
    const isBlameless = base !== undefined && base !== 'passed';
    this.#suspects = isBlameless ? [] : (culprit ? [culprit] : stacked).filter(isWaiting);
    if (!isBlameless) this.#window = Math.max(1, Math.floor(this.#window / 2));
  }

  /** How the same work failed before, on the same head; undefined if it has not, or only with a reused `setup`. */
  earlierFailure(stacked: readonly RequestView[]): Failure | undefined {
    const { failure, isSetupReused } = this.#trials.get(keyOf(stacked)) ?? {};
    return isSetupReused || failure?.isUnchecked ? undefined : failure;
  }

  /** The requests were merged, and `head` is the new head. */
  onMerged(stacked: readonly RequestView[], head: string): void {
    const rest = this.#suspects.slice(stacked.length);
    const isPrefix = keyOf(this.#suspects.slice(0, stacked.length)) === keyOf(stacked);
    const trial = isPrefix && rest.length > 0 ? this.#trials.get(keyOf(this.#suspects)) : undefined;
    this.#moveTo(head);
    this.#window = Math.min(MAX_MERGE_BATCH, Math.ceil(this.#window * GROWTH));
    if (stacked[0] !== undefined) this.#bases.set(groupOf(stacked[0]), 'passed');
    // The tests that the batch lost may be those that the merged work was allowed to lose.
    if (trial === undefined || isLoss(trial)) return;
    // The merged work has changed which tests are the earlier ones.
    if (trial.failure.isUnchecked) return;
    // The rest on the new head has the same files as the batch that failed.
    this.#suspects = rest;
    this.#trials.set(keyOf(rest), trial);
  }

  #moveTo(head: string): void {
    if (head === this.#head) return;
    this.#head = head;
    this.#lastProbed = 0;
    this.#bases = new Map();
    this.#trials = new Map();
    this.#suspects = [];
  }
}

/** True for a request that the holder has yet to merge or reject. */
export function isWaiting({ status }: RequestView): boolean {
  return status === 'waiting' || status === 'verifying';
}

/** True for a request whose earlier tests the queue must run. */
export function hasAddedTests({ work }: RequestView): boolean {
  return work.addedTests !== undefined;
}

/** Work that comes back from standby goes last: it is tried again after every merge. */
function waitingIn({ requests }: QueueView): readonly RequestView[] {
  const waiting = requests.filter(isWaiting);
  return [...waiting.filter(({ rejection }) => !rejection), ...waiting.filter(({ rejection }) => rejection)];
}

/**
 * Identifies one wait of a batch. Once all tasks have started, a new wait begins whenever a task enters or leaves its checks,
 * until the batch is full. Before that, further tasks will start from the head, so only the first request counts.
 */
function waitKey({ checking, lastStage }: QueueView, waiting: readonly RequestView[]): string {
  const haveAllStarted = lastStage !== undefined && lastStage.unsubmitted === undefined;
  return [waiting[0]?.index, ...(haveAllStarted ? checking.map(({ taskId }) => taskId) : [])].join();
}

function isLoss({ failure }: Trial): boolean {
  return failure.code === 'TESTS_LOST';
}

function isSame(known: RequestView, current: RequestView): boolean {
  return known.index === current.index && isWaiting(current);
}

/** The oldest request, and those that can be verified with it. */
function batchFrom(waiting: readonly RequestView[], window: number): readonly RequestView[] {
  const group = waiting[0] && groupOf(waiting[0]);
  return withinLimit(waiting.filter((one) => groupOf(one) === group).slice(0, window));
}

function withinLimit(requests: readonly RequestView[]): readonly RequestView[] {
  return requests.slice(0, requests[0]?.worktree.batch ?? MAX_MERGE_BATCH);
}

function verify(requests: readonly RequestView[]): PolicyStep {
  return requests[0] === undefined ? WAIT : { kind: 'verify', batch: batchOf(requests[0], requests) };
}

function verifyBaseOf(request: RequestView): PolicyStep {
  return { kind: 'verify', batch: batchOf(request, []) };
}

function withFreshSetup(step: PolicyStep): PolicyStep {
  return step.kind === 'verify' ? { ...step, batch: { ...step.batch, isFresh: true } } : step;
}

function batchOf(first: RequestView, requests: readonly RequestView[]): Batch {
  return { task: first, requests, ...present({ onto: first.work.onto }) };
}

function keyOf(requests: readonly RequestView[]): string {
  return requests.map(({ index }) => index).join();
}

/** Equal for tasks that may share a batch. */
function groupOf(task: CheckedTask & { readonly work: { readonly onto?: string } }): string {
  const { batch, history = 'linear', remote } = task.worktree;
  return JSON.stringify([checkKey(task), batch, history, remote, task.work.onto]);
}
