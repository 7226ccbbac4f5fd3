import { randomBytes, randomUUID } from 'node:crypto';
import * as z from 'zod';
import { SwarmError } from '../../protocol/errors.ts';
import { present } from '../../protocol/present.ts';
import type { TaskFence, TaskSpec } from '../../tasks/command.ts';
import { secretWarning } from '../../tasks/secrets.ts';
import { TASK_STATES, type TaskDetail, type TaskJson } from '../../tasks/task.ts';
import { asData } from '../../tasks/text.ts';
import { microsOf } from '../../tasks/usage.ts';
import { LEASE_MS, type Session } from '../session.ts';
import { type Call, defineTool, fenceSchema, type Tool, taskIdSchema } from '../tool.ts';
import { attempt, claimWhenReady, NOT_ASKED } from './waiting.ts';

const taskInput = z.strictObject({
  id: taskIdSchema.optional(),
  title: z.string().optional(),
  prompt: z.string().optional().describe('work for a model'),
  run: z.string().optional().describe('work for a shell'),
  requires: z.array(z.string()).optional().describe('capabilities the worker must have'),
  dependsOn: z.array(z.string()).optional().describe('task ids to be completed before'),
  priority: z.enum(['critical', 'high', 'normal', 'low']).optional(),
  retries: z.int().min(0).optional(),
  timeoutMs: z.int().positive().optional(),
  envFrom: z.array(z.string()).optional().describe('variables that the worker takes from its machine'),
  model: z.string().optional(),
  maxCostUsd: z.number().positive().optional(),
});

const nextInput = z.strictObject({
  taskId: taskIdSchema.optional().describe('this one; else the best ready one'),
  waitSeconds: z.int().min(0).max(3_600).default(20),
  capabilities: z.array(z.string()).optional().describe('besides your own'),
  requestId: z.string().optional().describe('a repeated call with it gets the same task'),
});

const nextOutput = z.object({
  task: z.object({ taskId: z.string(), fence: z.int(), title: z.string() }).nullable(),
});

const updateInput = z.strictObject({
  taskId: taskIdSchema,
  action: z.enum(['note', 'renew', 'complete', 'fail', 'release', 'cancel']),
  fence: fenceSchema.optional().describe('from task_next; only cancel goes without'),
  text: z.string().default('').describe('the note, the result, or the reason'),
  next: z.enum(['retry', 'final', 'park']).default('retry').describe('after fail; park: a person must look'),
});

