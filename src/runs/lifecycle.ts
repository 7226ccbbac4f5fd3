/** Executes a planned run: starts its swarm, follows the tasks, lands the result and cleans up. */
import { basename } from 'node:path';
import { type Notifier, openNotifier } from '../integrations/notifications/notify.ts';
import { isInputError, messageOf } from '../protocol/errors.ts';
import { present } from '../protocol/present.ts';
import { ClusterClient } from '../swarm/client/client.ts';
import { type LaunchedSwarm, launchSwarm } from '../swarm/cluster/launch.ts';
import type { SupervisorEvent } from '../swarm/cluster/supervisor.ts';
import type { SwarmFolder } from '../swarm/data-dir/layout.ts';
import { loadRoster, type Roster } from '../swarm/data-dir/roster.ts';
import { saveRunCosts } from '../swarm/data-dir/run-costs.ts';
import { closeRun, removeRun } from '../swarm/data-dir/run-folder.ts';
import { isFinal } from '../tasks/completion.ts';
import { spendingOf } from '../tasks/spending.ts';
import type { TaskJson } from '../tasks/task.ts';
import type { UsageLimits } from '../tasks/usage.ts';
import type { RunListener } from './events.ts';
import { type Review, RunFollower } from './follow.ts';
import { landRun } from './landing.ts';
import type { PlannedRun } from './plan.ts';
import { type RunReport, readPatches, saveFailureOutput, summaryOf } from './report.ts';

export interface RunOptions {
  /** Limits for all tasks together; an absent limit keeps its stored value. */
  readonly budget: UsageLimits;
  /** Keep the directory of the run after its last task. */
  readonly keep: boolean;
  /** Include the diff of each merged task in the report. */
  readonly withPatches: boolean;
  /** Whether a user can log in to an agent's account while the run waits. */
  readonly isAttended: boolean;
  /** Where to send notifications: `desktop` or a URL. */
  readonly notify?: string;
  /** For a resumed run: apply these decisions instead of retrying all failed and parked tasks. */
  readonly review?: Review;
}

/** The program that hosts a run. */
export interface RunHost {
  /** The version of this package. */
  readonly version: string;
  /** The program and arguments that start an instance. */
  readonly nodeCommand: readonly string[];
  /** Interrupts the run: running tasks get a grace period, and the run can be resumed. */
  readonly signal: AbortSignal;
  /** Kills the instances without a grace period. The run can still be resumed. */
  readonly haltSignal: AbortSignal;
  readonly onEvent: RunListener;
  /** Deletes the log of a swarm from etcd. */
  removeLog(roster: Roster): Promise<void>;
}

/**
 * Executes a run until no task can progress or it is interrupted. Failed tasks are in the report; they are not errors.
 *
 * @throws SwarmError NO_QUORUM if too many instances stay down, or the error of an instance that cannot start.
 */
export async function executeRun(run: PlannedRun, options: RunOptions, host: RunHost): Promise<RunReport> {
  const { folder, order } = run;
  const { onEvent, signal } = host;
  const warn = (text: string): void => onEvent({ type: 'warning', text });
  const notifier =
    options.notify === undefined ? undefined : openNotifier(options.notify, { run: basename(order.taskFile), warn });
  try {
    const outcome = await runTasks(run, { ...options, ...present({ notifier }) }, host);
    const { tasks } = outcome;
    const { worktrees } = order;
    // Landing may delete the branches.
    const changes = worktrees && options.withPatches ? await readPatches(worktrees, tasks) : undefined;
    const landing = worktrees && (await landRun(worktrees, { specs: order.tasks, tasks, signal, onEvent }));
    const report = { ...outcome, ...present({ changes, landing }) };
    saveRunCosts(folder, tasks.flatMap(spendingOf));
    await cleanUp(folder, { tasks, keep: options.keep }, host);
    saveFailureOutput(folder, tasks);
    // A user who interrupts a run needs no notification of its end.
    await notifier?.end(signal.aborted ? undefined : summaryOf(report));
    return report;
  } catch (error) {
    await notifier?.end(messageOf(error));
    throw error;
  }
}

async function runTasks(
  run: PlannedRun,
  options: RunOptions & { readonly notifier?: Notifier },
  host: RunHost,
): Promise<RunReport> {
  const { onEvent, signal, version } = host;
  const startedAt = Date.now();
  const client = new ClusterClient({
    folder: run.folder,
    name: `run-${process.pid}`,
    version,
    onNotice: (notice) => follower.onNotice(notice),
    onRelinked: () => follower.onReconnected(),
  });
  const { engine, name, nodes } = loadRoster(run.folder);
  const follower = new RunFollower({
    ...run,
    ...options,
    client,
    onEvent,
    voters: nodes.filter(({ voter }) => voter).map(({ id }) => id),
    // With the log in etcd, one instance is enough.
    ...(engine === undefined ? {} : { quorum: 1 }),
  });
  const swarm = await launch(run, host, (event) => follower.onSupervisor(event));
  try {
    await Promise.race([follower.start(), follower.settled]);
    await Promise.race([follower.settled, whenAborted(signal).then(() => follower.drain())]);
    const tasks = await follower.tasks();
    const { coordinator = null, elections, term } = follower.leadership;
    const exhausted = follower.exhausted ?? null;
    return { swarm: name, coordinator, term, elections, tasks, durationMs: Date.now() - startedAt, exhausted };
  } finally {
    onEvent({ type: 'stopping' });
    await client.close();
    await swarm.stop();
    onEvent({ type: 'stopped' });
  }
}

async function launch(
  { folder, kind }: PlannedRun,
  { haltSignal, nodeCommand, onEvent }: RunHost,
  onSupervisor: (event: SupervisorEvent) => void,
): Promise<LaunchedSwarm> {
  try {
    const swarm = await launchSwarm({ folder, nodeCommand, onEvent: onSupervisor });
    void whenAborted(haltSignal)
      .then(() => swarm.supervisor.halt())
      .then(() => onEvent({ type: 'halted' }));
    onEvent({ type: 'launched' });
    return swarm;
  } catch (error) {
    // A run that cannot start with its options has nothing to resume.
    if (kind === 'new' && isInputError(error)) removeRun(folder);
    throw error;
  }
}

function whenAborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve();
    else signal.addEventListener('abort', () => resolve(), { once: true });
  });
}

/** Removes a run that has nothing left to resume, including its log in etcd. */
async function cleanUp(
  folder: SwarmFolder,
  { keep, tasks }: { readonly keep: boolean; readonly tasks: readonly TaskJson[] },
  { onEvent, removeLog }: RunHost,
): Promise<void> {
  if (!isFinal(tasks)) return;
  if (keep) return closeRun(folder);
  const roster = loadRoster(folder);
  if (roster.engine !== undefined) {
    await removeLog(roster).catch((error: unknown) => {
      onEvent({ type: 'warning', text: `failed to delete the log of this run from etcd: ${messageOf(error)}` });
    });
  }
  removeRun(folder);
}
