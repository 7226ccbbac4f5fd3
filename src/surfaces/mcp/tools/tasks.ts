import { randomUUID } from 'node:crypto';
import * as z from 'zod';
import { SwarmError } from '#base/errors/errors.ts';
import { lastPlainLine } from '#base/shell/plain-text.ts';
import { present } from '#base/values/present.ts';
import { asData } from '#base/values/text.ts';
import { keptMessage } from '#definitions/agents/long-message.ts';
import type { TaskFence } from '#domain/commands/command.ts';
import { planContextIn } from '#domain/task/planned.ts';
import { TASK_STATES, type TaskDetail, type TaskJson } from '#domain/task/task.ts';
import { withVersion } from '#domain/task/version.ts';
import { completeClaim, type OpenedClaim, openClaim, worktreeHint } from '#runs/act/claim.ts';
import type { ClaimContext } from '#runs/act/claim-worktree.ts';
import { renewClaim } from '#runs/act/leases.ts';
import { stateAndPhase } from '#views/queue-text.ts';
import { checkNotSiblings, holderOfCall } from '../call-holder.ts';
import { withInterruptions } from '../run-view.ts';
import { LEASE_MS } from '../session.ts';
import { type Call, defineTool, fenceSchema, type Tool, taskIdSchema, withWarning } from '../tool.ts';
import { claimWhenReady, NOT_ASKED, tryClaim } from './waiting.ts';

const nextInput = z.strictObject({
  taskId: taskIdSchema.optional().describe('default: the next ready task'),
  waitSeconds: z.int().min(0).max(3_600).default(20),
  capabilities: z.array(z.string()).optional().describe('in addition to those of the session'),
  requestId: z.string().optional().describe('idempotency key'),
});

const nextOutput = z.object({
  task: z.object({ taskId: z.string(), fence: z.int(), title: z.string() }).nullable(),
});

const updateInput = z.strictObject({
  taskId: taskIdSchema,
  action: z.enum(['note', 'renew', 'complete', 'fail', 'release', 'cancel']),
  fence: fenceSchema.optional().describe('from task_next; required except for cancel'),
  text: z.string().default('').describe('the note, the result, or the reason'),
  next: z.enum(['retry', 'final', 'park']).default('retry').describe('after fail; park holds the task for review'),
});

export const taskTools: readonly Tool[] = [
  defineTool({
    name: 'task_next',
    title: 'Claim the next task',
    description:
      'Claim a task, or return null after waitSeconds. The claim is renewed while you run. Pass its fence to task_update.',
    annotations: { readOnlyHint: false, destructiveHint: false, openWorldHint: false },
    input: nextInput,
    output: nextOutput,
    async run(wanted, call) {
      const { session } = call;
      const { holder: id, warning } = await holderOfCall(call);
      const capabilities = [...new Set([...session.capabilities, ...(wanted.capabilities ?? [])])];
      const requestId = wanted.requestId ?? randomUUID();
      const { taskId: named } = wanted;
      const runId = named === undefined ? (await session.currentRun()).record?.id : undefined;
      const scope = present({ runId, taskId: named });
      const asked = { claimant: { id, capabilities }, requestId, leaseMs: LEASE_MS, ...scope };
      const claim = (): Promise<TaskFence> => session.execute({ kind: 'claim', ...asked });
      if (named !== undefined) return withWarning(await claimResult(await claim(), call), warning);
      // A repeated call may have claimed its task already, even if nothing is ready now.
      const first = wanted.requestId === undefined ? NOT_ASKED : await tryClaim(claim);
      const waiting = { claim, capabilities, runId, waitMs: wanted.waitSeconds * 1_000 };
      const claimed = first.kind === 'claimed' ? first.claim : await claimWhenReady(waiting, call);
      if (claimed !== undefined) return withWarning(await claimResult(claimed, call), warning);
      const hint = await worktreeHint(session, capabilities);
      const text = `no task became ready within ${wanted.waitSeconds} s; ${hint ?? 'call task_next again to keep waiting, or check task_list'}`;
      return { data: { task: null, next: text }, text };
    },
  }),
  defineTool({
    name: 'task_update',
    title: 'Update a task',
    description:
      'Report progress or the result of a claimed task, release it unfinished, or cancel any task. complete and fail are safe to repeat.',
    annotations: { readOnlyHint: false, destructiveHint: true, openWorldHint: false },
    input: updateInput,
    output: z.object({ taskId: z.string(), state: z.string() }),
    async run(update, call) {
      await checkNotSiblings(call, update.fence);
      const state = await applyUpdate(update, call);
      return { data: { taskId: update.taskId, state }, text: `${update.taskId} is ${state}` };
    },
  }),
  defineTool({
    name: 'task_list',
    title: 'List tasks',
    description:
      'List the most recent tasks and their states. With taskId (ID or RUN/ID), show its prompt or command, notes and output.',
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
      const run = await session.currentRun();
      if (id !== undefined) {
        // A run with a separate swarm has its tasks in another log.
        const logged = await session.query({ kind: 'task', id });
        const [marked] = await run.markInterrupted(logged === null ? [] : [logged]);
        const task =
          marked === undefined || marked.role === 'tester' ? await readInRun(session, id) : withVersion(marked, []);
        const data = { tasks: [detailOf(task)], total: 1 };
        return withInterruptions({ data, text: detailText(task) }, await session.interruptedRuns([task]));
      }
      const all = await run.markInterrupted(await run.query({ kind: 'tasks' }));
      const wanted = state === undefined ? all : all.filter((task) => state.includes(task.state));
      const shown = wanted.slice(-limit);
      const lines = shown.map(lineOf).join('; ') || 'no tasks';
      const more = wanted.length > shown.length ? `; and ${wanted.length - shown.length} earlier tasks` : '';
      const data = { tasks: shown.map(rowOf), total: wanted.length };
      return withInterruptions({ data, text: lines + more }, await session.interruptedRuns(shown));
    },
  }),
];

