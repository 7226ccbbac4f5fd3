/** Reads a tester's verdict on an item. */

import { present } from '#base/values/present.ts';
import { asData } from '#base/values/text.ts';
import type { CriterionVerdict } from '#domain/goal/goal.ts';
import type { ItemJson } from '#domain/item/item.ts';
import { needsNoWork } from '#domain/item/item.ts';

/** What a tester says about one criterion. */
export type ItemVerdict = Pick<CriterionVerdict, 'evidence' | 'outcome' | 'status'>;

/**
 * The verdict as the log takes it, or what the tester must correct. An open item is `unmet`, a duplicate is `met`, and any
 * other outcome counts only together with `met`. `items` are all of the run, with what was claimed.
 */
export function judgeItem(
  item: ItemJson,
  { evidence, outcome, status }: ItemVerdict,
  items: readonly ItemJson[],
): ItemVerdict | string {
  // A tester may write "met" to confirm that an item was rightly left out, which must not close its issue.
  if (outcome === undefined && status === 'met' && needsNoWork(item.state))
    return `${asData(item.id)} is claimed to be ${item.state}, so its verdict needs an "outcome"`;
  if (outcome?.is === 'partial' && status === 'met') return { evidence, status: 'unmet' };
  if (outcome === undefined || !needsNoWork(outcome.is) || (outcome.is === 'no-change' && status !== 'met'))
    return { evidence, status };
  return confirm(item, { evidence, outcome }, items);
}

/** The verdict on an item that needs no work. The claim supplies what the tester has not repeated. */
function confirm(
  item: ItemJson,
  { evidence, outcome }: Required<Omit<ItemVerdict, 'status'>>,
  items: readonly ItemJson[],
): ItemVerdict | string {
  const whole = {
    ...present({ of: item.of, reason: item.state === outcome.is ? item.reason : undefined }),
    ...outcome,
  };
  const isOther = whole.of !== item.id && items.some(({ id }) => id === whole.of);
  if (!isOther && (outcome.is === 'duplicate' || whole.of !== undefined))
    return `the outcome of ${asData(item.id)} needs the id of another item in "of"`;
  return outcome.is === 'open'
    ? { evidence, status: 'unmet', outcome: { reason: evidence, ...whole } }
    : { evidence, status: 'met', outcome: whole };
}
