/** How the closing message names items: as their issues on GitHub, and otherwise by their ids. */

import { parseIssueSource } from '#base/values/issue-source.ts';
import { joinWithAnd } from '#base/values/text.ts';
import { type ItemJson, replaceWords } from '#domain/item/item.ts';
import type { Markup } from '../markup.ts';

type Named = Pick<ItemJson, 'id' | 'source'>;

/** `#13`, or `item-13`, as plain text. */
export function plainItemName({ id, source }: Named): string {
  const issue = parseIssueSource(source);
  return issue === undefined ? id : `#${issue.number}`;
}

/** `#11, #12 and #13`, with references if the markup has them. */
export function nameItems(items: readonly Named[], markup: Markup): string {
  return joinWithAnd(items.map((item) => markup.issue(item.source) ?? markup.text(plainItemName(item))));
}

/** The words of an agent, with the names of `items` in place of their ids. */
export function withItemNames(text: string, items: readonly Named[]): string {
  return replaceWords(text, new Map(items.map((item) => [item.id, plainItemName(item)])));
}
