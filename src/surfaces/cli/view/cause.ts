/** Why a task needs a decision, said once and in full. */
import { plain, plainLines } from '#base/shell/plain-text.ts';
import { oneLine } from '#base/values/text.ts';
import type { TaskJson } from '#consensus/tasks/task/task.ts';
import { readDenial, wordsOf } from '#work/attempt/endings/stops.ts';

/** The reason of a question or a blocked agent is only the start of the agent's words, on one line. */
export function causeLines(task: TaskJson): readonly string[] {
  const { code, reason, result } = task;
  if (code === 'PERMISSION_DENIED') return plainLines(plain(denialText(task)));
  const isStop = (code === 'QUESTION' || code === 'BLOCKED') && result !== undefined && result.summary.trim() !== '';
  return plainLines(isStop ? `${result.status}: ${result.summary.trim()}` : plain(reason));
}

/** The cause of a denial, without the parts of its reason that the evidence has in full. */
function denialText(task: TaskJson): string {
  // An ending shows no evidence for a result that is not notable.
  const words = task.role !== undefined || (task.result?.status ?? 'done') === 'done' ? `; ${wordsOf(task)}` : '';
  const parts = readDenial(task);
  if (parts.kind === 'ungrantable') return `command denied: ${parts.cause}${words}`;
  return parts.kind === 'shortened' ? `${parts.denial}${words}; ${parts.remedy}` : task.reason;
}

/** Whether `causeLines` has all of `text`. */
export function isInCause(task: TaskJson, text: string): boolean {
  return oneLine(causeLines(task).join(' ')).includes(oneLine(plain(text)));
}
