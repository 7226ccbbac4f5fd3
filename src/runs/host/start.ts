/** Records a run and its tasks in the log. */

import { hasCode, ifSwarmError, invariant, isTransient, messageOf, SwarmError } from '#base/errors/errors.ts';
import { type OutageWaitOptions, waitOutOutage } from '#base/time/outage-wait.ts';
import { present } from '#base/values/present.ts';
import type { CommandOf, RunFence, TaskSpec } from '#domain/commands/command.ts';
import { isFinal } from '#domain/run/completion.ts';
import { choicesOf, commandFor, type Decisions, waitsForPerson } from '#domain/task/decision.ts';
import { submissionStatus } from '#domain/task/submission-gate.ts';
import { hardByDefault, limitsOf, type Usage, type UsageLimits } from '#domain/task/usage.ts';
import type { TaskClient } from '#swarm/client/run-view.ts';
import { execute } from '#swarm/client/task-requests.ts';
import type { ExecuteOptions } from '#swarm/port.ts';
import type { PlannedRun } from '../prepare/plan.ts';
import { LONG_TIMEOUT } from '../record/host-wait.ts';
import type { Admission, HostClient, Workplace } from './port.ts';

/** Review decisions by bare task id, and the name of the user who made them. */
export interface UserDecisions {
  readonly by: string;
  readonly decisions: Decisions;
}

/** The limits that the start of a run records. Only a new run takes those of its roster. */
export function limitsAtStart(run: PlannedRun, budget: UsageLimits): UsageLimits {
  const { hardBudget, resumedIn, settings, storedLimits } = run;
  const changed = { ...present({ hardBudget }), ...limitsOf(budget) };
  if (storedLimits !== undefined) return hardByDefault(changed, storedLimits);
  return { ...(resumedIn === undefined && limitsOf(settings.roster)), ...changed };
}

/**
 * The planning that this start adds to the budget of the run; undefined unless the start makes that budget hard. A run whose
 * budget is hard already keeps what it counts.
 */
function planningAtStart(run: PlannedRun, budget: UsageLimits): Usage | undefined {
  return limitsAtStart(run, budget).hardBudget && !run.storedLimits?.hardBudget ? run.settings.planning : undefined;
}

interface RunStartOptions {
  readonly admission: Admission;
  readonly budget: UsageLimits;
}

/** The command with which a user starts or resumes a run. */
function startCommand(run: PlannedRun, { admission, budget }: RunStartOptions): CommandOf<'start-run'> {
  const { attachments, base, file, goal, into, key, name, settings } = run;
  const { adopt, sharing, taken } = admission;
  const planning = planningAtStart(run, budget);
  const plan = {
    settings: admission.settings,
    leaseMs: settings.roster.leaseMs,
    ...present({ attachments, base, file, goal, into, planning, sharesBudget: settings.sharesBudget, sharing }),
    ...(settings.trial && { isOnTrial: true as const }),
  };
  const paused = present({ paused: whyStartsPaused(run) });
  return { kind: 'start-run', key, name, taken, plan, adopt, ...limitsAtStart(run, budget), ...paused };
}

/** The command with which a host takes over a shared run. Undefined for a run that a user starts or resumes. */
function takeCommand(
  { duty, name, staleFence }: PlannedRun,
  { sharing }: Admission,
): CommandOf<'take-run'> | undefined {
  if (duty === undefined) return undefined;
  invariant(sharing !== undefined && staleFence !== undefined, 'only a shared run that has a host is taken over');
  return {
    kind: 'take-run',
    runId: name,
    fence: staleFence,
    ...sharing,
    ...(duty === 'stand-in' && { isStandIn: true }),
  };
}

/**
 * Why the run must start paused, or undefined if it need not. Without a pause, a queued task could start in its old
 * form, and a queued check on the old result.
 */
export function whyStartsPaused({ changed, duty, goal, resumedIn }: PlannedRun): string | undefined {
  if (duty !== undefined) return undefined;
  if (changed.length > 0) return 'applying the edits to the task file';
  return resumedIn !== undefined && goal?.tester !== undefined ? 'looking for new commits to check' : undefined;
}

/** Creates or resumes the run's record, and scopes `client` to it. An absent limit of `budget` keeps its value. */
export async function recordStart(client: HostClient, run: PlannedRun, options: RunStartOptions): Promise<RunFence> {
  const command = takeCommand(run, options.admission) ?? startCommand(run, options);
  const held = await client.execute(command, LONG_TIMEOUT);
  client.scopeTo(held.runId);
  return held;
}

/** The tasks with the branches of the run, whose id is known only once it has started. */
export function tasksInRun({ tasks }: PlannedRun, runId: string): readonly TaskSpec[] {
  return tasks.map((task) =>
    task.worktree === undefined ? task : { ...task, worktree: { ...task.worktree, run: runId } },
  );
}

export interface PushOptions extends Pick<Workplace, 'push'> {
  /** How to wait for a remote that does not answer. */
  readonly wait: OutageWaitOptions;
  warn(text: string): void;
}

