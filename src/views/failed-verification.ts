/** A task that is parked because `verify` fails: the failing output, and what to suggest. */
import type { Choice } from '#consensus/tasks/task/decision.ts';
import type { TaskJson } from '#consensus/tasks/task/task.ts';

/** The lines of a transcript that precede each run of `verify` for the earlier tests. */
export const ANNOUNCEMENTS = {
  earlier: 'existing tests were changed; running their earlier versions against the new source\n',
  own: "running the task's own tests for comparison\n",
  base: 'running the tests without the task for comparison\n',
} as const;

export const APPROVAL_EFFECT = 'only verifies again; a failure goes back to the agent';

export function hasFailedVerification({ code, state }: Pick<TaskJson, 'code'> & { readonly state: string }): boolean {
  return state === 'parked' && code === 'VERIFY_FAILED';
}

/** The order for display. An approval cannot merge work that fails `verify`, so an answer comes first. */
export function inSuggestedOrder(
  task: Pick<TaskJson, 'code' | 'state'>,
  choices: readonly Choice[],
): readonly Choice[] {
  if (!hasFailedVerification(task) || !choices.includes('answer')) return choices;
  return ['answer', ...choices.filter((choice) => choice !== 'answer')];
}

/** The output of the last run of `verify` on the task's own work. `checks`: the `check` entries of a transcript. */
export function lastVerifyOutput(checks: readonly string[], verify: string): string | undefined {
  const outputs = checks.flatMap((text) => {
    const parts = text.split(`verify: ${verify}\n`);
    return parts.slice(1).filter((_, previous) => parts[previous]?.includes(ANNOUNCEMENTS.base) !== true);
  });
  return outputs.at(-1)?.split(ANNOUNCEMENTS.base, 1)[0];
}
