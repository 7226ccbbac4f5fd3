/** Adds to the record of a run without a host what the user has since removed from its branch with git. */

import { existsSync } from 'node:fs';
import { ifSwarmError, orElse } from '#base/errors/errors.ts';
import { otherMachine } from '#base/shell/machine-name.ts';
import { present } from '#base/values/present.ts';
import { listKeptCommits } from '#domain/item/delivery.ts';
import type { ItemJson } from '#domain/item/item.ts';
import { itemState, ownState } from '#domain/item/item-state.ts';
import { withFates } from '#domain/item/later-outcomes.ts';
import { findItemPull } from '#domain/item/pulls.ts';
import { findPendingRevert, type RunJson } from '#domain/run/run.ts';
import { markReverted } from '#domain/task/reverts.ts';
import { findLastFetched } from '#integrations/pull-request/last-fetched.ts';
import { baseRemoteFor } from '#integrations/pull-request/remotes.ts';
import type { RunWorktrees } from '#swarm/data-dir/run-folder.ts';
import { commitOf } from '#work/git/place.ts';
import { findGoneWork } from '#work/worktree/result/gone-work.ts';
import { hasLandedIn } from '#work/worktree/result/later-base.ts';
import type { ReadContext } from '../record/context.ts';
import { worktreesOf } from '../record/settings.ts';
import type { CatalogEntry } from './catalog.ts';

/** Whether a run has landed in the clone of another machine. */
export function hasLandedElsewhere({ landedPart, result }: RunJson): boolean {
  return otherMachine(result?.machine ?? landedPart?.machine) !== undefined;
}

/** The run, in which a landed or merged item is `reverted` if its change is gone from the target. @throws SwarmError if git or the log fails. */
export async function withGoneItems({ log, run }: CatalogEntry, { project }: ReadContext): Promise<RunJson> {
  const { goal, result } = run;
  const place = orElse(() => worktreesOf(project, run), ifSwarmError);
  if (goal?.items === undefined || place === undefined || !existsSync(place.repository)) return run;
  const tip = await findReceivingTip(run, place);
  if (tip === undefined) return run;
  const isWhole = (result?.into ?? result?.pullRequest) != null;
  const tasks = markReverted(await log.tasks(run.id));
  const done = goal.items.filter((item) => ownState(item).is === 'done');
  const landed =
    run.pulls && result?.into == null
      ? await listMergedItems(done, { place, run, tip })
      : done.filter((item) => isWhole || itemState(item).delivery === 'landed');
  const work = new Map(landed.map((item) => [item.id, listKeptCommits(item, tasks).map(({ commit }) => commit)]));
  const gone = await findGoneWork(place, work, tip);
  const arrived = landed.filter(({ id }) => gone.has(id)).map((item) => findPendingRevert(run, item));
  const pendingReverts = run.pendingReverts?.filter((one) => !arrived.includes(one));
  const items = withFates(goal.items, { gone: [...gone], landed: [] });
  return { ...run, ...present({ pendingReverts }), goal: { ...goal, items } };
}

/** Those of `items` that have a pending revert, and whose own pull request `tip` has received. */
async function listMergedItems(
  items: readonly ItemJson[],
  { place, run, tip }: { readonly place: RunWorktrees; readonly run: RunJson; readonly tip: string },
): Promise<readonly ItemJson[]> {
  const merged: ItemJson[] = [];
  for (const item of items.filter((one) => findPendingRevert(run, one))) {
    const pushed = findItemPull(run.pulls, item.id)?.commits.at(-1)?.to;
    if (pushed !== undefined && (await hasLandedIn(place, pushed, tip))) merged.push(item);
  }
  return merged;
}

/** The tip of the branch that has received a run's work: a local one, or the base of its merged pull request as of the last fetch. */
async function findReceivingTip(run: RunJson, place: RunWorktrees): Promise<string | undefined> {
  const { landedPart, proposal, result } = run;
  const into = result?.into ?? landedPart?.into;
  if (into !== undefined) return hasLandedElsewhere(run) ? undefined : commitOf(place, `refs/heads/${into}`);
  const { pullRequest: plan } = place;
  if (plan === undefined || (proposal ?? run.pendingReverts) === undefined) return undefined;
  const base = await findLastFetched(place, await baseRemoteFor(place, plan), plan.base);
  if (run.pulls !== undefined) return base?.commit;
  return base && proposal && (await hasLandedIn(place, proposal.commit, base.commit)) ? base.commit : undefined;
}
