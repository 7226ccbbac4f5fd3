/**
 * The state of an item, and what follows from it.
 *
 * The documented JSON spreads the state over the fields `state`, `delivery`, `evidence`, `takenOutBy` and `run`, and the archives
 * of all releases store it so. Only this file combines those fields: `withState` writes them, and `itemState` reads them back.
 */

import { present } from '#base/values/present.ts';
import type { ItemJson } from './item.ts';

/** Where the work on an item is. `with-run`: it lands when its run does, which is always so without `unfinished: skip`. */
type Delivery = NonNullable<ItemJson['delivery']> | 'with-run';

/** The deliveries of work that the run does not have to remove. */
type Settled = Exclude<Delivery, 'to-take-out'>;

/** What any state may carry over from the history of its item. */
interface History {
  /** What a tester ran and saw. Without it, an outcome is only the claim of an agent. */
  readonly evidence?: string | undefined;
  /** The bare id of the latest task that has removed work on the item. Another try may have replaced that work. */
  readonly takenOutBy?: string | undefined;
}

/** What has become of an item. */
export type ItemState = History & Case;

/** The cases of `ItemState`, each with the deliveries that are possible in it. */
type Case =
  /** A `pending` item has an unfinished task, and is `skipped` until some work is merged. The others are as in `ItemOutcome`. */
  | { readonly is: 'pending' | 'done' | 'duplicate' | 'no-change' | 'open'; readonly delivery: Settled }
  /** It is not done, and the result keeps whatever work there is on it. */
  | { readonly is: 'unmet'; readonly delivery: 'landed' | 'with-run' }
  /** The run has given it up. Nothing lands until its work has left the result. */
  | { readonly is: 'to-take-out'; readonly delivery: 'to-take-out' }
  /** The run has given it up, and has removed its work. */
  | { readonly is: 'taken-out'; readonly delivery: 'skipped'; readonly takenOutBy: string }
  /** It is not done, and the run continues without it. There was nothing to remove. */
  | { readonly is: 'left-out'; readonly delivery: 'skipped'; readonly takenOutBy?: undefined }
  /** A user has undone its work. If that was only one of its tasks, the run may have to take out the rest. */
  | { readonly is: 'reverted'; readonly delivery: Delivery };

/** The state of an item that a later run has taken over. */
interface Continued {
  readonly is: 'continued';
  readonly run: string;
}

/**
 * What a user can do with an item. `answer` and `try-again` continue the item itself, and `follow-up` the task that has done it.
 * `accept` is another try that keeps its known damage.
 */
export type ItemAction = 'accept' | 'answer' | 'follow-up' | 'revert' | 'try-again';

/** The `state` that the JSON has for each case. */
const DOCUMENTED: Readonly<Record<ItemState['is'], ItemJson['state']>> = {
  pending: 'pending',
  done: 'done',
  duplicate: 'duplicate',
  'no-change': 'no-change',
  open: 'open',
  unmet: 'unmet',
  'to-take-out': 'unmet',
  'taken-out': 'unmet',
  'left-out': 'unmet',
  reverted: 'reverted',
};

/** The state of an item that has this `outcome`, given where its work is. */
export function deriveState(
  outcome: ItemJson['state'],
  { delivery = 'with-run', evidence, takenOutBy }: History & { readonly delivery?: Delivery | undefined },
): ItemState {
  const history = { evidence, takenOutBy };
  if (outcome === 'reverted') return { is: outcome, delivery, ...history };
  if (delivery === 'to-take-out') return { is: delivery, delivery, ...history };
  if (outcome !== 'unmet') return { is: outcome, delivery, ...history };
  if (delivery !== 'skipped') return { is: outcome, delivery, ...history };
  return takenOutBy === undefined
    ? { is: 'left-out', delivery, evidence }
    : { is: 'taken-out', delivery, evidence, takenOutBy };
}

/** The JSON of an item in the state `next`. */
export function withState(item: Omit<ItemJson, 'state'> & Partial<ItemJson>, next: ItemState): ItemJson {
  const { delivery: _delivery, evidence: _evidence, id, state: _state, takenOutBy: _by, title, ...details } = item;
  const { evidence, is, takenOutBy } = next;
  const delivery = next.delivery === 'with-run' ? undefined : next.delivery;
  return { id, title, state: DOCUMENTED[is], ...details, ...present({ evidence, delivery, takenOutBy }) };
}

/** The latest state of an item, in whichever run has it now. */
export function itemState(item: ItemJson): ItemState {
  return deriveState(item.state, item);
}

/** The state of an item for the run that lists it, which is no longer responsible for one that is `continued`. */
export function ownState(item: ItemJson): Continued | ItemState {
  return item.run === undefined ? itemState(item) : { is: 'continued', run: item.run };
}

/** Whether an item is in one of the `states`. */
export function hasState(item: ItemJson, ...states: readonly ItemState['is'][]): boolean {
  return states.includes(itemState(item).is);
}

/** Whether an item was tried or dropped and is not done, wherever its work is. */
export function isUnmet(item: ItemJson): boolean {
  return DOCUMENTED[itemState(item).is] === 'unmet';
}

/** Whether an item has an outcome that no tester has confirmed. */
export function isClaimed(item: ItemJson): boolean {
  return hasState(item, 'done', 'duplicate', 'no-change', 'open') && itemState(item).evidence === undefined;
}

/** Whether an item is part of what its run is to check and land next. */
export function landsWithRun(item: ItemJson): boolean {
  return itemState(item).delivery === 'with-run';
}

/** Whether the run has removed the work on an item, and no later try has been merged. */
export function isWorkRemoved(item: ItemJson): boolean {
  const { delivery, takenOutBy } = itemState(item);
  return delivery === 'skipped' && takenOutBy !== undefined;
}

/** Whether a follow-up can take an item over: it is open, or it is unmet and the result has none of its work. */
export function takesFollowUp(item: ItemJson): boolean {
  return listItemActions(item).some((action) => action === 'answer' || action === 'try-again');
}

/** The actions that the state of an item allows. A revert is still refused if another item shares one of the commits. */
export function listItemActions(item: ItemJson): readonly ItemAction[] {
  const revert = item.commits === undefined || isWorkRemoved(item) ? [] : (['revert'] as const);
  switch (itemState(item).is) {
    case 'open':
      return ['answer', ...revert];
    case 'left-out':
    case 'taken-out':
      return ['try-again', ...(item.damage ? (['accept'] as const) : []), ...revert];
    case 'done':
      return item.commits ? ['follow-up', ...revert] : revert;
    case 'duplicate':
    case 'no-change':
    case 'pending':
    case 'unmet':
      return revert;
    case 'reverted':
    case 'to-take-out':
      return [];
  }
}
