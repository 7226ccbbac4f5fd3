/** Assembles an attempt in a worktree from its lease and its host. */

import { randomUUID } from 'node:crypto';
import { type Timeline, timed, timelineIn } from '#base/state/timeline.ts';
import { present } from '#base/values/present.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import type { Failure } from '#domain/queue/merge-policy.ts';
import type { CheckedTask } from '#domain/queue/queue-view.ts';
import { sandboxSpecOf } from '#domain/task/sandbox.ts';
import type { TaskDetail } from '#domain/task/task.ts';
import { bareId, fullIdOf } from '#domain/task/task-id.ts';
import type { WorktreeSpec } from '#domain/task/worktree.ts';
import { type RunPlace, taskBranch, type Worktree } from '../git/place.ts';
import { ruleOutSandbox } from '../merge-queue/blocked-base.ts';
import { GitWorkspace } from '../merge-queue/git-workspace.ts';
import { type Measure, unmeasured, withTimeline } from '../merge-queue/measure.ts';
import { Merger } from '../merge-queue/merger.ts';
import { setupKeyOf } from '../merge-queue/setup-outage.ts';
import { checkWorktrees, findRepository } from '../worktree/checkout/check.ts';
import { withOwnMoves } from '../worktree/commit/reflog.ts';
import { isStrict } from '../worktree/isolation/confinement.ts';
import { endDaemons } from '../worktree/isolation/daemons.ts';
import { detachSubmodules } from '../worktree/isolation/planted-submodules.ts';
import { openWorktree, type TaskWorktree } from '../worktree/open/worktree.ts';
import { catchUp, fetchRun } from '../worktree/result/remote.ts';
import { fetchCommits } from '../worktree/result/result-branch.ts';
import { requireSpace } from '../worktree/steps/outages.ts';
import { taskEnvironment } from '../worktree/steps/task-environment.ts';
import { AttemptCapacity } from './lease/capacity.ts';
import type { OutputSource } from './lease/progress-feed.ts';
import type { AttemptHost, TaskLease } from './port.ts';
import { chooseReviewer } from './reviewer/choice.ts';
import type { Reviewer } from './reviewer/port.ts';
import { TaskReviewer } from './reviewer/task-reviewer.ts';
import { showDelay } from './show-delay.ts';

/** A task in a worktree, as the log had it when the attempt began. */
export type WorktreeTask = TaskDetail & Pick<TaskSpec, 'env' | 'envFrom'> & { readonly worktree: WorktreeSpec };

/** An attempt whose worktree is open and locked. */
export interface OpenedAttempt {
  readonly lease: TaskLease;
  readonly host: AttemptHost;
  readonly task: WorktreeTask;
  readonly worktree: TaskWorktree;
  readonly merger: Merger;
  readonly measure: Measure;
  readonly timeline?: Timeline | undefined;
}

/** An attempt whose work has begun. */
export interface ActiveAttempt
  extends Omit<OpenedAttempt, 'task'>,
    Pick<AttemptHost, 'confinement'>,
    Pick<TaskLease, 'signal'> {
  readonly task: Omit<WorktreeTask, 'prompt' | 'source'> & {
    /** The task's prompt. Undefined for a command. */
    readonly prompt: string | undefined;
    /** Where the task was imported from, as `ORIGIN#KEY`. */
    readonly source: string | undefined;
  };
  readonly spec: WorktreeSpec;
  readonly capacity: AttemptCapacity;
  /** A key that is equal for tasks whose `setup` does the same on the same files; see `setupKeyOf`. */
  readonly setupKey: string;
  /** The reviewer of the task's work. Present if `spec.review` is. */
  readonly reviewer: Reviewer | undefined;
  /** Environment of `setup` and of git hooks. */
  readonly environment: Readonly<Record<string, string>>;
  /** Calls `ruleOutSandbox` after the task's checks have failed on `commit`. */
  ruleOutSandbox(failure: Failure, commit: string | undefined): Promise<void>;
  /** Whether the user asked for exactly this change, so that it needs neither an approval nor a review. */
  isRequested?(commit: string): Promise<boolean>;
  /** Writes to the progress output and the transcript. */
  report(text: string, source?: OutputSource): void;
}

