/**
 * Gives the tickets of a file ids from their own numbers or keys, because the name that users see is derived from the id. A
 * planner may number them by position instead, and on a later night it sees only those that are left.
 */

import { listWords } from '#base/values/text.ts';
import type { PlannedCriterion } from '#domain/goal/goal.ts';
import { readTicketKey } from '#domain/item/ticket-key.ts';
import { unusedId } from '#domain/task/task-id.ts';
import { slugOf } from '#integrations/import/source.ts';
import { mapProse, replaceIds } from '#views/item-names.ts';
import { chooseDivision, type Passage, type TicketDivision } from './tickets.ts';

/** How much of its title the id of a ticket without a number has. */
const MAX_SLUG_WORDS = 3;
const MAX_SLUG_CHARS = 40;

export interface TicketFile {
  /** The divisions of the whole file, and the same without the tickets that are skipped. */
  readonly divisions: readonly TicketDivision[];
  readonly open: readonly TicketDivision[];
  /** The ids of the plan's other items, which are GitHub issues. */
  readonly issues: readonly string[];
}

/** The parts of a planner's `answer`, with the ids of the tickets in `file` wherever they name one. */
export function withTicketIds<Answer extends { readonly criteria: readonly PlannedCriterion[] | undefined }>(
  answer: Answer,
  file: TicketFile | undefined,
): Answer {
  if (file === undefined || answer.criteria === undefined) return answer;
  const ids = chooseIds(answer.criteria, file);
  // A word that the file has too, such as the CSS class `item-1`, may be part of what a ticket asks for.
  const words = new Set(file.divisions.flat().flatMap(({ text }) => listWords(text)));
  const reworded = mapProse(answer, (text) => replaceIds(text, (id) => (words.has(id) ? undefined : ids.get(id))));
  const criteria = reworded.criteria?.map((criterion) => {
    const { id, item } = criterion;
    const of = ids.get(item?.outcome?.of ?? '');
    const repeating = item?.outcome && of && { item: { ...item, outcome: { ...item.outcome, of } } };
    return { ...criterion, id: ids.get(id) ?? id, ...repeating };
  });
  return { ...reworded, criteria };
}

/** The id of each ticket among `criteria`, by the id that the planner has given it. Empty if they do not match the file. */
function chooseIds(
  criteria: readonly PlannedCriterion[],
  { divisions, issues, open }: TicketFile,
): ReadonlyMap<string, string> {
  const tickets = criteria.filter(({ id, item }) => item !== undefined && !issues.includes(id));
  const titles = tickets.map(({ text }) => text);
  const passages = chooseDivision(open, titles) ?? [];
  // The last division of a list also has its checked entries.
  const all = divisions.findLast((division) => division.some((one) => one === passages[0])) ?? [];
  const keys = readKeys(all);
  const pairs = tickets.flatMap((ticket, at) => {
    const passage = passages[at];
    if (passage === undefined) return [];
    // Beside issues, `#12` would pass for one.
    const id = chooseKey(ticket, { all, keys, passage }).replace(/^\d+$/, issues.length > 0 ? 'ticket-$&' : 'item-$&');
    return { answered: ticket.id, id };
  });
  // Titles are paired with passages by their words, so a planner that has all the right ids knows better which is which.
  if (new Set(tickets.map(({ id }) => id)).isSubsetOf(new Set(pairs.map(({ id }) => id)))) return new Map();
  const taken = criteria.filter((one) => !tickets.includes(one)).map(({ id }) => ({ id }));
  return new Map(
    pairs.map(({ answered, id: stem }) => {
      const id = unusedId(stem, taken);
      taken.push({ id });
      return [answered, id];
    }),
  );
}

/**
 * The passage of each of the `items`, given those that their titles suggest. A title can have the words of another ticket, so
 * the ids decide if each is the number or key of a passage, unless they may be mere positions.
 */
export function matchPassages(
  items: readonly PlannedCriterion[],
  byTitle: TicketDivision | undefined,
): TicketDivision | undefined {
  if (byTitle === undefined) return undefined;
  const keys = items.map(({ id }) => id.replace(/^(?:item|ticket)-/, ''));
  const keyed = new Map([...readKeys(byTitle)].map(([passage, key]) => [key, passage]));
  const byKey = keys.flatMap((key) => keyed.get(key) ?? []);
  const arePositions = keys.every((key, at) => key === String(at + 1));
  return new Set(byKey).size === byTitle.length && !arePositions ? byKey : byTitle;
}

/** The number, key or word for the ticket in `passage`, which is one of `all`. */
function chooseKey(
  { id, text: title }: PlannedCriterion,
  {
    all,
    keys,
    passage,
  }: { readonly all: TicketDivision; readonly keys: ReadonlyMap<Passage, string>; readonly passage: Passage },
): string {
  const [key, position] = [keys.get(passage), String(all.indexOf(passage) + 1)];
  if (key !== undefined && key !== position) return key;
  // The planner may have found one further on, as in "1. Dates (#3101)". A small number may occur in the text by chance.
  const claimed = id.replace(/^item-/, '');
  const isDistinctive = /^[A-Z].*\d$/.test(claimed) || Number(claimed) > all.length;
  if (isDistinctive && listWords(passage.text).includes(claimed)) return claimed;
  if (key !== undefined) return key;
  if (!/^\d+$/.test(claimed)) return id;
  // Among numbered tickets, a position would pass for a number.
  if (keys.size === 0) return position;
  return slugOf(title).split('-', MAX_SLUG_WORDS).join('-').slice(0, MAX_SLUG_CHARS) || `unnumbered-${position}`;
}

/** The keys of those tickets that have one of their own. The entries of a Markdown list may all be numbered `1.` */
function readKeys(tickets: TicketDivision): ReadonlyMap<Passage, string> {
  const byKey = Map.groupBy(tickets, ({ text }) => readTicketKey(text.trimStart()));
  return new Map([...byKey].flatMap(([key, [one, other]]) => (key && one && !other ? [[one, key]] : [])));
}
