/** Finds the tasks that earlier imports made of the items of a source. */
import type { TaskJson } from '#domain/task/task.ts';
import { type Item, keyIn, openKeys, type ParsedSource } from './source.ts';

/** The fields of an existing task that an import needs. */
export type KnownTask = Pick<TaskJson, 'id' | 'source' | 'state' | 'title'> & Partial<Pick<TaskJson, 'dependsOn'>>;

/** The tasks that were imported from `origin`, by the key that their items had then. */
export function tasksFrom<T extends KnownTask>(origin: string, tasks: readonly T[]): ReadonlyMap<string, T> {
  return new Map(
    tasks.flatMap((task) => {
      const key = keyIn(origin, task.source);
      return key === undefined ? [] : [[key, task] as const];
    }),
  );
}

/** The tasks that were imported from a source, by the key that their items have now. */
export function ownTasks<T extends KnownTask>(parsed: ParsedSource, tasks: readonly T[]): ReadonlyMap<string, T> {
  const rekeyedItemOf = rekeyedItems(parsed);
  const earlier = tasksFrom(parsed.origin, tasks);
  return new Map(
    [...earlier].map(([key, task]) => {
      const current = rekeyedItemOf(task)?.key ?? key;
      return [earlier.has(current) ? key : current, task];
    }),
  );
}

/**
 * Whether `2.1` in `- [ ] 2.1 Add it` is the key of the item or a part of its title depends on the rest of the list.
 * Returns a function that finds the item of a task if it is now read in the other way.
 */
export function rekeyedItems(parsed: ParsedSource): (task: KnownTask) => Item | undefined {
  const { done, items, origin } = parsed;
  const open = openKeys(parsed);
  const byTitle = new Map(items.map((item) => [item.title, item]));
  const byKeyAndTitle = new Map(items.map((item) => [`${item.key} ${item.title}`, item]));
  return ({ source, title }) => {
    const key = keyIn(origin, source);
    if (key === undefined || open.has(key) || done.has(key)) return undefined;
    return byKeyAndTitle.get(title.replace(/^([\d.]*\d[a-z]?)[.:)]? /, '$1 ')) ?? byTitle.get(`${key} ${title}`);
  };
}

/**
 * The open items that can be neither imported nor taken as completed, with the reason for each key: an item that asks
 * for more than its completed task, and a new item with the title of a completed task that has lost its item, as after renumbering.
 * `promptOf` returns undefined if the prompt of a task is not known.
 */
export function ambiguousItems(
  parsed: ParsedSource,
  own: ReadonlyMap<string, KnownTask>,
  promptOf: (task: KnownTask) => string | undefined,
): ReadonlyMap<string, string> {
  const open = openKeys(parsed);
  const items = new Map(parsed.items.map((item) => [item.key, item]));
  const hasItem = (key: string, { title }: KnownTask): boolean => {
    const item = items.get(key);
    return item === undefined ? open.has(key) || parsed.done.has(key) : comparable(item.title) === comparable(title);
  };
  const withoutItem = new Map(
    [...own]
      .filter(([key, task]) => task.state === 'completed' && !hasItem(key, task))
      .map(([, { id, title }]) => [comparable(title), id]),
  );
  const reasonFor = ({ key, prompt, title }: Item): string | undefined => {
    const task = own.get(key);
    if (task === undefined) {
      const id = withoutItem.get(comparable(title));
      return id && `has the title of the completed task ${id}; mark it as done, or reword it to import it`;
    }
    if (task.state !== 'completed') return undefined;
    if (hasItem(key, task) && covers(promptOf(task) ?? prompt, prompt)) return undefined;
    return `has changed since its task ${task.id} completed; mark it as done, or give it a new id to import it`;
  };
  return new Map(
    parsed.items.flatMap((item) => {
      const reason = reasonFor(item);
      return reason === undefined ? [] : [[item.key, reason] as const];
    }),
  );
}

/** Removes the last paragraph of a prompt, which states the item's location and may change while the task is running. */
export function workOf(prompt: string): string {
  const text = prompt.trim();
  return text.slice(0, text.lastIndexOf('\n\n'));
}

/** Whether the prompt of a task, to which the user may have added in a task file, has every line of an item's prompt. */
function covers(ofTask: string, ofItem: string): boolean {
  const text = comparable(ofTask);
  const trimmedLines = (whole: string): readonly string[] => whole.split('\n').map((line) => line.trim());
  const known = new Set(trimmedLines(text));
  return trimmedLines(comparable(workOf(ofItem))).every((line) => known.has(line) || text.includes(line));
}

/** Numbers and the marks of acceptance criteria do not change what an item asks for. */
function comparable(text: string): string {
  return text.replace(/^\d[\d.]*[a-z]?[.:)]? /, '').replace(/\[[xX]\]/g, '[ ]');
}
