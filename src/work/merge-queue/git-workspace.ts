/** The repository of a merge queue on this machine. */

import { existsSync } from 'node:fs';
import { ifSwarmError, isTransient } from '#base/errors/errors.ts';
import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { timelineIn } from '#base/state/timeline.ts';
import type { BareId } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { clip } from '#base/values/text.ts';
import { type Environment, lackingVariable } from '#definitions/hooks/environment.ts';
import type { RequestedWork } from '#domain/commands/queue-command.ts';
import { type Batch, hasAddedTests, UNCHECKED } from '#domain/queue/merge-policy.ts';
import type { CheckedTask, QueueView } from '#domain/queue/queue-view.ts';
import { bareId } from '#domain/task/task-id.ts';
import { ANNOUNCEMENTS } from '#views/check-output.ts';
import { confinementOf } from '../executors/trust/task-confinement.ts';
import { lockOneOf } from '../git/locks.ts';
import { type RunPlace, treeOf, type Worktree } from '../git/place.ts';
import { whyUnfitForRemoteTask } from '../sandbox/unconfined-steps.ts';
import { markBuildOutput, missingFrom } from '../worktree/commit/ignored-files.ts';
import { recordVerifyOutput } from '../worktree/commit/verify-output.ts';
import { worktreeOf } from '../worktree/diff/task-work.ts';
import { requireConfinement } from '../worktree/isolation/confinement.ts';
import { makeClean } from '../worktree/open/clean-checkout.ts';
import { openCheckout } from '../worktree/open/merge-checkout.ts';
import { dropStaging, fetchCommits, followDecision, pinCandidate } from '../worktree/result/result-branch.ts';
import { stackWork, updateResult } from '../worktree/result/stack.ts';
import { taskEnvironment } from '../worktree/steps/task-environment.ts';
import { judgedWork, passesEarlierTests } from './added-tests.ts';
import { explainBaseFailure } from './base-failure.ts';
import { recordBaseVerdict, ruleOutSandbox } from './blocked-base.ts';
import { earlyLockOf, recordPassedChecks, takeOutcome } from './passes.ts';
import type { Candidate, CheckOutcome, MergeWorkspace } from './port.ts';
import { checkCleanUnlessOutage, setupKeyOf } from './setup-outage.ts';
import { commitWithoutSuite, countDeclaredTests } from './suite-files.ts';
import { ifUnusable, StoredTestHistory } from './test-history.ts';
import type { DeclaredTests } from './test-suites.ts';

export interface GitWorkspaceOptions {
  /** Locates the repository. Called when it is first needed, and again after an error. */
  place(): Promise<RunPlace>;
  /** The environment of this process. Commands get the same part of it as the task's own. */
  readonly environment: Environment;
  /** The state directory, or that of the swarm. Confined commands cannot read it. */
  readonly swarmRoot: string;
  /** The variables that describe the holder and the swarm, such as `AGENT_ID`. */
  variables(task: CheckedTask): Readonly<Record<string, string>>;
  /** Maximum concurrent runs of `verify` on this machine. Default: 1. */
  readonly verifyJobs?: number | undefined;
  /** Whether this machine only helps in the run, and the base may yet pass on another. Default: false. */
  mayLeaveBase?(): boolean;
  /** The remote for decisions without tasks. Default: the remote of the tasks in the queue. */
  readonly remote?: string | undefined;
}

type Order = Parameters<MergeWorkspace['stack']>[0];
/** Who verifies a batch: the holder of its queue, or before that the attempt of its last task. */
type Turn = 'early' | 'queue';
type Stacked = Omit<Candidate, 'release' | 'verify'>;
type Options<Name extends 'commitWithoutSuite' | 'pin' | 'follow'> = Parameters<MergeWorkspace[Name]>[1];

/** The most ignored paths that a rejection names. */
const MAX_IGNORED = 200;

export class GitWorkspace implements MergeWorkspace {
  readonly isTransient = isTransient;
  readonly tests: StoredTestHistory;
  readonly #options: GitWorkspaceOptions;
  #place: RunPlace | undefined;
  /** The remote that has the pins, if any. The whole field is undefined until something is pinned. */
  #pinned: { readonly remote: string | undefined } | undefined;