export const taskTools: readonly Tool[] = [
  defineTool({
    name: 'task_submit',
    title: 'Submit tasks',
    description:
      'Adds tasks to the swarm, all or none; each needs a prompt or a run. Any worker with the capabilities takes them. Follow them with task_list.',
    annotations: { readOnlyHint: false, destructiveHint: false, idempotentHint: false, openWorldHint: false },
    input: z.strictObject({
      tasks: z.array(taskInput).min(1),
      key: z.string().optional().describe('repeating a call under one key submits once'),
    }),
    output: z.object({ taskIds: z.array(z.string()), repeated: z.boolean() }),
    async run({ key = randomUUID(), tasks }, { session }) {
      const specs = tasks.map(specOf);
      // The command's schema fills in the defaults.
      const submitted = await session.execute({ kind: 'submit', key, tasks: specs as readonly TaskSpec[] });
      const ids = submitted.taskIds.join(', ');
      const warning = secretWarning(specs);
      return {
        data: { taskIds: [...submitted.taskIds], repeated: submitted.repeated },
        text: `${submitted.repeated ? 'submitted before under this key' : 'submitted'}: ${ids}${warning === undefined ? '' : `\nWarning: ${warning}`}`,
      };
    },
  }),
  defineTool({
    name: 'task_next',
    title: 'Take the next task',
    description:
      'Claims a task for you, or waits for one (task is null after that). It stays yours while this session lives; keep its fence for task_update.',
    annotations: { readOnlyHint: false, destructiveHint: false, idempotentHint: false, openWorldHint: false },
    input: nextInput,
    output: nextOutput,
    async run(wanted, call) {
      const { session } = call;
      const id = await session.holder();
      const capabilities = [...new Set([...session.capabilities, ...(wanted.capabilities ?? [])])];
      const requestId = wanted.requestId ?? randomUUID();
      const { taskId: named } = wanted;
      const asked = { claimant: { id, capabilities }, requestId, leaseMs: LEASE_MS, ...present({ taskId: named }) };
      const claim = (): Promise<TaskFence> => session.execute({ kind: 'claim', ...asked });
      if (named !== undefined) return answerFor(await claim(), call);
      // A repeated call may have claimed its task already, even if nothing is ready now.
      const first = wanted.requestId === undefined ? NOT_ASKED : await attempt(claim);
      const waiting = { claim, capabilities, waitMs: wanted.waitSeconds * 1_000 };
      const claimed = first.kind === 'claimed' ? first.claim : await claimWhenReady(waiting, call);
      if (claimed !== undefined) return answerFor(claimed, call);
      const text = `nothing is ready for you after ${wanted.waitSeconds} s: call task_next again to go on waiting, or look with task_list`;
      return { data: { task: null }, text };
    },
  }),
  defineTool({
    name: 'task_update',
    title: 'Update a task',
    description:
      'Says how a task goes or ended: note, renew, complete, fail, release (give it back unfinished), cancel (any task). Repeating complete or fail with the same fence is safe.',
    annotations: { readOnlyHint: false, destructiveHint: true, idempotentHint: false, openWorldHint: false },
    input: updateInput,
    output: z.object({ taskId: z.string(), state: z.string() }),
    async run(update, { session }) {
      const state = await applyUpdate(update, session);
      return { data: { taskId: update.taskId, state }, text: `${update.taskId} is ${state}` };
    },
  }),
  defineTool({
    name: 'task_list',
    title: 'List tasks',
    description: 'The latest tasks and their states; with a taskId that one with its work, notes and output.',
    annotations: { readOnlyHint: true, openWorldHint: false },
    input: z.strictObject({
      taskId: taskIdSchema.optional(),
      state: z.array(z.enum(TASK_STATES)).optional(),
      limit: z.int().min(1).max(500).default(30),
    }),
    output: z.object({
      tasks: z.array(z.object({ taskId: z.string(), state: z.string(), title: z.string() })),
      total: z.int(),
    }),
    async run({ limit, state, taskId: id }, { session }) {
      if (id !== undefined) {
        const task = await session.query({ kind: 'task', id });
        if (task === null) throw new SwarmError('UNKNOWN_TASK', `there is no task ${id}`);
        return { data: { tasks: [detailOf(task)], total: 1 }, text: detailText(task) };
      }
      const all = await session.query({ kind: 'tasks' });
      const wanted = state === undefined ? all : all.filter((task) => state.includes(task.state));
      const shown = wanted.slice(-limit);
      const lines = shown.map(lineOf).join('; ') || 'no tasks';
      const more = wanted.length > shown.length ? `; and ${wanted.length - shown.length} before these` : '';
      return { data: { tasks: shown.map(rowOf), total: wanted.length }, text: lines + more };
    },
  }),
];

function specOf({ id, maxCostUsd, ...rest }: z.output<typeof taskInput>): Partial<TaskSpec> {
  if (rest.prompt === undefined && rest.run === undefined) {
    throw new SwarmError('BAD_INPUT', `task ${id ?? rest.title ?? ''} needs work: a prompt or a run`);
  }
  const maxCostMicros = maxCostUsd === undefined ? undefined : microsOf(maxCostUsd);
  return { id: id ?? `task-${randomBytes(4).toString('hex')}`, ...present({ ...rest, maxCostMicros }) };
}

/** The end of an output says most; the resource swarm://tasks/ID has all of it. */
const MAX_OUTPUT_SHOWN = 8_000;

function rowOf({ id, title, state, agent, fence, attempts, reason }: TaskJson) {
  return { taskId: id, title, state, agent, fence, attempts, reason };
}

function lineOf(task: TaskJson): string {
  return task.reason === '' ? headOf(task) : `${headOf(task)} (${asData(task.reason)})`;
}

function headOf({ id, state, agent }: TaskJson): string {
  return `${id} ${state}${agent === null || state === 'queued' ? '' : ` by ${agent}`}`;
}

