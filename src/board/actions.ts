import { randomBytes, randomUUID } from 'node:crypto';
import * as z from 'zod';
import { checked } from '../protocol/checked.ts';
import { SwarmError } from '../protocol/errors.ts';
import { present } from '../protocol/present.ts';
import { buildTask, execute } from '../swarm/client/task-requests.ts';
import type { Swarm } from '../swarm/port.ts';
import type { TaskSpec } from '../tasks/command.ts';
import { commandFor } from '../tasks/decision.ts';
import type { TaskDetail } from '../tasks/task.ts';
import { choicesFor } from './cards.ts';

/** Translates requests from the page into the commands that the CLI uses. The state machine accepts or rejects them. */

const priority = z.enum(['critical', 'high', 'medium', 'low']);
const text = z.string().trim().min(1, 'must not be empty');

const SCHEMAS = {
  task: z.strictObject({
    title: text,
    prompt: text.exactOptional(),
    run: text.exactOptional(),
    priority: priority.exactOptional(),
    dependsOn: z.array(z.string()).exactOptional(),
  }),
  decision: z.strictObject({
    choice: z.enum(['approve', 'answer', 'retry', 'cancel']),
    text: text.exactOptional(),
  }),
  comment: z.strictObject({
    text,
    path: z.string().exactOptional(),
    line: z.int().positive().exactOptional(),
    quote: z.string().exactOptional(),
  }),
  revision: z.strictObject({ priority }),
  swarm: z.strictObject({ paused: z.boolean() }),
} as const;

/** The user who makes a request, and the swarm that executes it. */
export interface Actor {
  readonly swarm: Pick<Swarm, 'execute' | 'query'>;
  /** The user name that is recorded in the log. */
  readonly by: string;
}

/** Validates a request body. @throws SwarmError BAD_INPUT */
function parseBody<Name extends keyof typeof SCHEMAS>(name: Name, body: unknown): z.output<(typeof SCHEMAS)[Name]> {
  return checked(SCHEMAS[name] as z.ZodType, body, 'invalid request', 'BAD_INPUT') as never;
}

/** @throws SwarmError UNKNOWN_TASK */
export async function detailOf({ swarm }: Pick<Actor, 'swarm'>, id: string): Promise<TaskDetail> {
  const task = await swarm.query({ kind: 'task', id });
  if (task === null) throw new SwarmError('UNKNOWN_TASK', `task ${id} does not exist`);
  return task;
}

/** Submits a task and returns its id. It inherits the worktree settings of the task `latest`, if there is one. */
export async function addTask(actor: Actor, body: unknown, latest: string | undefined): Promise<string> {
  const { title, ...work } = parseBody('task', body);
  const template = latest === undefined ? null : await actor.swarm.query({ kind: 'task', id: latest });
  const spec = buildTask({
    id: idFor(title),
    title,
    ...work,
    ...present({ worktree: template?.worktree ?? undefined }),
  });
  // `execute` fills in the defaults that the task lacks.
  await execute(actor.swarm, { kind: 'submit', key: randomUUID(), tasks: [spec as Partial<TaskSpec> as TaskSpec] });
  return spec.id;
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

export async function decide(actor: Actor, id: string, body: unknown): Promise<void> {
  const { choice, text: answer } = parseBody('decision', body);
  const choices = choicesFor(await detailOf(actor, id));
  if (!choices.includes(choice)) {
    const others = choices.length === 0 ? 'no actions are available' : `available actions: ${choices.join(', ')}`;
    throw new SwarmError('WRONG_STATE', `cannot ${choice} ${id} in its current state; ${others}`);
  }
  if (choice === 'answer') {
    if (answer === undefined) throw new SwarmError('BAD_INPUT', 'an answer requires text');
    await execute(actor.swarm, commandFor(id, { choice, text: answer }, actor.by));
  } else await execute(actor.swarm, commandFor(id, { choice: choice === 'cancel' ? 'drop' : choice }, actor.by));
}

const MAX_QUOTE_CHARS = 300;

export async function comment(actor: Actor, id: string, body: unknown): Promise<void> {
  const { line, path, quote, text: message } = parseBody('comment', body);
  const location = path === undefined ? '' : `${path}${line === undefined ? '' : `:${line}`}`;
  const subject = quote === undefined ? location : `${location}\n> ${quote.trim().slice(0, MAX_QUOTE_CHARS)}`;
  const fullText = location === '' ? message : `About ${subject}\n${message}`;
  await execute(actor.swarm, { kind: 'comment', taskId: id, by: actor.by, text: fullText });
}

export async function revise(actor: Actor, id: string, body: unknown): Promise<void> {
  await execute(actor.swarm, { kind: 'prioritize', taskId: id, ...parseBody('revision', body) });
}

export async function pauseOrResume(actor: Actor, body: unknown): Promise<void> {
  const { paused } = parseBody('swarm', body);
  await execute(actor.swarm, paused ? { kind: 'pause', reason: `paused by ${actor.by}` } : { kind: 'resume' });
}
