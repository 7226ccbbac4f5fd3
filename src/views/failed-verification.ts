/** A task that is parked because `verify` fails: what to suggest. */
import type { Choice } from '#domain/task/decision.ts';
import type { TaskJson } from '#domain/task/task.ts';

const APPROVAL_EFFECT = 'only verifies again; a failure goes back to the agent';

export function hasFailedVerification({ code, state }: Pick<TaskJson, 'code'> & { readonly state: string }): boolean {
  return state === 'parked' && code === 'VERIFY_FAILED';
}

/** Whether the output of `verify` explains why the task is parked: its own work fails, or the base does. */
export function hasFailureOutput(task: Parameters<typeof hasFailedVerification>[0]): boolean {
  return hasFailedVerification(task) || (task.state === 'parked' && task.code === 'BASE_FAILING');
}

/** What the user should know about the choices for such a task. */
export function choiceNotes(task: Pick<TaskJson, 'code' | 'state'>): Partial<Record<Choice, string>> {
  if (hasFailedVerification(task)) return { approve: APPROVAL_EFFECT };
  return hasFailureOutput(task) ? { retry: 'after you have fixed the base', answer: 'to have the agent fix it' } : {};
}

/** The order for display. An approval cannot merge work that fails `verify`, so an answer or a retry comes first. */
export function inSuggestedOrder(
  task: Pick<TaskJson, 'code' | 'state'>,
  choices: readonly Choice[],
): readonly Choice[] {
  const first = hasFailedVerification(task) ? 'answer' : 'retry';
  if (!hasFailureOutput(task) || !choices.includes(first)) return choices;
  return [first, ...choices.filter((choice) => choice !== first)];
}