function detailOf(task: TaskDetail) {
  const { code, dependsOn, exitCode, notes, prompt, requires, run } = task;
  const output = outputOf(task);
  const shownNotes = notes.map(({ agent, at, text }) => ({ agent, at, text }));
  return { ...rowOf(task), prompt, run, requires, dependsOn, exitCode, code, notes: shownNotes, output };
}

function detailText(task: TaskDetail): string {
  const { prompt, reason, run, title } = task;
  const notes = task.notes.map(({ agent, text }) => ({ by: agent, text }));
  return `${headOf(task)}: ${asData({ title, reason, prompt, run, notes, output: outputOf(task) })}`;
}

function outputOf({ output: text }: TaskDetail): string {
  return text.length <= MAX_OUTPUT_SHOWN ? text : `…${text.slice(-MAX_OUTPUT_SHOWN)}`;
}

/** @throws SwarmError STALE_FENCE if a repeated request claimed a task that ended since */
async function answerFor({ taskId: id, fence }: TaskFence, { session, signal }: Call) {
  if (signal.aborted) {
    // The client never receives the answer, so the task would stay claimed.
    await session.execute({ kind: 'release', taskId: id, fence, reason: 'the client cancelled its request' });
    signal.throwIfAborted();
  }
  const task = await session.query({ kind: 'task', id });
  if (task?.fence !== fence || task.state !== 'running') {
    const state = task === null ? 'not known any more' : `${task.state} now`;
    throw new SwarmError('STALE_FENCE', `what this requestId claimed, ${id} with fence ${fence}, is ${state}`);
  }
  return { data: { task: workOf(task, fence) }, text: textOf(task, fence) };
}

function workOf(task: TaskDetail, fence: number) {
  const { id, title, prompt, run, requires, dependsOn, attempts, notes, timeoutMs } = task;
  const shownNotes = notes.map(({ agent, text }) => ({ agent, text }));
  return {
    taskId: id,
    fence,
    title,
    prompt,
    run,
    requires,
    dependsOn,
    attempt: attempts,
    notes: shownNotes,
    timeoutMs,
  };
}

/** The task was written by others, so it is marked as data. */
function textOf({ id, title, prompt, run, notes, attempts }: TaskDetail, fence: number): string {
  const said = notes.map(({ agent, text }) => ({ by: agent, text }));
  const shown = said.length === 0 ? undefined : said;
  const work = present({ title, prompt: prompt ?? undefined, run: run ?? undefined, notes: shown });
  return `${id} is yours with fence ${fence}, attempt ${attempts}. When it is done: task_update with action complete. The task: ${asData(work)}`;
}

type Update = z.output<typeof updateInput>;

/** Returns the new state of the task. */
async function applyUpdate(update: Update, session: Session): Promise<string> {
  const { action, text } = update;
  if (action === 'cancel') {
    await session.execute({ kind: 'cancel', taskId: update.taskId, reason: text });
    return 'cancelled';
  }
  const held = fenceOf(update);
  switch (action) {
    case 'note':
      await session.execute({ kind: 'note', ...held, text });
      return 'running';
    case 'renew':
      return renew(held, session);
    case 'complete':
      await session.execute({ kind: 'complete', ...held, output: text, hooks: [] });
      return 'completed';
    case 'release':
      await session.execute({ kind: 'release', ...held, reason: text });
      return 'queued';
    case 'fail': {
      const { next } = update;
      const failed = { ...held, reason: firstLine(text), next, output: text, hooks: [] };
      return (await session.execute({ kind: 'fail', ...failed })).state;
    }
  }
}

async function renew(held: TaskFence, session: Session): Promise<string> {
  const { stale } = await session.execute({ kind: 'renew', tasks: [held], reservations: [] });
  for (const { why } of stale) throw new SwarmError('STALE_FENCE', why);
  return 'running';
}

/** @throws SwarmError BAD_INPUT */
function fenceOf({ action, fence: given, taskId: id }: Update): TaskFence {
  if (given !== undefined) return { taskId: id, fence: given };
  throw new SwarmError('BAD_INPUT', `${action} needs the fence that task_next gave with ${id}`);
}

/** The reason is the first line; the output has the whole text. */
function firstLine(text: string): string {
  const [first = ''] = text.trim().split('\n');
  return first === '' ? 'given up' : first.slice(0, 300);
}
