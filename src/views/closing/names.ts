/** Writes the names of items in the markup of a surface. */

import { joinWithAnd } from '#base/values/text.ts';
import { type NamedItems, nameItem, withItemNames } from '../item-names.ts';
import type { Markup } from '../markup.ts';

/** A markup whose `text` also replaces the ids of a backlog's items with their names. */
export interface ItemMarkup extends Markup {
  /** `#11, #12 and #13`, with references to issues if the markup has them. Any other name is text, which a forge does not link. */
  items(some: NamedItems): string;
}

export function toItemMarkup(markup: Markup, all: NamedItems): ItemMarkup {
  return {
    ...markup,
    text: (words) => markup.text(withItemNames(words, all)),
    items: (some) => joinWithAnd(some.map(({ id, source }) => markup.issue(source) ?? markup.text(nameItem(id, all)))),
  };
}
