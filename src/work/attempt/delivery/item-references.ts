/** Finds the names by which commit messages refer to items. */

import { parseIssueSource } from '#base/values/issue-source.ts';
import { present } from '#base/values/present.ts';
import { readTicketKey } from '#domain/item/ticket-key.ts';
import type { TaskItem } from '#domain/task/planned.ts';
import { settingsAt } from '../../git/place.ts';
import type { ReferencedItem } from '../../worktree/commit/closing-keywords.ts';
import type { ActiveAttempt } from '../open-attempt.ts';

/** `items` with their references. An issue is `#12` if a remote of the clone is its repository, and otherwise `OWNER/NAME#12`. */
export async function withReferences(
  { lease, worktree }: ActiveAttempt,
  items: readonly TaskItem[],
): Promise<readonly ReferencedItem[]> {
  const settings = items.some(({ source }) => source) ? await settingsAt(worktree.place) : [];
  const { goal = '', specification = '' } = items.every(({ source }) => source) ? {} : await lease.task();
  const remotes = settings.flatMap(({ name, value }) => (/^remote\..*\.url$/.test(name) && value) || []);
  const facts = { remotes, text: `${goal}\n${specification}` };
  return items.map((item) => ({ ...item, ...present({ reference: findReference(item, facts) }) }));
}

/**
 * The reference of an item, given the URLs of the clone's `remotes` and the `text` of the goal. A numbered ticket is `ticket 12`,
 * since a forge would link `#12` to an unrelated issue. Undefined for a ticket without a number.
 */
export function findReference(
  { id, source }: Pick<TaskItem, 'id' | 'source'>,
  { remotes, text }: { readonly remotes: readonly string[]; readonly text: string },
): string | undefined {
  const issue = parseIssueSource(source);
  if (issue !== undefined) {
    const paths = remotes.map((url) => /[^/:]+\/[^/]+?(?=(?:\.git)?\/?$)/.exec(url.toLowerCase())?.[0]);
    return `${paths.includes(issue.repository.toLowerCase()) ? '' : issue.repository}#${issue.number}`;
  }
  // The numbers of a list that starts at 1 are only positions.
  const hasPositions = /^1[.)] /m.test(text);
  const lines = text.split('\n').map((line) => (hasPositions ? line.replace(/^\d+[.)] /, '- ') : line));
  const keys = lines.flatMap((line) => readTicketKey(line) ?? []);
  const number = /^(?:item|ticket)-(\d+)$/.exec(id)?.[1];
  const key = keys.find((one) => one === (number ?? id)) ?? keys.find((one) => one.endsWith(`-${number}`));
  return key?.replace(/^\d+$/, 'ticket $&');
}
