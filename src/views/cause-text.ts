/** Renders why a task needs a decision: as the one line of its reason, and in full. */
import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { plain, plainLines } from '#base/shell/plain-text.ts';
import { oneLine, shortened } from '#base/values/text.ts';
import type { FailureCause } from '#domain/task/cause.ts';
import type { TaskJson } from '#domain/task/task.ts';

type Explanation = Pick<FailureCause, 'problem' | 'remedy'>;

/** The problem, the agent's `words` if they are given, and the remedy. */
export function causeText({ problem, remedy }: Explanation, words?: string): string {
  return [problem, words, remedy].filter((part) => part !== undefined).join('; ');
}

/** A `causeText` that fits into the reason of a task. The agent's words are shortened first. */
export function denialReason(cause: Explanation, words: string): string {
  const room = Math.max(1, MAX_LINE_CHARS - causeText(cause, '').length);
  return shortened(causeText(cause, shortened(words, room)), MAX_LINE_CHARS);
}

/** What the agent has reported, as one line. */
export function wordsOf({ result }: Pick<TaskJson, 'result'>): string {
  const { status, summary = '' } = result ?? {};
  const said = plain(summary).replaceAll(/ {2,}/g, ' ').trim();
  const label = status === 'blocked' || status === 'question' ? status : 'the agent made no changes';
  return said === '' ? label : `${label}: ${said}`;
}

/** Why a task waits, as printable lines. Unlike its reason, they do not cut the agent's words. */
export function causeLines(task: TaskJson): readonly string[] {
  const { code, reason, result } = task;
  if (code === 'PERMISSION_DENIED') return plainLines(plain(denialText(task)));
  const isStop = (code === 'QUESTION' || code === 'BLOCKED') && result !== undefined && result.summary.trim() !== '';
  return plainLines(isStop ? `${result.status}: ${result.summary.trim()}` : plain(reason));
}

/** The cause of a denial, without the long parts that the task's evidence shows in full. */
function denialText(task: TaskJson): string {
  const { cause } = task;
  if (cause == null) return task.reason;
  // Quote the agent for a role or a `done` result, because the evidence at the end of a run omits its words then.
  const words = task.role !== undefined || (task.result?.status ?? 'done') === 'done' ? wordsOf(task) : undefined;
  if (cause.kind === 'ungrantable') return `command denied: ${causeText(cause, words)}`;
  const whole = causeText(cause, wordsOf(task));
  return whole.length <= MAX_LINE_CHARS ? whole : causeText(cause, words);
}

/** Whether `causeLines` has all of `text`. */
export function isInCause(task: TaskJson, text: string): boolean {
  return oneLine(causeLines(task).join(' ')).includes(oneLine(plain(text)));
}
