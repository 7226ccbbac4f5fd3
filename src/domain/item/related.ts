/** Selects the items whose text an agent needs. */

import { listWords } from '#base/values/text.ts';
import type { ItemJson } from './item.ts';

/**
 * The ids of an agent's `own` items, of those that its `texts` name by id or as `#NUMBER`, and of those that repeat one of
 * these or that one of these repeats or waits for. An issue that is named need not be among the `items`: a run that continues
 * another has the text of all issues, but only the open ones as items.
 */
export function listRelatedItems(
  items: readonly Pick<ItemJson, 'id' | 'of' | 'state'>[],
  { own, texts }: Record<'own' | 'texts', readonly string[]>,
): readonly string[] {
  const issues = texts.flatMap((text) =>
    [...text.matchAll(/(?:\bitem-|#)(\d+)\b/g)].map(([, number]) => `item-${number}`),
  );
  const names = new Set([...own, ...issues, ...texts.flatMap(listWords)]);
  const direct = items.filter(({ id }) => names.has(id));
  const ids = new Set(direct.map(({ id }) => id));
  const repeats = items.filter(({ of = '', state }) => state === 'duplicate' && ids.has(of));
  return [...new Set([...ids, ...direct.flatMap(({ of }) => of ?? []), ...repeats.map(({ id }) => id), ...issues])];
}