/** Reads a task through its run, whose other tasks are part of the version of a check. */
async function readInRun(session: Call['session'], name: string): Promise<TaskDetail> {
  const { run, task } = await (await session.runs()).project.task(name);
  return withVersion(task, await run.tasks());
}

/** Only the end of the output is returned. The resource swarm://tasks/ID contains all of it. */
const MAX_OUTPUT_SHOWN = 8_000;

function rowOf({ id, title, state, phase, interrupted, agent, fence, attempts, reason }: TaskJson) {
  return {
    taskId: id,
    title,
    state,
    ...present({ phase: phase ?? undefined, interrupted }),
    agent,
    fence,
    attempts,
    reason,
  };
}

function lineOf(task: TaskJson): string {
  return task.reason === '' ? headOf(task) : `${headOf(task)} (${asData(task.reason)})`;
}

function headOf(task: TaskJson): string {
  const { id, state, agent } = task;
  return `${id} ${stateAndPhase(task)}${agent === null || state === 'queued' ? '' : ` by ${agent}`}`;
}

function detailOf(task: TaskDetail) {
  const { code, dependsOn, exitCode, notes, prompt, requires, run } = task;
  const output = outputOf(task);
  const shownNotes = notes.map(({ agent, at, text }) => ({ agent, at, text }));
  return {
    ...rowOf(task),
    prompt,
    run,
    ...present({ agentName: task.agentName }),
    requires,
    dependsOn,
    exitCode,
    code,
    notes: shownNotes,
    output,
    ...guidanceOf(task),
    ...evidenceOf(task),
  };
}

function detailText(task: TaskDetail): string {
  const { agentName, prompt, reason, run, title } = task;
  const notes = task.notes.map(({ agent, text }) => ({ by: agent, text }));
  const details = { title, reason, prompt, run, agentName, ...guidanceOf(task), notes, output: outputOf(task) };
  return `${headOf(task)}: ${asData({ ...details, ...evidenceOf(task) })}`;
}

function evidenceOf({ deniedCommands, evidence, result, version }: TaskDetail) {
  return present({ result, deniedCommands, evidence, version });
}

/** What the plan and the user have told the agent besides its prompt. */
function guidanceOf({ files, goal, messages }: TaskDetail) {
  return present({ goal, files, messages });
}

function outputOf({ output: text }: TaskDetail): string {
  return text.length <= MAX_OUTPUT_SHOWN ? text : `…${text.slice(-MAX_OUTPUT_SHOWN)}`;
}

