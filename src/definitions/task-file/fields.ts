/** The sets of keys that follow from their declarations, and the types of their values. */
import { SwarmError } from '#base/errors/errors.ts';
import { toWrittenHistory } from '#domain/task/history-key.ts';
import type { WorktreeSpec } from '#domain/task/worktree.ts';
import { EXECUTION } from './execution-keys.ts';
import { FILE_ONLY } from './file-keys.ts';
import { GOAL } from './goal-keys.ts';
import type { Key, Surface } from './key.ts';
import { SHARED, TASK_ONLY } from './keys.ts';
import type { ValueType } from './value-types.ts';

type Rows = typeof FILE_ONLY & typeof SHARED & typeof TASK_ONLY & Omit<typeof GOAL, 'title'>;

export type KeyName = keyof Rows;
type SharedKey = keyof typeof SHARED;
export type FileKey = keyof typeof FILE_ONLY | keyof typeof GOAL | SharedKey;
export type TaskKey = keyof typeof TASK_ONLY | SharedKey;
type KeyWith<Columns> = { [Name in KeyName]: Rows[Name] extends Columns ? Name : never }[KeyName];
type SurfacesOf<Row> = Row extends { surfaces: readonly (infer Names)[] } ? Names : never;
export type KeyOf<Where> = { [Name in KeyName]: Where extends SurfacesOf<Rows[Name]> ? Name : never }[KeyName];
export type CheckKey = KeyWith<{ worktree: 'check' }>;
export type StepKey = SharedKey & KeyWith<{ worktree: 'setting' }>;
export type ExecutionKey = keyof typeof EXECUTION;
type OptionKey = Exclude<FileKey, ExecutionKey | 'title'> &
  (KeyWith<{ flag: unknown }> | KeyOf<'api' | 'board' | 'mcpRun'>);
type FieldOf<Name extends KeyName> = Rows[Name] extends { field: infer Field extends string } ? Field : Name;

/** Keys as a user writes them: `timeout: '5m'`. */
export type Written<Names extends KeyName> = {
  readonly [Name in Names]?: Rows[Name]['type'] extends ValueType<unknown, infer Value> ? Value : never;
};

/** Keys as they are read: `timeoutMs: 300_000`. */
export type Fields<Names extends KeyName> = {
  readonly [Name in Names as FieldOf<Name>]?: NonNullable<ReturnType<Rows[Name]['type']['read']>>;
};

/** The values for tasks that do not set these keys themselves. */
export type TaskDefaults = Fields<SharedKey>;

/** The options that replace keys of the top level. */
export type KeyOptions = Fields<OptionKey>;

/** How the merge queue adds work to a result. These keys apply to the whole result, so a task cannot set them. */
export type MergeOptions = Fields<(typeof MERGE_KEYS)[number]>;

export type StartFields = Fields<(typeof FIXED_KEYS)[number]>;

/** `title` has the row of a task. That of the top level has the same type, but no flag or surface. */
export const KEYS: Readonly<Record<KeyName, Key>> = {
  ...TASK_ONLY,
  ...SHARED,
  ...FILE_ONLY,
  ...GOAL,
  title: TASK_ONLY.title,
};

/** The names of `rows`, starting with `first`. */
export function namesOf<Name extends string>(
  rows: Readonly<Record<Name, Key>>,
  first: readonly NoInfer<Name>[] = [],
): readonly Name[] {
  return [...new Set([...first, ...(Object.keys(rows) as Name[])])];
}

// A message about an unknown key lists only the first ones, so the common keys lead. A new key needs no place here.
export const TASK_KEYS = namesOf({ ...TASK_ONLY, ...SHARED }, [
  ...(['id', 'title', 'source', 'prompt', 'run', 'requires', 'priority', 'dependsOn', 'timeout', 'retries'] as const),
  ...(['env', 'envFrom', 'model', 'maxTurns', 'maxTokens', 'maxCostUsd'] as const),
]);
export const FILE_KEYS = namesOf({ ...SHARED, ...FILE_ONLY, ...GOAL }, [
  ...(['tasks', 'retries', 'workspace', 'directory', 'setup', 'verify', 'maxFileSize', 'into', 'history'] as const),
  ...(['batch', 'review', 'testChanges', 'checkChanges', 'testReport', 'goal', 'executor'] as const),
]);

