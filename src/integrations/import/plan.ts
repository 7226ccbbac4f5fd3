import { isDeepStrictEqual } from 'node:util';
import { present } from '#base/values/present.ts';
import {
  type CheckKey,
  EXECUTION_KEYS,
  type ExecutionKey,
  type Fields,
  type FileKey,
  KEYS,
  pickFields,
  SHARED_KEYS,
  type StepKey,
  type TaskKey,
} from '#definitions/task-file/fields.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { submissionStatus } from '#domain/task/submission-gate.ts';
import { isFinished, type TaskDetail } from '#domain/task/task.ts';
import { microsOf } from '#domain/task/usage.ts';
import type { WorktreeSpec } from '#domain/task/worktree.ts';
import { ambiguousItems, type KnownTask, ownTasks, tasksFrom, workOf } from './own-tasks.ts';
import { hashOf, type Item, idFrom, openKeys, type ParsedSource, type SkippedItem, sourceOf } from './source.ts';
import { checkItems } from './validate.ts';

export type KnownWork = Pick<
  TaskDetail,
  | ('id' | 'title' | 'prompt' | 'priority' | 'requires' | 'dependsOn' | 'reason')
  | ('timeoutMs' | 'model' | 'maxTurns' | 'maxTokens' | 'maxCostUsd' | 'worktree')
  | ('agentName' | 'files' | 'goal' | 'sandbox' | 'sandboxHosts' | 'sandboxPaths' | 'stallMs')
>;

type ImportedKey = Exclude<
  FileKey & TaskKey,
  CheckKey | ExecutionKey | StepKey | 'goal' | 'retries' | 'title' | 'workspace'
>;
type ImportedFields = Fields<ImportedKey>;

const IMPORTED_KEYS = SHARED_KEYS.filter(
  (key): key is ImportedKey =>
    !KEYS[key].worktree && ![...EXECUTION_KEYS, 'goal', 'retries', 'workspace'].includes(key),
);

/** The defaults that an import stores in its tasks, outside their worktrees. */
export function importedFieldsOf(source: ImportedFields): ImportedFields {
  return pickFields(IMPORTED_KEYS, source);
}

/** What an import changes. */
export interface ImportPlan {
  readonly added: readonly TaskSpec[];
  /** Tasks whose items have changed since the last import. */
  readonly changed: readonly TaskSpec[];
  /** The existing, uncompleted tasks of open items, rebuilt from the current items. */
  readonly current: readonly TaskSpec[];
  /** Ids of existing tasks that should depend on added ones. */
  readonly reordered: readonly string[];
  /** Ids of completed tasks whose items are still open. */
  readonly completed: readonly string[];
  /** Ids of tasks that cannot start, because a dependency has failed or was cancelled. */
  readonly blocked: readonly string[];
  /** Tasks whose items were closed or removed, and that are unfinished, or have failed and block others. */
  readonly gone: readonly { readonly id: string; readonly why: string }[];
  readonly leftOut: readonly SkippedItem[];
  /** Ids of completed tasks whose items have changed since. The items are in `leftOut`. */
  readonly outdated: readonly string[];
  /** Warnings about existing tasks that disagree with the source. */
  readonly warnings: readonly string[];
}

/** Where imported tasks work; undefined stands for the shared directory. */
export interface Placement {
  readonly ofNew: WorktreeSpec | undefined;
  /** Returns the worktree that an existing task should have. If that differs from `worktree`, the task has changed. */
  ofKnown(worktree: WorktreeSpec | undefined): WorktreeSpec | undefined;
  /** What new tasks get besides a worktree, such as their sandbox. */
  readonly fieldsOfNew?: ImportedFields;
  /** The defaults of the run for variables, models and time limits. Revised tasks get them too, unless they have their own. */
  readonly execution?: Fields<ExecutionKey>;
  /** Replace those of existing tasks. */
  readonly givenFields?: ImportedFields;
}