/**
 * Opens the worktree of a task on this machine. The caller must `release` it.
 *
 * @throws SwarmError STALE_FENCE; BAD_INPUT if this machine lacks the repository; the reason of the lease's signal.
 */
export async function openAttempt(lease: TaskLease, host: AttemptHost, task: WorktreeTask): Promise<OpenedAttempt> {
  const { claimant } = host;
  const timeline = timelineIn(host.swarmRoot, host.variables(), bareId(task.id));
  const measure = withTimeline(host.trace?.measure ?? unmeasured, timeline);
  const merger = mergerOf(lease, host, task, timeline);
  const open = () =>
    timed(timeline, claimant ? 'claim' : 'worktree', () => openTaskWorktree(lease, host, task, merger));
  // During an outage a worker waits, and a claimant is told.
  const worktree = await measure('worktree', claimant === undefined ? () => merger.patiently(open) : open, () => ({}));
  try {
    for (const pattern of worktree.missing) {
      lease.showProgress(`.worktreeinclude: no ignored file in the checkout matches ${pattern}\n`);
    }
    return { host, lease, measure, merger, task, timeline, worktree };
  } catch (error) {
    worktree.release();
    throw error;
  }
}

/**
 * Begins the work of an opened attempt. Reads the host's variables and budget, which may have changed during a pre
 * hook, and adds the reviewer.
 */
export function beginAttempt(opened: OpenedAttempt): ActiveAttempt {
  const { host, lease, task, worktree } = opened;
  const { confinement, transcript } = host;
  const environment = attemptEnvironment(lease, host, task, worktree);
  const check = { confinement, environment, jobs: host.verifyJobs, signal: lease.signal, task: checkedTaskOf(task) };
  const attempt = {
    ...opened,
    capacity: new AttemptCapacity({
      claim: lease.claim,
      log: lease.queueLog(task.worktree.run),
      signal: lease.signal,
      timeline: opened.timeline,
      // A claimant decides by itself how much it does concurrently.
      isEnabled: host.claimant === undefined,
    }),
    confinement,
    signal: lease.signal,
    spec: task.worktree,
    setupKey: setupKeyOf(checkedTaskOf(task)),
    task: {
      ...task,
      prompt: task.isPrompt === true ? (task.prompt ?? '') : undefined,
      source: task.source ?? undefined,
    },
    environment,
    ruleOutSandbox: (failure: Failure, commit: string | undefined) =>
      ruleOutSandbox(worktree.place, { ...check, commit, failure }),
    report(text: string, source?: OutputSource): void {
      if (source !== 'failure') transcript?.record({ type: 'check', text });
      lease.showProgress(text, source);
    },
  };
  return { ...attempt, reviewer: task.worktree.review && reviewerOf(attempt, task) };
}

/** The environment of a task's commands in this attempt. */
export function attemptEnvironment(
  { claim }: TaskLease,
  host: AttemptHost,
  task: Pick<WorktreeTask, 'attempts' | 'env' | 'envFrom'>,
  worktree: Worktree | undefined,
): Record<string, string> {
  return {
    ...taskEnvironment(task, host.environment, worktree),
    TASK_ID: bareId(claim.taskId),
    TASK_ATTEMPT: String(task.attempts),
    FENCE: String(claim.fence),
    ...host.variables(),
    ...present({ TRACEPARENT: host.trace?.traceparent }),
  };
}

/** The task as the merge queue knows it. */
export function checkedTaskOf(task: WorktreeTask): CheckedTask {
  const { attempts, env, envFrom, worktree } = task;
  // A claimant that sees only one run has the bare id.
  const taskId = fullIdOf(task, task.id);
  return { taskId, attempts, env, worktree, ...present({ envFrom }), ...sandboxSpecOf(task) };
}

