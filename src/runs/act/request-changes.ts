/** Sends a user's review of a diff to the agent of the task, and resumes the task if it waits. */

import { SwarmError } from '#base/errors/errors.ts';
import { MAX_NOTE_CHARS, MAX_UNDELIVERED_CHARS } from '#base/limits/tasks.ts';
import { present } from '#base/values/present.ts';
import type { TaskVersion } from '#domain/commands/command.ts';
import { choicesOf, isHeldBack, waitsForPerson } from '#domain/task/decision.ts';
import type { TaskDetail } from '#domain/task/task.ts';
import { execute } from '#swarm/client/task-requests.ts';
import { type LineComment, lineCommentText } from '#views/line-comments.ts';
import type { Project } from '../project/project.ts';
import { checkSender } from '../record/own-work.ts';
import { applyToTask } from './change-task.ts';
import { checkVersion, decideOrChangeTask } from './decide.ts';
import { type TellRequest, tellTask } from './tell.ts';

export interface ChangeRequest extends Pick<TellRequest, 'by' | 'interrupt'>, TaskVersion {
  /** The comments of the review; at least one. */
  readonly comments: readonly LineComment[];
}

/**
 * Returns the sentence that says when the agent receives the comments. A review may need several messages, and only the
 * last one resumes the task. Repeating a request that failed before that does not repeat the messages that still wait.
 *
 * @throws SwarmError BAD_INPUT if the comments are too long; the errors of `tellTask` and `decideOrChangeTask`.
 */
export async function requestChanges(project: Project, name: string, request: ChangeRequest): Promise<string> {
  const { by, comments, interrupt, version } = request;
  checkSender(project.context.environment, project.context.project.state, 'all-tasks');
  const found = await project.task(name);
  await checkVersion(found, request);
  const waiting = (found.task.messages ?? []).flatMap((one) => (one.deliveredAt === null ? [one.text] : []));
  const messages = reviewMessages(comments, found.task);
  const text = messages.at(-1) ?? '';
  const earlier = messages.slice(0, -1).filter((message) => !waiting.includes(message));
  checkTotal([...waiting, ...earlier, text]);
  if (earlier.length > 0) {
    await applyToTask(found, async (client) => {
      for (const message of earlier) await execute(client, { kind: 'comment', taskId: found.id, by, text: message });
    });
  }
  const current = earlier.length > 0 ? await project.task(name) : found;
  if (!takesAnswer(current.task)) return (await tellTask(project, name, { by, interrupt, text })).message;
  await decideOrChangeTask(current, { choice: 'answer', text, ...present({ version }) }, by);
  return `${current.task.id} is queued again, and its agent receives the comments when it starts`;
}

function takesAnswer(task: TaskDetail): boolean {
  return (waitsForPerson(task, 'run') || task.state === 'cancelled') && choicesOf(task).includes('answer');
}

/**
 * Packs comments into as few messages as possible, in order. The lines of a task with held-back content are not quoted,
 * because a secret must not enter the log.
 *
 * @throws SwarmError BAD_INPUT if one comment exceeds a message.
 */
export function reviewMessages(
  comments: readonly LineComment[],
  task: Pick<TaskDetail, 'evidence' | 'reason' | 'state'>,
): readonly string[] {
  const messages: string[] = [];
  for (const comment of comments) {
    const { quote: _quote, ...unquoted } = comment;
    const text = lineCommentText(isHeldBack(task) ? unquoted : comment);
    if (text.length > MAX_NOTE_CHARS) throw tooLong(comment, text.length);
    const joined = `${messages.at(-1)}\n\n${text}`;
    if (messages.length > 0 && joined.length <= MAX_NOTE_CHARS) messages[messages.length - 1] = joined;
    else messages.push(text);
  }
  return messages;
}

function tooLong({ line, path }: LineComment, length: number): SwarmError {
  const subject = path === undefined ? 'the message' : `the comment on ${path}${line === undefined ? '' : `:${line}`}`;
  return new SwarmError(
    'BAD_INPUT',
    `${subject} has ${length} characters, but the limit is ${MAX_NOTE_CHARS}; shorten it`,
  );
}

function checkTotal(messages: readonly string[]): void {
  const { length } = messages.join('');
  if (length <= MAX_UNDELIVERED_CHARS) return;
  throw new SwarmError(
    'BAD_INPUT',
    `the comments and the task's undelivered messages have ${length} characters, but the limit is ${MAX_UNDELIVERED_CHARS}; shorten or delete some comments`,
  );
}
