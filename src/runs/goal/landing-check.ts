/** What the goal of a run means for its landing. */
import { isGoalOpen } from '../../tasks/goal/goal.ts';
import { hasEnded, type RunJson } from '../../tasks/run/run.ts';
import type { Refusal } from '../land/landing-blocker.ts';

/** Why the host must not land the result. A user can, with `command`, once the run has ended. */
export function goalRefusal(run: RunJson, command: string): Refusal | undefined {
  if (hasEnded(run.state) || !isGoalOpen(run.goal)) return undefined;
  return { kind: 'obstacle', reason: doubtAbout(run), advice: `to land it as it is: ${command}` };
}

/** For a user who has landed a result in which the goal was not shown to work. */
export function goalWarnings(run: RunJson): readonly string[] {
  const { goal, queue } = run;
  const isOutdated = goal?.status === 'met' && goal.check?.commit !== queue?.head;
  return isOutdated || isGoalOpen(goal) ? [`warning: ${doubtAbout(run)}`] : [];
}

function doubtAbout({ goal }: RunJson): string {
  if (goal?.check == null) return 'the goal was not checked';
  if (goal.criteria.some(({ status }) => status !== 'met')) return 'the goal was not met in its latest check';
  return `the goal was met in ${goal.check.commit.slice(0, 12)}, but the result has changed since`;
}