function mergerOf(lease: TaskLease, host: AttemptHost, task: WorktreeTask, timeline: Timeline | undefined): Merger {
  const { claim, holder, signal } = lease;
  const spec = task.worktree;
  const openWorkspace = (place: RunPlace) => new GitWorkspace({ ...host, place: async () => place });
  return new Merger({
    claim,
    signal,
    spec,
    timeline,
    log: lease.queueLog(spec.run),
    measure: host.trace?.measure ?? unmeasured,
    // One claimant may complete several tasks concurrently.
    ...(host.claimant && { own: { ...host.claimant, holder: `${holder}.${randomUUID().slice(0, 8)}`, openWorkspace } }),
  });
}

function reviewerOf(attempt: Omit<ActiveAttempt, 'reviewer'>, task: WorktreeTask): Reviewer {
  const { environment, host, lease, spec, worktree } = attempt;
  const log = lease.queueLog(spec.run);
  const show = (reason: string | undefined) => showDelay(lease, log, { phase: 'review', reason });
  return new TaskReviewer({
    ...attempt,
    claim: lease.claim,
    place: worktree.place,
    log,
    history: host.transcript,
    swarmBudget: host.swarmBudget(),
    onHold: host.claimant === undefined ? 'release' : 'escalate',
    hasOtherReviewer: () => host.hasOtherReviewer?.() === true,
    recovery: { hardBudget: host.hardBudget, show, stallMs: task.stallMs, timeline: attempt.timeline },
    agent: () => chooseReviewer(spec, { ...host, repository: worktree.place.repository }),
    task: () => lease.task(),
    commentsUpTo: () => lease.commentsUpTo,
    environmentIn: (checkout) => ({ ...environment, ...taskEnvironment(task, host.environment, checkout) }),
    onOutput: (text) => lease.showProgress(text),
  });
}

/** Returns this machine's repository and the directory of its worktrees. Fetches the task's base if the run has a remote. */
export async function locateClone(
  { workspace: cwd, worktrees }: AttemptHost,
  { id, runId, worktree: { base, remote, run } }: WorktreeTask,
  signal: AbortSignal,
): Promise<Pick<RunPlace, 'repository' | 'root'>> {
  if (remote !== undefined) {
    // Fetch before `checkWorktrees`, which needs the base commit.
    const clone = { repository: await findRepository(cwd), root: cwd, run };
    // The result of a run is in its log, and copies of other tasks' branches would look like unmerged work.
    await fetchRun(clone, remote, { only: runId === run ? taskBranch(run, bareId(id)) : undefined, signal });
    await fetchCommits(clone, [base], { remote, signal });
  }
  const { repository, root } = await checkWorktrees(cwd, { base, worktrees });
  return { repository, root };
}

async function openTaskWorktree(
  lease: TaskLease,
  host: AttemptHost,
  task: WorktreeTask,
  merger: Merger,
): Promise<TaskWorktree> {
  const { claimant, confinement } = host;
  const { remote } = task.worktree;
  const { signal } = lease;
  const clone = await locateClone(host, task, signal);
  // Another process of the claim may have had the lock, completed the task, and removed its worktree.
  const onLocked = claimant && (() => lease.task());
  const worktree = await openWorktree(await merger.open(clone), bareId(task.id), { onLocked, signal });
  try {
    if (!worktree.isNew) requireSpace(worktree);
    // An earlier attempt may have been killed while its agent worked.
    if (isStrict(confinement) && !worktree.isNew) await detachSubmodules(worktree);
    if (remote !== undefined && !worktree.isNew) {
      await endDaemons(worktree);
      await withOwnMoves(worktree, () => catchUp(worktree, remote, { signal }));
    }
    return worktree;
  } catch (error) {
    worktree.release();
    throw error;
  }
}
