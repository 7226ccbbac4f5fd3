/** Decides when the items of completed tasks are marked as done at their source. */

import { whyNotFixed } from '#domain/item/fixed.ts';
import { canProgress } from '#domain/run/completion.ts';
import { hasEnded, type RunJson } from '#domain/run/run.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { bareId } from '#domain/task/task-id.ts';
import { type FollowResult, ItemMarking } from '#integrations/import/marking.ts';
import type { ParsedSource } from '#integrations/import/source.ts';
import { keyIn, openKeys } from '#integrations/import/source.ts';
import type { Source } from '#integrations/import/sources.ts';
import { isDelivered } from '#views/run-result.ts';
import { Project } from '../project/project.ts';
import type { Run } from '../project/run.ts';
import type { RunChange } from '../read/watch.ts';
import type { RunContext } from '../record/context.ts';
import { worktreesOf } from '../record/settings.ts';

export interface WriteBackJob {
  readonly context: RunContext;
  readonly source: Source;
  readonly parsed: ParsedSource;
  /** The ids of completed tasks whose items have changed since; see `ImportPlan.outdated`. */
  readonly outdated: readonly string[];
  /** Ends the wait when it is aborted. The result then has `isInterrupted`. */
  readonly signal: AbortSignal;
  /** Called with a message for each item that was marked, and before waiting for a run to land. */
  onProgress(message: string): void;
}

/**
 * Whether the items of a run are marked only after its landing, which may reject the work: any items if it lands on a local
 * branch, and GitHub issues also if it opens a pull request.
 */
export function waitsForLanding(run: RunJson, { context, source }: WriteBackJob): boolean {
  const isProposed = worktreesOf(context.project, run)?.pullRequest !== undefined;
  if (source.readProposal === undefined) return run.into !== null && !isProposed;
  return run.into !== null || isProposed || run.result?.pullRequest != null;
}

/**
 * Marks each item when its task completes, until no task can continue without a decision, or the run stops.
 *
 * @throws SwarmError NOT_RUNNING when the swarm stops before that.
 */
export async function markWhenCompleted(run: Run, job: WriteBackJob): Promise<FollowResult> {
  const { context, signal } = job;
  const marking = new ItemMarking(job, await revertedTasks(context, run.record));
  const followed = new Map<string, TaskJson>();
  // A notice may be older than the list that was read before it.
  const isCurrent = ({ changedIndex = 0, id }: TaskJson): boolean => {
    const known = followed.get(id);
    return known?.state !== 'completed' && changedIndex >= (known?.changedIndex ?? 0);
  };
  const markCompleted = async (change: RunChange): Promise<{ readonly isOver: boolean }> => {
    const { hasStopped, tasks } = await stateAfter(run, change);
    const changed = tasks.filter((task) => marking.isFollowed(task) && isCurrent(task));
    for (const task of changed) followed.set(task.id, task);
    // A notice has a task once for each of its events.
    const distinct = new Map(changed.map((task) => [task.id, task]));
    await marking.mark([...distinct.values()].filter(({ state }) => state === 'completed'));
    const mayBeOver = changed.length > 0 || change.type === 'resync';
    return { isOver: hasStopped || (mayBeOver && !canProgress([...followed.values()])) };
  };
  let hasRead = false;
  try {
    for await (const change of run.watch(signal, 'swarm-stops')) {
      hasRead ||= change.type === 'resync';
      if (hasRead && (await markCompleted(change)).isOver) break;
    }
    // An early interrupt still reports the tasks.
    if (!hasRead) await markCompleted({ type: 'resync' });
  } finally {
    await marking.mark([...followed.values()].filter((task) => marking.hasFailed(task)));
  }
  return marking.result([...followed.values()], signal.aborted);
}

