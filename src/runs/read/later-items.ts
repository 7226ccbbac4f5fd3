/** Finds the runs that continue the open items of a backlog, or take items out of its pull request. Each may be in a log of its own. */

import { ifSwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import { goalStanding } from '#domain/goal/standing.ts';
import type { ItemJson } from '#domain/item/item.ts';
import { hasState, itemState, takesFollowUp, withState } from '#domain/item/item-state.ts';
import { withLaterRun } from '#domain/item/later-outcomes.ts';
import { pullRequestOf, type RunJson } from '#domain/run/run.ts';
import { markReverted } from '#domain/task/reverts.ts';
import { isDelivered, isResultEmpty } from '#views/run-result.ts';
import { type LoggedRun, readOrigins } from './later-reverts.ts';

/** The key of the run that first had the items of `run`. */
export function findBacklogKey(run: RunJson): string {
  return readOrigins(run).itemsOf ?? run.key;
}

/** The follow-ups and repairs among `runs` that have changed items of `run`, oldest first. One that the user has given up does not count. */
export function listFollowUps(run: RunJson, runs: readonly RunJson[]): readonly RunJson[] {
  if (run.goal?.items === undefined) return [];
  const key = findBacklogKey(run);
  return runs
    .filter(
      (other) =>
        (other.goal?.items ?? other.droppedItems) &&
        other.createdAt > run.createdAt &&
        findBacklogKey(other) === key &&
        !isGivenUp(other),
    )
    .sort((one, other) => one.createdAt - other.createdAt);
}

function isGivenUp(run: RunJson): boolean {
  const { goal, state } = run;
  return !isDelivered(run) && (state === 'cancelled' || (state === 'finished' && !goalStanding(goal).mayLand));
}

/**
 * The record of a run, with what later nights have made of its issues. An item that needs the user passes to a night that works on
 * its issue or has done it, because a follow-up would do it again. Any other keeps its outcome, and points to the latest attempt.
 * `runs` are newest first.
 */
export function withLaterNights(run: RunJson, runs: readonly RunJson[]): RunJson {
  const { createdAt, goal } = run;
  if (!goal?.items?.some(({ source }) => source !== undefined)) return run;
  const key = findBacklogKey(run);
  const sources = new Set(goal.items.flatMap(({ source }) => source ?? []));
  const attempts = runs
    .filter((night) => night.createdAt > createdAt && !isGivenUp(night))
    .flatMap((night) => (night.goal?.items ?? []).map((later) => ({ later, night })))
    .filter(({ later, night }) => sources.has(later.source ?? '') && wasTried(later) && findBacklogKey(night) !== key);
  const items = goal.items.map((item): ItemJson => {
    const own = attempts.filter(({ later }) => later.source === item.source && later.id === item.id);
    const taken = own.find(({ later }) => hasState(later, 'done', 'no-change', 'pending'));
    if (taken !== undefined && takesFollowUp(item)) return { run: taken.night.id, ...taken.later };
    const [latest] = own;
    if (latest === undefined) return item;
    const pullRequest = latest.night.pulls === undefined ? pullRequestOf(latest.night) : latest.later.pullRequest;
    return { ...item, laterAttempt: { run: latest.night.id, ...present({ pullRequest }) } };
  });
  return { ...run, goal: { ...goal, items } };
}

/** False for an item that was left out before any verdict, as at a time limit. */
function wasTried(item: ItemJson): boolean {
  return !hasState(item, 'left-out') || item.evidence !== undefined;
}

/** The record of a run, with what the follow-ups among `runs` have made of its items. */
export function withLaterItems(run: RunJson, runs: readonly RunJson[]): RunJson {
  const later = listFollowUps(run, runs).map((one) => ({
    id: one.id,
    items: itemsSeenFrom(run, one),
    droppedItems: isDelivered(one) ? one.droppedItems : undefined,
  }));
  if (run.goal?.items === undefined || later.length === 0) return run;
  return { ...run, goal: { ...run.goal, items: later.reduce(withLaterRun, run.goal.items) } };
}

/** The record of a run, in which an item that one of `all` has taken over has the findings that the report of that run has about it. */
export async function withLaterFindings(run: RunJson, all: readonly LoggedRun[]): Promise<RunJson> {
  if (run.goal?.items === undefined) return run;
  let { items } = run.goal;
  for (const { log, run: later } of all) {
    const isTaken = (item: ItemJson): boolean => item.run === later.id && !hasState(item, 'reverted');
    if (!items.some(isTaken)) continue;
    const { deriveReport } = await import('#views/report-facts.ts');
    // A run may be deleted meanwhile.
    const { facts } = deriveReport(later.goal, markReverted((await log.tasks(later.id).catch(ifSwarmError)) ?? []));
    const found = facts.flatMap((fact) => {
      if (fact.kind !== 'finding') return [];
      const about = { ...fact.finding.about, items: fact.items.map(({ id }) => id) };
      return { ...fact.finding, id: `${later.id}/${fact.finding.id}`, about };
    });
    items = items.map((item) => {
      const findings = found.filter(({ about }) => about.items.includes(item.id));
      return isTaken(item) && findings.length > 0 ? { ...item, findings } : item;
    });
  }
  return { ...run, goal: { ...run.goal, items } };
}

/**
 * The items of `followUp`, as the report of `run` shows them. If the work of `run` has landed and that of `followUp` has not,
 * a done item is shown as pending, because a reader would take it for landed.
 */
function itemsSeenFrom(run: RunJson, followUp: RunJson): readonly ItemJson[] {
  const items = followUp.goal?.items ?? [];
  if (hasNothingToLand(followUp) || !hasNothingToLand(run)) return items;
  return items.map((item) => {
    const state = itemState(item);
    if (state.is !== 'done' || state.delivery === 'landed') return item;
    return withState({ ...item, reason: 'Its work has not landed.' }, { ...state, is: 'pending' });
  });
}

function hasNothingToLand(run: RunJson): boolean {
  return isDelivered(run) || isResultEmpty(run);
}
