import { isDeepStrictEqual } from 'node:util';
import { present } from '../../protocol/present.ts';
import type { TaskSpec } from '../../tasks/command.ts';
import { waitsForSubmission } from '../../tasks/submission.ts';
import { isFinished, type TaskDetail, type TaskJson } from '../../tasks/task.ts';
import { microsOf } from '../../tasks/usage.ts';
import { hashOf, type Item, idFrom, keyIn, type LeftOut, openKeys, type Reading, sourceOf } from './source.ts';

/** What of the tasks that there are matters for an import. */
export type KnownTask = Pick<TaskJson, 'id' | 'source' | 'state'>;
export type KnownWork = Pick<
  TaskDetail,
  | ('id' | 'title' | 'prompt' | 'priority' | 'requires' | 'dependsOn' | 'reason')
  | ('timeoutMs' | 'model' | 'maxTurns' | 'maxTokens' | 'maxCostUsd' | 'worktree')
>;

/** What an import changes. */
export interface ImportPlan {
  readonly added: readonly TaskSpec[];
  /** Tasks whose items say something else than before. */
  readonly changed: readonly TaskSpec[];
  /** All tasks of open items that there were before and that are not completed, as their items are now. */
  readonly current: readonly TaskSpec[];
  /** Ids of tasks that should wait for added ones. */
  readonly reordered: readonly string[];
  /** Ids of completed tasks whose items are still open. */
  readonly completed: readonly string[];
  /** Unfinished tasks whose items are closed or gone. */
  readonly gone: readonly { readonly id: string; readonly why: string }[];
  readonly leftOut: readonly LeftOut[];
}

/** `tasks`: all that there are. `works`: of those that belong to open items, by their ids. */
export function planImport(
  reading: Reading,
  tasks: readonly KnownTask[],
  works: ReadonlyMap<string, KnownWork>,
): ImportPlan {
  const { done, items, leftOut, origin } = reading;
  const own = ownTasks(origin, tasks);
  const fresh = items.filter(({ key }) => !own.has(key));
  const waiting = waitingInVain(fresh, (key) => done.has(key) || own.has(key));
  const added = fresh.filter(({ key }) => !waiting.has(key));
  const addedKeys = new Set(added.map(({ key }) => key));
  const ids = new Map([...[...own].map(([key, { id }]) => [key, id] as const), ...newIds(reading, added, tasks)]);
  const taskOf = ({ after, key, priority, prompt, title }: Item): TaskSpec => {
    const dependsOn = after.filter((other) => !done.has(other)).flatMap((other) => ids.get(other) ?? []);
    const id = ids.get(key) ?? key;
    return { id, title, source: sourceOf(origin, key), prompt, requires: [], priority, dependsOn, env: {} };
  };
  const known = items.flatMap((item) => {
    const task = own.get(item.key);
    return task === undefined ? [] : [{ item, task, work: works.get(task.id) }];
  });
  const current = known.filter(({ task }) => task.state !== 'completed');
  const changed = current
    .flatMap(({ item, work }) => (work === undefined || isSame(item, work) ? [] : [{ item, work }]))
    // Revising a task opens its gate, and those that wait for it may lack their text as well.
    .sort((a, b) => Number(isOutlined(a.work)) - Number(isOutlined(b.work)));
  const open = openKeys(reading);
  return {
    added: added.map(taskOf),
    changed: changed.map(({ item, work }) => ({ ...taskOf(item), ...keptOf(work) })),
    current: current.map(({ item }) => taskOf(item)),
    reordered: current.filter(({ item }) => item.after.some((key) => addedKeys.has(key))).map(({ task }) => task.id),
    completed: known.filter(({ task }) => task.state === 'completed').map(({ task }) => task.id),
    gone: [...own]
      .filter(([key, { state }]) => !open.has(key) && !isFinished(state))
      .map(([key, { id }]) => ({ id, why: done.has(key) ? 'is done at the source' : 'was removed from the source' })),
    leftOut: [
      ...leftOut.filter(({ key }) => !own.has(key)),
      ...[...waiting].map(([key, blocker]) => ({ key, why: `depends on ${blocker}, which was not imported` })),
    ],
  };
}

/** The tasks that were made of items of a source, by the keys of these. */
export function ownTasks<T extends KnownTask>(origin: string, tasks: readonly T[]): ReadonlyMap<string, T> {
  return new Map(
    tasks.flatMap((task) => {
      const key = keyIn(origin, task.source);
      return key === undefined ? [] : [[key, task] as const];
    }),
  );
}

/** Items that wait for something that is neither imported nor done, directly or through others, with the first such key. */
function waitingInVain(items: readonly Item[], isKnown: (key: string) => boolean): ReadonlyMap<string, string> {
  const dependents = new Map<string, string[]>();
  for (const { after, key } of items) {
    for (const other of after) {
      const known = dependents.get(other);
      if (known === undefined) dependents.set(other, [key]);
      else known.push(key);
    }
  }
  const keys = new Set(items.map(({ key }) => key));
  const found = new Map<string, string>();
  const pending = new Set([...dependents.keys()].filter((key) => !keys.has(key) && !isKnown(key)));
  // Grows during the loop.
  for (const blocker of pending) {
    for (const key of dependents.get(blocker) ?? []) {
      if (!found.has(key)) found.set(key, blocker);
      pending.add(key);
    }
  }
  return found;
}

/** Two lists may both have an item T001. Then the tasks of the second one have its name before their ids. */
function newIds(
  { items, origin, shortName }: Reading,
  added: readonly Item[],
  tasks: readonly KnownTask[],
): readonly (readonly [string, string])[] {
  const taken = new Set(tasks.map(({ id }) => id));
  const own = ownTasks(origin, tasks);
  const isNamed =
    added.some(({ taskId }) => taken.has(taskId)) ||
    items.some(({ key, taskId }) => own.has(key) && own.get(key)?.id !== taskId);
  return added.map(({ key, taskId }) => {
    const id = isNamed ? idFrom(`${shortName}-${taskId}`) : taskId;
    return [key, taken.has(id) ? idFrom(`${id}-${hashOf(origin)}`) : id];
  });
}

/** The last paragraph says where the item is, which may change while an agent works on it. */
function workOf(prompt: string): string {
  return prompt.slice(0, prompt.lastIndexOf('\n\n'));
}

function isSame(item: Item, work: KnownWork): boolean {
  const factsOf = ({
    priority,
    prompt,
    title,
  }: Pick<KnownWork, 'priority' | 'prompt' | 'title'>): readonly string[] => {
    return [title, workOf(prompt?.trim() ?? ''), priority === 'medium' ? 'normal' : priority];
  };
  return !isOutlined(work) && isDeepStrictEqual(factsOf(item), factsOf(work));
}

/** Its submission was broken off: it waits at a gate until its text is there. */
function isOutlined({ reason }: KnownWork): boolean {
  return waitsForSubmission(reason);
}

/** What a submitted task keeps when it is revised. */
function keptOf(work: KnownWork) {
  const { dependsOn, maxCostUsd, maxTokens, maxTurns, model, requires, timeoutMs, worktree } = work;
  return present({
    dependsOn,
    requires,
    worktree: worktree ?? undefined,
    timeoutMs: timeoutMs ?? undefined,
    model: model ?? undefined,
    maxTurns: maxTurns ?? undefined,
    maxTokens: maxTokens ?? undefined,
    maxCostMicros: maxCostUsd === null ? undefined : microsOf(maxCostUsd),
  });
}
