/** Sends a user's message to the agent of a task, and says when the agent receives it. */
import { invariant, SwarmError } from '#base/errors/errors.ts';
import { MAX_NOTE_CHARS } from '#base/limits/tasks.ts';
import type { CommandOf } from '#domain/commands/command.ts';
import { parseCommand } from '#domain/commands/schema.ts';
import type { MessageDelivery } from '#domain/task/note.ts';
import { isFinished, type TaskDetail } from '#domain/task/task.ts';
import { renameTask } from '#domain/task/task-id.ts';
import { idSeenFrom } from '#swarm/client/run-view.ts';
import { recordOf } from '#swarm/client/task-requests.ts';
import type { Project, TaskLookup } from '../project/project.ts';
import { fullIdInRun } from '../read/names.ts';
import { checkSender } from '../record/own-work.ts';
import { applyToTask } from './change-task.ts';

export interface TellRequest extends Pick<TaskLookup, 'run'> {
  /** The message: 1 to 4,096 characters, not counting surrounding whitespace. */
  readonly text: string;
  /** Abort the agent's running tool or model request. Default: false. */
  readonly interrupt?: boolean | undefined;
  /** The name of the user. */
  readonly by: string;
}

export interface Told {
  /** The task, after the message was added to it. */
  readonly task: TaskDetail;
  readonly delivery: MessageDelivery;
  /** Whether the agent's running tool is aborted. True only if `delivery` is `next-request`. */
  readonly interrupts: boolean;
  /** One line that tells the user when the agent receives the message, and what is left to do. */
  readonly message: string;
}

/**
 * Sends a message to the agent of a task, and resolves once it is in the log. `name` is resolved in the caller's view.
 *
 * @throws SwarmError BAD_INPUT for empty or overlong text; UNKNOWN_TASK; WRONG_STATE for a command, a finished task or
 *   one whose merge is decided; LIMIT_EXCEEDED if too many messages are undelivered; OWN_WORK if the caller is a task.
 */
export async function tellTask(project: Project, name: string, request: TellRequest): Promise<Told> {
  const { by, interrupt = false, run } = request;
  const { context } = project;
  const text = checkedText(request.text);
  checkSender(context.environment, context.project.state, 'all-tasks');
  const found = await project.task(name, { run, view: 'caller' });
  const { shown: before } = found;
  checkListening(before);
  const { result, stopped } = await applyToTask(found, async (client) => {
    const command = { kind: 'comment', taskId: before.id, by, text, ...(interrupt && { interrupt }) };
    const { delivery } = await client.execute(parseCommand(command) as CommandOf<'comment'>);
    invariant(delivery !== undefined, 'the log says when a message is delivered');
    return { delivery, task: { ...(await recordOf(client, before.id)), ...namesOf(before) } };
  });
  const { task } = result;
  const isStopped = stopped !== undefined && !stopped.resumed && result.delivery !== 'on-resume';
  const delivery = isStopped ? 'on-resume' : result.delivery;
  const interrupts = interrupt && delivery === 'next-request';
  const parts = [
    isStopped ? stoppedText(task, stopped.runId) : deliveryText(task, delivery, interrupts),
    ...(interrupt && !interrupts ? [notInterruptedText(task, delivery)] : []),
  ];
  return { task, delivery, interrupts, message: parts.join('; ') };
}

/** Sends a message with `tellTask`, for a caller that sees only one run. The task is returned with bare ids. */
export async function tellTaskOfRun(
  project: Project,
  { name, runId }: { readonly name: string; readonly runId: string },
  request: TellRequest,
): Promise<Told> {
  const told = await tellTask(project, fullIdInRun(runId, name), request);
  return { ...told, task: renameTask(told.task, idSeenFrom(runId)) };
}

/** The ids in a task's record. They replace the bare ids that a client returns when it is scoped to a run. */
function namesOf({ dependsOn, id }: TaskDetail): Pick<TaskDetail, 'dependsOn' | 'id'> {
  return { dependsOn, id };
}

function checkedText(given: string): string {
  const text = given.trim();
  if (text === '') throw new SwarmError('BAD_INPUT', 'the message is empty; give the text to send to the agent');
  if (text.length <= MAX_NOTE_CHARS) return text;
  throw new SwarmError(
    'BAD_INPUT',
    `the message has ${text.length} characters, but the limit is ${MAX_NOTE_CHARS}; shorten it, or name a file that the agent can read`,
  );
}

function checkListening({ id, isPrompt, state }: TaskDetail): void {
  if (isPrompt === false) {
    const message = `${id} is a shell command and has no agent; to stop it, run: raft-manager task cancel ${id}`;
    throw new SwarmError('WRONG_STATE', message);
  }
  if (!isFinished(state)) return;
  const message = `${id} is ${state}, so no agent would receive the message; to continue its conversation, run: raft-manager task follow-up ${id} TEXT`;
  throw new SwarmError('WRONG_STATE', message);
}

function stoppedText({ id }: TaskDetail, runId: string): string {
  return `the agent of ${id} receives the message when its run continues: raft-manager runs resume ${runId}`;
}

function deliveryText({ agent, id, worktree }: TaskDetail, delivery: MessageDelivery, interrupts: boolean): string {
  const receives = `the agent of ${id} receives the message`;
  switch (delivery) {
    case 'next-request':
      return interrupts
        ? `the agent of ${id} is interrupted, and continues with the message`
        : `${receives} with its next model request`;
    case 'after-turn':
      return `${receives} after its current turn, before the task is completed`;
    case 'at-start':
      return `${receives} when it starts`;
    case 'after-review':
      return `${receives} after the current review, before its work is merged`;
    case 'recalled':
      return `the work of ${id} was taken out of the merge queue, and returns to its agent with the message`;
    case 'on-resume':
      return `${receives} when the task continues; it is waiting for you: raft-manager review`;
    case 'claimant':
      return `${id} is claimed by ${agent ?? 'another agent'}, which receives the message ${worktree === null ? 'only if it reads the task again' : 'when it completes the task, before its work is merged'}`;
  }
}

function notInterruptedText({ id }: TaskDetail, delivery: MessageDelivery): string {
  if (delivery !== 'after-turn' && delivery !== 'claimant') return 'no agent is working, so nothing was interrupted';
  return `this agent cannot be interrupted; to stop it now, run: raft-manager task cancel ${id}`;
}