/** @throws SwarmError STALE_FENCE if a repeated request claimed a task that ended since */
async function claimResult({ taskId: id, fence }: TaskFence, call: Call) {
  const { session, signal } = call;
  if (signal.aborted) {
    // The client never receives the response, so the task would stay claimed.
    await session.execute({ kind: 'release', taskId: id, fence, reason: 'the client cancelled its request' });
    signal.throwIfAborted();
  }
  const task = await session.query({ kind: 'task', id });
  if (task?.fence !== fence || task.state !== 'running') {
    const state = task === null ? 'no longer exists' : `is now ${task.state}`;
    throw new SwarmError('STALE_FENCE', `task ${id}, which this requestId claimed with fence ${fence}, ${state}`);
  }
  const opened = await openClaim(await contextOf(call), { taskId: id, fence }, task);
  const next = opened.worktree === undefined ? WHEN_FINISHED : `${worktreeRule(opened.worktree)}. ${WHEN_FINISHED}`;
  return {
    data: { task: { ...workOf(task, fence), ...opened }, next },
    text: textOf(task, fence) + worktreeText(opened),
  };
}

/** An upper bound for progress notifications: two runs each of `setup` and `verify`. */
const MAX_CHECK_SECONDS = 2 * 3_600;

/** Cancelling the call stops `setup` and `verify`. Their output is reported as progress. */
async function contextOf({ reportProgress, session, signal }: Call): Promise<ClaimContext> {
  const onOutput = (text: string): void => reportProgress(lastPlainLine(text), MAX_CHECK_SECONDS);
  return { ...(await session.claimContext()), signal, onOutput };
}

const WHEN_FINISHED = 'When you finish, call task_update with action complete.';

function worktreeRule({ cwd }: NonNullable<OpenedClaim['worktree']>): string {
  const rule =
    'Change files only in this git worktree. Completing the task commits, verifies and merges them, so do not switch branches, stash or push';
  return cwd === undefined ? rule : `${rule}. Work in cwd, where verify runs`;
}

function worktreeText({ followUp, worktree }: OpenedClaim): string {
  if (worktree === undefined) return '';
  return `\n${worktreeRule(worktree)}: ${asData(worktree)}${followUp === undefined ? '' : `\nFollow-up: ${asData(followUp)}`}`;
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
    ...present({ agentName: task.agentName }),
    ...planContextIn(task),
  };
}

/** The task was written by others, so it is marked as data. */
function textOf(task: TaskDetail, fence: number): string {
  const { attempts, id, notes, prompt, run, title } = task;
  const authored = notes.map(({ agent, text }) => ({ by: agent, text }));
  const shown = authored.length === 0 ? undefined : authored;
  const plan = { agentName: task.agentName, ...planContextIn(task) };
  const work = present({ title, prompt: prompt ?? undefined, run: run ?? undefined, ...plan, notes: shown });
  return `claimed ${id} with fence ${fence}, attempt ${attempts}. ${WHEN_FINISHED} Task: ${asData(work)}`;
}

type Update = z.output<typeof updateInput>;

/** Returns the new state of the task. */
async function applyUpdate(update: Update, call: Call): Promise<string> {
  const { session } = call;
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
      await renewClaim(session, held);
      return 'running';
    case 'complete':
      await completeClaim(await contextOf(call), held, { output: keptMessage(text) });
      return 'completed';
    case 'release':
      await session.execute({ kind: 'release', ...held, reason: text });
      return 'queued';
    case 'fail': {
      const { next } = update;
      const failed = { ...held, reason: firstLine(text), next, output: keptMessage(text), hooks: [] };
      return (await session.execute({ kind: 'fail', ...failed })).state;
    }
  }
}

/** @throws SwarmError BAD_INPUT */
function fenceOf({ action, fence: given, taskId: id }: Update): TaskFence {
  if (given !== undefined) return { taskId: id, fence: given };
  throw new SwarmError('BAD_INPUT', `the ${action} action requires the fence that task_next returned for ${id}`);
}

/** The reason is the first line; the output has the whole text. */
function firstLine(text: string): string {
  const [first = ''] = text.trim().split(/\r?\n/);
  return first === '' ? 'no reason given' : first.slice(0, 300);
}
