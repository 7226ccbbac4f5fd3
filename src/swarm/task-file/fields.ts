import { EXECUTOR_NAMES, type ExecutorName, isExecutorName } from '../../agents/executor-name.ts';
import type { YamlEntries, YamlEntry, YamlValue } from '../../agents/yaml.ts';
import { mayBeSet } from '../../hooks/environment.ts';
import { parseDuration } from '../../protocol/duration.ts';
import { SwarmError } from '../../protocol/errors.ts';
import { isId } from '../../protocol/ids.ts';
import * as limits from '../../protocol/limits.ts';
import { present } from '../../protocol/present.ts';
import { PRIORITIES, type TaskSpec } from '../../tasks/command.ts';
import { parseDirectory } from '../../tasks/directory.ts';
import { type SandboxSpec, sandboxSpecOf } from '../../tasks/sandbox.ts';
import { microsOf } from '../../tasks/usage.ts';
import type { WorktreeSpec } from '../../tasks/worktree.ts';
import { CHECK_KEYS, type CheckKeys, type CheckSpec, checkSpecOf, overlay, readChecks } from './checks.ts';
import { parseFileSize } from './file-size.ts';
import { readFiles, withAcceptance } from './planned-work.ts';
import { type Problem, quoted, suggestion, whileFew } from './problems.ts';
import { checkHostsAllowed, readSandbox, SANDBOX_KEYS, withGivenSandbox } from './sandbox.ts';
import {
  checkText,
  entriesOf,
  kindName,
  listOf,
  MAX_NAME_CHARS,
  numberName,
  type Placed,
  readChoice,
  readInteger,
  readNames,
  readText,
} from './values.ts';

/** A task with the places in the file for later checks. */
export interface PlacedTask {
  readonly spec: TaskSpec;
  /** Place of the id, or of the task when it has none. */
  readonly at: number;
  readonly dependsOn: readonly Placed[];
  readonly requires: readonly Placed[];
  /** Of a task that works in a worktree of its own. */
  readonly steps?: WorktreeSteps & CheckSpec;
}

/** `directory` may also be `TOP_DIRECTORY`. */
type WorktreeSteps = Pick<WorktreeSpec, 'directory' | 'maxFileBytes' | 'setup' | 'verify'>;

/** For tasks that say nothing else. */
export interface TaskDefaults extends WorktreeSteps, CheckKeys, SandboxSpec {
  /** What the tasks achieve together. Only tasks with a prompt keep it. */
  readonly goal?: string;
  readonly retries?: number;
  readonly workspace?: Workspace;
}

/** Where tasks work: all in the same folder, or each in a git worktree of its own. */
export const WORKSPACES = ['shared', 'worktree'] as const;

export type Workspace = (typeof WORKSPACES)[number];

export const HISTORIES = ['linear', 'merge'] as const;

/** How the merge queue adds work to a result. These keys apply to the whole result, so a task cannot set them. */
export type MergeOptions = Pick<WorktreeSpec, 'batch' | 'history'>;

/** Only the keys of `MergeOptions` that are set. */
export function mergeOptionsOf({ batch, history }: MergeOptions = {}): MergeOptions {
  return present({ history, batch });
}

export const TASK_KEYS = [
  'id',
  'title',
  'source',
  'prompt',
  'run',
  'requires',
  'priority',
  'dependsOn',
  'timeout',
  'retries',
  'env',
  'envFrom',
  'model',
  'maxTurns',
  'maxTokens',
  'maxCostUsd',
  'workspace',
  'directory',
  'setup',
  'verify',
  'maxFileSize',
  'goal',
  'acceptance',
  'files',
  ...CHECK_KEYS,
  ...SANDBOX_KEYS,
] as const;

/** Keys of a task or a file that apply only in a worktree. */
const STEP_KEYS = ['verify', 'setup', 'directory', 'maxFileSize', ...CHECK_KEYS];

const WORKTREE_KEYS = [...STEP_KEYS, 'into', 'history', 'batch'];

/** Whether `key` is an error without `workspace: worktree`. */
export function needsWorkspace(key: string): boolean {
  return WORKTREE_KEYS.includes(key);
}

export const FILE_KEYS = [
  'tasks',
  'retries',
  'workspace',
  'directory',
  'setup',
  'verify',
  'maxFileSize',
  'into',
  'history',
  'batch',
  ...CHECK_KEYS,
  'goal',
  'executor',
  ...SANDBOX_KEYS,
  '$schema',
] as const;

interface FileContent extends MergeOptions {
  readonly tasks: readonly PlacedTask[];
  /** The branch that takes the merged work at the end. */
  readonly into?: string;
  readonly executor?: ExecutorName;
  /** Absent if the file is invalid. */
  readonly defaults?: TaskDefaults;
}

