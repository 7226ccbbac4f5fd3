import * as z from 'zod';
import { SwarmError } from '#base/errors/errors.ts';
import { MAX_LOCAL_INSTANCES } from '#base/limits/local.ts';
import { lastPlainLine } from '#base/shell/plain-text.ts';
import { present } from '#base/values/present.ts';
import { asData } from '#base/values/text.ts';
import { readOptions, shapeOf } from '#definitions/task-file/surface-schemas.ts';
import type { Decision } from '#domain/task/decision.ts';
import { microsOf } from '#domain/task/usage.ts';
import type { Project } from '#runs/project/project.ts';
import { listAnswer, runAnswer, withWarnings } from '../run-view.ts';
import { type Call, defineTool, parseInput, type Tool, taskIdSchema } from '../tool.ts';
import { attachmentsSchema, taskInput } from './submit.ts';

const runOutput = z.object({ run: z.string(), state: z.string(), next: z.string() });

/** These tools run agents and commands, or change branches. Clients that go by the hints ask the user first. */
const STARTS_WORK = { readOnlyHint: false, destructiveHint: true, openWorldHint: true } as const;

/** The whole schema of a task is advertised only once, by `task_submit`. */
const mainKeys = taskInput.pick({ id: true, prompt: true, run: true, dependsOn: true }).loose();
const inlineTasks = z.array(taskInput.omit({ timeoutMs: true })).min(1);

/** A plain string is accepted as in a task file, but some clients reject arguments with two advertised types. */
const criterion = z.preprocess(
  (value) => (typeof value === 'string' ? { text: value } : value),
  z.strictObject({
    id: z.string().exactOptional(),
    text: z.string(),
    coveredBy: z.array(z.string()).exactOptional(),
    area: z.string().exactOptional(),
  }),
);

const statusInput = z.strictObject({
  run: z.string().optional(),
  after: z.int().optional().describe('cursor of the previous result'),
  waitSeconds: z.int().min(0).max(3_600).default(50),
});

export const runStatusTool: Tool = defineTool({
  name: 'run_status',
  title: 'Show or await runs',
  description:
    'List runs, or show one with its goal, tasks and changes. With after, first wait until a task finishes or needs review, or the run stops.',
  annotations: { readOnlyHint: true, openWorldHint: false },
  input: statusInput,
  output: z.object({ next: z.string() }),
  async run({ after, run, waitSeconds }, call) {
    const { project, warnings } = await call.session.runs();
    if (run === undefined) {
      if (after !== undefined) throw new SwarmError('BAD_INPUT', 'after requires run');
      return withWarnings(listAnswer((await project.runs()).map(({ record }) => record)), warnings);
    }
    if (after !== undefined) await waitForEvent(project, { after, run, waitSeconds }, call);
    return showRun(project, run, { after, call, warnings });
  },
});

const withBaseSchema = z.boolean().optional().describe('only if the user says so');

