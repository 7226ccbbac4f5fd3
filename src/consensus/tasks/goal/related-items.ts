/** Selects the items whose text an agent needs. */

import { type ItemJson, listWords } from './item.ts';

/**
 * The ids of an agent's `own` items, of those that its `texts` name by id or as `#NUMBER`, and of those that repeat one of
 * these or that one of these repeats or waits for.
 */
export function listRelatedItems(
  items: readonly Pick<ItemJson, 'id' | 'of' | 'source' | 'state'>[],
  { own, texts }: Record<'own' | 'texts', readonly string[]>,
): readonly string[] {
  const names = new Set([...own, ...texts.flatMap((text) => [...listWords(text), ...(text.match(/#\d+\b/g) ?? [])])]);
  const direct = items.filter(({ id, source }) => names.has(id) || names.has(source?.replace(/^[^#]*/, '') ?? id));
  const ids = new Set(direct.map(({ id }) => id));
  const repeats = items.filter(({ of = '', state }) => state === 'duplicate' && ids.has(of));
  return [...new Set([...ids, ...direct.flatMap(({ of }) => of ?? []), ...repeats.map(({ id }) => id)])];
}
