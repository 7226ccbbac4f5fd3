/**
 * The names by which users know the items of a backlog. An id such as `item-12` is for models, JSON and the log. Every surface
 * shows `#12` instead, and commands accept it.
 */

import { parseIssueSource } from '#base/values/issue-source.ts';
import { shellWord } from '#base/values/shell-word.ts';
import type { PlannedCriterion } from '#domain/goal/goal.ts';
import type { ItemJson } from '#domain/item/item.ts';

/** All items of a backlog. The name of one depends on the others, from which it must differ. */
export type NamedItems = readonly (Pick<ItemJson, 'id' | 'source'> & Partial<Pick<ItemJson, 'tasks'>>)[];

const NUMBERED_ID = /^item-(\d+)$/;
/** A fenced block, a span in backticks, or a word with the signs around it that would make it code. */
const CODE_OR_WORD = /```.*?```|`[^`\n]*`|[/.#=]?\w(?:[\w./-]*[\w/])?/gs;

/**
 * The name of the item `id`, as plain text: `#12` for an issue or a numbered ticket, and otherwise the id, such as `APP-7`. Items
 * with the same number are `acme/app#12` and `ticket-12`. GitHub would link any `#12` to an issue, so text for it must be escaped.
 */
export function nameItem(id: string, items: NamedItems = []): string {
  return nameAll(items).get(id) ?? shortNameOf({ id });
}

/** `text`, such as the words of an agent, with the names of `items` in place of their ids. An id that a task has too stays. */
export function withItemNames(text: string, items: NamedItems = []): string {
  const names = nameAll(items);
  return replaceIds(text, (id) => (names.has(id) && !hasTask(items, id) ? names.get(id) : undefined));
}

/**
 * `text` with what `replace` returns for each word that may be an id. Such a word ends in a number, since `export` or `1` may mean
 * something else in a sentence. Code stays exact: a fenced block, several words in backticks, a path, a selector or an option.
 */
export function replaceIds(text: string, replace: (id: string) => string | undefined): string {
  return text.replace(CODE_OR_WORD, (match) => {
    const [, quote = '', word = ''] = /^(`?)([a-z][\w.-]*\d)\1$/i.exec(match) ?? [];
    const replaced = word && replace(word);
    return replaced ? quote + replaced + quote : match;
  });
}

/** The fields that have words for people, in a task, a plan or a row of a report. Ids, paths and commands are in others. */
const PROSE_FIELDS: ReadonlySet<string> = new Set([
  ...['acceptance', 'activityText', 'answer', 'assumptions', 'concerns', 'evidence', 'goal', 'label', 'notes'],
  ...['notice', 'notices', 'outcome', 'output', 'prompt', 'reason', 'result', 'summary', 'text', 'title'],
  'waitReason',
]);

/** A copy of plain `data` for display, with the names of `items` in all its prose. */
export function withItemNamesIn<Data>(data: Data, items: NamedItems = []): Data {
  return items.length === 0 ? data : mapProse(data, (text) => withItemNames(text, items));
}

/** A copy of plain `data` in which `change` has rewritten each text of the `PROSE_FIELDS`, at any depth. */
export function mapProse<Data>(data: Data, change: (text: string) => string): Data {
  const visit = (value: unknown, field: string): unknown => {
    if (typeof value === 'string') return PROSE_FIELDS.has(field) ? change(value) : value;
    if (Array.isArray(value)) return value.map((one) => visit(one, field));
    if (typeof value !== 'object' || value === null) return value;
    return Object.fromEntries(Object.entries(value).map(([key, one]) => [key, visit(one, key)]));
  };
  return visit(data, '') as Data;
}

/** The items among the criteria of a plan. */
export function listPlannedItems(criteria: readonly PlannedCriterion[] = []): NamedItems {
  return criteria.flatMap(({ coveredBy: tasks = [], id, item }) => (item === undefined ? [] : { id, tasks, ...item }));
}

/** `RUN/#12`: the name of an item among those of all runs. */
export function nameItemInRun(runId: string, id: string, items: NamedItems = []): string {
  return `${runId}/${nameItem(id, items)}`;
}

/**
 * The argument that names an item in a printed command: `RUN/12`, because zsh can take `#` for a pattern. If a task has that
 * number as its id, or the name has a repository, it is the full name in quotes.
 */
export function formatItemArgument(runId: string, id: string, items: NamedItems = []): string {
  const name = nameItem(id, items);
  const short = name.replace(/^#/, '');
  const isTaken = hasTask(items, short) || (short !== id && nameAll(items).has(short));
  return shellWord(`${runId}/${isTaken ? name : short}`);
}

/**
 * The items that a user may mean by `name`: an id, a name, or a number. Several have the same number. An id may follow a `#`,
 * which tells it from a task with that id.
 */
export function findNamedItems<Item extends NamedItems[number]>(name: string, items: readonly Item[]): readonly Item[] {
  const exact = items.find(({ id }) => id === name) ?? items.find((item) => longNameOf(item) === name);
  if (exact) return [exact];
  const numbered = items.filter((item) => [name, `#${name}`].includes(shortNameOf(item)));
  return numbered.length > 0 ? numbered : items.filter(({ id }) => `#${id}` === name);
}

function hasTask(items: NamedItems, id: string): boolean {
  return items.some(({ tasks }) => tasks?.includes(id));
}

const namesOfLists = new WeakMap<NamedItems, ReadonlyMap<string, string>>();

/** The names of `items` by their ids. They are computed once for a list, because a report asks for them in every row. */
function nameAll(items: NamedItems): ReadonlyMap<string, string> {
  const known = namesOfLists.get(items);
  if (known !== undefined) return known;
  const names = new Map<string, string>();
  for (const [name, group] of Map.groupBy(items, shortNameOf))
    for (const item of group) names.set(item.id, group.length > 1 ? longNameOf(item) : name);
  namesOfLists.set(items, names);
  return names;
}

function shortNameOf({ id, source }: NamedItems[number]): string {
  const issue = parseIssueSource(source);
  return issue === undefined ? id.replace(NUMBERED_ID, '#$1') : `#${issue.number}`;
}

function longNameOf({ id, source }: NamedItems[number]): string {
  return source ?? id.replace(NUMBERED_ID, 'ticket-$1');
}