/** Tools that start, accept or end work. A server inside a task does not have them. */
export const runControlTools: readonly Tool[] = [
  defineTool({
    name: 'run_start',
    title: 'Start a run',
    description:
      "Do tasks in parallel, verified and merged. Starts agents, each in a git worktree, and merges work that passes verify into a result branch. A usual verify gains CI's linters. Outlives this session. Specify tasks or file.",
    annotations: STARTS_WORK,
    input: z.strictObject({
      tasks: z.array(mainKeys).optional().describe('with any key of task_submit'),
      file: z.string().optional().describe('task file'),
      name: z.string().optional(),
      ...shapeOf('mcpRun'),
      title: z.string().optional().describe('a few words'),
      criteria: z
        .array(criterion)
        .optional()
        .describe('what a user can do with the result, also where features meet; a tester checks them before landing'),
      assumptions: z.array(z.string()).optional().describe('your choices where the goal is ambiguous'),
      attachments: attachmentsSchema.describe('paths of text files for every agent, also untracked ones'),
      reviewWhen: z.literal('findings').optional(),
      withBase: withBaseSchema,
      agents: z.int().min(1).max(MAX_LOCAL_INSTANCES).optional(),
      maxCostUsd: z.number().positive().optional(),
    }),
    output: runOutput,
    async run({ maxCostUsd, tasks: given, ...plan }, call) {
      const tasks = given && parseInput(z.object({ tasks: inlineTasks }), { tasks: given }).tasks.map(present);
      const { delegated, project, warnings } = await call.session.runs();
      const budget = maxCostUsd === undefined ? {} : { maxCostMicros: microsOf(maxCostUsd) };
      const { key } = await delegated.start(present({ ...plan, ...readOptions('mcpRun', plan), tasks }), budget, {
        maxWaitMs: MAX_TRIAL_SECONDS * 1_000,
        onProgress: (line) => call.reportProgress(lastPlainLine(line), MAX_TRIAL_SECONDS),
        signal: call.signal,
      });
      return showRun(project, key, { call, warnings });
    },
  }),
  defineTool({
    name: 'task_review',
    title: 'Review or steer a task',
    description:
      'Answer or retry a parked or failed task. tell sends text to a working agent; interrupt also aborts its tool. Use approve (accept a task or an unmet goal as it is), grant or grant-run (allow a command), drop or revert (undo a merged task) only if the user says so.',
    annotations: STARTS_WORK,
    input: z.strictObject({
      taskId: taskIdSchema,
      action: z.enum(['answer', 'retry', 'tell', 'interrupt', 'approve', 'grant', 'grant-run', 'drop', 'revert']),
      text: z.string().optional().describe('answer, message or denied command'),
      version: z.int().positive().optional().describe('always pass the one shown'),
    }),
    output: z.object({ taskId: z.string(), state: z.string(), next: z.string() }),
    async run({ action, taskId, text, version }, call) {
      if (action === 'revert') return revert(taskId, call);
      if (action === 'tell' || action === 'interrupt') return tell(taskId, { action, text }, call);
      const decision = { ...decisionOf(action, text), ...present({ version }) };
      const { delegated, project, warnings } = await call.session.runs();
      const { id, runId, state } = (await delegated.decide(taskId, decision)).task;
      const run = runId == null ? undefined : await showRun(project, runId, { call, warnings });
      const { cursor, next = 'Call task_list with the taskId to follow the task.' } = run?.data ?? {};
      const data = { taskId: id, state, next, ...present({ cursor, run: runId ?? undefined }) };
      return withWarnings({ data, text: `${id} is ${state}\nNext: ${next}` }, warnings);
    },
  }),
  defineTool({
    name: 'run_update',
    title: 'Resume, cancel or follow a run',
    description:
      'Resume a stopped run and retry its failed and parked tasks, cancel a run, or follow its pull request: repair and answer it until merged.',
    annotations: STARTS_WORK,
    input: z.strictObject({ run: z.string(), action: z.enum(['resume', 'cancel', 'follow']) }),
    output: runOutput,
    async run({ action, run }, call) {
      const { delegated, project, warnings } = await call.session.runs();
      const { key } = await delegated[action](run);
      return showRun(project, key, { call, warnings });
    },
  }),
  defineTool({
    name: 'run_land',
    title: 'Land a run',
    description:
      'Verify the result of a finished run and merge it into a branch, or open a pull request (pr). Returns the commit and its verification.',
    annotations: STARTS_WORK,
    input: z.strictObject({
      run: z.string(),
      into: z.string().optional().describe('default: current branch'),
      pr: z.boolean().optional(),
      comment: z.boolean().optional().describe('on issues'),
      withBase: withBaseSchema,
    }),
    output: z.object({ lines: z.array(z.string()) }),
    async run({ comment, into, pr, run, withBase }, { reportProgress, session, signal }) {
      const { delegated, warnings } = await session.runs();
      const { landed, lines, ...landing } = await delegated.land(run, {
        // A client cannot revoke the user's `--no-comment`.
        comment: comment === false ? false : undefined,
        into,
        pr: pr || undefined,
        withBase,
        signal,
        onEvent(event) {
          if (event.type === 'verify-output') reportProgress(lastPlainLine(event.text), MAX_VERIFY_SECONDS);
        },
      });
      const { into: landedOn, pullRequest } = landing;
      const data = { into: landedOn, ...landed, lines: [...lines], ...present({ pullRequest }) };
      return withWarnings({ data, text: [...lines, `Result: ${asData(landed)}`].join('\n') }, warnings);
    },
  }),
];

