/** Gives positions to the tasks, plans and options that a program passes as objects. */

import { SwarmError } from '#base/errors/errors.ts';
import { MAX_TASK_FILE_DEPTH } from '#base/limits/task-files.ts';
import { MAX_TASKS_PER_SUBMISSION } from '#base/limits/tasks.ts';
import { newId } from '#base/shell/random-id.ts';
import { present } from '#base/values/present.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import type { Place } from '../agents/diagnostic.ts';
import type { YamlValue } from '../agents/yaml.ts';
import type { TaskInput } from './admit.ts';
import { CHECK_KEYS, fieldOf, KEYS, TASK_KEYS, type TaskKey, type Written } from './fields.ts';
import type { Problem } from './problems.ts';

/**
 * A task in the keys of the task file; `id` defaults to a random one. The fields of `TaskSpec` that a file lacks
 * (`timeoutMs`, `maxCostMicros`, `gate`, `worktree`, `continues`) are accepted too.
 */
export type InlineTask = Partial<TaskSpec> & Written<TaskKey>;

/** Each key with the field of `TaskSpec` that replaces it. */
const SYNONYMS = [
  ...TASK_KEYS.filter((key) => KEYS[key].field && !KEYS[key].worktree).map((key) => [key, fieldOf(key)] as const),
  ...['workspace', ...CHECK_KEYS].map((key) => [key, 'worktree'] as const),
];

const LOG_FIELDS = new Set(['continues', 'gate', ...SYNONYMS.map(([, field]) => field)]);

/** @throws SwarmError BAD_INPUT if there are no tasks, or too many. */
export function inlineInput(tasks: readonly InlineTask[]): TaskInput {
  if (tasks.length === 0 || tasks.length > MAX_TASKS_PER_SUBMISSION) {
    throw new SwarmError('BAD_INPUT', `tasks: expected 1 to ${MAX_TASKS_PER_SUBMISSION} tasks, got ${tasks.length}`);
  }
  const problems: Problem[] = [];
  const logFields: Partial<TaskSpec>[] = [];
  const items = Array.from(tasks, (task, at) => {
    if (typeof task !== 'object' || task === null || Array.isArray(task)) return valueAt(task, at);
    const keys: Readonly<Record<string, unknown>> = task;
    for (const [key, field] of SYNONYMS) {
      if (keys[key] === undefined || keys[field] === undefined) continue;
      problems.push({ at, message: `\`${key}\` and \`${field}\` cannot be used together; remove one of them` });
    }
    const { id = newId('task') } = task;
    const entries = Object.entries(present({ ...task, id }));
    logFields[at] = Object.fromEntries(entries.filter(([key]) => LOG_FIELDS.has(key)));
    return valueAt(Object.fromEntries(entries.filter(([key]) => !LOG_FIELDS.has(key))), at);
  });
  const list = { key: 'tasks', keyAt: 0, value: { kind: 'list', at: 0, items } } as const;
  const root: YamlValue = { kind: 'map', at: 0, entries: new Map([['tasks', list]]) };
  return { name: 'tasks', place: (at) => ({ line: at + 1, column: 1 }), root, problems, logFields };
}

/** The content of a task file, with a name for the run and for messages. */
export interface PlanObject {
  readonly name: string;
  readonly plan: object;
  /** Messages have the positions of the plan's JSON in this layout. Default: one line. */
  readonly layout?: 'indented' | 'task-per-line';
}

export function planInput({ layout, name, plan }: PlanObject): TaskInput {
  // Values count as they do in JSON, where a URL is a string and a function is absent.
  const content = JSON.parse(JSON.stringify(plan));
  const places: Place[] = [];
  let [line, column] = [1, 1];
  const cursor: Cursor = {
    maxDepth: MAX_TASK_FILE_DEPTH,
    pass(token, role) {
      places.push({ line, column });
      column += typeof token === 'object' && token !== null ? 1 : JSON.stringify(token).length;
      if (role === 'key') column += layout === 'indented' ? 2 : 1;
      return places.length - 1;
    },
    startItem(parent, { depth, index }) {
      if (layout === 'indented') [line, column] = [line + 1, depth + 2];
      else if (layout === 'task-per-line' && parent === content.tasks && Array.isArray(parent))
        [line, column] = [line + 1, 2];
      else if (index > 0) column += 1;
    },
    close(itemCount) {
      if (layout === 'indented' && itemCount > 0) line += 1;
      column += 1;
    },
  };
  return { name, root: placeValue(content, cursor), place: (at) => places[at] ?? { line, column } };
}

/** `value` with every part placed `at`. */
export function valueAt(value: unknown, at: number): YamlValue {
  // A task, its `env` or `review`, and a value in that. Anything deeper is invalid, and may refer to itself.
  return placeValue(value, { maxDepth: 3, pass: () => at });
}

/** Moves over a value in the order of its JSON. */
interface Cursor {
  readonly maxDepth: number;
  /** Returns the position of a key, a scalar, or the opening bracket of a list or map. */
  pass(token: unknown, role: 'key' | 'value'): number;
  startItem?(parent: object, item: { readonly depth: number; readonly index: number }): void;
  close?(itemCount: number): void;
}

function placeValue(value: unknown, cursor: Cursor, depth = 0): YamlValue {
  const at = cursor.pass(value, 'value');
  if (typeof value === 'string' || typeof value === 'number' || typeof value === 'boolean') {
    return { kind: 'scalar', at, text: String(value), value };
  }
  if (typeof value !== 'object' || value === null || depth === cursor.maxDepth) return { kind: 'empty', at };
  const isList = Array.isArray(value);
  const entries = Object.entries(isList ? [...value] : present(value)).map(([key, item], index) => {
    cursor.startItem?.(value, { depth, index });
    return { key, keyAt: isList ? at : cursor.pass(key, 'key'), value: placeValue(item, cursor, depth + 1) };
  });
  cursor.close?.(entries.length);
  if (isList) return { kind: 'list', at, items: entries.map((entry) => entry.value) };
  return { kind: 'map', at, entries: new Map(entries.map((entry) => [entry.key, entry])) };
}
