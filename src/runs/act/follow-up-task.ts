/** Builds the task that follows up a finished one. */
import { SwarmError } from '#base/errors/errors.ts';
import { MAX_WORK_CHARS } from '#base/limits/tasks.ts';
import { plain } from '#base/shell/plain-text.ts';
import { clip, withoutMiddle } from '#base/values/text.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { withoutRevert } from '#domain/task/reverts.ts';
import { isFinished, isPrompt, type TaskJson } from '#domain/task/task.ts';
import { bareId } from '#domain/task/task-id.ts';

/**
 * How much a follow-up quotes of the earlier prompt, and of the earlier result. The limit also bounds the prompt in a
 * chain of follow-ups.
 */
export const MAX_QUOTED_CHARS = 16 * 1024;
const MAX_TEXT_CHARS = MAX_WORK_CHARS - 3 * MAX_QUOTED_CHARS;
const MAX_TITLE_CHARS = 72;
/** The longest part of an id before `-follow-up`. It leaves room for the suffix in an id of 64 characters. */
const MAX_STEM_CHARS = 48;

export interface FinishedTask {
  readonly task: TaskJson;
  readonly spec: TaskSpec;
  /** The name under which the task's conversation is stored. */
  readonly history: string;
}

/**
 * Builds the spec of a follow-up. It has the settings of the finished task, but no dependencies, gate or source. Its
 * prompt quotes the earlier prompt and result, because only some workers can continue the conversation.
 *
 * @throws SwarmError BAD_INPUT for empty or overlong text; WRONG_STATE if the task is not a finished prompt task.
 */
export function followUpSpec(
  { history, spec, task }: FinishedTask,
  { id, text }: { readonly id: string; readonly text: string },
): TaskSpec {
  checkFinished(task, spec);
  const request = checkedFollowUp(text);
  const { gate: _gate, source: _source, ...settings } = spec;
  const quoted = (earlier: string): string => withoutMiddle(earlier.trim(), MAX_QUOTED_CHARS);
  const prompt = [
    request,
    `---\nThis follows up task ${bareId(task.id)}, which ${outcomeOf(task, spec)}.`,
    `Its prompt was:\n${quoted(spec.prompt ?? '')}`,
    ...(task.output.trim() === '' ? [] : [`Its result was:\n${quoted(task.output)}`]),
  ].join('\n\n');
  const title = clip(plain(request.split('\n', 1)[0] ?? ''), MAX_TITLE_CHARS).trim() || id;
  const worktree = spec.worktree && { worktree: withoutRevert(spec.worktree) };
  return { ...settings, ...worktree, id, title, prompt, dependsOn: [], continues: history };
}

/** The text of a follow-up without surrounding whitespace. @throws SwarmError BAD_INPUT if it is empty or too long. */
export function checkedFollowUp(text: string): string {
  const request = text.trim();
  if (request !== '' && request.length <= MAX_TEXT_CHARS) return request;
  const message = `expected the text of the follow-up, with 1 to ${MAX_TEXT_CHARS} characters; got ${request.length}`;
  throw new SwarmError('BAD_INPUT', message);
}

/**
 * Chooses the id of a follow-up: the first of `api-follow-up`, `api-follow-up-2`, … that is neither `taken` nor the id
 * of the task itself.
 */
export function followUpId(taskId: string, taken: readonly string[]): string {
  const own = bareId(taskId);
  const stem = `${own.replace(/-follow-up(-\d+)?$/, '').slice(0, MAX_STEM_CHARS)}-follow-up`;
  let id = stem;
  for (let number = 2; id === own || taken.includes(id); number++) id = `${stem}-${number}`;
  return id;
}

function checkFinished({ id, state }: TaskJson, spec: TaskSpec): void {
  if (!isPrompt(spec) || spec.role !== undefined) {
    const cause = spec.role === undefined ? 'is a shell command and has no conversation' : 'cannot change files';
    const message = `${id} ${cause}; add a task with "raft-manager task add"`;
    throw new SwarmError('WRONG_STATE', message);
  }
  if (isFinished(state)) return;
  const command = state === 'parked' ? 'task answer' : 'task comment';
  const message = `${id} is ${state}, not finished; to send its agent a message, run: raft-manager ${command} ${id} TEXT`;
  throw new SwarmError('WRONG_STATE', message);
}

function outcomeOf({ reason, state }: TaskJson, { worktree }: TaskSpec): string {
  if (state === 'completed') return 'is completed';
  const outcome = `${state === 'failed' ? 'failed' : 'was cancelled'}${reason === '' ? '' : ` (${reason})`}`;
  return worktree === undefined ? outcome : `${outcome}; its changes were not merged and are not in your worktree`;
}
