import { randomUUID } from 'node:crypto';
import { hasCode, type SwarmError } from '#base/errors/errors.ts';
import { tolerate } from '#base/time/request-retry.ts';
import { submissionStatus } from '#domain/task/submission-gate.ts';
import { isFinished, type TaskDetail, type TaskJson } from '#domain/task/task.ts';
import { bareId } from '#domain/task/task-id.ts';
import type { ClusterClient } from '#swarm/client/client.ts';
import { execute, recordOf } from '#swarm/client/task-requests.ts';
import { taskBranch } from '#work/git/place.ts';
import { ownTasks } from './own-tasks.ts';
import { type ImportPlan, type Placement, planImport } from './plan.ts';
import type { ParsedSource } from './source.ts';

type Client = Pick<ClusterClient, 'execute' | 'query'>;

const MAX_CONCURRENT_QUERIES = 16;

/** Plans an import by comparing the items of a source with the tasks of the swarm. */
export async function planForSwarm(client: Client, parsed: ParsedSource, placement?: Placement): Promise<ImportPlan> {
  const all = await client.query({ kind: 'tasks' });
  // A task of an abandoned submission is treated as nonexistent, because its id can be submitted again.
  const tasks = all.filter((task) => task.state !== 'cancelled' || submissionStatus(task) !== 'abandoned');
  const own = ownTasks(parsed, tasks);
  const open = parsed.items.flatMap(({ key }) => own.get(key) ?? []);
  const details = new Map<string, TaskDetail>();
  const rest = open.values();
  await Promise.all(
    Array.from({ length: MAX_CONCURRENT_QUERIES }, async () => {
      for (const { id } of rest) {
        const detail = await client.query({ kind: 'task', id });
        if (detail !== null) details.set(id, detail);
      }
    }),
  );
  return planImport(parsed, tasks, details, placement);
}

const MAX_ROUNDS = 3;

/**
 * Adds and revises tasks. Returns the applied plan, which omits tasks that a concurrent import added first.
 * `planned` is the result of `planForSwarm`, if the caller has it.
 */
export async function applyImport(
  client: Client,
  parsed: ParsedSource,
  placement?: Placement,
  planned?: ImportPlan,
): Promise<ImportPlan> {
  for (let round = 1; ; round += 1) {
    const plan = round === 1 && planned !== undefined ? planned : await planForSwarm(client, parsed, placement);
    try {
      if (plan.added.length > 0) {
        await execute(client, { kind: 'submit', key: randomUUID(), tasks: plan.added });
      }
    } catch (error) {
      if (!hasCode(error, 'DUPLICATE_TASK') || round === MAX_ROUNDS) throw error;
      continue;
    }
    for (const task of plan.changed) {
      await execute(client, { kind: 'revise', task });
    }
    return plan;
  }
}

/** The outcome for the tasks whose items were closed or removed, as task ids. */
export interface PruneResult {
  readonly completed: readonly string[];
  readonly cancelled: readonly string[];
  /** Tasks with dependents that could not be completed because they are running, have failed or are not ready. */
  readonly kept: readonly string[];
}

/**
 * Cancels the tasks whose items were closed or removed. A cancelled task would block its dependents permanently, so a
 * task with dependents is completed instead, once it is ready.
 */
export async function pruneTasks(client: Client, plan: ImportPlan): Promise<PruneResult> {
  const all = await client.query({ kind: 'tasks' });
  const tasks = all.filter(({ state }) => !isFinished(state));
  const gone = new Set(plan.gone.map(({ id }) => id));
  const remaining = new Map(
    tasks.flatMap((task) => (gone.has(task.id) ? [[task.id, { task, dependents: new Set<string>() }] as const] : [])),
  );
  for (const { dependsOn, id } of tasks) for (const other of dependsOn) remaining.get(other)?.dependents.add(id);
  const cancelled = await cancelUnneeded(client, remaining);
  const completed = await completeReady(client, remaining);
  const ended = new Set(cancelled);
  const needed = new Set(tasks.flatMap(({ dependsOn, id }) => (ended.has(id) ? [] : dependsOn)));
  const failed = all.filter(({ id, state }) => state === 'failed' && gone.has(id) && needed.has(id));
  return { completed, cancelled, kept: [...remaining.keys(), ...failed.map(({ id }) => id)] };
}

/** The tasks that remain to be pruned by id, each with the ids of its unfinished dependents. */
type Remaining = Map<string, { readonly task: TaskJson; readonly dependents: Set<string> }>;

/** Cancels tasks without dependents, and removes them from `remaining`. Returns their ids. */
async function cancelUnneeded(client: Client, remaining: Remaining): Promise<readonly string[]> {
  const unneeded = [...remaining.values()]
    .reverse()
    .flatMap(({ dependents, task }) => (dependents.size > 0 ? [] : task));
  // The iteration also visits the tasks that it adds.
  for (const { dependsOn, id } of unneeded) {
    await execute(client, { kind: 'cancel', taskId: id, reason: 'its item was closed or removed at the source' });
    remaining.delete(id);
    for (const { dependents, task } of dependsOn.flatMap((other) => remaining.get(other) ?? [])) {
      if (dependents.delete(id) && dependents.size === 0) unneeded.push(task);
    }
  }
  return unneeded.map(({ id }) => id);
}

/** Completes tasks in dependency order as far as they are ready, and removes them from `remaining`. Returns their ids. */
async function completeReady(client: Client, remaining: Remaining): Promise<readonly string[]> {
  const isFree = ({ task }: { readonly task: TaskJson }): boolean => !task.dependsOn.some((id) => remaining.has(id));
  const free = new Set([...remaining.values()].filter(isFree));
  const completed: string[] = [];
  // The iteration also visits the tasks that it adds.
  for (const { dependents, task } of free) {
    if (!(await completeWithoutRunning(client, task))) continue;
    completed.push(task.id);
    remaining.delete(task.id);
    for (const next of [...dependents].flatMap((id) => remaining.get(id) ?? []).filter(isFree)) free.add(next);
  }
  return completed;
}

/** Claims and completes a task. Returns false if it is not ready or an agent has claimed it. */
async function completeWithoutRunning(client: Client, { id, requires }: TaskJson): Promise<boolean> {
  const claimant = { id: 'task-import', capabilities: [...requires] };
  const ignoreUnclaimable = (error: SwarmError): void => {
    if (error.code !== 'NOT_CLAIMABLE' && error.code !== 'UNKNOWN_TASK') throw error;
  };
  const lease = await tolerate(
    () => execute(client, { kind: 'claim', requestId: randomUUID(), claimant, taskId: id }),
    ignoreUnclaimable,
  );
  if (lease === undefined) return false;
  const output = 'marked as done at the source; no agent executed this task';
  const { worktree } = await recordOf(client, id);
  const branch = worktree == null ? undefined : taskBranch(worktree.run, bareId(id));
  const unchanged = branch === undefined ? {} : { work: { branch, merged: false, verified: false } };
  await execute(client, { kind: 'complete', taskId: id, fence: lease.fence, output, hooks: [], ...unchanged });
  return true;
}
