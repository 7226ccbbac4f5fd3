/** Reads tasks that a program passes as objects, by the rules of the task file. */
import type { YamlValue } from '../../agents/yaml.ts';
import { SwarmError } from '../../protocol/errors.ts';
import { MAX_TASKS_PER_SUBMISSION } from '../../protocol/limits.ts';
import { present } from '../../protocol/present.ts';
import { newId } from '../../shell/random-id.ts';
import type { TaskSpec } from '../../tasks/command.ts';
import { CHECK_KEYS, readChecks } from './checks.ts';
import { type PlacedTask, readTask, type TaskDefaults } from './fields.ts';
import type { Problem } from './problems.ts';

/**
 * A task in the keys of the task file; `id` defaults to a random one. The fields of `TaskSpec` that a file lacks
 * (`timeoutMs`, `maxCostMicros`, `gate`, `worktree`, `continues`) are accepted too.
 */
export interface InlineTask extends Partial<TaskSpec>, TaskDefaults {
  /** Seconds, or a duration such as `5m`. */
  readonly timeout?: number | string;
  readonly maxCostUsd?: number;
  readonly acceptance?: readonly string[];
}

/** A task whose worktree, if `steps` asks for one, has no branch yet. */
export type UnplacedTask = Pick<PlacedTask, 'spec' | 'steps'>;

/** Maximum number of problems in one message. */
const MAX_TOLD = 20;

/**
 * Validates each task by itself; the log checks ids and dependencies. `defaults` apply to tasks without their own values.
 *
 * @throws SwarmError BAD_INPUT with one line for each problem, `tasks[INDEX]: problem; remedy`.
 */
export function readInlineTasks(tasks: readonly InlineTask[], defaults: TaskDefaults): readonly UnplacedTask[] {
  if (tasks.length === 0 || tasks.length > MAX_TASKS_PER_SUBMISSION) {
    throw new SwarmError('BAD_INPUT', `tasks: expected 1 to ${MAX_TASKS_PER_SUBMISSION} tasks, got ${tasks.length}`);
  }
  const problems: Problem[] = [];
  const read = tasks.flatMap((task, at) => readInlineTask(task, { at, defaults }, problems) ?? []);
  const faults = problems
    .filter(({ onlyInFiles }) => onlyInFiles === undefined)
    .map(({ at, message }) => ({ path: `tasks[${at}]`, message }));
  if (faults.length === 0) return read;
  const lines = faults.slice(0, MAX_TOLD).map(({ path, message }) => `${path}: ${message}`);
  if (faults.length > MAX_TOLD) lines.push(`and ${faults.length - MAX_TOLD} more problems`);
  throw new SwarmError('BAD_INPUT', lines.join('\n'), { faults });
}

function readInlineTask(
  task: InlineTask,
  { at, defaults }: { readonly at: number; readonly defaults: TaskDefaults },
  problems: Problem[],
): UnplacedTask | undefined {
  if (typeof task !== 'object' || task === null || Array.isArray(task)) {
    return readTask(yamlOf(task, at), problems, defaults);
  }
  const { continues, gate, id = newId('task'), maxCostMicros, timeoutMs, worktree, ...keys } = task;
  for (const [one, other] of SYNONYMS) {
    if (task[one] === undefined || task[other] === undefined) continue;
    problems.push({ at, message: `\`${one}\` and \`${other}\` cannot be used together; remove one of them` });
  }
  const read = readTask(yamlOf({ id, ...keys }, at), problems, defaults);
  if (read === undefined) return undefined;
  const spec = { ...read.spec, ...present({ continues, gate, maxCostMicros, timeoutMs, worktree }) };
  return worktree === undefined ? { ...read, spec } : { spec };
}

/** Whether a task file would accept these values of `CheckKeys`. */
export function areValidChecks(keys: Readonly<Record<string, unknown>>): boolean {
  const problems: Problem[] = [];
  const value = yamlOf(keys, 0);
  if (value.kind === 'map') readChecks(value.entries, problems);
  return problems.length === 0;
}

const SYNONYMS = [
  ['timeout', 'timeoutMs'],
  ['maxCostUsd', 'maxCostMicros'],
  ['workspace', 'worktree'],
  ...CHECK_KEYS.map((key) => [key, 'worktree'] as const),
] as const;

/** A task, its `env` or `review`, and a value in that. Anything deeper is invalid, and may refer to itself. */
const MAX_DEPTH = 3;

/** `value` as the YAML reader would return it, with every part placed `at`. */
function yamlOf(value: unknown, at: number, depth = MAX_DEPTH): YamlValue {
  if (typeof value === 'string' || typeof value === 'number' || typeof value === 'boolean') {
    return { kind: 'scalar', at, text: String(value), value };
  }
  if (typeof value !== 'object' || value === null || depth === 0) return { kind: 'empty', at };
  if (Array.isArray(value)) return { kind: 'list', at, items: value.map((item) => yamlOf(item, at, depth - 1)) };
  const entries = Object.entries(present(value)).map(
    ([key, item]) => [key, { key, keyAt: at, value: yamlOf(item, at, depth - 1) }] as const,
  );
  return { kind: 'map', at, entries: new Map(entries) };
}