/**
 * What the user has said besides the file: `given` wins over the defaults in the file, and those over `otherwise`. A given
 * `review: false` or sandbox also wins over the tasks' own values.
 */
export interface Besides {
  readonly given?: TaskDefaults;
  readonly otherwise?: TaskDefaults;
  /** Ids of tasks outside the file that its tasks may depend on. `any`: they are not known yet. */
  readonly known?: readonly string[] | 'any';
}

/** Applies the options that win over the tasks' own values. */
export function withOverrides<Task extends Pick<PlacedTask, 'spec' | 'steps'>>(
  tasks: readonly Task[],
  given: TaskDefaults,
): readonly Task[] {
  return withGivenSandbox(withoutUnwantedReviewer(tasks, given), given);
}

function withoutUnwantedReviewer<Task extends Pick<PlacedTask, 'steps'>>(
  tasks: readonly Task[],
  given: TaskDefaults,
): readonly Task[] {
  if (given.review !== false) return tasks;
  return tasks.map((task) => {
    if (task.steps === undefined) return task;
    const { review: _review, ...steps } = task.steps;
    return { ...task, steps };
  });
}

export function readContent(root: YamlValue, problems: Problem[], besides: Besides = {}): FileContent {
  const { given = {}, otherwise = {} } = besides;
  if (root.kind === 'empty') {
    problems.push({ at: root.at, message: 'the file is empty; start with `tasks:` followed by a list of tasks' });
    return { tasks: [] };
  }
  const entries = entriesOf(root, { what: 'a task file', keys: FILE_KEYS }, problems);
  if (entries === undefined) return { tasks: [] };
  // Only editors use its value.
  readText(entries, { key: '$schema', max: limits.MAX_WORK_CHARS }, problems);
  const defaults = overlay(overlay(otherwise, readDefaults(entries, problems)), given);
  const into = readText(entries, { key: 'into', max: limits.MAX_LINE_CHARS }, problems);
  const history = readChoice(entries, { key: 'history', choices: HISTORIES }, problems);
  const batch = readInteger(entries, { key: 'batch', min: 1, max: limits.MAX_MERGE_BATCH }, problems);
  const tasks = withOverrides(readTasks(root, { entries, defaults }, problems), given);
  checkHostsAllowed(tasks, given, problems);
  const idle = WORKTREE_KEYS.map((key) => entries.get(key)).find(Boolean);
  if (idle !== undefined && tasks.length > 0 && tasks.every(({ steps }) => steps === undefined)) {
    problems.push({ at: idle.keyAt, message: needsWorktree(idle.key) });
  }
  return { tasks, defaults, ...present({ executor: readExecutor(entries, problems), into, history, batch }) };
}

function readExecutor(entries: YamlEntries, problems: Problem[]): ExecutorName | undefined {
  const name = readText(entries, { key: 'executor', max: limits.MAX_WORK_CHARS }, problems);
  if (name === undefined || isExecutorName(name)) return name;
  const message = `unknown executor ${quoted(name)}; ${suggestion(name, [...EXECUTOR_NAMES, 'exec: COMMAND'])}`;
  problems.push({ at: entries.get('executor')?.value.at ?? 0, message });
  return undefined;
}

function readTasks(
  root: YamlValue,
  { defaults, entries }: { readonly defaults: TaskDefaults; readonly entries: YamlEntries },
  problems: Problem[],
): readonly PlacedTask[] {
  const tasks = entries.get('tasks');
  if (tasks === undefined) {
    problems.push({ at: root.at, message: 'missing `tasks`; start with `tasks:` followed by a list of tasks' });
    return [];
  }
  const items = listOf(tasks.value, '`tasks`', problems);
  if (items?.length === 0) problems.push({ at: tasks.keyAt, message: '`tasks` is empty; list at least one task' });
  if (items !== undefined && items.length > limits.MAX_TASKS_PER_SUBMISSION) {
    const message = `too many tasks in one file (${items.length}); the maximum is ${limits.MAX_TASKS_PER_SUBMISSION}`;
    problems.push({ at: tasks.keyAt, message });
    return [];
  }
  return Array.from(whileFew(problems, items ?? []), (item) => readTask(item, problems, defaults) ?? []).flat();
}

