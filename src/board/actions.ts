import { randomBytes, randomUUID } from 'node:crypto';
import * as z from 'zod';
import { checked } from '../protocol/checked.ts';
import { SwarmError } from '../protocol/errors.ts';
import { present } from '../protocol/present.ts';
import { buildTask } from '../swarm/client/task-requests.ts';
import type { Swarm } from '../swarm/port.ts';
import { commandFor } from '../tasks/decision.ts';
import { parseCommand } from '../tasks/schema.ts';
import type { TaskDetail } from '../tasks/task.ts';
import { choicesFor } from './cards.ts';

/** What people ask for on the page becomes the commands of the command line, which the log accepts or refuses. */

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

/** Who asks, and whom. */
export interface Asker {
  readonly swarm: Pick<Swarm, 'execute' | 'query'>;
  /** Name of the person, for the log. */
  readonly by: string;
}

/** A body that a page has sent. @throws SwarmError BAD_INPUT */
function read<Name extends keyof typeof SCHEMAS>(name: Name, body: unknown): z.output<(typeof SCHEMAS)[Name]> {
  return checked(SCHEMAS[name] as z.ZodType, body, 'invalid request', 'BAD_INPUT') as never;
}

function execute({ swarm }: Asker, command: unknown): Promise<unknown> {
  return swarm.execute(parseCommand(command));
}

/** @throws SwarmError UNKNOWN_TASK */
export async function detailOf({ swarm }: Pick<Asker, 'swarm'>, id: string): Promise<TaskDetail> {
  const task = await swarm.query({ kind: 'task', id });
  if (task === null) throw new SwarmError('UNKNOWN_TASK', `task ${id} does not exist`);
  return task;
}

/** Adds a task, which works where the latest one does. Returns its id. `latest`: undefined if there is none. */
export async function addTask(asker: Asker, body: unknown, latest: string | undefined): Promise<string> {
  const { title, ...work } = read('task', body);
  const model = latest === undefined ? null : await asker.swarm.query({ kind: 'task', id: latest });
  const spec = buildTask({ id: idFor(title), title, ...work, ...present({ worktree: model?.worktree ?? undefined }) });
  await execute(asker, { kind: 'submit', key: randomUUID(), tasks: [spec] });
  return spec.id;
}

/** `fix-the-login-3f9a` for "Fix the login!". It also names the branch of the task. */
function idFor(title: string): string {
  const words = title
    .normalize('NFKD')
    .toLowerCase()
    .match(/[a-z0-9]+/g) ?? ['task'];
  const name = words.join('-').slice(0, 40).replace(/-$/, '');
  return `${name}-${randomBytes(2).toString('hex')}`;
}

export async function decide(asker: Asker, id: string, body: unknown): Promise<void> {
  const { choice, text: answer } = read('decision', body);
  const choices = choicesFor(await detailOf(asker, id));
  if (!choices.includes(choice)) {
    const others = choices.length === 0 ? 'no actions are available' : `available actions: ${choices.join(', ')}`;
    throw new SwarmError('WRONG_STATE', `cannot ${choice} ${id} in its current state; ${others}`);
  }
  if (choice === 'answer') {
    if (answer === undefined) throw new SwarmError('BAD_INPUT', 'an answer requires text');
    await execute(asker, commandFor(id, { choice, text: answer }, asker.by));
  } else await execute(asker, commandFor(id, { choice: choice === 'cancel' ? 'drop' : choice }, asker.by));
}

const MAX_QUOTE_CHARS = 300;

export async function comment(asker: Asker, id: string, body: unknown): Promise<void> {
  const { line, path, quote, text: said } = read('comment', body);
  const place = path === undefined ? '' : `${path}${line === undefined ? '' : `:${line}`}`;
  const about = quote === undefined ? place : `${place}\n> ${quote.trim().slice(0, MAX_QUOTE_CHARS)}`;
  const whole = place === '' ? said : `About ${about}\n${said}`;
  await execute(asker, { kind: 'comment', taskId: id, by: asker.by, text: whole });
}

export async function revise(asker: Asker, id: string, body: unknown): Promise<void> {
  await execute(asker, { kind: 'prioritize', taskId: id, ...read('revision', body) });
}

export async function pauseOrResume(asker: Asker, body: unknown): Promise<void> {
  const { paused } = read('swarm', body);
  await execute(asker, paused ? { kind: 'pause', reason: `paused by ${asker.by}` } : { kind: 'resume' });
}
