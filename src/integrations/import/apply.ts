import { randomUUID } from 'node:crypto';
import { hasCode, type SwarmError } from '../../protocol/errors.ts';
import type { ClusterClient } from '../../swarm/client/client.ts';
import { tolerate } from '../../swarm/client/retry.ts';
import { execute } from '../../swarm/client/task-requests.ts';
import { ABANDONED } from '../../tasks/submission.ts';
import { isFinished, type TaskDetail, type TaskJson } from '../../tasks/task.ts';
import { type ImportPlan, ownTasks, planImport } from './plan.ts';
import type { Reading } from './source.ts';

type Client = Pick<ClusterClient, 'execute' | 'query'>;

/** Requests under way at a time. */
const AT_ONCE = 16;

/** Compares what was read from a source with the tasks of the swarm. */
export async function planAgainst(client: Client, reading: Reading): Promise<ImportPlan> {
  const all = await client.query({ kind: 'tasks' });
  // Such a task counts as one that never was, and its id can be submitted again.
  const tasks = all.filter(({ reason, state }) => state !== 'cancelled' || reason !== ABANDONED);
  const own = ownTasks(reading.origin, tasks);
  const open = reading.items.flatMap(({ key }) => own.get(key) ?? []).filter(({ state }) => state !== 'completed');
  const details = new Map<string, TaskDetail>();
  const rest = open.values();
  await Promise.all(
    Array.from({ length: AT_ONCE }, async () => {
      for (const { id } of rest) {
        const detail = await client.query({ kind: 'task', id });
        if (detail !== null) details.set(id, detail);
      }
    }),
  );
  return planImport(reading, tasks, details);
}

const MAX_ROUNDS = 3;

/** Adds and revises tasks. Returns what was done, which is less than planned if another import of the same runs now. */
export async function applyImport(client: Client, reading: Reading): Promise<ImportPlan> {
  for (let round = 1; ; round += 1) {
    const plan = await planAgainst(client, reading);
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

/** What became of tasks whose items are closed or gone. */
export interface Ended {
  readonly completed: readonly string[];
  readonly cancelled: readonly string[];
  /** An agent works on them, or they wait themselves. */
  readonly kept: readonly string[];
}

/**
 * Ends tasks whose items are closed or gone. A cancelled task would block those that depend on it for good. So one with
 * dependents is completed instead, as soon as it is ready.
 */
export async function endGone(client: Client, plan: ImportPlan): Promise<Ended> {
  const ended = { completed: [] as string[], cancelled: [] as string[] };
  let left = plan.gone.map(({ id }) => id);
  for (let count = -1; count !== left.length; ) {
    count = left.length;
    const tasks = await client.query({ kind: 'tasks' });
    const hasDependents = (id: string): boolean =>
      tasks.some((one) => one.dependsOn.includes(id) && !isFinished(one.state) && !ended.cancelled.includes(one.id));
    const kept: string[] = [];
    // The last ones first: then those before them have no dependents any more.
    for (const id of [...left].reverse()) {
      const task = tasks.find((one) => one.id === id);
      if (task === undefined || isFinished(task.state)) continue;
      if (!hasDependents(id)) {
        await execute(client, { kind: 'cancel', taskId: id, reason: 'its item was closed or removed at the source' });
        ended.cancelled.push(id);
      } else if (await completeUnworked(client, task)) ended.completed.push(id);
      else kept.unshift(id);
    }
    left = kept;
  }
  return { ...ended, kept: left };
}

/** False when the task is not ready, or an agent works on it. */
async function completeUnworked(client: Client, { id, requires }: TaskJson): Promise<boolean> {
  const claimant = { id: 'task-import', capabilities: [...requires] };
  const refuse = (error: SwarmError): void => {
    if (error.code !== 'NOT_CLAIMABLE' && error.code !== 'UNKNOWN_TASK') throw error;
  };
  const lease = await tolerate(
    () => execute(client, { kind: 'claim', requestId: randomUUID(), claimant, taskId: id }),
    refuse,
  );
  if (lease === undefined) return false;
  const output = 'marked as done at the source; no agent executed this task';
  await execute(client, { kind: 'complete', taskId: id, fence: lease.fence, output, hooks: [] });
  return true;
}