/** Whether the run has stopped after `change`, and which of its tasks may have changed. */
async function stateAfter(run: Run, change: RunChange): Promise<{ hasStopped: boolean; tasks: readonly TaskJson[] }> {
  if (change.type === 'resync') {
    const { run: record, tasks } = await run.read();
    return { hasStopped: record !== undefined && record.state !== 'running', tasks };
  }
  if (change.type !== 'applied') return { hasStopped: false, tasks: [] };
  return {
    hasStopped: change.events.some(
      (event) => event.type === 'run' && event.runId === run.id && !['running', 'reported'].includes(event.change),
    ),
    tasks: change.tasks.filter(({ runId = null }) => runId === run.id),
  };
}

/**
 * Waits until a run stops, and marks the items of its completed tasks unless merged work has failed to land. A GitHub
 * issue must also be fixed, and one that its pull request will close is left to that.
 *
 * @throws SwarmError UNKNOWN_RUN if the run is deleted meanwhile.
 */
export async function markAfterLanding({ id, into, key, state }: RunJson, job: WriteBackJob): Promise<FollowResult> {
  const { context, signal } = job;
  if (state === 'running')
    job.onProgress(`items are marked when run ${id} has landed${into === null ? '' : ` on ${into}`}`);
  const project = quietProject(context);
  await (await project.run(key)).wait({ signal });
  const { run, tasks } = await (await project.run(key)).read();
  const isPending = run.state === 'running' || (!isDelivered(run) && tasks.some(({ merged }) => merged));
  const reasons = new Map(
    isPending ? tasks.map((task) => [task.id, notLanded(run)]) : await revertedTasks(context, run),
  );
  const completed: TaskJson[] = [];
  for (const task of tasks.filter((one) => one.state === 'completed')) {
    const why = reasons.get(task.id) ?? (await whyIssueStaysOpen(task, run, job));
    if (typeof why === 'string') reasons.set(task.id, why);
    if (typeof why === 'object')
      job.onProgress(`${task.id} completed; ${why.closedBy} closes ${task.source} when it is merged`);
    else completed.push(task);
  }
  const marking = new ItemMarking(job, reasons);
  await marking.mark(completed.filter((task) => marking.isFollowed(task)));
  return marking.result(
    tasks.filter((task) => marking.isFollowed(task)),
    signal.aborted,
  );
}

/** Why the GitHub issue of a completed task is not closed now, or the pull request that will close it. Undefined for other items. */
async function whyIssueStaysOpen(
  task: TaskJson,
  { endedAt, id, result }: RunJson,
  { parsed, source }: WriteBackJob,
): Promise<string | { readonly closedBy: string } | undefined> {
  const key = keyIn(parsed.origin, task.source);
  if (source.readProposal === undefined || key === undefined || !openKeys(parsed).has(key)) return undefined;
  const [why, url] = [whyNotFixed(task), result?.pullRequest];
  if (why !== undefined || url == null) return why;
  const state = await source.readProposal(key, { url, endedAt: endedAt ?? 0 });
  if (state?.pullRequest === 'MERGED') return undefined;
  if (state?.pullRequest !== 'OPEN') return `${url} was not merged`;
  return state.closesIssue
    ? { closedBy: url }
    : `${url} is not merged yet; once it is, repeat the import with --run ${id}`;
}

function notLanded({ id, into, state }: RunJson): string {
  const command = hasEnded(state) ? 'land' : 'runs resume';
  const first = state === 'running' ? '' : `run "raft-manager ${command} ${id}", then `;
  return `run ${id} has not landed${into === null ? '' : ` on ${into}`}; ${first}repeat the import with --run ${id}`;
}

/** The reverted tasks of a run, or those without a run, as a map from the bare id to a message. */
async function revertedTasks(context: RunContext, run: RunJson | undefined): Promise<ReadonlyMap<string, string>> {
  const tasks = await quietProject(context).tasks();
  return new Map(
    tasks.flatMap((task) => {
      const revert = (task.runId ?? undefined) === run?.id ? task.revertedBy : undefined;
      return revert === undefined ? [] : [[bareId(task.id), `its work was reverted by ${revert}`] as const];
    }),
  );
}

function quietProject(context: RunContext): Project {
  return new Project({ ...context, warn: () => undefined });
}