  constructor(options: GitWorkspaceOptions) {
    this.#options = options;
    this.tests = new StoredTestHistory(() => this.#open(), options.environment);
  }

  whyUnable(task: CheckedTask): string | undefined {
    const { environment } = this.#options;
    return lackingVariable(environment, task.envFrom ?? []) ?? whyUnfitForRemoteTask(task, environment);
  }

  stack(order: Order): Promise<Candidate> {
    return this.#stack(order, 'queue');
  }

  /** Verifies a batch before its last task is submitted, and leaves the outcomes to the queue. @throws SwarmError DATA_LOCKED */
  async verifyEarly(order: Order): Promise<void> {
    const { batch, signal } = order;
    const unlock = await lockOneOf([earlyLockOf(await this.#open(), batch.task)], { hasHeartbeat: true, timeoutMs: 0 });
    try {
      const candidate = await this.#stack(order, 'early');
      if (candidate.conflicts.length > 0 || candidate.commit === order.parent) candidate.release();
      else await candidate.verify({ signal, onOutput: () => undefined }).finally(candidate.release);
    } finally {
      unlock();
    }
  }

  async #stack({ batch, parent, signal }: Order, turn: Turn): Promise<Candidate> {
    const place = { ...(await this.#open()), head: parent };
    const { onto = parent, requests, task } = batch;
    if (task.sandbox === 'strict') await requireConfinement(this.#options.environment, place.repository);
    const commits = [parent, onto, ...requests.map(({ work }) => work.commit)];
    await fetchCommits(place, commits, { remote: task.worktree.remote, signal });
    const checkout = await openCheckout(place, { signal });
    try {
      const stacked = await stack(checkout, batch, { parent, signal });
      const verify: Candidate['verify'] = (options) =>
        this.#verifyBatch(checkout, { ...stacked, batch, parent, turn }, options);
      return { ...stacked, verify, release: () => checkout.release() };
    } catch (error) {
      checkout.release();
      throw error;
    }
  }

  async #verifyBatch(
    checkout: Worktree,
    { batch, parent, turn, ...candidate }: Stacked & Omit<Order, 'signal'> & { readonly turn: Turn },
    options: Parameters<Candidate['verify']>[0],
  ): Promise<CheckOutcome> {
    const [{ isFresh = false, task }, { place }, { signal }] = [batch, checkout, options];
    const taskIds = candidate.stacked.map(({ taskId }) => taskId);
    const requests = batch.requests.filter(({ taskId }) => taskIds.includes(taskId));
    const isBase = batch.requests.length === 0 && candidate.commit === parent && !isFresh;
    const tried = isBase ? await takeOutcome(place, { commit: parent, task }) : undefined;
    if (tried !== undefined) {
      options.onOutput(`${parent.slice(0, 12)} has ${tried.kind} verify in the trial of the base\n`);
      await recordBaseVerdict(place, task, tried.kind === 'failed' ? tried.failure : undefined);
      if (tried.kind === 'passed') await this.tests.keepOutcome({ commit: parent, task }, tried);
      return tried;
    }
    const awaitsEarly = turn === 'queue' && requests.length > 0 && !isFresh && existsSync(earlyLockOf(place, task));
    if (awaitsEarly) (await lockOneOf([earlyLockOf(place, task)], { hasHeartbeat: true, signal }))();
    // Outside a backlog, work that changes no file may have an effect elsewhere, which only `verify` can see.
    const hasOnlyFiles = candidate.commit !== parent || task.worktree.commitPerItem;
    const acceptsKnown = requests.length === 0 ? batch.acceptsKnown : hasOnlyFiles;
    const verify = (part: 'earlier' | 'own', stacked: Stacked): Promise<CheckOutcome> => {
      if (part === 'earlier') options.onOutput(ANNOUNCEMENTS.earlier);
      const order = { ...stacked, acceptsKnown: acceptsKnown ?? false, isFresh: isFresh && part === 'own', task, turn };
      return this.#verifyUnlessKnown(checkout, order, { taskIds, ...options });
    };
    if (!requests.some(hasAddedTests)) return verify('own', candidate);
    const base = await stack(checkout, judgedWork({ ...batch, requests }), { parent, signal });
    const earlier = (commit: string) => verify('earlier', { ...base, commit, stacked: [] });
    const commits = { baseline: base.commit, commit: candidate.commit };
    const order = { ...commits, batch: { ...batch, requests }, verify: earlier };
    if (base.conflicts.length > 0 || !(await passesEarlierTests(checkout, order)))
      return { kind: 'failed', failure: UNCHECKED };
    const outcome = await verify('own', candidate);
    return outcome.kind === 'passed' ? { ...outcome, passesEarlierTests: true } : outcome;
  }

  /** Takes the known outcome if the order accepts one, and keeps a pass. An early failure is kept too, for the holder. */
  async #verifyUnlessKnown(
    checkout: Worktree,
    order: Stacked & Omit<Batch, 'requests'> & { readonly turn: Turn },
    options: Parameters<Candidate['verify']>[0],
  ): Promise<CheckOutcome> {
    if (order.task.worktree.verify === undefined) return { kind: 'passed', output: '' };
    const known = order.acceptsKnown && !order.isFresh ? await this.tests.takeOutcome(order) : undefined;
    if (known !== undefined) options.onOutput((known.kind === 'passed' ? known : known.failure).output);
    const outcome = known ?? (await this.#verify(checkout, order, options));
    if (options.isDetailed) return outcome;
    await this.tests.keepOutcome(order, outcome.kind === 'passed' || order.turn === 'early' ? outcome : undefined);
    return outcome;
  }

  async #verify(
    checkout: Worktree,
    { commit, isFresh, stacked, task }: Stacked & Pick<Batch, 'isFresh' | 'task'>,
    { taskIds = stacked.map(({ taskId }) => taskId), ...options }: Parameters<Candidate['verify']>[0],
  ): Promise<CheckOutcome> {
    const { environment: own, swarmRoot, variables, verifyJobs: jobs } = this.#options;
    const { directory, setup, testReport: report, verify = '' } = task.worktree;
    await makeClean(checkout, commit, options);
    const environment = {
      ...taskEnvironment(task, own, checkout),
      ...variables(task),
      TASK_ID: bareId(task.taskId),
      TASK_IDS: taskIds.map(bareId).join(' '),
      TASK_ATTEMPT: String(task.attempts),
      FENCE: String(task.lease?.fence ?? 0),
    };
    const confinement = confinementOf(task, { environment: own, swarmRoot, workspace: checkout.place.repository });
    const timeline = timelineIn(swarmRoot, variables(task));
    const step = { ...options, confinement, environment, timeline, ...present({ directory, report }) };
    const outcome = await checkCleanUnlessOutage(checkout, {
      ...step,
      setupKey: setupKeyOf(task),
      commit,
      inputs: task.worktree.setupInputs,
      isFresh,
      jobs,
      setup,
      verify,
    });
    if (outcome.kind === 'passed') await recordPassedChecks(checkout.place, task);
    if (outcome.kind === 'passed' && confinement?.mode === 'auto') await recordBaseVerdict(checkout.place, task);
    // The queue leaves out a helper on which the base fails, so only the host or the last machine stops the run.
    if (outcome.kind === 'failed' && !this.#options.mayLeaveBase?.())
      await ruleOutSandbox(checkout.place, { ...step, commit, failure: outcome.failure, jobs, task });
    if (outcome.kind === 'passed' && stacked.length === 0) await recordVerifyOutput(checkout).catch(ifUnusable);
    if (stacked.length === 0 && outcome.kind === 'failed') {
      return { ...outcome, failure: await explainBaseFailure(checkout, outcome, { user: own, check: environment }) };
    }
    return compareWithWorktrees(checkout, stacked, outcome);
  }

  async declaredTests(work: RequestedWork): Promise<DeclaredTests> {
    return countDeclaredTests(await this.#open(), work);
  }

  async commitWithoutSuite(commit: string, { signal, suite }: Options<'commitWithoutSuite'>): Promise<string> {
    const checkout = await openCheckout({ ...(await this.#open()), head: commit }, { signal });
    return commitWithoutSuite(checkout, { commit, suite }).finally(() => checkout.release());
  }

  async treeOf(commit: string): Promise<string> {
    return treeOf(await this.#open(), commit);
  }

  async pin(commit: string, { fence, signal, task }: Options<'pin'>): Promise<void> {
    const { remote } = task.worktree;
    this.#pinned = { remote: remote ?? this.#pinned?.remote };
    await pinCandidate(await this.#open(), { commit, fence, remote, signal });
  }

  async follow(
    { decision, head, replaced, requests }: QueueView,
    options: Options<'follow'>,
  ): Promise<string | undefined> {
    const place = await this.#open();
    const remote =
      this.#options.remote ?? decision?.remote ?? requests.find(({ worktree }) => worktree.remote)?.worktree.remote;
    this.#pinned ??= { remote };
    await fetchCommits(place, [head], { remote, signal: options.signal });
    return followDecision(place, decision, { ...options, head, previous: replaced, remote });
  }

  async unpin(fence: number): Promise<void> {
    if (this.#pinned !== undefined) await dropStaging(await this.#open(), { fence, ...this.#pinned });
  }

  async #open(): Promise<RunPlace> {
    this.#place ??= await this.#options.place();
    return this.#place;
  }
}

async function stack(
  checkout: Worktree,
  { onto, requests, task }: Batch,
  { parent, signal }: { readonly parent: string; readonly signal: AbortSignal },
): Promise<Stacked> {
  const { history, remote } = task.worktree;
  const nothing = { commit: parent, stacked: [], conflicts: [], rewritten: [] };
  if (requests.length === 0) {
    const update = onto && (await updateResult(checkout, { head: parent, onto, history, remote, signal }));
    if (!update) return nothing;
    if (update.kind === 'updated') return { ...nothing, commit: update.commit, rewritten: update.rewritten };
    return { ...nothing, conflicts: [{ taskId: task.taskId, files: update.files }] };
  }
  const ids = new Map(requests.map(({ taskId }) => [bareId(taskId), taskId]));
  const named = <T extends { readonly taskId: BareId }>({ taskId, ...one }: T) => ({
    ...one,
    taskId: ids.get(taskId) ?? '',
  });
  const work = requests.map((request) => ({
    ...request.work,
    isRevert: request.worktree.reverts !== undefined,
    taskId: bareId(request.taskId),
  }));
  const { conflicts, stacked, ...rest } = await stackWork(checkout, work, { parent, history, remote, signal });
  return { ...rest, stacked: stacked.map(named), conflicts: conflicts.map(named) };
}

/**
 * Compares the clean checkout with the worktrees of the stacked tasks. A task that fails alone may depend on ignored
 * files of its worktree, so the failure names them. After a pass, ignored files that the clean checkout also has are
 * marked as build output.
 */
async function compareWithWorktrees(
  clean: Worktree,
  stacked: Stacked['stacked'],
  outcome: CheckOutcome,
): Promise<CheckOutcome> {
  if (outcome.kind === 'failed' && stacked.length > 1) return outcome;
  for (const { taskId } of stacked) {
    const worktree = await worktreeOf(clean.place, bareId(taskId));
    if (worktree === undefined) continue;
    if (outcome.kind === 'failed') {
      // The list is only a hint, so a worktree that cannot be read must not replace the verdict.
      const ignored = ((await missingFrom(clean, worktree).catch(ifSwarmError)) ?? []).slice(0, MAX_IGNORED);
      return {
        ...outcome,
        failure: { ...outcome.failure, ignored: ignored.map((path) => clip(path, MAX_LINE_CHARS)) },
      };
    }
    // If this fails, build output is merely archived.
    await markBuildOutput(worktree, clean).catch(ifSwarmError);
  }
  return outcome;
}