/** Undefined if `value` is not a map. */
export function readTask(value: YamlValue, problems: Problem[], defaults: TaskDefaults): PlacedTask | undefined {
  const entries = entriesOf(value, { what: 'a task', keys: TASK_KEYS }, problems);
  if (entries === undefined) return undefined;
  const id = readId(entries, value.at, problems);
  const title = readText(entries, { key: 'title', max: limits.MAX_LINE_CHARS }, problems);
  const instructions = readText(entries, { key: 'prompt', max: limits.MAX_WORK_CHARS }, problems);
  const prompt = withAcceptance(instructions, entries, problems);
  const run = readText(entries, { key: 'run', max: limits.MAX_WORK_CHARS }, problems);
  if (!entries.has('prompt') && !entries.has('run')) {
    const message = `${nameOf(id)} has nothing to do; add \`run\` (a shell command) or \`prompt\` (instructions for a model)`;
    problems.push({ at: id.at, message });
  }
  const requires = readNames(entries, { key: 'requires', max: limits.MAX_CAPABILITIES }, problems);
  const dependsOn = readNames(entries, { key: 'dependsOn', max: limits.MAX_DEPENDENCIES }, problems);
  const timeoutMs = readTimeout(entries, problems);
  const keys = overlay(defaults, readDefaults(entries, problems));
  const { retries, workspace, directory, maxFileBytes, setup, verify } = keys;
  const spec: TaskSpec = present({
    id: id.text,
    title: title ?? id.text,
    source: readText(entries, { key: 'source', max: limits.MAX_LINE_CHARS }, problems),
    goal: prompt === undefined ? undefined : keys.goal,
    prompt,
    run,
    files: readFiles(entries, problems),
    requires: requires.map(({ text }) => text),
    priority: readChoice(entries, { key: 'priority', choices: PRIORITIES }, problems) ?? 'normal',
    dependsOn: dependsOn.map(({ text }) => text),
    timeoutMs,
    retries,
    env: readEnv(entries, problems),
    envFrom: entries.has('envFrom') ? readEnvFrom(entries, problems) : undefined,
    model: readText(entries, { key: 'model', max: MAX_NAME_CHARS }, problems),
    maxTurns: readInteger(entries, { key: 'maxTurns', min: 1, max: limits.MAX_TURNS }, problems),
    maxTokens: readInteger(entries, { key: 'maxTokens', min: 1, max: limits.MAX_USAGE }, problems),
    maxCostMicros: readCost(entries, problems),
    ...sandboxSpecOf(keys),
  });
  const steps = { ...present({ directory, maxFileBytes, setup, verify }), ...checkSpecOf(keys) };
  const idle = workspace === 'worktree' ? undefined : STEP_KEYS.map((key) => entries.get(key)).find(Boolean);
  if (idle !== undefined) problems.push({ at: idle.keyAt, message: needsWorktree(idle.key) });
  return { spec, at: id.at, dependsOn, requires, ...(workspace === 'worktree' && { steps }) };
}

/** The error for the flag of `key` if no task runs in a worktree. */
export function flagNeedsWorktrees(key: string): SwarmError {
  const flag = key.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
  return new SwarmError('BAD_INPUT', `--${flag} requires tasks that run in worktrees; add --workspace worktree`);
}

function needsWorktree(key: string): string {
  return `\`${key}\` applies only to tasks that run in a worktree; add \`workspace: worktree\``;
}

/** Keys that a task may have, or the file for all of its tasks. */
function readDefaults(entries: YamlEntries, problems: Problem[]): TaskDefaults {
  return present({
    retries: readInteger(entries, { key: 'retries', min: 0, max: limits.MAX_ATTEMPTS - 1 }, problems),
    workspace: readChoice(entries, { key: 'workspace', choices: WORKSPACES }, problems),
    directory: readDirectory(entries, problems),
    maxFileBytes: readFileSize(entries, problems),
    setup: readText(entries, { key: 'setup', max: limits.MAX_WORK_CHARS }, problems),
    verify: readText(entries, { key: 'verify', max: limits.MAX_WORK_CHARS }, problems),
    goal: readText(entries, { key: 'goal', max: limits.MAX_GOAL_CHARS }, problems),
    ...readChecks(entries, problems),
    ...readSandbox(entries, problems),
  });
}

function readFileSize(entries: YamlEntries, problems: Problem[]): number | undefined {
  const value = entries.get('maxFileSize')?.value;
  const bytes = value?.kind === 'scalar' ? parseFileSize(value.text) : undefined;
  if (value === undefined || bytes !== undefined) return bytes;
  const came = value.kind === 'scalar' ? quoted(value.text) : kindName(value);
  const message = `\`maxFileSize\` must be bytes or a number with kB, MB, GB, KiB, MiB or GiB (\`40MiB\`), above 0, got ${came}`;
  problems.push({ at: value.at, message });
  return undefined;
}

function readDirectory(entries: YamlEntries, problems: Problem[]): string | undefined {
  const text = readText(entries, { key: 'directory', max: limits.MAX_WORK_CHARS }, problems);
  const entry = entries.get('directory');
  if (text === undefined || entry === undefined) return undefined;
  const directory = text.trim() === '' ? undefined : parseDirectory(text);
  if (directory !== undefined) return directory;
  const message = `invalid directory ${quoted(text)}; write a path from the top of the repository without ".." or ".git", such as \`packages/web\``;
  problems.push({ at: entry.value.at, message });
  return undefined;
}

