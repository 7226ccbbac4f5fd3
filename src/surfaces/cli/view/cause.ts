/** Why a task needs a decision, said once and in full. */
import { plain, plainLines } from '#base/shell/plain-text.ts';
import { oneLine } from '#base/values/text.ts';
import type { TaskJson } from '#consensus/tasks/task/task.ts';

/** The reason of a question or a blocked agent is only the start of the agent's words, on one line. */
export function causeLines({ code, reason, result }: TaskJson): readonly string[] {
  const isStop = (code === 'QUESTION' || code === 'BLOCKED') && result !== undefined && result.summary.trim() !== '';
  return plainLines(isStop ? `${result.status}: ${result.summary.trim()}` : plain(reason));
}

/** Whether `causeLines` has all of `text`. */
export function isInCause(task: TaskJson, text: string): boolean {
  return oneLine(causeLines(task).join(' ')).includes(oneLine(plain(text)));
}
