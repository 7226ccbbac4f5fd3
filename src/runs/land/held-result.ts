/** The result of a run while this process holds its merge queue. */

import { hasCode, ifSwarmError, invariant, SwarmError } from '#base/errors/errors.ts';
import { type Outage, outageOfError } from '#base/errors/outage.ts';
import { MAX_NOTE_CHARS } from '#base/limits/tasks.ts';
import { pause } from '#base/time/clock.ts';
import { OutageWait } from '#base/time/outage-wait.ts';
import type { Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { clip } from '#base/values/text.ts';
import { lackingVariable } from '#definitions/hooks/environment.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import type { QueueRecord } from '#domain/queue/queue-record.ts';
import type { WorktreeSpec } from '#domain/task/worktree.ts';
import type { RunWorktrees } from '#swarm/data-dir/run-folder.ts';
import type { Refusal } from '#views/landing-outcome.ts';
import { tipOf } from '#work/git/branches.ts';
import { headRef, type RunPlace, resultBranch } from '#work/git/place.ts';
import { lineOf } from '#work/merge-queue/output.ts';
import type { BranchEdit } from '#work/worktree/result/result-edit.ts';
import type { HeadChange, HeldQueue } from '../read/run-log.ts';
import { lastMerged, type RunStore } from '../read/run-store.ts';
import type { RunListener } from '../record/events.ts';
import { hostWaitOptions } from '../record/host-wait.ts';
import type { ResultWork } from '../result/result-work.ts';
import type { CommitVerdict } from '../result/verify-commit.ts';
import type { Shipment } from './missing-revert.ts';
import type { LandingPort } from './port.ts';

export interface ResultOptions {
  readonly port: LandingPort;
  readonly place: RunPlace;
  /** The run's worktree settings, with the target of this landing. */
  readonly worktrees: RunWorktrees;
  /** The commits on which this landing has run every check. The log does not record which checks a head has passed. */
  readonly checkedCommits: Set<string>;
  /** The commit at which the run started. */
  readonly base: string;
  readonly remote: string | undefined;
  readonly store: RunStore;
  /** The environment from which commands inherit variables, as the commands of a worker do. */
  readonly environment: NodeJS.ProcessEnv;
  /** The project's state directory, which confined commands cannot read. */
  readonly stateDir: string;
  readonly verifyJobs: number | undefined;
  /** How many trials of items may run at a time. */
  readonly trialJobs: number;
  /** Whether the run had ended before this landing, so that the user may have worked on its result branch. */
  readonly hasEnded: boolean;
  /** Aborts `verify` and waiting. Refs and the log are still updated. */
  readonly signal: AbortSignal;
  readonly onEvent: RunListener;
  readWork(): Promise<ResultWork>;
  findMissingRevert(shipment: Shipment): Promise<Refusal | undefined>;
  /** Receives what the user must know about the result branch. */
  onNotice(notice: string): void;
}

/** The time within which an idle worker releases the queue. Until it has passed, the wait is silent and ignores the signal. */
const RELEASE_MS: Millis = 3_000;
const POLL_MS: Millis = 100;

/**
 * Takes the queue, lets the branches follow its head and calls `use`. Waits while a worker holds the queue, and starts
 * again after a transient error or the loss of the lease, so `use` must be repeatable.
 *
 * @throws SwarmError STOPPED after `signal`; the last transient error after the limit of `hostWaitOptions`.
 */
export async function withResult<T>(options: ResultOptions, use: (result: HeldResult) => Promise<T>): Promise<T> {
  const outageOf = (error: unknown): Outage | undefined =>
    hasCode(error, 'STALE_FENCE') ? { cause: 'lock', detail: error.message } : outageOfError(error);
  const { clock, random } = options.port;
  const wait = new OutageWait({ ...hostWaitOptions(options), clock, random });
  try {
    for (;;) {
      const [tried] = await Promise.allSettled([holdWhenFree(options, use)]);
      if (tried.status === 'fulfilled') return tried.value;
      const outage = outageOf(tried.reason);
      if (outage === undefined) throw tried.reason;
      if (await wait.pause(outage)) continue;
      throw options.signal.aborted ? new SwarmError('STOPPED', lineOf(tried.reason)) : tried.reason;
    }
  } finally {
    await wait.end();
  }
}

async function holdWhenFree<T>(options: ResultOptions, use: (result: HeldResult) => Promise<T>): Promise<T> {
  const { onEvent, signal } = options;
  for (let waitedMs = 0; ; waitedMs += POLL_MS) {
    try {
      return await holdOnce(options, use);
    } catch (error) {
      if (!hasCode(error, 'RESERVED')) throw error;
      if (waitedMs >= RELEASE_MS && signal.aborted) throw new SwarmError('STOPPED', lineOf(error));
      if (waitedMs === RELEASE_MS) onEvent({ type: 'warning', text: `waiting to update the result: ${lineOf(error)}` });
      await pause(options.port.clock, POLL_MS);
    }
  }
}

async function holdOnce<T>(options: ResultOptions, use: (result: HeldResult) => Promise<T>): Promise<T> {
  const { base, place, remote, signal, store } = options;
  if ((await store.queue()) === undefined)
    await store.startQueue(await options.port.readResultTip(place, { base, remote }));
  return store.hold(async (queue) => {
    try {
      const result = new HeldResult(options, queue);
      await result.open();
      return await use(result);
    } catch (error) {
      if (!queue.signal.aborted || signal.aborted) throw error;
      throw new SwarmError('STALE_FENCE', 'the lease of the merge queue was lost');
    }
  });
}

/** Joins notices into one, because the log has one notice for each decision. */
function joinNotices(notices: readonly (string | undefined)[]): string | undefined {
  return clip(notices.filter((notice) => notice !== undefined).join('. '), MAX_NOTE_CHARS) || undefined;
}

interface VerifyOptions {
  /**
   * A `trial` is expected to fail at times, so its failure is not shown. Files that have passed in this run pass at once,
   * except in a `comparison` with a failure, whose cause may be the machine.
   */
  readonly purpose?: 'comparison' | 'trial';
  /** Set for a trial that runs beside others. It prints nothing, is not repeated after a failure, and also stops on this signal. */
  readonly beside?: AbortSignal | undefined;
}

export class HeldResult {
  readonly port: LandingPort;
  readonly place: RunPlace;
  readonly worktrees: RunWorktrees;
  readonly checkedCommits: Set<string>;
  readonly base: string;
  readonly #options: ResultOptions;
  readonly #queue: HeldQueue;
  #edit: BranchEdit | undefined;
  #work: ResultWork | undefined;

  constructor(options: ResultOptions, queue: HeldQueue) {
    this.port = options.port;
    this.place = options.place;
    this.worktrees = options.worktrees;
    this.checkedCommits = options.checkedCommits;
    this.base = options.base;
    this.#options = options;
    this.#queue = queue;
  }

  /** What the user has done to the result branch since the run ended. Until a decision, the branch stays as it is. */
  get edit(): BranchEdit | undefined {
    return this.#edit;
  }

  get trialJobs(): number {
    return this.#options.trialJobs;
  }

  async open(): Promise<void> {
    const { base, hasEnded, place, remote } = this.#options;
    const { decision, head } = await this.read();
    await this.port.fetchCommits(place, [head], { remote });
    if (hasEnded && decision === undefined) this.#edit = await this.port.findBranchEdit(place, { base, head, remote });
    if (this.#edit === undefined) await this.#follow();
  }

  async read(): Promise<QueueRecord> {
    const queue = await this.#options.store.queue();
    invariant(queue !== undefined, 'a queue that is held exists');
    return queue;
  }

  /** What the result consists of. No task is merged while the queue is held, so this is read only once. */
  async work(): Promise<ResultWork> {
    this.#work ??= await this.#options.readWork();
    return this.#work;
  }

  /** The refusal to deliver `shipment`, if it would add work that the user has reverted. */
  findMissingRevert(shipment: Shipment): Promise<Refusal | undefined> {
    return this.#options.findMissingRevert(shipment);
  }

  /** Adds a line to the report of this landing. */
  notify(notice: string): void {
    this.#options.onNotice(notice);
  }

  /** A name for the head: the result branch, unless that could not follow. */
  async name(): Promise<string> {
    const branch = resultBranch(this.place.run);
    const tip = this.#edit?.tip ?? (await this.read()).head;
    return (await tipOf(this.place, branch)) === tip ? branch : headRef(this.place.run);
  }

  async history(): Promise<Pick<WorktreeSpec, 'history' | 'remote'>> {
    const { remote, store } = this.#options;
    return present({ history: (await lastMerged(store))?.worktree?.history, remote });
  }

  /** Reports progress among the output of `verify`. */
  say(line: string): void {
    this.#options.onEvent({ type: 'verify-output', text: `${line}\n` });
  }

  /** Verifies `commit` with the commands of `task`. @throws SwarmError STOPPED after the signal. */
  async verify(commit: string, task: TaskSpec, { beside, purpose }: VerifyOptions = {}): Promise<CommitVerdict> {
    const { environment, onEvent, place, stateDir, trialJobs, verifyJobs } = this.#options;
    const lacking = lackingVariable(environment, task.envFrom ?? []);
    if (lacking !== undefined) throw new SwarmError('BAD_INPUT', `cannot verify the result: ${lacking}`);
    const signal = AbortSignal.any([this.#options.signal, this.#queue.signal, ...(beside ? [beside] : [])]);
    const onOutput = (text: string): void => onEvent({ type: 'verify-output', text, isCheck: true });
    const { show: onWait } = hostWaitOptions(this.#options);
    const verdict = await this.port.verifyCommit(commit, {
      acceptsKnown: purpose !== 'comparison',
      environment,
      onOutput,
      onTurn: (reason) => reason !== undefined && this.say(reason),
      onWait,
      place,
      signal,
      stateDir,
      task,
      verifyJobs,
      ...(beside && { isOnce: true, onOutput: () => undefined, verifyJobs: trialJobs }),
    });
    if (verdict.kind === 'failed' && purpose !== 'trial') onEvent({ type: 'verify-failed', output: verdict.output });
    return verdict;
  }

  /** Moves the head, and then the branches. The run keeps `notices`. */
  async decide(
    { flaky, ...change }: Omit<HeadChange, 'flaky'> & { readonly flaky?: string | undefined },
    notices: readonly string[] = [],
  ): Promise<void> {
    const { onNotice, place, remote } = this.#options;
    await this.port.pinCandidate(place, { commit: change.to, fence: this.#queue.fence, remote });
    await this.#queue.decide({ ...change, ...present({ flaky }) });
    // The notice is also reported directly, because a retry after an error records the decision without it.
    const notice = joinNotices(notices);
    if (notice !== undefined) onNotice(notice);
    await this.#follow(notice);
    if (this.#edit !== undefined) onNotice(`included the commits that were added to ${resultBranch(place.run)}`);
    this.#edit = undefined;
  }

  decideLanding(into: string, to: string): Promise<void> {
    return this.#queue.decideLanding({ into, to });
  }

  async #follow(aboutDecision?: string): Promise<void> {
    const { onNotice, place, remote } = this.#options;
    const { decision, head, replaced } = await this.read();
    const follow = { head, previous: this.#edit?.tip ?? replaced, confirm: () => this.#queue.confirm() };
    if (decision === undefined) {
      // The remote has followed every decision, so landing does not depend on it.
      const notices = [await this.port.followHead(place, follow)];
      if (remote !== undefined)
        notices.push(await this.port.followHead(place, { ...follow, remote }).catch(ifSwarmError));
      for (const notice of notices) if (notice !== undefined) onNotice(notice);
      return;
    }
    const notice = joinNotices([aboutDecision, await this.port.followDecision(place, decision, { ...follow, remote })]);
    await this.#queue.record({ head, ...present({ notice }) });
    await this.port.dropStaging(place, { fence: this.#queue.fence, remote });
  }
}