interface QueueOptions extends PushOptions {
  readonly review: UserDecisions | undefined;
  readonly runId: string;
}

/**
 * Submits the tasks, unless the log has them all. Otherwise it applies the edits to the task file, and then `review`,
 * or else retries all failed and parked tasks. A takeover leaves those tasks to the user. `client` is scoped to the
 * run.
 */
export async function queueTasks(client: TaskClient, run: PlannedRun, options: QueueOptions): Promise<void> {
  const { review, warn } = options;
  const known = run.resumedIn === undefined ? [] : await client.query({ kind: 'tasks' }, LONG_TIMEOUT);
  const ids = new Set(known.map(({ id }) => id));
  const isIncomplete = known.some((task) => submissionStatus(task) !== undefined);
  if (run.tasks.length > 0 && (isIncomplete || !run.tasks.some(({ id }) => ids.has(id))))
    return submit(client, run, options);
  const completed = new Set(known.filter(({ state }) => state === 'completed').map(({ id }) => id));
  const onlyTimeoutChanged = new Set(run.onlyTimeoutChanged);
  for (const task of run.changed) {
    if (completed.has(task.id)) {
      if (!onlyTimeoutChanged.has(task.id)) warn(`${task.id} changed in the task file but is already completed`);
      continue;
    }
    await client.execute({ kind: 'revise', task }, LONG_TIMEOUT);
    warn(`${task.id} was updated from the task file`);
  }
  if (run.duty !== undefined) return;
  if (review === undefined) return retryFailed(client, run, options);
  await sendDecisions(client, review, LONG_TIMEOUT);
}

/**
 * Executes the command for each decision of a review. `client` is scoped to the run.
 *
 * @throws SwarmError STALE_VERSION for the tasks that have changed, after the other decisions were applied.
 */
export async function sendDecisions(
  client: TaskClient,
  { by, decisions }: UserDecisions,
  options?: ExecuteOptions,
): Promise<void> {
  const rejections: string[] = [];
  for (const [id, decision] of decisions) {
    await execute(client, commandFor(id, decision, by), options).catch((error: unknown) => {
      if (!hasCode(error, 'STALE_VERSION')) throw error;
      rejections.push(error.message);
    });
  }
  if (rejections.length > 0) throw new SwarmError('STALE_VERSION', rejections.join('\n'));
}

async function submit(client: TaskClient, run: PlannedRun, options: QueueOptions): Promise<void> {
  const { push, runId, wait } = options;
  const { base, settings } = run;
  if (settings.worktrees?.remote !== undefined && base !== undefined)
    await waitOutOutage(() => push(base, 'result'), wait);
  await shareBases(run, run.tasks, options);
  await client.execute({ kind: 'submit', key: run.key, tasks: tasksInRun(run, runId) }, LONG_TIMEOUT);
}

/**
 * Pushes the bases of `tasks` that differ from that of the run, such as the new commits of a target. Other machines fetch only
 * the branches of the run. If the remote refuses, this machine can still do the tasks, so that is only a warning.
 *
 * @throws SwarmError the error of an outage if the wait for its end is aborted.
 */
export async function shareBases(
  { base, settings: { worktrees } }: Pick<PlannedRun, 'base' | 'settings'>,
  tasks: readonly TaskSpec[],
  { push, wait, warn }: PushOptions,
): Promise<void> {
  if (worktrees?.remote === undefined) return;
  for (const commit of new Set(tasks.flatMap(({ worktree }) => worktree?.base ?? []))) {
    if (commit === base) continue;
    await waitOutOutage(() => push(commit, 'base'), wait).catch((error: unknown) => {
      if (isTransient(error)) throw error;
      ifSwarmError(error);
      warn(`other machines cannot work on commit ${commit.slice(0, 12)}: ${messageOf(error)}`);
    });
  }
}

/** Retries the tasks that wait for a person and can be retried. Retrying a task also unblocks its dependents. */
async function retryFailed(client: TaskClient, { goal }: PlannedRun, { runId, warn }: QueueOptions): Promise<void> {
  const tasks = await client.query({ kind: 'tasks' }, LONG_TIMEOUT);
  for (const task of tasks) {
    // The goal check is not retried while other tasks are unfinished, because it is repeated after those tasks anyway.
    // A run that skips unfinished items must not depend on them for that.
    if (task.role === 'tester' && !goal?.unfinished && !isFinal(tasks.filter((other) => other !== task))) continue;
    const mayRetry = waitsForPerson(task, 'run') && choicesOf(task).includes('retry');
    if (!mayRetry) continue;
    await client.execute({ kind: 'retry', taskId: task.id }, LONG_TIMEOUT);
    if (task.code === 'QUESTION') {
      warn(
        `${task.id} continues without an answer to its question; send one with "raft-manager task tell ${runId}/${task.id} TEXT"`,
      );
    }
  }
}
