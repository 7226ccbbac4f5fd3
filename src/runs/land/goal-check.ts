/** Warns a user who lands work whose goal is in doubt. */
import { isGoalOpen } from '#consensus/tasks/goal/goal.ts';
import type { RunJson } from '#consensus/tasks/run/run.ts';
import { goalDoubt } from '#views/landing-text.ts';
import { Catalog } from '../read/catalog.ts';
import type { ReadContext } from '../record/context.ts';
import { continuedRuns } from '../result/result-work.ts';

/** The warnings for a user who has landed a result in which the goal was not shown to work. */
export async function goalWarnings(context: ReadContext, run: RunJson): Promise<readonly string[]> {
  const { goal, queue } = run;
  // A follow-up or revert has no goal of its own.
  const continued = goal === undefined ? await continuedRuns(context, run) : [];
  for (const { run: earlier } of continued.length === 0 ? [] : await new Catalog(context).runs()) {
    if (continued.includes(earlier.id) && isGoalOpen(earlier.goal))
      return [`warning: this includes run ${earlier.id}, where ${goalDoubt(earlier.goal)}`];
  }
  const isOutdated = goal?.status === 'met' && goal.check?.commit !== queue?.head;
  return isOutdated || isGoalOpen(goal) ? [`warning: ${goalDoubt(goal)}`] : [];
}