export const SHARED_KEYS = namesOf(SHARED);
export const EXECUTION_KEYS = namesOf(EXECUTION);
/** Keys that a run reads only when it first starts. */
export const START_KEYS = [
  'agents',
  'budgetTokens',
  'budgetUsd',
  'pr',
  'prPerItem',
  'forge',
  'branchPrefix',
  'follow',
  'followBots',
  'remote',
] as const;
/** Keys whose edits a resumed run reports, but does not apply. */
export const FIXED_KEYS = [...START_KEYS, 'executor', 'into'] as const;
export const MERGE_KEYS = ['history', 'batch'] as const;
export const CHECK_KEYS = FILE_KEYS.filter((name): name is CheckKey => KEYS[name].worktree === 'check');
export const STEP_KEYS = SHARED_KEYS.filter((name): name is StepKey => KEYS[name].worktree === 'setting');

/** Keys that are an error without `workspace: worktree`. Only the first one that is set is reported. */
export const WORKTREE_KEYS = namesOf(KEYS, ['verify', 'setup', ...STEP_KEYS, ...CHECK_KEYS]).filter(
  (name) => KEYS[name].worktree !== undefined,
);

const RUN_OPTIONS: readonly KeyName[] = [...keysOf('api'), ...keysOf('board'), ...keysOf('mcpRun')];
const OPTION_KEYS = FILE_KEYS.filter(
  (name): name is OptionKey =>
    !(name in EXECUTION || name in TASK_ONLY) && ('flag' in KEYS[name] || RUN_OPTIONS.includes(name)),
);

/** The keys that `surface` accepts, starting with those among `first`. */
export function keysOf<Where extends Surface>(surface: Where, first: readonly KeyName[] = []): readonly KeyOf<Where>[] {
  return namesOf(KEYS, first).filter((name): name is KeyOf<Where> => KEYS[name].surfaces?.includes(surface) === true);
}

export function fieldOf(name: KeyName): string {
  return KEYS[name].field ?? name;
}

/** Only the fields of the keys `names` that are set. */
export function pickFields<Name extends KeyName>(names: readonly Name[], source: NoInfer<Fields<Name>>): Fields<Name> {
  const values: Readonly<Record<string, unknown>> = source;
  const fields = names.map(fieldOf).filter((field) => values[field] !== undefined);
  return Object.fromEntries(fields.map((field) => [field, values[field]])) as Fields<Name>;
}

/** The same, as a task file has them. */
export function writeKeys<Name extends KeyName>(names: readonly Name[], source: NoInfer<Fields<Name>>): Written<Name> {
  const values: Readonly<Record<string, unknown>> = source;
  const entries = names.flatMap((name) => {
    const value = values[fieldOf(name)];
    return value === undefined ? [] : [[name, KEYS[name].type.write?.(value) ?? value]];
  });
  return Object.fromEntries(entries);
}

export function keyOptionsOf(options: KeyOptions): KeyOptions {
  return pickFields(OPTION_KEYS, options);
}

export function taskDefaults(options: KeyOptions): TaskDefaults {
  return pickFields(SHARED_KEYS, keyOptionsOf(options));
}

export function mergeOptionsOf(options: MergeOptions & Pick<WorktreeSpec, 'commitPerItem'> = {}): MergeOptions {
  return pickFields(MERGE_KEYS, { ...options, ...toWrittenHistory(options) });
}

/** The problem of a key that is set for tasks outside worktrees. */
export function keyNeedsWorktrees(key: string): string {
  return `\`${key}\` applies only to tasks that run in a worktree; add \`workspace: worktree\``;
}

/** The error for the option `key` if no task runs in a worktree. */
export function flagNeedsWorktrees(key: string): SwarmError {
  const hasNoFlag = WORKTREE_KEYS.some((name) => name === key && KEYS[name].flag === undefined);
  if (hasNoFlag) return new SwarmError('BAD_INPUT', keyNeedsWorktrees(key));
  const flag = key.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
  return new SwarmError('BAD_INPUT', `--${flag} requires tasks that run in worktrees; add --workspace worktree`);
}