async function tell(
  name: string,
  { action, text }: { readonly action: 'tell' | 'interrupt'; readonly text: string | undefined },
  { session }: Call,
) {
  if (text === undefined) throw new SwarmError('BAD_INPUT', 'text: required; pass the message for the agent');
  const { delegated, warnings } = await session.runs();
  const { delivery, interrupts, message, task } = await delegated.tell(name, {
    text,
    interrupt: action === 'interrupt',
  });
  const next = 'Call task_list with the taskId to see whether the message was delivered.';
  const data = { taskId: task.id, state: task.state, delivery, interrupts, message, next };
  return withWarnings({ data, text: `${message}\nNext: ${next}` }, warnings);
}

async function revert(name: string, { session }: Call) {
  const { delegated, warnings } = await session.runs();
  const { dependents, runId, state, taskId, ...added } = await delegated.revert(name);
  const ids = dependents.map(({ id }) => id);
  const kept =
    ids.length === 0 ? '' : `These tasks depend on ${added.reverts} and are not reverted: ${ids.join(', ')}. `;
  const next = `${kept}Call task_list with the taskId to follow the task.`;
  const data = { taskId, state, next, dependents: ids, ...present({ run: runId ?? undefined }) };
  return withWarnings({ data, text: `${taskId} is ${state}\nNext: ${next}` }, [...warnings, ...added.warnings]);
}

/** How long a start waits for the `setup` of its base. Some clients give up on a call after a minute. */
const MAX_TRIAL_SECONDS = 45;
/** An upper bound for progress notifications. */
const MAX_VERIFY_SECONDS = 3_600;
/** Progress notifications keep clients from timing out. */
const PROGRESS_MS = 10_000;

async function waitForEvent(
  project: Project,
  { after, run, waitSeconds }: { readonly after: number; readonly run: string; readonly waitSeconds: number },
  { reportProgress, signal }: Call,
): Promise<void> {
  const progress = setInterval(() => reportProgress(`run ${run} is running`, waitSeconds), PROGRESS_MS);
  const timeout = new AbortController();
  const timer = setTimeout(() => timeout.abort(), waitSeconds * 1_000);
  try {
    await (await project.run(run)).wait({ after, signal: AbortSignal.any([signal, timeout.signal]) });
  } finally {
    clearInterval(progress);
    clearTimeout(timer);
  }
}

async function showRun(
  project: Project,
  name: string,
  {
    after,
    call,
    warnings,
  }: { readonly after?: number | undefined; readonly call: Call; readonly warnings: readonly string[] },
) {
  const found = await project.run(name);
  const { run, tasks } = await found.read();
  const { readTiming } = await import('#runs/inspect/timing/timing.ts');
  // A model polls a run until it ends, and pays for every answer.
  const timing = found.record.state === 'finished' ? readTiming(found, tasks) : null;
  const holds = run.state === 'running' ? await call.session.accountWarnings() : [];
  const { readGitFacts } = await import('#runs/read/git-facts.ts');
  const git = run.state === 'running' ? undefined : await readGitFacts(project.context, { run, tasks });
  return runAnswer({ after, git, run, tasks, cursor: run.settledIndex, ...(timing && { timing }) }, [
    ...warnings,
    ...holds,
  ]);
}

/** @throws SwarmError BAD_INPUT */
function decisionOf(choice: Decision['choice'] | 'grant-run', text: string | undefined): Decision {
  if (choice === 'grant' || choice === 'grant-run') {
    if (text === undefined) throw new SwarmError('BAD_INPUT', 'text: required; pass the exact command that was denied');
    return { choice: 'grant', commands: [text], scope: choice === 'grant' ? 'task' : 'run' };
  }
  if (choice === 'answer' && text !== undefined) return { choice, text };
  if (choice !== 'answer' && text === undefined) return { choice };
  throw new SwarmError(
    'BAD_INPUT',
    'text: required with the answer action, and valid only with answer, tell, interrupt and grant',
  );
}
