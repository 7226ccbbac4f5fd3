/** Adds to the record of a run without a host what the user has since removed from its branch with git. */

import { existsSync } from 'node:fs';
import { ifSwarmError, orElse } from '#base/errors/errors.ts';
import { otherMachine } from '#base/shell/machine-name.ts';
import { listKeptCommits } from '#consensus/tasks/goal/item-delivery.ts';
import { withFates } from '#consensus/tasks/goal/later-outcomes.ts';
import type { RunJson } from '#consensus/tasks/run/run.ts';
import { markReverted } from '#consensus/tasks/task/reverts.ts';
import { commitOf } from '#work/git/place.ts';
import { findGoneWork } from '#work/worktree/result/gone-work.ts';
import type { ReadContext } from '../record/context.ts';
import { worktreesOf } from '../record/settings.ts';
import type { CatalogEntry } from './catalog.ts';

/** Whether a run has landed in the clone of another machine. */
export function hasLandedElsewhere({ landedPart, result }: RunJson): boolean {
  return otherMachine(result?.machine ?? landedPart?.machine) !== undefined;
}

/** The run, in which a landed item is `reverted` if its change is gone from the local branch. @throws SwarmError if git or the log fails. */
export async function withGoneItems({ log, run }: CatalogEntry, { project }: ReadContext): Promise<RunJson> {
  const { goal, landedPart, result } = run;
  const into = result?.into ?? landedPart?.into;
  const place = orElse(() => worktreesOf(project, run), ifSwarmError);
  if (goal?.items === undefined || into === undefined || hasLandedElsewhere(run)) return run;
  const tip = place && existsSync(place.repository) && (await commitOf(place, `refs/heads/${into}`));
  if (!place || !tip) return run;
  const tasks = markReverted(await log.tasks(run.id));
  const landed = goal.items.filter(
    (item) => item.state === 'done' && item.run === undefined && (result?.into != null || item.delivery === 'landed'),
  );
  const work = new Map(landed.map((item) => [item.id, listKeptCommits(item, tasks).map(({ commit }) => commit)]));
  const gone = await findGoneWork(place, work, tip);
  return { ...run, goal: { ...goal, items: withFates(goal.items, { gone: [...gone], landed: [] }) } };
}
