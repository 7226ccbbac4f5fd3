/** Warns a user who lands work whose goal is in doubt. */
import { goalStanding } from '#domain/goal/standing.ts';
import type { RunJson } from '#domain/run/run.ts';
import { goalDoubt } from '#views/landing-text.ts';
import { Catalog } from '../read/catalog.ts';
import type { ReadContext } from '../record/context.ts';
import { continuedRuns } from '../result/result-work.ts';

/** The warnings for a user who has landed a result in which the goal was not shown to work. */
export async function goalWarnings(context: ReadContext, run: RunJson): Promise<readonly string[]> {
  const { goal, queue } = run;
  // A revert or the follow-up of a task has no goal of its own, and that of an item has only a part.
  const continued = goal === undefined || goal.items !== undefined ? await continuedRuns(context, run) : [];
  for (const { run: earlier } of continued.length === 0 ? [] : await new Catalog(context).runs()) {
    if (continued.includes(earlier.id) && !goalStanding(earlier.goal).mayLand)
      return [`warning: this includes run ${earlier.id}, where ${goalDoubt(earlier.goal)}`];
  }
  const { checkedCommit = queue?.head, mayLand } = goalStanding(goal);
  return mayLand && checkedCommit === queue?.head ? [] : [`warning: ${goalDoubt(goal)}`];
}
