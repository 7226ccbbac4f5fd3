import { randomUUID } from 'node:crypto';
import { Document, isMap, isSeq, parseDocument, type YAMLMap } from 'yaml';
import { execute } from '../../cli/task-requests.ts';
import { hasCode, invariant, type SwarmError } from '../../protocol/errors.ts';
import type { SwarmClient } from '../../swarm/client/client.ts';
import { tolerate } from '../../swarm/client/retry.ts';
import { parseTaskFile } from '../../swarm/task-file/task-file.ts';
import type { TaskSpec } from '../../tasks/command.ts';
import { ABANDONED } from '../../tasks/submission.ts';
import { isFinished, type TaskDetail, type TaskJson } from '../../tasks/task.ts';
import { type ImportPlan, type KnownWork, ownTasks, planImport } from './plan.ts';
import type { Reading } from './source.ts';

type Client = Pick<SwarmClient, 'execute' | 'query'>;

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
        await execute(client, { kind: 'cancel', taskId: id, reason: 'its item is closed or gone' });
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
  const output = 'done at the source of the task, not by an agent';
  await execute(client, { kind: 'complete', taskId: id, fence: lease.fence, output, hooks: [] });
  return true;
}

interface TaskFileOptions {
  /** Of the file, for messages. */
  readonly name: string;
  readonly before: string | undefined;
  /** Whether the tasks of a new file work in worktrees of their own, so that agents may edit files. */
  readonly inWorktrees?: boolean;
}

/**
 * Writes what was read from a source into a task file for `raft-manager run`. `before`: the file as it is, whose other
 * tasks, keys and comments stay.
 *
 * @throws SwarmError BAD_INPUT when `before` is no task file, or tasks would wait for each other
 */
export function intoTaskFile(
  reading: Reading,
  { before, inWorktrees = false, name }: TaskFileOptions,
): { readonly text: string; readonly plan: ImportPlan } {
  const tasks = before === undefined ? [] : parseTaskFile(name, before).tasks;
  const known = tasks.map(({ id, source = null }) => ({ id, source, state: 'queued' as const }));
  const plan = planImport(reading, known, new Map(tasks.map((task) => [task.id, workOf(task)])));
  const document = before === undefined ? newDocument(inWorktrees) : parseDocument(before);
  const list = document.get('tasks');
  invariant(isSeq(list), 'a task file has a list of tasks');
  const gone = new Set(plan.gone.map(({ id }) => id));
  const current = new Map(plan.current.map((task) => [task.id, task]));
  const idOf = (task: unknown): string => (isMap(task) ? String(task.get('id')) : '');
  list.items = list.items.filter((task) => !gone.has(idOf(task)));
  for (const task of list.items) {
    const now = current.get(idOf(task));
    if (isMap(task) && now !== undefined) update(document, task, now);
  }
  for (const task of plan.added) list.add(document.createNode(entryOf(task)));
  if (before === undefined) {
    const proof = ' Add verify: with a command such as npm test. Then only work that passes it is merged.';
    document.commentBefore = [
      ` From ${reading.origin}. Work through it: raft-manager run ${name} --executor claude-code`,
      ...(inWorktrees ? [proof] : []),
    ].join('\n');
  }
  const text = document.toString({ lineWidth: 0, blockQuote: 'literal' });
  if (list.items.length > 0) parseTaskFile(name, text);
  return { text, plan };
}

function newDocument(inWorktrees: boolean): Document {
  return new Document({ ...(inWorktrees ? { workspace: 'worktree' } : {}), tasks: [] });
}

/** The keys of a task in the file that its item decides. */
function entryOf({ dependsOn, id, priority, prompt, source, title }: TaskSpec) {
  return {
    id,
    title,
    source,
    ...(priority === 'normal' ? {} : { priority }),
    ...(dependsOn.length === 0 ? {} : { dependsOn }),
    prompt,
  };
}

function update(document: Document, task: YAMLMap, now: TaskSpec): void {
  const { id: _same, ...entry } = { priority: undefined, dependsOn: undefined, ...entryOf(now) };
  const before = task.toJS(document) as Readonly<Record<string, unknown>>;
  for (const [key, value] of Object.entries(entry)) {
    if (value === undefined) task.delete(key);
    else if (JSON.stringify(before[key]) !== JSON.stringify(value)) task.set(key, document.createNode(value));
  }
}

function workOf(task: TaskSpec): KnownWork {
  const { dependsOn, id, priority, prompt = null, requires, title } = task;
  const unused = { timeoutMs: null, model: null, maxTurns: null, maxTokens: null, maxCostUsd: null, worktree: null };
  return { id, title, prompt, priority, requires, dependsOn, reason: '', ...unused };
}
