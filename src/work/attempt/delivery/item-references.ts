/** Finds the names by which commit messages refer to items. */

import { parseIssueSource } from '#base/values/issue-source.ts';
import { present } from '#base/values/present.ts';
import type { TaskItem } from '#domain/task/planned.ts';
import { settingsAt } from '../../git/place.ts';
import type { ReferencedItem } from '../../worktree/commit/closing-keywords.ts';
import type { ActiveAttempt } from '../open-attempt.ts';

/** The marks before the text of a heading or a list entry, with a check box and emphasis. */
const MARKS = String.raw`^(?:(?:#+|[-*+]|\d+[.)]|\[.\]) +)*[*[]*`;
/** The key of a project in a tracker. The name of a standard, such as `UTF-8`, has the same form. */
const PROJECT_KEY = String.raw`(?!(?:UTF|SHA|ISO|RFC)-)[A-Z][A-Z\d]+-`;
/** Matches a line that begins with the name of a ticket, such as `#12` or `APP-12`. */
const TICKET_KEY = new RegExp(String.raw`${MARKS}(?:[Ii]ssue |[Tt]icket )?((?:#|${PROJECT_KEY})\d+)\b`, 'gm');
/** Matches one that begins with `Ticket 12`, and a numbered heading. The number of a list entry is only its position. */
const TICKET_NUMBER = new RegExp(String.raw`(?:${MARKS}(?:issue|ticket) |^#+ +)(\d+)[.:)*]*(?!\S)`, 'gim');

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

/** The reference of an item, given the URLs of the clone's `remotes` and the `text` of the goal. Undefined for a ticket without a number. */
export function findReference(
  { id, source }: Pick<TaskItem, 'id' | 'source'>,
  { remotes, text }: { readonly remotes: readonly string[]; readonly text: string },
): string | undefined {
  const issue = parseIssueSource(source);
  if (issue !== undefined) {
    const paths = remotes.map((url) => /[^/:]+\/[^/]+?(?=(?:\.git)?\/?$)/.exec(url.toLowerCase())?.[0]);
    return `${paths.includes(issue.repository.toLowerCase()) ? '' : issue.repository}#${issue.number}`;
  }
  const numberIn = (name: string): string | undefined => /\d+$/.exec(name)?.[0];
  const tickets = [
    ...text.matchAll(TICKET_KEY).map(([, key = '']) => key),
    ...text.matchAll(TICKET_NUMBER).map(([, number]) => `ticket ${number}`),
  ];
  return tickets.find((name) => numberIn(name) === numberIn(id));
}
