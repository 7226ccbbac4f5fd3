/** What a coder is told when it must take unmet items out of the result. */

import { asData } from '#base/values/text.ts';
import type { ItemJson } from '#domain/item/item.ts';

interface RemovalBrief {
  readonly items: readonly ItemJson[];
  /** The commits with their work, newest first, and those among them that other items have work in. */
  readonly commits: readonly string[];
  readonly shared: readonly string[];
}

/** The prompt of the task. The log stores it. */
export function removalPrompt({ commits, items, shared }: RemovalBrief): string {
  return [
    `These items stay unmet or are no longer wanted, and the others are to land without them. Remove their changes, with their tests and documentation. Do not finish or repair them, and keep all other work.\n${items.map(({ id, title }) => `item: ${asData({ id, title })}`).join('\n')}`,
    `Their work is in these commits, newest first: ${commits.join(', ')}.`,
    ...(shared.length === 0 ? [] : [`Other items have work in ${shared.join(', ')} too, so undo only a part there.`]),
    'If the result has none of their changes, report that the task requires none. If another item cannot work without them, remove it too, and report it as "partial", with the id of the item that it needs in "of".',
  ].join('\n\n');
}
