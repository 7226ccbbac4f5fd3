/** Adds the task that reverts a merged one, and waits for its merge. */

import { hasEnded, type RunJson } from '#domain/run/run.ts';
import { isSettled, type TaskDetail, type TaskJson } from '#domain/task/task.ts';
import type { WorktreeSpec } from '#domain/task/worktree.ts';
import { landCommand } from '#views/landing-text.ts';
import { requestName } from '#views/request-name.ts';
import { resultBranch } from '#work/git/place.ts';
import { resultMergeCommand } from '#work/worktree/result/local-result.ts';
import { taskAfter } from '../inspect/progress.ts';
import type { FoundTask, Project } from '../project/project.ts';
import type { AppliedChange, Run } from '../project/run.ts';
import type { AddResult } from '../submit/add.ts';
import { stoppedWarning } from '../submit/submit-warnings.ts';
import type { PlannedRevert } from './revert-plan.ts';
import { receivingRun } from './submit.ts';

/** A revert as `--json` prints it. Task ids are full ids. */
export interface Revert extends Pick<PlannedRevert, 'dependents' | 'reverts'> {
  /** The id of the new task, which makes the revert. */
  readonly taskId: string;
  /** The run of the new task; null for the default run. */
  readonly runId: string | null;
  /** Whether the task is in a new run, because the earlier run had ended. */
  readonly isNewRun: boolean;
  readonly state: TaskJson['state'];
  /** The commit of the revert; null until it is merged. */
  readonly commit: string | null;
  /** The branch on which the revert has landed, or else its result branch. */
  readonly branch: string;
  /** Why the revert was not merged or did not land. Null while it may still succeed. */
  readonly error: string | null;
  /** What is left to do with a merged revert. */
  readonly next: string | null;
  /** Warnings that surfaces must show to the user. */
  readonly warnings: readonly string[];
}

type Started = Pick<Revert, 'dependents' | 'isNewRun' | 'reverts' | 'warnings'>;

/**
 * Adds the task of a planned revert, and resolves once it is in the log. A stopped run is resumed, without retrying its
 * failed and parked tasks.
 *
 * @throws SwarmError as `submitTasks` does, so WRONG_STATE if the run has ended since the plan was made; the errors of
 *   starting a run.
 */
export async function startRevert(project: Project, plan: PlannedRevert): Promise<Revert> {
  const { dependents, newRun, reverts, spec } = plan;
  const run = await receivingRun(project, plan.run?.key);
  const addition = newRun === undefined ? { tasks: [spec], renewsBase: true } : { continuation: newRun };
  const added = await run.add(addition, { resume: 'always' });
  const found = await project.task(added.result.taskIds[0] ?? spec.id);
  const warnings = [...warningsAfter(added, found.run), ...plan.warnings];
  return describe({ reverts, dependents, isNewRun: newRun !== undefined, warnings }, found);
}

function warningsAfter(
  { result: { warnings }, stopped }: AppliedChange<AddResult>,
  { context, record: run }: Run,
): readonly string[] {
  if (stopped !== undefined) {
    const others = warnings.filter((warning) => run === undefined || warning !== stoppedWarning(run, context));
    return [...others, `run ${stopped.runId} was resumed for the revert; its queued tasks continue too`];
  }
  const isPaused = run?.state === 'running' && run.paused !== null;
  return isPaused ? [...warnings, `run ${run.id} is paused, so the revert waits`] : warnings;
}

/**
 * Waits until the task has settled or its run has stopped. For a new run it also waits for the landing. An abort ends only
 * the wait.
 *
 * @throws SwarmError NOT_RUNNING or NO_QUORUM if the swarm of a task without a run is down.
 */
export async function awaitRevert(project: Project, revert: Revert, signal?: AbortSignal): Promise<Revert> {
  const { isNewRun, runId, taskId } = revert;
  const { id, run, task } = await project.task(taskId);
  if (runId !== null && isNewRun) await (await project.run(runId)).wait({ signal });
  else if (!isSettled(task.state)) {
    for await (const change of run.watch(signal)) {
      const latest = await taskAfter(run, id, change);
      if (latest !== undefined && isSettled(latest.state)) break;
    }
  }
  return describe(revert, await project.task(taskId));
}

function describe(
  { dependents, isNewRun, reverts, warnings }: Started,
  { run: { record: run }, task }: FoundTask,
): Revert {
  const { commit, id: taskId, merged, runId = null, state, worktree } = task;
  const isMerged = state === 'completed' && merged;
  const into = run?.result?.into ?? null;
  const branch = into ?? resultBranch(worktree?.run ?? '');
  const error = isMerged ? landingError(task, run) : mergeError(task, run);
  const next = isMerged && into === null && error === null && worktree != null ? nextStep(worktree, run) : null;
  return {
    taskId,
    runId,
    isNewRun,
    reverts,
    dependents,
    state,
    commit: isMerged ? commit : null,
    branch,
    error,
    next,
    warnings,
  };
}

function landingError({ id }: TaskDetail, run: RunJson | undefined): string | null {
  if (run?.result?.error == null) return null;
  return `${id} is merged but did not land: ${run.result.error}; to try again, run: ${landCommand(run.id)}`;
}

function mergeError({ id, reason, state }: TaskDetail, run: RunJson | undefined): string | null {
  if (state === 'completed') return `${id} changed nothing: the result no longer has the changes of the task`;
  const cause = `${id} is ${state}${reason === '' ? '' : `: ${reason}`}`;
  if (state === 'parked') return `${cause}; decide on it with "raft-manager review"`;
  if (isSettled(state)) return cause;
  if (run === undefined || run.state === 'running') return null;
  return `${cause}, but its run has stopped; resume it with "raft-manager runs resume ${run.id}"`;
}

function nextStep(worktree: WorktreeSpec, run: RunJson | undefined): string {
  if (run?.branch !== resultBranch(worktree.run)) return `to merge the result: ${resultMergeCommand(worktree)}`;
  const url = hasEnded(run.state) || !run.pulls ? run.result?.pullRequest : undefined;
  const isClosed = run.pulls?.some((pull) => pull.url === url && pull.isWithdrawn);
  if (url != null) return `${isClosed ? 'closed ' : ''}${requestName(url)}: ${url}`;
  if (!hasEnded(run.state)) return `the revert is delivered with its run; see: raft-manager runs show ${run.id}`;
  return `to land the result with the revert: ${landCommand(run.id)}`;
}
