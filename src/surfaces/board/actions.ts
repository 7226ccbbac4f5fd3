/** Translates requests about tasks into calls of the services that the CLI uses. */

import { randomBytes } from 'node:crypto';
import * as z from 'zod';
import { checked } from '#base/errors/checked.ts';
import { ifSwarmError, SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import { replaceKeys } from '#definitions/task-file/checks.ts';
import type { InlineTask } from '#definitions/task-file/inline-tasks.ts';
import type { ProjectKeys } from '#definitions/task-file/project-keys.ts';
import type { TaskCommand } from '#domain/commands/command.ts';
import type { Decision } from '#domain/task/decision.ts';
import { GRANT_SCOPES } from '#domain/task/denial.ts';
import { withoutRevert } from '#domain/task/reverts.ts';
import { fullIdOf } from '#domain/task/task-id.ts';
import type { WorktreeSpec } from '#domain/task/worktree.ts';
import { changeTask } from '#runs/act/change-task.ts';
import { checkVersion, decideOrChangeTask } from '#runs/act/decide.ts';
import { requestChanges } from '#runs/act/request-changes.ts';
import { submitTasks } from '#runs/act/submit.ts';
import { tellTask } from '#runs/act/tell.ts';
import { loadProjectFile } from '#runs/config/project-file.ts';
import { Project, type TaskLookup } from '#runs/project/project.ts';
import type { RunContext } from '#runs/record/context.ts';
import { checkSender } from '#runs/record/own-work.ts';
import type { AddResult } from '#runs/submit/add.ts';
import { execute } from '#swarm/client/task-requests.ts';
import { lineCommentText } from '#views/line-comments.ts';
import { choicesFor } from './cards.ts';
import { notRunning, type ShownRun } from './run-view.ts';
import type { Decision as DecisionRequest } from './task-wire.ts';
import type { TaskDefaults } from './wire.ts';

const priority = z.enum(['critical', 'high', 'medium', 'low']);
const text = z.string().trim().min(1, 'must not be empty');
const version = z.int().positive().exactOptional();
const lineComment = z.strictObject({
  text,
  path: z.string().exactOptional(),
  line: z.int().positive().exactOptional(),
  quote: z.string().exactOptional(),
  lineState: z.enum(['removed', 'outdated']).exactOptional(),
});

const SCHEMAS = {
  // The task file's parser validates the other keys.
  task: z.looseObject({ title: text.exactOptional(), prompt: text.exactOptional(), run: text.exactOptional() }),
  decision: z.strictObject({
    choice: z.enum(['approve', 'grant', 'answer', 'retry', 'cancel']),
    text: text.exactOptional(),
    commands: z.array(z.string()).min(1).exactOptional(),
    scope: z.enum(GRANT_SCOPES).exactOptional(),
    version,
  }),
  comment: lineComment,
  review: z.strictObject({ comments: z.array(lineComment).min(1), interrupt: z.boolean().default(false), version }),
  message: z.strictObject({ text, interrupt: z.boolean().default(false) }),
  revision: z.strictObject({ priority }),
  swarm: z.strictObject({ paused: z.boolean() }),
} as const;

/** The user who makes a request, and their project. */
export interface Actor {
  readonly context: RunContext;
  /** The user name that is recorded in the log. */
  readonly by: string;
  /** Aborted when the board closes. */
  readonly signal: AbortSignal;
}

/** Validates a request body. @throws SwarmError BAD_INPUT */
function parseBody<Name extends keyof typeof SCHEMAS>(name: Name, body: unknown): z.output<(typeof SCHEMAS)[Name]> {
  return checked(SCHEMAS[name] as z.ZodType, body, 'invalid request', 'BAD_INPUT') as never;
}

/** @throws SwarmError STOPPED if the run is finished or cancelled. */
export function checkWritable({ board }: ShownRun): void {
  if (board.cards.isOver) throw new SwarmError('STOPPED', 'the run has ended and cannot be changed; start a new run');
}

/** Undefined if there is no task, or if the latest one works in the shared checkout. */
async function latestWorktree(run: ShownRun): Promise<WorktreeSpec | undefined> {
  // The response follows the notices of all earlier changes, so the cards then include a task that was just added.
  if (run.board.foot.ended === null) await run.live?.query({ kind: 'reservations' });
  const latest = run.board.cards.all().findLast(({ role }) => role !== 'planner');
  return latest && ((await run.detail(latest.id)).worktree ?? undefined);
}

/** The project file, if it chooses where the tasks of `run` work. Adding a task reports an invalid or unallowed one. */
async function projectPlacement({ context }: Actor, run: ShownRun): Promise<ProjectKeys | undefined> {
  const file = run.runId === null ? await loadProjectFile(context).catch(ifSwarmError) : undefined;
  return file?.keys.workspace && file.keys;
}

export async function taskDefaults(actor: Actor, run: ShownRun): Promise<TaskDefaults> {
  const [project, worktree] = [await projectPlacement(actor, run), await latestWorktree(run)];
  const { setup = null, verify = null } = project ?? worktree ?? {};
  return { workspace: project?.workspace ?? (worktree === undefined ? 'shared' : 'worktree'), setup, verify };
}

/** The name of a task for `Project.task`. In the default run, the id must not resolve to the task of another run. */
export async function taskNameOf(run: ShownRun, id: string): Promise<string> {
  if (run.runId === null) await run.detail(id);
  return fullIdOf(run, id);
}

/** Submits a task. Unless it or the project file sets `workspace`, it works where the latest task does. */
export async function addTask(actor: Actor, run: ShownRun, body: unknown): Promise<AddResult> {
  const given = parseBody('task', body) as InlineTask;
  const { runId } = run;
  // Nothing would take the task, or it would be added to the run that has started the swarm.
  if (run.board.foot.runs.some(({ id, state }) => id === runId && state === 'stopped')) throw notRunning();
  const latest = await latestWorktree(run);
  const project = await projectPlacement(actor, run);
  const task = { ...present({ id: given.title && idFor(given.title) }), ...(project ? given : placed(given, latest)) };
  const remote = (given.workspace ?? project?.workspace) === 'worktree' ? latest?.remote : undefined;
  const request = { tasks: [task], renewsBase: true, renewsChecks: true };
  return submitTasks(new Project(actor.context), { ...request, ...present({ remote, run: runId ?? undefined }) });
}

function placed(task: InlineTask, latest: WorktreeSpec | undefined): InlineTask {
  if ((task.workspace ?? task.worktree) !== undefined) return task;
  if (latest === undefined) return { ...task, workspace: 'shared' };
  const { setup, verify, ...rest } = task;
  return { ...rest, worktree: replaceKeys(withoutRevert(latest), present({ setup, verify })) };
}

/** Derives a task id, which also names the task's branch: `fix-the-login-3f9a` for "Fix the login!". */
function idFor(title: string): string {
  const words = title
    .normalize('NFKD')
    .toLowerCase()
    .match(/[a-z0-9]+/g) ?? ['task'];
  const name = words.join('-').slice(0, 40).replace(/-$/, '');
  return `${name}-${randomBytes(2).toString('hex')}`;
}

/** A decision on a task that needs review resumes a stopped run. */
export async function decide(actor: Actor, run: ShownRun, id: string, body: unknown): Promise<void> {
  const { by, context } = actor;
  const request = parseBody('decision', body);
  const { choice } = request;
  const choices = choicesFor(await run.detail(id));
  const found = await new Project(context).task(fullIdOf(run, id));
  await checkVersion(found, request);
  if (!choices.includes(choice)) {
    const others = choices.length === 0 ? 'no actions are available' : `available actions: ${choices.join(', ')}`;
    throw new SwarmError('WRONG_STATE', `cannot ${choice} ${id} in its current state; ${others}`);
  }
  await decideOrChangeTask(found, { ...decisionOf(request), ...present({ version: request.version }) }, by);
}

/** `command` has a bare id. The swarm of a stopped run is started for it. */
async function change(
  { context }: Actor,
  run: ShownRun,
  command: TaskCommand & { readonly taskId: string },
): Promise<void> {
  const lookup: TaskLookup = run.runId === null ? {} : { run: run.runId, view: 'caller' };
  await changeTask(await new Project(context).task(await taskNameOf(run, command.taskId), lookup), command);
}

function decisionOf({ choice, commands, scope = 'task', text: answer }: DecisionRequest): Decision {
  if (choice === 'grant') {
    if (commands === undefined) throw new SwarmError('BAD_INPUT', 'a grant requires the exact commands');
    return { choice, commands, scope };
  }
  if (choice !== 'answer') return { choice: choice === 'cancel' ? 'drop' : choice };
  if (answer === undefined) throw new SwarmError('BAD_INPUT', 'an answer requires text');
  return { choice, text: answer };
}

export async function comment(actor: Actor, run: ShownRun, id: string, body: unknown): Promise<void> {
  const message = lineCommentText(parseBody('comment', body));
  checkSender(actor.context.environment, actor.context.project.state, 'agents');
  await change(actor, run, { kind: 'comment', taskId: id, by: actor.by, text: message });
}

/** Returns the sentence that says when the agent receives the comments. */
export async function sendReview({ by, context }: Actor, run: ShownRun, id: string, body: unknown): Promise<string> {
  const review = parseBody('review', body);
  return requestChanges(new Project(context), await taskNameOf(run, id), { ...review, by });
}

/** Returns the sentence that says when the agent receives the message. */
export async function tell({ by, context }: Actor, run: ShownRun, id: string, body: unknown): Promise<string> {
  const message = parseBody('message', body);
  return (await tellTask(new Project(context), await taskNameOf(run, id), { ...message, by })).message;
}

export async function revise(actor: Actor, run: ShownRun, id: string, body: unknown): Promise<void> {
  await change(actor, run, { kind: 'prioritize', taskId: id, ...parseBody('revision', body) });
}

export async function pauseOrResume(actor: Actor, run: ShownRun, body: unknown): Promise<void> {
  const { paused } = parseBody('swarm', body);
  if (run.board.foot.ended !== null)
    throw new SwarmError('STOPPED', 'the run is not running, so it has no scheduling to pause or resume');
  await execute(run, paused ? { kind: 'pause', reason: `paused by ${actor.by}` } : { kind: 'resume' });
}