const UNCHANGED: Placement = { ofNew: undefined, ofKnown: (worktree) => worktree };

/**
 * Plans an import. `tasks` lists all existing tasks; `details` has those of open items, by task id.
 *
 * @throws SwarmError BAD_INPUT as `checkItems` does.
 */
export function planImport(
  parsed: ParsedSource,
  tasks: readonly KnownTask[],
  details: ReadonlyMap<string, KnownWork>,
  { execution, givenFields, ofKnown, ofNew, fieldsOfNew }: Placement = UNCHANGED,
): ImportPlan {
  const { done, leftOut, origin } = parsed;
  const own = ownTasks(parsed, tasks);
  const ambiguous = ambiguousItems(parsed, own, ({ id }) => details.get(id)?.prompt ?? undefined);
  const items = parsed.items.filter(({ key }) => !ambiguous.has(key));
  const newItems = items.filter(({ key }) => !own.has(key));
  const blocked = blockedItems(newItems, (key) => done.has(key) || (own.has(key) && !ambiguous.has(key)));
  const added = newItems.filter(({ key }) => !blocked.has(key));
  checkItems(
    parsed,
    items.filter(({ key }) => !blocked.has(key) && own.get(key)?.state !== 'completed'),
  );
  const addedKeys = new Set(added.map(({ key }) => key));
  const ids = new Map([...[...own].map(([key, { id }]) => [key, id] as const), ...newIds(parsed, added, tasks)]);
  const taskOf = ({ after, key, priority, prompt, title }: Item): TaskSpec => {
    const dependsOn = after.filter((other) => !done.has(other)).flatMap((other) => ids.get(other) ?? []);
    const id = ids.get(key) ?? key;
    return {
      id,
      title,
      source: sourceOf(origin, key),
      prompt,
      requires: [],
      priority,
      dependsOn,
      env: {},
      ...execution,
    };
  };
  const known = items.flatMap((item) => {
    const task = own.get(item.key);
    return task === undefined ? [] : [{ item, task, work: details.get(task.id) }];
  });
  const current = known.filter(({ task }) => task.state !== 'completed');
  const changed = current
    .flatMap(({ item, work }) => {
      if (work === undefined) return [];
      const placed = { ...work, ...givenFields, worktree: ofKnown(work.worktree ?? undefined) ?? null };
      return isSame(item, work) && isDeepStrictEqual(placed, work) ? [] : [{ item, work: placed }];
    })
    // Placeholders go last: revising one opens its gate, and other tasks behind the gate may still lack their text.
    .sort((a, b) => Number(isPlaceholder(a.work)) - Number(isPlaceholder(b.work)));
  const open = openKeys(parsed);
  const blockers = new Set(tasks.flatMap(({ dependsOn = [], state }) => (state === 'blocked' ? dependsOn : [])));
  return {
    added: added.map((item) => ({ ...taskOf(item), ...present({ worktree: ofNew }), ...fieldsOfNew })),
    changed: changed.map(({ item, work }) => ({ ...taskOf(item), ...preservedFields(work) })),
    current: current.map(({ item }) => taskOf(item)),
    reordered: current.filter(({ item }) => item.after.some((key) => addedKeys.has(key))).map(({ task }) => task.id),
    completed: known.filter(({ task }) => task.state === 'completed').map(({ task }) => task.id),
    blocked: current.filter(({ task }) => task.state === 'blocked').map(({ task }) => task.id),
    gone: [...own]
      .filter(
        ([key, { id, state }]) => !open.has(key) && (!isFinished(state) || (state === 'failed' && blockers.has(id))),
      )
      .map(([key, { id }]) => ({ id, why: done.has(key) ? 'is done at the source' : 'was removed from the source' })),
    leftOut: [
      ...leftOut.filter(({ key }) => !own.has(key)),
      ...parsed.items.flatMap(({ key, line, title }) => {
        const blocker = blocked.get(key);
        const why = blocker === undefined ? ambiguous.get(key) : `depends on ${blocker}, which was not imported`;
        return why === undefined ? [] : { key, why, title, ...present({ line }) };
      }),
    ],
    outdated: [...ambiguous.keys()].flatMap((key) => own.get(key)?.id ?? []),
    warnings: [
      ...current.flatMap(({ item, task }) => {
        const missing = item.after.find((key) => !done.has(key) && (!ids.has(key) || ambiguous.has(key)));
        return missing === undefined ? [] : `${task.id} does not wait for ${missing}, which was not imported`;
      }),
      ...doubtfulMarks(parsed, own),
    ],
  };
}

