import { randomUUID } from 'node:crypto';
import { hasCode, type SwarmError } from '../../protocol/errors.ts';
import type { ClusterClient } from '../../swarm/client/client.ts';
import { tolerate } from '../../swarm/client/retry.ts';
import { execute, recordOf } from '../../swarm/client/task-requests.ts';
import { ABANDONED } from '../../tasks/submission.ts';
import { isFinished, type TaskDetail, type TaskJson } from '../../tasks/task.ts';
import { bareId } from '../../tasks/task-id.ts';
import { taskBranch } from '../../workspace/place.ts';
import { type ImportPlan, ownTasks, type Placement, planImport } from './plan.ts';
import type { ParsedSource } from './source.ts';

type Client = Pick<ClusterClient, 'execute' | 'query'>;

const MAX_CONCURRENT_QUERIES = 16;

/** Plans an import by comparing the items of a source with the tasks of the swarm. */
export async function planForSwarm(client: Client, parsed: ParsedSource, placement?: Placement): Promise<ImportPlan> {
  const all = await client.query({ kind: 'tasks' });
  // A task of an abandoned submission is treated as nonexistent, because its id can be submitted again.
  const tasks = all.filter(({ reason, state }) => state !== 'cancelled' || reason !== ABANDONED);
  const own = ownTasks(parsed.origin, tasks);
  const open = parsed.items.flatMap(({ key }) => own.get(key) ?? []).filter(({ state }) => state !== 'completed');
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

/** Adds and revises tasks. Returns the applied plan, which omits tasks that a concurrent import added first. */
export async function applyImport(client: Client, parsed: ParsedSource, placement?: Placement): Promise<ImportPlan> {
  for (let round = 1; ; round += 1) {
    const plan = await planForSwarm(client, parsed, placement);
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
  /** Tasks with dependents that could not be completed because they are running or not ready. */
  readonly kept: readonly string[];
}

/**
 * Cancels the tasks whose items were closed or removed. A cancelled task would block its dependents permanently, so a
 * task with dependents is completed instead, once it is ready.
 */
export async function pruneTasks(client: Client, plan: ImportPlan): Promise<PruneResult> {
  const pruned = { completed: [] as string[], cancelled: [] as string[] };
  let remaining = plan.gone.map(({ id }) => id);
  for (let count = -1; count !== remaining.length; ) {
    count = remaining.length;
    const tasks = await client.query({ kind: 'tasks' });
    const hasDependents = (id: string): boolean =>
      tasks.some((one) => one.dependsOn.includes(id) && !isFinished(one.state) && !pruned.cancelled.includes(one.id));
    const kept: string[] = [];
    // In reverse order, so that dependents are cancelled before their dependencies are examined.
    for (const id of [...remaining].reverse()) {
      const task = tasks.find((one) => one.id === id);
      if (task === undefined || isFinished(task.state)) continue;
      if (!hasDependents(id)) {
        await execute(client, { kind: 'cancel', taskId: id, reason: 'its item was closed or removed at the source' });
        pruned.cancelled.push(id);
      } else if (await completeWithoutRunning(client, task)) pruned.completed.push(id);
      else kept.unshift(id);
    }
    remaining = kept;
  }
  return { ...pruned, kept: remaining };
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
