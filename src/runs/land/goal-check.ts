/** What the goal of a run means for its landing. */
import { isGoalOpen } from '#consensus/tasks/goal/goal.ts';
import { hasEnded, type RunJson } from '#consensus/tasks/run/run.ts';
import { Catalog } from '../read/catalog.ts';
import type { ReadContext } from '../record/context.ts';
import { continuedRuns } from '../result/result-work.ts';
import type { Refusal } from './landing-blocker.ts';

/** Why the host must not land the result. A user can, with `command`, once the run has ended. */
export function goalRefusal(run: RunJson, command: string): Refusal | undefined {
  if (hasEnded(run.state) || !isGoalOpen(run.goal)) return undefined;
  return { kind: 'obstacle', reason: doubtAbout(run), advice: `to land it as it is: ${command}` };
}

/**
 * Why a run that has ended must not land `commit` unasked. No tester is left, so a goal that was met counts only for the
 * commit that was checked, and for one that a user has already landed in another clone.
 */
export function uncheckedRefusal(
  { goal, queue, result }: RunJson,
  commit: string,
  command: string,
): Refusal | undefined {
  const checked = goal?.status === 'met' ? goal.check?.commit : undefined;
  if (checked === undefined || commit === checked || (result?.into != null && commit === queue?.head)) return undefined;
  const reason = `the goal was met in ${checked.slice(0, 12)}, but the target or the result has changed since`;
  return { kind: 'obstacle', reason, advice: `to land it without checking the goal again: ${command}` };
}

/** The warnings for a user who has landed a result in which the goal was not shown to work. */
export async function goalWarnings(context: ReadContext, run: RunJson): Promise<readonly string[]> {
  const { goal, queue } = run;
  // A follow-up or revert has no goal of its own.
  const continued = goal === undefined ? await continuedRuns(context, run) : [];
  for (const { run: earlier } of continued.length === 0 ? [] : await new Catalog(context).runs()) {
    if (continued.includes(earlier.id) && isGoalOpen(earlier.goal))
      return [`warning: this includes run ${earlier.id}, where ${doubtAbout(earlier)}`];
  }
  const isOutdated = goal?.status === 'met' && goal.check?.commit !== queue?.head;
  return isOutdated || isGoalOpen(goal) ? [`warning: ${doubtAbout(run)}`] : [];
}

function doubtAbout({ goal }: RunJson): string {
  if (goal?.check == null) return 'the goal was not checked';
  if (goal.criteria.some(({ status }) => status !== 'met')) return 'the goal was not met in its latest check';
  return `the goal was met in ${goal.check.commit.slice(0, 12)}, but the result has changed since`;
}