/** Warns about items that are done although their tasks say otherwise. An agent in the shared checkout can mark them. */
function doubtfulMarks({ done }: ParsedSource, own: ReadonlyMap<string, KnownTask>): readonly string[] {
  return [...own].flatMap(([key, { id, state }]) => {
    if (!done.has(key) || (state !== 'failed' && state !== 'parked')) return [];
    return `${id} ${state === 'failed' ? 'has failed' : 'needs review'}, but is done at the source; reopen its item unless you completed it`;
  });
}

/** Maps each item that depends, even transitively, on one that is neither imported nor done to its first blocker. */
function blockedItems(items: readonly Item[], isKnown: (key: string) => boolean): ReadonlyMap<string, string> {
  const dependents = new Map<string, string[]>();
  for (const { after, key } of items) {
    for (const other of after) dependents.getOrInsert(other, []).push(key);
  }
  const keys = new Set(items.map(({ key }) => key));
  const found = new Map<string, string>();
  const pending = new Set([...dependents.keys()].filter((key) => !keys.has(key) && !isKnown(key)));
  // The iteration also visits the keys that it adds.
  for (const blocker of pending) {
    for (const key of dependents.get(blocker) ?? []) {
      if (!found.has(key)) found.set(key, blocker);
      pending.add(key);
    }
  }
  return found;
}

/** Assigns task ids. If two sources both have an item T001, the ids of the second are prefixed with its short name. */
function newIds(
  { items, origin, shortName }: ParsedSource,
  added: readonly Item[],
  tasks: readonly KnownTask[],
): readonly (readonly [string, string])[] {
  const taken = new Set(tasks.map(({ id }) => id));
  const own = tasksFrom(origin, tasks);
  const prefixed = (taskId: string): string => idFrom(`${shortName}-${taskId}`);
  const needsPrefix =
    added.some(({ taskId }) => taken.has(taskId)) ||
    items.some(({ key, taskId }) => own.get(key)?.id.startsWith(prefixed(taskId)));
  return added.map(({ key, taskId }) => {
    const id = needsPrefix ? prefixed(taskId) : taskId;
    return [key, taken.has(id) ? idFrom(`${id}-${hashOf(origin)}`) : id];
  });
}

function isSame(item: Item, work: KnownWork): boolean {
  const comparedFields = ({
    priority,
    prompt,
    title,
  }: Pick<KnownWork, 'priority' | 'prompt' | 'title'>): readonly string[] => {
    return [title, workOf(prompt ?? ''), priority === 'medium' ? 'normal' : priority];
  };
  return !isPlaceholder(work) && isDeepStrictEqual(comparedFields(item), comparedFields(work));
}

/** Whether the task's submission was interrupted, so that it waits at a gate for its text. */
function isPlaceholder(work: KnownWork): boolean {
  return submissionStatus(work) === 'waiting';
}

/** The fields of a submitted task that a revision preserves. */
function preservedFields(work: KnownWork) {
  const { dependsOn, maxCostUsd, maxTokens, maxTurns, model, requires, timeoutMs, worktree } = work;
  return present({
    ...importedFieldsOf(work),
    agentName: work.agentName,
    goal: work.goal,
    files: work.files,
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
