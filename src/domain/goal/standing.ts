/** The standing of a goal: whether the result of its run may land, and why not. */

import { hasState, type ItemState, isUnmet, itemState } from '../item/item-state.ts';
import { type GoalJson, isPassing } from './goal.ts';

/** What follows from the verdicts on a goal. The landing, the exit code and the views decide by it. */
export type GoalStanding = Verdict & {
  /** Whether nothing is left of what the user asked for: the result may land, and no item is open or unmet. */
  readonly isReached: boolean;
};

type Verdict =
  /** The check of `checkedCommit` has passed. `partly-met`: it has left only items that keep nothing from landing. */
  | { readonly is: 'met' | 'partly-met'; readonly mayLand: true; readonly checkedCommit: string | undefined }
  /** No check decides: there is none, or a user has overruled it. */
  | { readonly is: 'off' | 'accepted'; readonly mayLand: true; readonly checkedCommit?: undefined }
  /** Only a user may land the result. */
  | { readonly is: 'unmet' | 'unchecked'; readonly mayLand: false; readonly checkedCommit?: undefined };

/** The standing of `goal`. A run without one stands as one without a tester. */
export function goalStanding(goal: GoalJson | undefined): GoalStanding {
  const verdict = goal === undefined ? ({ is: 'off', mayLand: true } as const) : verdictOn(goal);
  const lacksItem = goal?.items?.some((item) => hasState(item, 'open') || isUnmet(item)) === true;
  return { ...verdict, isReached: verdict.is === 'accepted' || (verdict.mayLand && !lacksItem) };
}

function verdictOn(goal: GoalJson): Verdict {
  const { check, criteria, status } = goal;
  if (status !== 'accepted' && hasUnfinishedWork(goal)) return { is: 'unmet', mayLand: false };
  if (status === 'unchecked' || (status === 'unmet' && !criteria.every(isPassing)))
    return { is: status, mayLand: false };
  if (status !== 'accepted' && goal.hasDueTests) return { is: 'unchecked', mayLand: false };
  if (status === 'off' || status === 'accepted') return { is: status, mayLand: true };
  return { is: status === 'met' ? 'met' : 'partly-met', mayLand: true, checkedCommit: check?.commit };
}

/** Whether the result has work on an item that must not land with `unfinished: skip`. Without a tester, the claims decide. */
function hasUnfinishedWork({ items = [], status, unfinished }: GoalJson): boolean {
  const isUnfinished = ({ delivery, is }: ItemState): boolean =>
    delivery === 'to-take-out' ||
    (status === 'off' && delivery === 'with-run' && (is === 'unmet' || is === 'pending' || is === 'reverted'));
  return unfinished !== undefined && items.map(itemState).some(isUnfinished);
}
