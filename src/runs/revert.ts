/** Adds the task that reverts a merged one, and waits for its merge. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Millis } from '../protocol/ids.ts';
import { present } from '../protocol/present.ts';
import { withClient } from '../swarm/client/client.ts';
import { recordOf } from '../swarm/client/task-requests.ts';
import { hasEnded, type RunJson } from '../tasks/run.ts';
import { isSettled, type TaskDetail, type TaskJson } from '../tasks/task.ts';
import { qualifiedId } from '../tasks/task-id.ts';
import type { WorktreeSpec } from '../tasks/worktree.ts';
import { resultMergeCommand } from '../workspace/local-result.ts';
import { resultBranch } from '../workspace/place.ts';
import { type TaskEntry, withCatalog } from './catalog.ts';
import type { ReadContext } from './context.ts';
import { type DecideContext, tryResume } from './decide.ts';
import { detachRun } from './detach.ts';
import type { PlannedRevert } from './revert-plan.ts';
import { submitTasks } from './submit.ts';
import { waitForRun } from './wait.ts';
import { untilStopped } from './watch.ts';

/** A revert as `--json` prints it. Task ids are full ids. */
export interface Revert extends Pick<PlannedRevert, 'dependents' | 'reverts'> {
  /** Of the new task. */
  readonly taskId: string;
  /** Null: the default run. */
  readonly runId: string | null;
  /** The earlier run had ended, so the task is in a new one. */
  readonly isNewRun: boolean;
  readonly state: TaskJson['state'];
  /** The revert; null until it is merged. */
  readonly commit: string | null;
  /** The branch on which the revert has landed, or else its result branch. */
  readonly branch: string;
  /** Why the revert was not merged or did not land. Null while it may still succeed. */
  readonly error: string | null;
  /** What is left to do with a merged revert. */
  readonly next: string | null;
  /** Surfaces must show them. */
  readonly warnings: readonly string[];
}

type Started = Pick<Revert, 'dependents' | 'isNewRun' | 'reverts' | 'warnings'>;

const POLL_MS: Millis = 200;
/** The task may have settled between the reads of its record and of its run. */
const RECHECK_MS: Millis = 2_000;

/**
 * Resolves once the task is in the log. A stopped run is resumed, without retrying its failed and parked tasks.
 *
 * @throws SwarmError as `submitTasks` does, so WRONG_STATE if the run has ended since the plan was made; the errors of starting a run.
 */
export async function startRevert(context: DecideContext, plan: PlannedRevert): Promise<Revert> {
  const { dependents, newRun, reverts, run, spec } = plan;
  const started = { reverts, dependents, isNewRun: newRun !== undefined, warnings: [] };
  if (newRun !== undefined) {
    const options = { budget: {}, keep: false, withPatches: false, isAttended: false };
    await (context.resume?.(newRun, options) ?? detachRun(newRun, options, context));
    const { id } = await readRun(context, newRun.key);
    return describe(started, await readTask(context, qualifiedId(id, spec.id)));
  }
  const { taskIds, warnings } = await submitTasks(context, {
    tasks: [spec],
    renewsBase: true,
    ...present({ run: run?.key }),
  });
  const all = run === undefined ? warnings : await continueRun(context, run, warnings);
  return describe({ ...started, warnings: all }, await readTask(context, taskIds[0] ?? spec.id));
}

/** Resumes the run if it has stopped. Returns what the user should know. */
async function continueRun(
  context: DecideContext,
  { key }: RunJson,
  warnings: readonly string[],
): Promise<readonly string[]> {
  const { id, paused, state } = await readRun(context, key);
  if (state === 'running' && paused !== null) return [...warnings, `run ${id} is paused, so the revert waits`];
  if (state === 'running' || hasEnded(state)) return warnings;
  await tryResume(context, key, { by: context.identity.name, decisions: new Map() });
  const others = warnings.filter((warning) => !warning.startsWith(`run ${id} is not running`));
  return [...others, `run ${id} was resumed for the revert; its queued tasks continue too`];
}

/**
 * Waits until the task has settled or its run has stopped. For a new run it also waits for the landing. An abort ends only
 * the wait.
 *
 * @throws SwarmError NOT_RUNNING or NO_QUORUM if the swarm of a task without a run is down.
 */
export async function awaitRevert(context: ReadContext, revert: Revert, signal?: AbortSignal): Promise<Revert> {
  const { isNewRun, runId, taskId } = revert;
  let entry = await readTask(context, taskId);
  const mayWait = ({ state }: TaskJson): boolean => !isSettled(state) && signal?.aborted !== true;
  if (runId === null) {
    await withClient({ ...context.identity, folder: entry.folder }, async (client) => {
      while (mayWait(await recordOf(client, taskId))) await delay(POLL_MS);
    });
  }
  while (entry.run?.state === 'running' && mayWait(entry.task)) {
    const wait = { after: entry.run.settledIndex, timeoutMs: RECHECK_MS, signal };
    await waitForRun(context, entry.run.key, wait);
    entry = await readTask(context, taskId);
  }
  if (entry.run !== undefined && isNewRun) await untilStopped(context, entry.run.key, signal);
  return describe(revert, await readTask(context, taskId));
}

function describe({ dependents, isNewRun, reverts, warnings }: Started, { run, task }: TaskEntry): Revert {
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
  return `${id} is merged but did not land: ${run.result.error}; to try again, run: raft-manager runs land ${run.id}`;
}

function mergeError({ id, reason, state }: TaskDetail, run: RunJson | undefined): string | null {
  if (state === 'completed') return `${id} changed nothing: the result no longer has the changes of the task`;
  const cause = `${id} is ${state}${reason === '' ? '' : `: ${reason}`}`;
  if (state === 'parked') return `${cause}; decide on it with "raft-manager review"`;
  if (isSettled(state)) return cause;
  if (run === undefined || run.state === 'running') return null;
  return `${cause}, but its run has stopped; resume it with "raft-manager runs resume ${run.id}"`;
}

function nextStep(worktree: WorktreeSpec, run: RunJson | undefined): string | null {
  if (run?.branch !== resultBranch(worktree.run)) return `to merge the result: ${resultMergeCommand(worktree)}`;
  if (run.result?.pullRequest != null) return `pull request: ${run.result.pullRequest}`;
  return hasEnded(run.state) ? `to land the result with the revert: raft-manager runs land ${run.id}` : null;
}

function readRun(context: ReadContext, key: string): Promise<RunJson> {
  return withCatalog(context, async (catalog) => (await catalog.run(key)).run);
}

function readTask(context: ReadContext, id: string): Promise<TaskEntry> {
  return withCatalog(context, (catalog) => catalog.task(id));
}