function nameOf(id: Placed): string {
  return id.text === '' ? 'this task' : `task ${quoted(id.text)}`;
}

function readId(entries: YamlEntries, taskAt: number, problems: Problem[]): Placed {
  const entry = entries.get('id');
  if (entry === undefined || entry.value.kind !== 'scalar') {
    problems.push({ at: entry?.keyAt ?? taskAt, message: 'this task has no `id`; add a unique one' });
    return { text: '', at: taskAt };
  }
  const { text, at } = entry.value;
  if (!isId(text)) {
    problems.push({ at, message: `invalid id ${quoted(text)}; use 1 to 64 characters from A-Z a-z 0-9 . _ -` });
  }
  return { text, at };
}

function readTimeout(entries: YamlEntries, problems: Problem[]): number | undefined {
  const entry = entries.get('timeout');
  if (entry === undefined) return undefined;
  const { value } = entry;
  const timeoutMs = value.kind === 'scalar' ? parseDuration(value.value) : undefined;
  if (timeoutMs !== undefined && timeoutMs >= 1 && timeoutMs <= limits.MAX_TIMEOUT_MS) return timeoutMs;
  const came = value.kind === 'scalar' ? quoted(value.text) : kindName(value);
  const message = `\`timeout\` must be seconds (\`90\`) or a number with ms, s, m or h (\`5m\`), above 0 and at most 7 days, got ${came}`;
  problems.push({ at: value.at, message });
  return undefined;
}

function readCost(entries: YamlEntries, problems: Problem[]): number | undefined {
  const entry = entries.get('maxCostUsd');
  if (entry === undefined) return undefined;
  const { value } = entry;
  const usd = value.kind === 'scalar' ? value.value : undefined;
  const micros = typeof usd === 'number' && usd > 0 && Number.isFinite(usd) ? microsOf(usd) : 0;
  if (micros >= 1 && micros <= limits.MAX_USAGE) return micros;
  const message = `\`maxCostUsd\` must be a dollar amount such as \`0.5\`, got ${numberName(value)}`;
  problems.push({ at: value.at, message });
  return undefined;
}

function readEnv(entries: YamlEntries, problems: Problem[]): Readonly<Record<string, string>> {
  const entry = entries.get('env');
  if (entry === undefined) return {};
  if (entry.value.kind !== 'map') {
    const message = `\`env\` must be a map of variables, got ${kindName(entry.value)}; write \`env: { NAME: value }\``;
    problems.push({ at: entry.keyAt, message });
    return {};
  }
  const variables = entry.value.entries;
  if (variables.size > limits.MAX_ENV_VARIABLES) {
    const message = `\`env\` has ${variables.size} variables, the maximum is ${limits.MAX_ENV_VARIABLES}`;
    problems.push({ at: entry.keyAt, message });
  }
  return Object.fromEntries(
    Array.from(whileFew(problems, variables.values()), (variable) => [variable.key, readVariable(variable, problems)]),
  );
}

/** Names of variables that the worker takes from its own environment. */
function readEnvFrom(entries: YamlEntries, problems: Problem[]): readonly string[] {
  const names = readNames(entries, { key: 'envFrom', max: limits.MAX_ENV_VARIABLES }, problems);
  const { value } = entries.get('env') ?? {};
  const own = value?.kind === 'map' ? value.entries : new Map();
  for (const { text, at } of names) {
    checkVariableName({ text, at }, problems);
    if (own.has(text)) {
      const message = `${quoted(text)} is in both \`env\` and \`envFrom\`; remove it from one of them`;
      problems.push({ at, message, onlyInFiles: true });
    }
  }
  return names.map(({ text }) => text);
}

function readVariable({ key, keyAt, value }: YamlEntry, problems: Problem[]): string {
  checkVariableName({ text: key, at: keyAt }, problems);
  if (value.kind !== 'scalar') {
    const message = `variable ${quoted(key)} must be a string, got ${kindName(value)}; quote it, or write ""`;
    problems.push({ at: keyAt, message });
    return '';
  }
  checkText(value, { key, max: limits.MAX_ENV_CHARS }, problems);
  return value.text;
}

function checkVariableName({ text, at }: Placed, problems: Problem[]): void {
  if (!/^[A-Za-z_][A-Za-z0-9_]{0,127}$/.test(text)) {
    const message = `invalid variable name ${quoted(text)}; use letters, digits and _, and do not start with a digit`;
    problems.push({ at, message });
  } else if (!mayBeSet(text)) {
    problems.push({ at, message: `${quoted(text)} would run code before the task; move that code to \`run\`` });
  }
}
